// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/deadlines"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// After a switch, the operator observes the active revision until it has seen it healthy for observationSeconds. Each
// decision finds the revision in one of three states:
//
//	healthy  It has all the traffic, no Pod fails, and all checks pass.   The time counts.
//	unclear  For example, a Pod has just failed, or a check still runs.   The count pauses.
//	failed   A check fails, or Pods fail for too long.                    The count returns to 0.
//
// A write of the status is expensive, so the operator does not store each second. It stores checkpoints in
// status.active: observedSeconds is the sum so far, and observedTime is the moment up to which that sum goes.
//
// Here is an observation of 600 seconds, with a readinessGraceSeconds of 15. A checkpoint is due after half of the 600.
//
//	time   what happens                                        observedSeconds  observedTime
//	 0:00  The switch has settled, and all checks pass.          0               0:00
//	 5:00  A checkpoint is due.                                300               5:00
//	 6:00  One of three Pods fails its readiness probe.        360               unset
//	 6:10  That Pod is ready again, within its 15 seconds.     360               6:10
//	 7:00  The operator crashes.                               360               6:10
//	 7:30  The operator is back, and all checks pass.          360               7:30
//	11:30  The missing 240 seconds are over. The end.          600              11:30
//
// From 7:00 to 7:30 is a gap. The new process does not know when the gap began, so it also drops the 50 seconds since 6:10.
//
// Now suppose that a check fails at 9:00. observedSeconds returns to 0. If the previous revision is healthy, the operator
// rolls back. Otherwise the revision stays active, and the count begins again when it recovers:
//
//	 9:00  A check fails, for both revisions.                    0               unset
//	 9:20  The check passes again.                               0               9:20
//	14:20  A checkpoint is due.                                300              14:20
//	19:20  The end.                                            600              19:20
//
// Package health decides about that rollback.
//
// This code has no clock and no timer, and sends no request. It uses these means instead:
//
//	s.in.Now                  the time of this decision
//	s.in.WatchedSince         since when this process of the operator has run without a break: 7:30 in the example
//	s.in.HasPassed(t)         whether t is now or earlier
//	s.in.DeadlineAfter(t, n)  n seconds after t, or after WatchedSince if that is later
//	s.out.WakeBy(t)           asks for another decision at t, if t is in the future
//	s.out.CheckRuns           the checks that should run in the background; later decisions get their results
//	s.out.Alarm(...)          tells people of a fault, in the conditions of the Release

// IsObserving reports whether the active revision is under observation.
func (s *State) IsObserving() bool { return s.Active != nil && s.Active.CompletionTime == nil }

// observeActiveRevision watches the active revision until it was healthy for observationSeconds. It rolls back if the
// revision fails and the previous one is better.
func (s *State) observeActiveRevision() {
	sw := s.traffic.PatchingSwitch()
	isPromoting := sw != nil && sw.Reason.Promotes()
	if isPromoting || s.traffic.IsRollingBack() || s.SwitchRequest != nil || !s.IsObserving() {
		return
	}

	verdict := s.judgeRevisions()
	active := s.Active
	active.Health = verdict.Record
	active.UnreadyTime = verdict.UnreadyTime
	if verdict.Action != health.Continue {
		s.followVerdict(verdict)
		return
	}
	active.FailureTime = nil
	s.reportOutage()
	s.addObservedTime()
}

// judgeRevisions runs the checks of both revisions, and applies the rollback policy.
func (s *State) judgeRevisions() health.Verdict {
	active := s.describeForHealth(&s.Active.RevisionStatus, s.activeInstances())
	active.Checks = s.runActiveChecks()
	previous, freshRuns := s.watchPrevious()

	// The previous revision is first, because a Job that failed during its outage has to run again.
	ofPrevious := health.Assess(s.in, previous, active)
	s.Active.Health = health.TrackPrevious(s.in, s.Active.Health, ofPrevious)
	s.previousFailures = ofPrevious.Failures
	s.reportPrevious(ofPrevious)
	active.Checks = append(active.Checks, s.runJobChecks(active.Checks)...)

	s.Health = health.Assess(s.in, active, previous)
	s.Health.Failures = append(s.failuresOfStoppedWorkloads(), s.Health.Failures...)
	s.reportUnreachableChecks()
	verdict := health.Decide(s.in, s.Active, s.Health, ofPrevious)
	if verdict.Action != health.Continue {
		s.out.CheckRuns = append(s.out.CheckRuns, freshRuns...)
	}
	s.out.WakeBy(ofPrevious.ValidUntil)
	s.out.WakeBy(s.Health.ValidUntil)
	s.out.WakeBy(verdict.ValidUntil)
	return verdict
}

