// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// failure is why the active revision fails. The zero value means that it does not.
type failure struct {
	why string
	// ofPods is true if Kubernetes reports it, and not a check. It then does not depend on the operator's network.
	ofPods bool
}

// observe watches the active revision until it was healthy for observationSeconds. It rolls back if the revision
// fails and the previous one is better, or if somebody requests it.
//
//guard:i11
func (a *serving) observe() {
	if sw := a.traffic.moving(); sw != nil && sw.Reason.Promotes() {
		a.watchHalfSwitched(sw)
		return
	}
	if a.traffic.rollingBack() || a.rollbackRequested() || !a.observing() {
		return
	}
	now := a.active
	a.declare(v1alpha1.StageAfterSwitch, now.Digest, 0, now.AfterSwitch, a.Workload(now.Color), 1, a.checks)
	a.checks.record(a.World, v1alpha1.StageAfterSwitch, now.Digest, 0, now.AfterSwitch)
	previous := a.watchPrevious()
	f := a.podFailure()
	if why := a.checkFailure(previous); why != "" && f.why == "" {
		f = failure{why: why}
	}
	if len(podChecks(now.AfterSwitch)) > 0 && a.Workload(now.Color).Ready > 0 && a.passNow(v1alpha1.StageAfterSwitch) {
		previous.unreachable = false // the other active Pods answer, so the operator's network works
	}
	if f.why == "" {
		now.FailureTime = nil
		a.reportOutage()
		a.restartBroken(previous)
		a.count()
		return
	}
	now.ObservedSeconds, now.ObservedTime = 0, nil
	if now.Irreversible {
		a.reportIrreversible(f.why)
		return
	}
	a.rollBack(f, previous)
}

// podFailure finds Pods that fail by their own fault. Evictions, scaling and lost nodes do not count, unless the
// revision has no ready Pod for progressDeadlineSeconds.
//
//guard:i11
func (a *serving) podFailure() failure {
	now, w := a.active, a.Workload(a.active.Color)
	failed := slices.ContainsFunc(w.Pods, func(pod Pod) bool {
		return pod.Failed || !pod.StartTime.IsZero() && a.expired(pod.StartTime, now.ProgressDeadlineSeconds)
	})
	down := !w.Exists || !slices.ContainsFunc(w.Pods, Pod.Serves) // the status of the Deployment can be late
	if !failed && !down {
		now.UnreadyTime = nil
		return failure{}
	}
	if now.UnreadyTime == nil {
		now.UnreadyTime = a.nowPtr()
	}
	switch {
	case down && (failed || !w.Exists || a.expired(now.UnreadyTime.Time, now.ProgressDeadlineSeconds)):
		return failure{fmt.Sprintf("No Pod of %s is ready", now.Color), true}
	case failed && a.due(now.UnreadyTime.Add(time.Duration(now.ReadinessGraceSeconds)*time.Second)):
		return failure{fmt.Sprintf("Some Pods of %s were not ready for %d seconds", now.Color, now.ReadinessGraceSeconds), true}
	}
	return failure{}
}

// reportOutage asks people to decide if Kubernetes cannot start any Pod of the active revision, and the previous one
// could serve. That is no failure of the revision, so the operator itself waits.
func (a *serving) reportOutage() {
	now := a.active
	if cause := a.because(now.Color); a.Workload(now.Color).Ready == 0 && cause != "" && a.rollbackTarget() != nil {
		a.alarm(v1alpha1.ReasonUnavailable, fmt.Sprintf(
			"No Pod of %s is ready%s. The revision has not failed, so the operator waits for up to %d seconds. To roll back now: %s",
			now.Color, cause, now.ProgressDeadlineSeconds, a.annotate(v1alpha1.RollbackAnnotation+"="+now.RollbackRequest())))
	}
}

// checkFailure says which check of the active revision fails. A check without an answer fails only if the previous
// revision answers. Otherwise the operator's own network can be the cause, and the check is inconclusive.
//
//guard:i11
func (a *serving) checkFailure(previous health) string {
	for _, run := range a.runs {
		r := a.result(run)
		blind := r.Unreachable != 0 && previous.silent || r.Unreachable == NoAnswer && (!previous.watched || previous.pending)
		if run.Stage == v1alpha1.StageAfterSwitch && r.State == v1alpha1.CheckFailed && blind {
			r.State = v1alpha1.CheckInconclusive
			a.checks.setResult(r)
			a.blind = fmt.Sprintf("Check %s gets no answer: %s", r.Name, r.Message)
		}
	}
	if a.blind != "" {
		stays := "The operator cannot see whether the active revision is healthy"
		if previous.watched {
			stays = "The previous revision does not answer either, so the traffic stays"
		}
		a.alarm(v1alpha1.ReasonChecksUnreachable, sentences(a.blind, stays, unreachableAdvice))
	}
	return a.checks.failed(a.active.Digest)
}

// leastRecovery is how many seconds the previous revision has at least to become healthy again
// before another revision may take its place.
const leastRecovery = 600

