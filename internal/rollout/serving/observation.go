// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/deadlines"
	"github.com/countersign/countersign/internal/rollout/checklist"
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
//	failed   A check or a worker fails, or Pods fail for too long.        The count returns to 0.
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
// failure.go decides about that rollback, and previous.go says whether the previous revision is healthy.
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
// revision fails and the previous one is better, or if somebody requests a rollback.
//
//guard:i11
func (s *State) observeActiveRevision() {
	if sw := s.traffic.PatchingSwitch(); sw != nil && sw.Reason.Promotes() {
		s.watchUnfinishedPromotion(sw)
		return
	}
	if s.traffic.IsRollingBack() {
		return
	}
	rollbackStarted := s.rollBackIfRequested()
	if rollbackStarted || !s.IsObserving() {
		return
	}

	// Run the checks of both revisions. DeclareChecks is first, because each later call looks for the checks in
	// s.out.CheckRuns. That includes pauseObservation, which counts the time since the last checkpoint.
	const (
		attempt      = 0 // only the checks of a candidate can be repeated
		minReadyPods = 1
	)
	active := s.Active
	for _, check := range active.AfterSwitch {
		tested := s.deploymentToTest(check)
		isTurnedOff := tested.Exists && s.in.WantsNoPods(tested.Slot.Workload) && !s.in.IsScaledToZero()
		if !isTurnedOff {
			s.out.DeclareChecks(v1alpha1.StageAfterSwitch, active.Digest, attempt,
				[]v1alpha1.Check{check}, []*world.Instance{tested}, world.Uniform(minReadyPods), s.Checks)
		}
	}
	s.out.DescribeRevision(active.Digest, active.Color, active.StartTime.Time)
	if s.in.IsScaledToZero() {
		s.pauseObservation()
		return
	}
	s.Checks.UpdateResults(s.in, v1alpha1.StageAfterSwitch, active.Digest, attempt, active.AfterSwitch)
	previous := s.watchPrevious()
	s.runJobChecks(previous)

	found, previous := s.findFailure(previous)
	s.trackSharedOutage(found, previous)
	if found.why != "" {
		s.handleFailure(found, previous)
		return
	}
	active.FailureTime = nil
	s.reportOutage()
	s.deletePodsOfBrokenPrevious(previous)
	s.addObservedTime()
}

// deploymentToTest returns the Deployment that a check of the active revision tests. The result has no Pods until an in-place update
// has written that revision.
//
//guard:i11
func (s *State) deploymentToTest(check v1alpha1.Check) *world.Instance {
	tested := world.TestedBy(check, s.activeInstances())
	if tested.Slot.IsInPlace() && !s.hasActiveContent(tested) {
		return &world.Instance{}
	}
	return tested
}

// findFailure says why the active revision fails. A failure that Kubernetes reports wins over a failed check, because the
// operator's own network cannot have caused it. findFailure also corrects the health of the previous revision by what
// the checks of the active revision have shown.
//
//guard:i11
func (s *State) findFailure(previous previousHealth) (failure, previousHealth) {
	found := s.watchPods()                 // also sets status.active.unreadyTime
	failedCheck := s.judgeChecks(previous) // also corrects s.Checks

	if found.why == "" && failedCheck != "" {
		found = failure{why: failedCheck, check: s.Checks.First(s.Active.Digest, v1alpha1.CheckFailed).Name}
		previous.awaitsResults = previous.awaitsResults || s.awaitsFreshResultsOfPrevious() || s.awaitsStateOfNode()
	}
	found.isTotal = found.isTotal || slices.ContainsFunc(s.out.CheckRuns, func(run effect.CheckRun) bool {
		testsEnvironment := world.TestedBy(run.Check, s.environment()).Exists
		return run.Check.Name == found.check && testsEnvironment && run.Result(s.in).AllPodsFail
	})
	if s.activePodsAnswer() {
		previous.isOnlyUnreachable = false // the operator's network works, so the fault is in the previous revision
	}
	return found, previous
}

// handleFailure begins the count of the observation again, and rolls back if it may.
//
//guard:i11
func (s *State) handleFailure(found failure, previous previousHealth) {
	s.resetObservedTime()
	if s.Active.Irreversible {
		s.handleIrreversibleFailure(found.why)
		return
	}
	s.rollBackIfThatHelps(found, previous)
}

// activePodsAnswer reports whether checks connect to ready Pods of the active revision, and pass.
//
//guard:i11
func (s *State) activePodsAnswer() bool {
	hasPodChecks := len(checklist.PodChecks(s.Active.AfterSwitch, s.environment())) > 0
	return hasPodChecks && s.environment().HasReadyPods() && s.out.ChecksPassNow(v1alpha1.StageAfterSwitch)
}

