// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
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
func (s *State) observe() {
	if sw := s.traffic.PatchingSwitch(); sw != nil && sw.Reason.Promotes() {
		s.watchHalfSwitched(sw)
		return
	}
	if s.traffic.IsRollingBack() || s.rollbackRequested() || !s.IsObserving() {
		return
	}
	active := s.Active
	s.out.DeclareChecks(v1alpha1.StageAfterSwitch, active.Digest, 0, active.AfterSwitch, s.in.Deployment(active.Color), 1, s.Checks)
	if s.in.IsScaledToZero() {
		s.pause()
		return
	}
	s.Checks.Record(s.in, v1alpha1.StageAfterSwitch, active.Digest, 0, active.AfterSwitch)
	previous := s.watchPrevious()
	s.runJobs(previous)
	f := cmp.Or(s.watchPods(), s.watchParts())
	if why := s.judgeChecks(previous); why != "" && f.why == "" {
		f, previous.pending = failure{why: why}, previous.pending || s.awaitsPrevious()
	}
	if len(checklist.PodChecks(active.AfterSwitch)) > 0 && s.in.Deployment(active.Color).Ready > 0 && s.out.ChecksPassNow(v1alpha1.StageAfterSwitch) {
		previous.unreachable = false // the other active Pods answer, so the operator's network works
	}
	if f.why == "" {
		active.FailureTime = nil
		s.reportOutage()
		s.restartBroken(previous)
		s.count()
		return
	}
	active.ObservedSeconds, active.ObservedTime = 0, nil
	if active.Irreversible {
		s.reportIrreversible(f.why)
		return
	}
	s.rollBack(f, previous)
}

// pause interrupts the observation while the Release is scaled to zero. Zero Pods neither pass a check nor fail.
//
//guard:i3
func (s *State) pause() {
	s.count() // the time since the last checkpoint
	s.out.CheckRuns, s.Checks, s.Active.UnreadyTime, s.Active.FailureTime = nil, s.jobResults(), nil, nil
	if s.Previous != nil {
		s.Previous.Unhealthy = ""
	}
}

// watchPods finds Pods that fail by their own fault. Evictions, scaling and lost nodes do not count, unless the
// revision has no ready Pod for progressDeadlineSeconds.
//
//guard:i11
func (s *State) watchPods() failure {
	active, w := s.Active, s.in.Deployment(s.Active.Color)
	if w.NotNeeded {
		return failure{}
	}
	h := s.activeHealth()
	s.out.WakeBy(h.ValidUntil)
	failed := h.Failed || h.StartTimedOut || h.CrashLoops
	down := !w.Exists || !slices.ContainsFunc(w.Pods, world.Pod.IsServing) // the status of the Deployment can be late
	if !failed && !down {
		active.UnreadyTime = nil
		return failure{}
	}
	if active.UnreadyTime == nil {
		active.UnreadyTime = s.in.TimestampPtr()
	}
	deadline, grace := s.in.DeadlineAfter(active.UnreadyTime.Time, active.ProgressDeadlineSeconds), active.UnreadyTime.Add(world.Seconds(active.ReadinessGraceSeconds))
	switch {
	case down && (failed || !w.Exists || s.in.HasPassed(deadline)):
		return failure{fmt.Sprintf("No Pod of %s is ready", active.Color), true}
	case down:
		s.out.WakeBy(deadline)
	case s.in.HasPassed(grace):
		return failure{fmt.Sprintf("Some Pods of %s were not ready for %d seconds", active.Color, active.ReadinessGraceSeconds), true}
	default:
		s.out.WakeBy(grace)
	}
	return failure{}
}

// watchParts returns the failure of a worker or CronJob.
//
//guard:i11
func (s *State) watchParts() failure {
	return failure{why: s.Parts.Failure, ofPods: s.Parts.Failure != ""}
}

// reportOutage asks people to decide if Kubernetes cannot start any Pod of the active revision, and the previous one
// could serve. That is no failure of the revision, so the operator itself waits.
func (s *State) reportOutage() {
	active := s.Active
	if s.in.Deployment(active.Color).Ready == 0 && s.in.TroubleSuffix(active.Color) != "" && s.RollbackTarget() != nil {
		s.out.Alarm(v1alpha1.ReasonUnavailable, "No Pod of %s is ready%s", active.Color, s.in.TroubleSuffix(active.Color)).
			Advise("The revision has not failed, so the operator waits for up to %d seconds. To roll back now: %s", active.ProgressDeadlineSeconds, s.rollbackCommand())
	}
}

func (s *State) rollbackCommand() string {
	return s.in.AnnotateCommand(v1alpha1.RollbackAnnotation + "=" + s.Active.RollbackRequest())
}

