// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// followVerdict acts on a failure of the active revision. Without a rollback, the observation begins again when the revision recovers.
func (s *State) followVerdict(verdict health.Verdict) {
	active := s.Active
	cause := verdict.Failure.Cause
	if verdict.Action == health.AwaitProbe {
		if len(s.failuresOfStoppedWorkloads()) > 0 {
			s.pendingRollback = &active.Stopped.Evidence
		}
		s.addObservedTime()
		return
	}
	s.resetObservedTime()
	if target := s.RollbackTarget(); verdict.Action == health.RollBack && target != nil {
		if s.awaitsInPlaceBackends(target) {
			return
		}
		evidence := s.evidenceOf(verdict)
		rollback := s.announceRollback(*target, evidence.Message, "")
		rollback.Evidence = evidence
		rollback.NewPods = active.IdleColor != ""
		s.requestSwitch(rollback)
		return
	}

	active.FailureTime = cmp.Or(active.FailureTime, s.in.TimestampPtr())
	switch {
	case verdict.Action == health.KeepIrreversible:
		s.handleIrreversibleFailure(cause)
	case verdict.Action == health.AwaitRecovery:
		s.out.Alarm(v1alpha2.ReasonRollbackDelayed, "%s", cause).
			Advise("The previous revision is or was affected too, so the cause may be shared. "+
				"The operator rolls back if the active revision still fails %s after that began. To roll back now: %s",
				wording.Seconds(int32((health.SharedFailureLimit+verdict.Failure.Range)/time.Second)), s.rollbackCommand())
	case s.Previous == nil:
		s.handleFailureWithoutPrevious(cause)
	default:
		s.awaitPrevious(verdict)
	}
}

// awaitPrevious waits until the previous revision can take a rollback. After the progress deadline, a newer revision may take its
// place, because that may be the fix.
func (s *State) awaitPrevious(verdict health.Verdict) {
	previous := s.Previous
	isUnchanged := s.in.EnvironmentIsUnchanged(previous.RevisionStatus)
	mayRecover := isUnchanged && !s.in.HasPassed(s.deadlineOfPrevious())
	if mayRecover {
		s.out.ReplaceLostPods(previous.Color)
		s.out.WakeBy(s.deadlineOfPrevious())
	} else if s.Active.RevisionHash != s.in.RevisionHash {
		s.Active.Failed = text.Clip(verdict.Failure.Cause, 1024)
		s.endObservation()
		return
	}

	alarm := s.out.Alarm(v1alpha2.ReasonRollbackImpossible, "%s", verdict.Failure.Cause)
	switch {
	case !isUnchanged:
		alarm.Advise("The Deployment of the previous revision was modified or deleted. To deploy it again: %s", s.rollbackCommand())
	case verdict.Action == health.KeepBetter:
		alarm.Advise("The operator does not roll back while the previous revision is worse").
			Advise("%s", previous.Unhealthy).
			Advise("To roll back anyway: %s", s.rollbackCommand())
	default:
		s.pendingRollback = new(s.evidenceOf(verdict))
		alarm.Advise("The rollback waits, because the previous revision %s. Check its Pods: %s",
			s.whyRollbackWaits(&previous.RevisionStatus), s.in.PodsCommand(previous.Color)).
			Advise("To release a fix instead, apply it. An approver can then end the observation: %s",
				s.in.AnnotateCommand(v1alpha2.EndObservationAnnotation+"="+s.Active.EndObservationRequest()))
	}
}

// evidenceOf describes the failure behind an automatic rollback.
func (s *State) evidenceOf(verdict health.Verdict) v1alpha2.RollbackEvidence {
	if len(s.failuresOfStoppedWorkloads()) > 0 {
		return s.Active.Stopped.Evidence
	}
	failure := verdict.Failure
	message := failure.Cause
	if verdict.CauseIsUncertain {
		message += ". The cause is uncertain, because the previous revision was affected too"
	}
	evidence := collectEvidence(message, s.in.Instance(failure.Slot).Pods)
	if failure.Fault != nil { // The message has its cause.
		evidence.Crash = text.Clip(failure.Fault.Details, maxCrashBytes)
	}
	evidence.Check = failure.Check
	evidence.AllPodsFailed = failure.Extent == health.Total && failure.Slot.Color != ""
	return evidence
}

// reportAutomaticRollback sets status.active.automaticRollback, which the clients only display.
func (s *State) reportAutomaticRollback() {
	active := s.Active
	hasTarget := s.Previous != nil && s.in.EnvironmentIsUnchanged(s.Previous.RevisionStatus)
	switch {
	case active == nil:
	case !s.IsObserving():
		active.AutomaticRollback = ""
	case active.Irreversible:
		active.AutomaticRollback = v1alpha2.RollbackIrreversible
	case !hasTarget && !s.canReclaimIdleColor():
		active.AutomaticRollback = v1alpha2.RollbackNoTarget
	case active.Health.PreviousFailureTime != nil:
		active.AutomaticRollback = v1alpha2.RollbackTargetUnhealthy
	default:
		active.AutomaticRollback = v1alpha2.RollbackPossible
	}
}