// describeForHealth returns a promoted revision without its checks.
func (s *State) describeForHealth(promoted *v1alpha2.RevisionStatus, instances []*world.Instance) health.Revision {
	described := health.Revision{Limits: health.Limits{
		SwitchTime:              s.Active.StartTime.Time,
		ProgressDeadlineSeconds: promoted.ProgressDeadlineSeconds,
		ReadinessGraceSeconds:   promoted.ReadinessGraceSeconds,
	}}
	hasDeployment := false
	for _, instance := range instances {
		name := instance.Slot.Workload
		if instance.Slot.Kind != v1alpha2.Deployment {
			continue
		}
		hasDeployment = true
		workload := health.Workload{
			Instance:    instance,
			HasService:  v1alpha2.ServesTraffic(promoted.Services, name),
			TargetPorts: tcpTargetPorts(s.in, promoted.Services, name),
		}
		if instance.Slot.IsInPlace() {
			workload = s.InPlace.WithUpdateState(workload)
		}
		if !s.in.WantsNoPods(name) {
			described.Workloads = append(described.Workloads, workload)
		}
	}
	described.IsStopped = hasDeployment && len(described.Workloads) == 0
	return described
}

// runActiveChecks runs the checks that are no Jobs, except those of workloads at zero replicas.
func (s *State) runActiveChecks() (checks []health.Check) {
	const attempt = 0 // only the checks of a candidate can be repeated
	active := s.Active
	s.Checks.UpdateResults(s.in, v1alpha2.StagePostPromotion, active.Digest, attempt, active.PostPromotion)
	for _, check := range active.PostPromotion {
		tested := s.deploymentToTest(check)
		switch {
		case check.Job != nil:
		case s.isSkipped(check):
			s.Checks = slices.DeleteFunc(s.Checks, func(result v1alpha2.CheckStatus) bool { return result.Name == check.Name })
		default:
			s.out.DeclareChecks(v1alpha2.StagePostPromotion, active.Digest, attempt,
				[]v1alpha2.Check{check}, []*world.Instance{tested}, world.Uniform(1), s.Checks)
			run := effect.CheckRun{Stage: v1alpha2.StagePostPromotion, Digest: active.Digest, Check: check}
			checks = append(checks, health.Check{Spec: check, Result: run.Result(s.in), Tested: tested})
		}
	}
	s.out.DescribeRevision(active.Digest, active.Color, active.StartTime.Time)
	return checks
}

// isSkipped reports whether a check would ask the Pods of a workload at zero replicas.
func (s *State) isSkipped(check v1alpha2.Check) bool {
	tested := s.deploymentToTest(check)
	return check.Job == nil && tested.Exists && s.in.WantsNoPods(tested.Slot.Workload)
}

func (s *State) reportUnreachableChecks() {
	for _, result := range s.Health.Unreachable {
		result.State = v1alpha2.CheckInconclusive
		s.Checks.SetResult(result)
		s.UnreachableCheck = effect.NewWait(v1alpha2.ReasonChecksUnreachable, "Check %s gets no response: %s", result.Name, result.Message)
	}
	if s.UnreachableCheck != nil {
		s.out.Report(effect.Alarm, s.UnreachableCheck).
			Advise("The operator cannot see whether the active revision is healthy").
			Advise(effect.UnreachableAdvice)
	}
}

// deploymentToTest returns the Deployment that a check of the active revision tests. The result has no Pods until an in-place update
// has written that revision.
func (s *State) deploymentToTest(check v1alpha2.Check) *world.Instance {
	tested := world.TestedBy(check, s.activeInstances())
	if tested.Slot.IsInPlace() && !s.hasActiveContent(tested) {
		return &world.Instance{}
	}
	return tested
}