// pauseObservation interrupts the observation while the Release is scaled to zero. Zero Pods neither pass a check nor fail.
//
//guard:i3
func (s *State) pauseObservation() {
	s.addObservedTime() // the time since the last checkpoint
	s.out.CheckRuns = nil
	s.Checks = s.jobResults()
	s.Active.UnreadyTime = nil
	s.Active.FailureTime = nil
	s.Active.SharedOutage = nil
	if s.Previous != nil {
		s.Previous.Unhealthy = ""
	}
}

// watchPods returns the first failure that package health finds among the workloads of the active revision.
//
//guard:i11
func (s *State) watchPods() (found failure) {
	unreadySince := s.Active.UnreadyTime
	s.Active.UnreadyTime = nil
	for _, deployment := range s.environment() {
		verdict := health.Judge(s.in, s.Active, health.Subject{Instance: deployment, UnreadySince: unreadySince})
		s.out.WakeBy(verdict.ValidUntil)
		s.Active.UnreadyTime = cmp.Or(s.Active.UnreadyTime, verdict.UnreadySince)
		if found.why == "" && verdict.Failure != "" {
			found = failure{why: verdict.Failure, pods: deployment.Pods, isTotal: verdict.IsOutage, seenByKubernetes: true}
		}
	}
	if found.isTotal {
		found.afterwards = "All Pods of the new version stopped serving"
	}
	if found.why == "" && s.Parts.Failure != "" {
		return failure{why: s.Parts.Failure, pods: s.Parts.FailedPods, seenByKubernetes: true}
	}
	return found
}

// StartingPod names a Pod of the active revision that has yet to show that it can start. It is empty if there is none.
func (s *State) StartingPod() (name string) {
	for _, deployment := range s.environment() {
		name = cmp.Or(name, s.in.HealthOf(deployment, s.Active.ProgressDeadlineSeconds, s.Active.StartTime.Time).StartingPod)
	}
	return name
}

// judgeChecks says which check of the active revision fails, or is empty. A check without an answer fails only if the
// operator reaches the Pod, and the previous revision answers. Otherwise the network can be the cause, and the check is inconclusive.
//
//guard:i11
func (s *State) judgeChecks(previous previousHealth) string {
	for _, run := range s.out.CheckRuns {
		result := run.Result(s.in)
		hasFailed := run.Stage == v1alpha1.StageAfterSwitch && result.State == v1alpha1.CheckFailed
		// A NetworkPolicy can hide one workload, and an in-place workload has no previous Pods to compare.
		hasNoComparison := result.Unreachable == world.NoAnswer && world.TestedBy(run.Check, s.activeInstances()).Slot.IsInPlace()
		networkIsSuspect := hasFailed && (hasNoComparison || previous.networkMayHaveCaused(result.Unreachable))
		podIsOutOfReach := result.State == v1alpha1.CheckInconclusive && result.Unreachable != 0
		if networkIsSuspect || podIsOutOfReach {
			result.State = v1alpha1.CheckInconclusive
			s.Checks.SetResult(result)
			s.UnreachableCheck = effect.NewWait(v1alpha1.ReasonChecksUnreachable,
				"Check %s gets no answer: %s", result.Name, result.Message)
		}
	}
	if s.UnreachableCheck != nil {
		s.UnreachableCheck.Advice = "The operator cannot see whether the active revision is healthy"
		if previous.isWatched && (previous.isSilent || previous.awaitsResults) {
			s.UnreachableCheck.Advice = "The previous revision does not answer either, so the operator does not roll back"
		}
		s.out.Report(effect.Alarm, s.UnreachableCheck).Advise(effect.UnreachableAdvice)
	}
	return s.Checks.DescribeFailure(s.Active.Digest)
}

// An observation has about this many checkpoints, with at least minCheckpointSeconds between them. Each is a write of the
// status, and a restart of the operator loses the time since the last one.
const (
	checkpoints          = 2
	minCheckpointSeconds = 60
)