// judgeChecks says which check of the active revision fails. A check without an answer fails only if the previous
// revision answers. Otherwise the operator's own network can be the cause, and the check is inconclusive.
//
//guard:i11
func (s *State) judgeChecks(previous health) string {
	for _, run := range s.out.CheckRuns {
		r := run.Result(s.in)
		blind := r.Unreachable != 0 && previous.silent || r.Unreachable == world.NoAnswer && (!previous.watched || previous.pending)
		if run.Stage == v1alpha1.StageAfterSwitch && r.State == v1alpha1.CheckFailed && blind {
			r.State = v1alpha1.CheckInconclusive
			s.Checks.SetResult(r)
			s.UnreachableCheck = effect.NewWait(v1alpha1.ReasonChecksUnreachable, "Check %s gets no answer: %s", r.Name, r.Message)
		}
	}
	if s.UnreachableCheck != nil {
		s.UnreachableCheck.Advice = "The operator cannot see whether the active revision is healthy"
		if previous.watched {
			s.UnreachableCheck.Advice = "The previous revision does not answer either, so the operator does not roll back"
		}
		s.out.Report(effect.Alarm, s.UnreachableCheck).Advise(effect.UnreachableAdvice)
	}
	return s.Checks.Failed(s.Active.Digest)
}

// leastRecovery is how many seconds the previous revision has at least to become healthy again
// before another revision may take its place.
const leastRecovery = 600

// rollBack starts a rollback if that helps. Otherwise the active revision stays under observation, because it may
// recover, and so may the previous one. The observation ends without a rollback when a newer revision waits, and the
// previous one did not recover within the progress deadline.
//
//guard:i3
func (s *State) rollBack(f failure, previous health) {
	active, to := s.Active, s.Previous
	if to != nil && previous.better(f) {
		s.startRollback(to.RevisionStatus, f.why, "")
		return
	}
	if active.FailureTime == nil {
		active.FailureTime = s.in.TimestampPtr()
	}
	if to == nil {
		stuck := s.out.Alarm(v1alpha1.ReasonRollbackImpossible, "%s", f.why)
		if back := s.in.Release.Status.RolledBack; back.Undoable(s.in.Now) {
			s.out.WakeBy(back.UndoDeadline.Time) // the advice changes
			stuck.Advise("The operator never undoes a rollback by itself. If the other revision was better, undo the rollback: %s", s.in.UndoCommand(back))
		} else {
			stuck.Advise("The operator cannot roll back, because there is no previous revision. Check the active Pods: %s", s.in.PodsCommand(active.Color))
		}
		return
	}
	deadline := active.FailureTime.Add(world.Seconds(max(active.ProgressDeadlineSeconds, leastRecovery)))
	recovers := s.in.DeploymentIsUnchanged(to.RevisionStatus) && !s.in.HasPassed(deadline)
	if recovers {
		s.out.WakeBy(deadline)
	}
	switch {
	case active.RevisionHash != s.in.RevisionHash && !recovers:
		active.Failed = text.Clip(f.why, 1024)
		s.endObservation()
	case previous.why != "":
		s.out.Alarm(v1alpha1.ReasonRollbackImpossible, "%s", f.why).
			Advise("A rollback would not help, because the previous revision in %s %s. The operator rolls back as soon as that changes. Check its Pods: %s", to.Color, previous.why, s.in.PodsCommand(to.Color))
	}
}

// reportIrreversible reports the failure of an irreversible revision, and leaves the decision to
// people. A revision applied after the failure is their decision to roll forward. One applied
// before it waits, because preparing it would replace the rollback target.
//
//guard:i11
func (s *State) reportIrreversible(why string) {
	active, c := s.Active, s.in.Release.Status.Candidate
	if active.FailureTime == nil {
		active.FailureTime = s.in.TimestampPtr()
	}
	if c != nil && c.StartTime.After(active.FailureTime.Time) {
		active.Failed, active.FailureTime = text.Clip(why, 1024), nil
		s.endObservation()
		return
	}
	s.alarmIrreversible(why)
}

// alarmIrreversible reports a failure for which the operator would roll back, if the revision were not irreversible.
func (s *State) alarmIrreversible(why string) {
	alarm := s.out.Alarm(v1alpha1.ReasonIrreversible, "%s", why)
	if s.Previous == nil {
		alarm.Advise("There is no previous revision for a rollback. Apply a fixed template")
		return
	}
	alarm.Advise("The revision is marked irreversible, so the operator does not roll back automatically. Apply a fixed template, or roll back: %s", s.rollbackCommand())
}

// An observation has about this many checkpoints, with at least a minute between them. Each is a write of the status,
// and a restart of the operator loses the time since the last one.
const checkpoints = 2