// An observation has about this many checkpoints, with at least minCheckpointSeconds between them. Each is a write of the
// status, and a restart of the operator loses the time since the last one.
const (
	checkpoints          = 2
	minCheckpointSeconds = 60
)

// addObservedTime adds up the time in which the operator sees a healthy revision, and ends the observation when that is enough.
func (s *State) addObservedTime() {
	active := s.Active
	passedFrom, passedUntil := s.lastPassingSpan()
	if active.ObservedTime != nil && active.ObservedTime.Time.Before(passedFrom) {
		active.ObservedTime = nil // there was a gap since the last checkpoint, so that time is lost
	}

	// While the state is unclear, keep the time so far, and pause.
	if !s.activeIsHealthy() || (active.Irreversible && s.AwaitsOpenConnections()) {
		s.setCheckpoint(passedUntil)
		active.ObservedTime = nil
		s.endIfNewerRevisionWaits()
		s.reportOverdueObservation()
		return
	}

	// The revision is healthy, so the count begins or continues.
	if active.ObservedTime == nil {
		active.ObservedTime = s.in.MicroTimestamp()
	}
	if missing := active.ObservationSeconds - active.ObservedSeconds; missing > 0 {
		interval := max(minCheckpointSeconds, active.ObservationSeconds/checkpoints)
		nextCheckpoint := active.ObservedTime.Add(world.Seconds(min(missing, interval)))
		s.out.WakeBy(nextCheckpoint)
		if s.in.HasPassed(nextCheckpoint) {
			s.setCheckpoint(s.in.Now)
			s.addObservedTime() // plans the checkpoint after this one, or ends the observation
		}
		return
	}

	// The time is complete. But a Pod that still starts, or a Job that still runs, can yet fail the revision.
	if s.Health.StartingPod == "" && s.JobCheckInState(v1alpha2.CheckRunning) == "" && !s.AwaitsOpenConnections() {
		s.endObservation()
		s.out.RecordEvent(effect.EventReleaseFinished,
			fmt.Sprintf("%s passed %s of observation", wording.ShortDigest(active.Digest), wording.Seconds(active.ObservationSeconds)))
	}
}

// lastPassingSpan returns the last time span in which the operator ran, and all checks passed. A decision can be late, for
// example while the API server does not answer. So a check may have failed and recovered since the last decision.
func (s *State) lastPassingSpan() (from, until time.Time) {
	from = s.in.WatchedSince
	until = s.in.Now
	for _, result := range s.in.CheckResults {
		if result.Stage != v1alpha2.StagePostPromotion || result.Digest != s.Active.Digest {
			continue
		}
		if result.PassedFrom.After(from) {
			from = result.PassedFrom
		}
		until = deadlines.Earliest(until, result.PassedUntil) // ignores the zero time of a check that still passes
	}
	return from, until
}

// setCheckpoint adds the whole seconds from the last checkpoint until a time, unless the count pauses.
func (s *State) setCheckpoint(until time.Time) {
	active := s.Active
	if active.ObservedTime == nil {
		return
	}
	seconds := max(0, int64(until.Sub(active.ObservedTime.Time)/time.Second))
	active.ObservedSeconds = int32(min(int64(active.ObservedSeconds)+seconds, int64(active.ObservationSeconds)))
	active.ObservedTime = &metav1.MicroTime{Time: active.ObservedTime.Add(time.Duration(seconds) * time.Second)}
}

// resetObservedTime makes the observation begin again.
func (s *State) resetObservedTime() {
	s.Active.ObservedSeconds = 0
	s.Active.ObservedTime = nil
}

// activeIsHealthy reports whether the operator sees now that the active revision alone has the traffic, and serves it.
func (s *State) activeIsHealthy() bool {
	if s.ServiceWithoutActivePods() != "" || s.in.IsScaledToZero() || s.RequiredCheckWithoutPods() != "" {
		return false
	}
	hasAllTraffic := s.trafficIsSettled() && !s.traffic.IsOverlapping() && len(s.driftedServices()) == 0
	return hasAllTraffic && s.Health.IsHealthy() && s.InPlace.AllHaveActiveContent()
}