// addObservedTime adds up the time in which the operator sees a healthy revision, and ends the observation when that is enough.
//
//guard:i3
func (s *State) addObservedTime() {
	active := s.Active
	passedFrom, passedUntil := s.lastPassingSpan()
	if active.ObservedTime != nil && active.ObservedTime.Time.Before(passedFrom) {
		active.ObservedTime = nil // there was a gap since the last checkpoint, so that time is lost
	}

	// While the state is unclear, keep the time so far, and pause.
	hasInconclusiveJob := s.JobCheckInState(v1alpha1.CheckInconclusive) != ""
	if !s.activeIsHealthy() || hasInconclusiveJob || s.Parts.WaitingFor != "" {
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
	if s.StartingPod() == "" && s.JobCheckInState(v1alpha1.CheckRunning) == "" {
		s.endObservation()
		s.out.RecordEvent(effect.EventReleaseFinished,
			fmt.Sprintf("%s passed %s of observation", wording.ShortDigest(active.Digest), wording.Seconds(active.ObservationSeconds)))
	}
}

// lastPassingSpan returns the last time span in which the operator ran, and all checks passed. A decision can be late, for
// example while the API server does not answer. So a check may have failed and recovered since the last decision.
//
//guard:i3
func (s *State) lastPassingSpan() (from, until time.Time) {
	from = s.in.WatchedSince
	until = s.in.Now
	for _, run := range s.out.CheckRuns {
		if run.Stage != v1alpha1.StageAfterSwitch {
			continue
		}
		result := run.Result(s.in)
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
//
//guard:i11
func (s *State) resetObservedTime() {
	s.Active.ObservedSeconds = 0
	s.Active.ObservedTime = nil
}

// activeIsHealthy reports whether the operator sees now that the active revision alone has the traffic, and serves it.
//
//guard:i3
func (s *State) activeIsHealthy() bool {
	if s.ServiceWithoutActivePods() != "" || s.in.IsScaledToZero() {
		return false
	}
	hasAllTraffic := s.trafficIsSettled() && !s.traffic.IsOverlapping() && len(s.driftedServices()) == 0
	return hasAllTraffic && s.Active.UnreadyTime == nil && s.out.ChecksPassNow(v1alpha1.StageAfterSwitch)
}

// ServiceWithoutActivePods names a Service of the active revision that is gone or selects no Pods, or is empty. The revision
// cannot get the requests of that Service, so its checks may pass only because nobody uses it.
//
//guard:i3
func (s *State) ServiceWithoutActivePods() string {
	for _, svc := range s.in.Services {
		belongsToRevision := s.Active.SlotBehind(svc.Name).Workload != "" && v1alpha1.HasService(s.in.Spec.Written.Services, svc.Name)
		if belongsToRevision && (!svc.Exists || svc.Unrouted) {
			return svc.Name
		}
	}
	return ""
}

// A newer revision needs the idle color, which the previous revision keeps during the observation. If the observation
// cannot get a result, endIfNewerRevisionWaits ends it observationSeconds after the switch. A Release without Pods only lends the color.
//
//guard:i3
func (s *State) endIfNewerRevisionWaits() {
	active := s.Active
	specHasChanged := active.RevisionHash != s.in.RevisionHash
	if s.Previous == nil || !specHasChanged {
		return
	}
	if active.SpecHash == s.in.SpecHash && len(s.in.Config.Missing) > 0 {
		return // A Secret that the operator cannot read changes the hash too, and no revision can start without it.
	}
	partIsStuck := s.Parts.WaitingFor != "" && !s.Parts.MayStillFail
	cannotGetResult := partIsStuck || s.in.IsScaledToZero() || s.Checks.DescribeInconclusive(active.Digest) != ""
	if !cannotGetResult {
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
		s.out.Alarm(v1alpha1.ReasonChecksInconclusive, "The observation is overdue. %s", why).
			Advise("Fix what the check reads, apply a revision with another check, or roll back")
	}
}

// reportOutage asks people to decide if Kubernetes cannot start any Pod of the active revision, and the previous one
// could serve. That is no failure of the revision, so the operator itself waits.
func (s *State) reportOutage() {
	active := s.Active
	if s.environment().HasReadyPods() {
		return
	}
	trouble := s.in.TroubleSuffix(active.Color) // the cause that Kubernetes gives, such as a full quota
	if trouble != "" && s.RollbackTarget() != nil {
		s.out.Alarm(v1alpha1.ReasonUnavailable, "No Pod of %s is ready%s", active.Color, trouble).
			Advise("The revision has not failed, so the operator waits for up to %s. To roll back now: %s",
				wording.Seconds(active.ProgressDeadlineSeconds), s.rollbackCommand())
	}
}

func (s *State) endObservation() {
	s.Active.CompletionTime = s.in.TimestampPtr()
	s.Active.IdleColor = ""
	s.Active.SharedOutage = nil
	if s.Previous != nil {
		s.Previous.Unhealthy = ""
	}
}