// count adds up the time in which the operator sees a healthy revision, and ends the observation when that is enough.
//
//guard:i3
func (s *State) count() {
	active := s.Active
	from, until := s.passing()
	if active.ObservedTime != nil && active.ObservedTime.Time.Before(from) {
		active.ObservedTime = nil // there was a gap since the last checkpoint
	}
	if !s.healthy() || s.JobCheckInState(v1alpha1.CheckInconclusive) != "" || s.Parts.WaitingFor != "" {
		s.checkpoint(until)
		active.ObservedTime = nil
		s.endForNewerRevision()
		s.reportInconclusive()
		return
	}
	if active.ObservedTime == nil {
		active.ObservedTime = s.in.MicroTimestamp()
	}
	if left := active.ObservationSeconds - active.ObservedSeconds; left > 0 {
		next := active.ObservedTime.Add(world.Seconds(min(left, max(60, active.ObservationSeconds/checkpoints))))
		if s.out.WakeBy(next); s.in.HasPassed(next) {
			s.checkpoint(s.in.Now)
			s.count()
		}
		return
	}
	if s.StartingPod() == "" && s.JobCheckInState(v1alpha1.CheckRunning) == "" {
		s.endObservation()
		s.out.RecordEvent(effect.EventReleaseFinished, fmt.Sprintf("%s passed %d seconds of observation", text.Short(active.Digest), active.ObservationSeconds))
	}
}

// passing returns the last time span in which the operator ran, and all checks passed. A decision can be late, for
// example while the API server does not answer, so a check may have failed and recovered since the last one.
//
//guard:i3
func (s *State) passing() (from, until time.Time) {
	from, until = s.in.WatchedSince, s.in.Now
	for _, run := range s.out.CheckRuns {
		if r := run.Result(s.in); run.Stage == v1alpha1.StageAfterSwitch {
			if r.PassedFrom.After(from) {
				from = r.PassedFrom
			}
			until = approval.Earliest(until, r.PassedUntil)
		}
	}
	return from, until
}

// checkpoint records the whole seconds from the last checkpoint until a time.
func (s *State) checkpoint(until time.Time) {
	if active := s.Active; active.ObservedTime != nil {
		whole := max(0, int64(until.Sub(active.ObservedTime.Time)/time.Second))
		active.ObservedSeconds = int32(min(int64(active.ObservedSeconds)+whole, int64(active.ObservationSeconds)))
		active.ObservedTime = &metav1.MicroTime{Time: active.ObservedTime.Add(time.Duration(whole) * time.Second)}
	}
}

// healthy reports whether the operator sees now that the active revision alone has the traffic, and serves it.
//
//guard:i3
func (s *State) healthy() bool {
	missing := func(svc world.Service) bool {
		return !svc.Exists && s.Active.Routes(svc.Name) && v1alpha1.HasService(s.in.Spec.Written.Services, svc.Name)
	}
	return !slices.ContainsFunc(s.in.Services, missing) && !s.in.IsScaledToZero() && s.settled() && !s.traffic.IsOverlapping() && len(s.misrouted()) == 0 &&
		s.Active.UnreadyTime == nil && s.out.ChecksPassNow(v1alpha1.StageAfterSwitch)
}

// activeHealth judges the Pods of the active color. They ran before the switch, and what they did then does not count.
func (s *State) activeHealth() world.Health {
	return s.in.HealthOf(s.in.Deployment(s.Active.Color), s.Active.ProgressDeadlineSeconds, s.Active.StartTime.Time)
}

// StartingPod names a Pod of the active revision that has yet to show that it can start. It is empty if there is none.
func (s *State) StartingPod() string { return s.activeHealth().StartingPod }

// endForNewerRevision ends an observation that cannot get a result, if a newer revision has waited for it long enough.
//
//guard:i3
func (s *State) endForNewerRevision() {
	active := s.Active
	stuck := s.Parts.WaitingFor != "" && !s.Parts.MayStillFail
	if s.Previous != nil && active.RevisionHash != s.in.RevisionHash && (stuck || s.in.IsScaledToZero() || s.Checks.Inconclusive(active.Digest) != "") {
		deadline := s.in.DeadlineAfter(active.StartTime.Time, active.ObservationSeconds)
		if s.out.WakeBy(deadline); s.in.HasPassed(deadline) {
			s.endObservation()
		}
	}
}

// reportInconclusive asks people to decide if a check has no result long after the observation should have ended. Both
// colors keep running, because nothing has shown that either is better.
func (s *State) reportInconclusive() {
	active := s.Active
	why := s.Checks.Inconclusive(active.Digest)
	if why == "" || !s.IsObserving() {
		return
	}
	deadline := active.StartTime.Add(world.Seconds(active.ObservationSeconds + active.ProgressDeadlineSeconds))
	if s.out.WakeBy(deadline); s.in.HasPassed(deadline) {
		s.out.Alarm(v1alpha1.ReasonChecksInconclusive, "The observation is overdue. %s", why).Advise("Fix what the check reads, apply a revision with another check, or roll back")
	}
}

func (s *State) endObservation() {
	s.Active.CompletionTime = s.in.TimestampPtr()
	if s.Previous != nil {
		s.Previous.Unhealthy = ""
	}
}