// RequiredCheckWithoutPods names a check that a policy requires, and whose workload is at zero replicas, or is empty. Scaling needs no
// approval, so an author could otherwise skip the check.
func (s *State) RequiredCheckWithoutPods() string {
	for _, check := range s.Active.PostPromotion {
		isRequired := check.TemplateRef != nil && slices.Contains(approval.RequiredTemplates(s.in.Policies), check.TemplateRef.Name)
		if isRequired && s.isSkipped(check) {
			return check.Name
		}
	}
	return ""
}

// ServiceWithoutActivePods names a Service of the active revision that is gone or selects no Pods, or is empty. The revision
// cannot get the requests of that Service, so its checks may pass only because it receives no traffic.
func (s *State) ServiceWithoutActivePods() string {
	for _, svc := range s.in.Services {
		belongsToRevision := s.Active.SlotBehind(svc.Name).Workload != "" && v1alpha2.HasService(s.in.Spec.Written.Services, svc.Name)
		if belongsToRevision && (!svc.Exists || svc.Unrouted) {
			return svc.Name
		}
	}
	return ""
}

// A newer revision needs the idle color, which the previous revision keeps during the observation. If the observation
// cannot get a result, endIfNewerRevisionWaits ends it observationSeconds after the switch. A Release without Pods only lends the color.
func (s *State) endIfNewerRevisionWaits() {
	active := s.Active
	specHasChanged := active.RevisionHash != s.in.RevisionHash
	if s.Previous == nil || !specHasChanged {
		return
	}
	if active.SpecHash == s.in.SpecHash && len(s.in.Config.Missing) > 0 {
		return // A Secret that the operator cannot read changes the hash too, and no revision can start without it.
	}
	cronJobIsStuck := !s.Health.IsUnknown && !s.InPlace.AllHaveActiveContent()
	cannotGetResult := s.Health.IsStuck || cronJobIsStuck || s.in.IsScaledToZero() || s.RequiredCheckWithoutPods() != ""
	if !cannotGetResult || len(s.Health.Failures) > 0 {
		return
	}
	deadline := s.usualEndOfObservation()
	s.out.WakeBy(deadline)
	if s.in.HasPassed(deadline) && !s.lendsIdleColor() {
		active.EndedEarly = true
		s.endObservation()
	}
}

// reportOverdueObservation asks people to decide if a check has no result long after the observation should have ended.
// Both colors keep running, because nothing has shown that either is better.
func (s *State) reportOverdueObservation() {
	active := s.Active
	why := s.Checks.DescribeInconclusive(active.Digest)
	if why == "" || !s.IsObserving() {
		return
	}
	deadline := active.StartTime.Add(world.Seconds(active.ObservationSeconds + active.ProgressDeadlineSeconds))
	s.out.WakeBy(deadline)
	if s.in.HasPassed(deadline) {
		s.out.Alarm(v1alpha2.ReasonChecksInconclusive, "The observation is overdue. %s", why).
			Advise("Fix what the check reads, apply a revision with another check, or roll back")
	}
}

// reportOutage asks people to decide if Kubernetes cannot start any Pod of the active revision, and the previous one
// could serve. That is no failure of the revision, so the operator itself waits.
func (s *State) reportOutage() {
	active := s.Active
	if s.in.ExceptScaledToZero(s.environment()).HasReadyPods() {
		return
	}
	trouble := s.in.TroubleSuffix(active.Color) // the cause that Kubernetes gives, such as a full quota
	if trouble != "" && s.RollbackTarget() != nil {
		s.out.Alarm(v1alpha2.ReasonUnavailable, "No Pod of %s is ready%s", active.Color, trouble).
			Advise("The revision has not failed, so the operator waits for Kubernetes. To roll back now: %s", s.rollbackCommand())
	}
}

func (s *State) endObservation() {
	s.Active.CompletionTime = s.in.TimestampPtr()
	s.Active.IdleColor = ""
	s.Active.Health = v1alpha2.HealthRecord{}
	if s.Previous != nil {
		s.Previous.Unhealthy = ""
	}
}