// deadlineOfPrevious is until when the previous revision may become better than the failing one, before a newer revision takes its place.
func (s *State) deadlineOfPrevious() time.Time {
	return s.Active.FailureTime.Add(health.SharedFailureLimit + world.Seconds(s.Active.ProgressDeadlineSeconds))
}

// reportFailureWithoutPrevious reports the failure of a first revision, or of the target of a rollback.
func (s *State) reportFailureWithoutPrevious(why string) {
	alarm := s.out.Alarm(v1alpha2.ReasonRollbackImpossible, "%s", why)
	if rolledBack := s.in.Release.Status.RolledBack; rolledBack.MayBeReinstated(s.in.Now) {
		s.out.WakeBy(rolledBack.ReinstateDeadline.Time) // the advice changes
		alarm.Advise("The operator never returns to a rolled-back version automatically. If that version was better, reinstate it: %s",
			s.in.AnnotateCommand(v1alpha2.ReinstateAnnotation+"="+rolledBack.Digest))
		return
	}
	alarm.Advise("The operator cannot roll back, because there is no previous revision. Check the active Pods: %s",
		s.in.PodsCommand(s.Active.Color))
}

// handleIrreversibleFailure reports the failure of an irreversible revision, and leaves the decision to people. If they
// apply a revision after the failure, they have decided to roll forward. A revision from before the failure waits,
// because its Pods would replace those of the rollback target.
func (s *State) handleIrreversibleFailure(why string) {
	active := s.Active
	candidate := s.in.Release.Status.Candidate
	rollsForward := candidate != nil && candidate.StartTime.After(active.FailureTime.Time)
	if rollsForward {
		active.Failed = text.Clip(why, 1024)
		active.FailureTime = nil
		s.endObservation()
		return
	}
	s.reportIrreversibleFailure(why)
}

// reportIrreversibleFailure reports a failure for which the operator would roll back, if the revision were not irreversible.
func (s *State) reportIrreversibleFailure(why string) {
	alarm := s.out.Alarm(v1alpha2.ReasonIrreversible, "%s", why)
	if s.Previous == nil && s.Active.Retired == nil {
		alarm.Advise("There is no previous revision for a rollback. Apply a fixed template")
		return
	}
	alarm.Advise("The revision is marked irreversible, so the operator does not roll back automatically. "+
		"Apply a fixed template, or roll back: %s", s.rollbackCommand())
}

// A monitoring system knows nothing about Pods without traffic. So if a query has caused a rollback, the operator could not compare the
// two revisions, and a database that fails for both may have been the cause. measureAfterRollback runs that query for the
// restored revision, as long as the failed one would have been observed. The query may not fit that revision, so only a
// clear failure counts.
func (s *State) measureAfterRollback() {
	rolledBack := s.in.Release.Status.RolledBack
	if rolledBack == nil || s.Active == nil || s.Previous != nil || !s.trafficIsSettled() {
		return
	}
	isFailedQuery := func(check v1alpha2.Check) bool {
		return check.Name == rolledBack.Evidence.Check && check.IsQuery()
	}
	i := slices.IndexFunc(rolledBack.PostPromotion, isFailedQuery)
	observationRunsIt := s.IsObserving() && slices.ContainsFunc(s.Active.PostPromotion, isFailedQuery)
	if i < 0 || observationRunsIt {
		return
	}

	run := effect.CheckRun{Stage: effect.StagePrevious, Digest: s.Active.Digest, Check: rolledBack.PostPromotion[i]}
	run.Targets = checklist.Targets(run.Check, s.deploymentToTest(run.Check), 1)
	result := run.Result(s.in)
	end := rolledBack.Time.Add(world.Seconds(rolledBack.ObservationSeconds))
	if result.State != v1alpha2.CheckFailed && s.in.HasPassed(end) {
		return
	}
	s.out.CheckRuns = append(s.out.CheckRuns, run)
	s.out.DescribeRevision(s.Active.Digest, s.Active.Color, s.Active.StartTime.Time)
	s.out.WakeBy(end)
	if result.State == v1alpha2.CheckFailed {
		s.out.Alarm(v1alpha2.ReasonRollbackImpossible,
			"The rollback did not help, because the restored revision also fails check %s", result.Name).
			Advise("Look for a cause that both revisions share, such as a database")
	}
}