// rollBack starts a rollback if that helps. Otherwise the active revision stays under observation, because it may
// recover, and so may the previous one. The observation ends without a rollback when a newer revision waits, and the
// previous one did not recover within the progress deadline.
//
//guard:i3
func (a *serving) rollBack(f failure, previous health) {
	now, to := a.active, a.previous
	if to != nil && previous.better(f) {
		a.startRollback(to.Content, f.why, "")
		return
	}
	if now.FailureTime == nil {
		now.FailureTime = a.nowPtr()
	}
	if to == nil {
		a.alarm(v1alpha1.ReasonRollbackImpossible, sentences(f.why, a.withoutPrevious()))
		return
	}
	recovers := a.unchanged(to.Content) && !a.due(now.FailureTime.Add(time.Duration(max(now.ProgressDeadlineSeconds, leastRecovery))*time.Second))
	switch {
	case now.Revision != a.Revision && !recovers:
		now.Failed = clip(f.why, 1024)
		a.endObservation()
	case previous.why != "":
		a.alarm(v1alpha1.ReasonRollbackImpossible, fmt.Sprintf(
			"%s. The traffic stays, because the previous revision in %s %s. The operator rolls back as soon as that helps. Check its Pods: %s",
			f.why, to.Color, previous.why, a.lookAt(to.Content)))
	}
}

// withoutPrevious says what people can do about a failing revision without a rollback target.
func (a *serving) withoutPrevious() string {
	if back := a.Release.Status.RolledBack; a.undoable(back) {
		return "The operator never undoes a rollback by itself. If the other revision was better, undo the rollback: " + a.undoCommand(back)
	}
	return "The operator cannot roll back, because there is no previous revision. Check the active Pods: " + a.lookAt(a.active.Content)
}

// reportIrreversible reports the failure of an irreversible revision, and leaves the decision to
// people. A revision applied after the failure is their decision to roll forward. One applied
// before it waits, because preparing it would replace the rollback target.
//
//guard:i11
func (a *serving) reportIrreversible(why string) {
	now, c := a.active, a.Release.Status.Candidate
	if now.FailureTime == nil {
		now.FailureTime = a.nowPtr()
	}
	if c != nil && c.StartTime.After(now.FailureTime.Time) {
		now.Failed, now.FailureTime = clip(why, 1024), nil
		a.endObservation()
		return
	}
	a.askPeople(why)
}

// An observation has about this many checkpoints, with at least a minute between them. A restart of the
// operator loses the time since the last one.
const checkpoints = 4

// count adds up the time in which the operator sees a healthy revision, and ends the observation when that is enough.
//
//guard:i3
func (a *serving) count() {
	now := a.active
	from, until := a.passing()
	if now.ObservedTime != nil && now.ObservedTime.Time.Before(from) {
		now.ObservedTime = nil // there was a gap since the last checkpoint
	}
	if !a.healthy() {
		a.checkpoint(until)
		now.ObservedTime = nil
		a.giveWay()
		return
	}
	if now.ObservedTime == nil {
		now.ObservedTime = a.microNow()
	}
	if left := now.ObservationSeconds - now.ObservedSeconds; left > 0 {
		next := min(left, max(60, now.ObservationSeconds/checkpoints))
		if a.due(now.ObservedTime.Add(time.Duration(next) * time.Second)) {
			a.checkpoint(a.Now)
			a.count()
		}
		return
	}
	if a.starting() == "" {
		a.endObservation()
		a.note(false, NoticeReleaseFinished, fmt.Sprintf("%s passed %d seconds of observation", short(now.Digest), now.ObservationSeconds))
	}
}

// passing returns the last time span in which the operator ran, and all checks passed. A decision can be late, for
// example while the API server does not answer, so a check may have failed and recovered since the last one.
//
//guard:i3
func (a *serving) passing() (from, until time.Time) {
	from, until = a.WatchedSince, a.Now
	for _, run := range a.runs {
		if r := a.result(run); run.Stage == v1alpha1.StageAfterSwitch {
			if r.PassedFrom.After(from) {
				from = r.PassedFrom
			}
			until = approval.Earliest(until, r.PassedUntil)
		}
	}
	return from, until
}

// checkpoint records the whole seconds from the last checkpoint until a time.
func (a *serving) checkpoint(until time.Time) {
	if now := a.active; now.ObservedTime != nil {
		seconds := max(0, int64(until.Sub(now.ObservedTime.Time)/time.Second))
		now.ObservedSeconds = int32(min(int64(now.ObservedSeconds)+seconds, int64(now.ObservationSeconds)))
		now.ObservedTime = &metav1.MicroTime{Time: now.ObservedTime.Add(time.Duration(seconds) * time.Second)}
	}
}

// healthy reports whether the operator sees now that the active revision alone has the traffic, and serves it.
//
//guard:i3
func (a *serving) healthy() bool {
	return a.traffic.settled() && !a.traffic.overlapping() && len(a.misrouted()) == 0 &&
		a.active.UnreadyTime == nil && a.passNow(v1alpha1.StageAfterSwitch)
}

// starting names a Pod of the active revision that has yet to show that it can start. It is empty if there is none.
func (a *serving) starting() string {
	for _, pod := range a.Workload(a.active.Color).Pods {
		if !pod.StartTime.IsZero() {
			return pod.Name
		}
	}
	return ""
}

// giveWay ends an observation that cannot get a result, if a newer revision has waited for it long enough.
//
//guard:i3
func (a *serving) giveWay() {
	now := a.active
	if a.previous != nil && now.Revision != a.Revision && a.checks.inconclusive(now.Digest) != "" &&
		a.expired(now.StartTime.Time, now.ObservationSeconds) {
		a.endObservation()
	}
}

func (a *serving) endObservation() {
	a.active.CompletionTime = a.nowPtr()
	if a.previous != nil {
		a.previous.Unhealthy = ""
	}
}
