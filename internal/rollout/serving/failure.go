// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// failure is why the active revision fails. The zero value means that it does not.
type failure struct {
	why string
	// afterwards replaces why after a rollback, if why would then read like a present outage.
	afterwards string
	// check is the name of the check that has failed, or empty.
	check string
	// isTotal is true if no Pod of the color gives good answers.
	isTotal bool
	// pods are those of the failed workload, or nil if a check has failed.
	pods []world.Pod
	// seenByKubernetes is true if Kubernetes reports the failure, and not a check. The failure then does not depend on
	// the operator's network.
	seenByKubernetes bool
}

// minRecoverySeconds is how long the previous revision has at least to become healthy again, before another revision
// may take its place.
const minRecoverySeconds = 600

// rollBackIfThatHelps starts a rollback if the previous revision is healthier than the failed one. Otherwise the active
// revision stays under observation, because it may recover, and so may the previous one. The observation ends without a
// rollback when a newer revision waits, and the previous one did not recover within the progress deadline.
//
//guard:i3
func (s *State) rollBackIfThatHelps(found failure, health previousHealth) {
	active := s.Active
	previous := s.Previous
	if previous != nil && health.isBetterThan(found) && !s.mayStillRecover() {
		rollback := s.announceRollback(previous.RevisionStatus, cmp.Or(found.afterwards, found.why), "")
		if found.pods != nil {
			rollback.Evidence = collectEvidence(rollback.Message, found.pods)
		}
		rollback.Evidence.Check = found.check
		rollback.Evidence.AllPodsFailed = found.isTotal
		rollback.NewPods = active.IdleColor != ""
		s.requestSwitch(rollback)
		return
	}
	if active.FailureTime == nil {
		active.FailureTime = s.in.TimestampPtr()
	}
	if previous == nil {
		s.handleFailureWithoutPrevious(found.why)
		return
	}
	if s.mayStillRecover() && (health.problem == "" || health.isBetterThan(found)) {
		s.out.Alarm(v1alpha1.ReasonRollbackImpossible, "%s", found.why).
			Advise("The previous revision failed too, and has just recovered. The operator rolls back unless the active revision "+
				"recovers with its next probes or restarts. To roll back now: %s", s.rollbackCommand())
		return
	}

	deadline := s.deadlineOfPrevious()
	previousMayRecover := s.in.EnvironmentIsUnchanged(previous.RevisionStatus) && !s.in.HasPassed(deadline)
	if previousMayRecover {
		s.out.ReplaceLostPods(previous.Color)
		s.out.WakeBy(deadline)
	}
	newerRevisionWaits := active.RevisionHash != s.in.RevisionHash
	switch {
	case newerRevisionWaits && !previousMayRecover:
		active.Failed = text.Clip(found.why, 1024)
		s.endObservation()
	case health.problem != "":
		s.out.Alarm(v1alpha1.ReasonRollbackImpossible, "%s", found.why).
			Advise("A rollback would not help, because the previous revision in %s %s. "+
				"The operator rolls back as soon as that changes. Check its Pods: %s",
				previous.Color, health.problem, s.in.PodsCommand(previous.Color))
	}
}

// deadlineOfPrevious is until when the previous revision may become better than the failing one, before a newer revision takes its place.
func (s *State) deadlineOfPrevious() time.Time {
	return s.Active.FailureTime.Add(world.Seconds(max(s.Active.ProgressDeadlineSeconds, minRecoverySeconds)))
}

// reportFailureWithoutPrevious reports the failure of a first revision, or of the target of a rollback.
//
//guard:i3
func (s *State) reportFailureWithoutPrevious(why string) {
	alarm := s.out.Alarm(v1alpha1.ReasonRollbackImpossible, "%s", why)
	if rolledBack := s.in.Release.Status.RolledBack; rolledBack.Undoable(s.in.Now) {
		s.out.WakeBy(rolledBack.UndoDeadline.Time) // the advice changes
		alarm.Advise("The operator never returns to a rolled-back version by itself. If that version was better, reinstate it: %s",
			s.in.PluginCommand("reinstate"))
		return
	}
	alarm.Advise("The operator cannot roll back, because there is no previous revision. Check the active Pods: %s",
		s.in.PodsCommand(s.Active.Color))
}

// handleIrreversibleFailure reports the failure of an irreversible revision, and leaves the decision to people. If they
// apply a revision after the failure, they have decided to roll forward. A revision from before the failure waits,
// because its Pods would replace those of the rollback target.
//
//guard:i11
func (s *State) handleIrreversibleFailure(why string) {
	active := s.Active
	if active.FailureTime == nil {
		active.FailureTime = s.in.TimestampPtr()
	}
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
	alarm := s.out.Alarm(v1alpha1.ReasonIrreversible, "%s", why)
	if s.Previous == nil {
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
//
//guard:i11
func (s *State) measureAfterRollback() {
	rolledBack := s.in.Release.Status.RolledBack
	if rolledBack == nil || s.Active == nil || s.Previous != nil || !s.trafficIsSettled() {
		return
	}
	isFailedQuery := func(check v1alpha1.Check) bool {
		return check.Name == rolledBack.Evidence.Check && check.IsQuery()
	}
	i := slices.IndexFunc(rolledBack.AfterSwitch, isFailedQuery)
	observationRunsIt := s.IsObserving() && slices.ContainsFunc(s.Active.AfterSwitch, isFailedQuery)
	if i < 0 || observationRunsIt {
		return
	}

	run := effect.CheckRun{Stage: effect.StagePrevious, Digest: s.Active.Digest, Check: rolledBack.AfterSwitch[i]}
	run.Targets = checklist.Targets(run.Check, s.deploymentToTest(run.Check), 1)
	result := run.Result(s.in)
	end := rolledBack.Time.Add(world.Seconds(rolledBack.ObservationSeconds))
	if result.State != v1alpha1.CheckFailed && s.in.HasPassed(end) {
		return
	}
	s.out.CheckRuns = append(s.out.CheckRuns, run)
	s.out.DescribeRevision(s.Active.Digest, s.Active.Color, s.Active.StartTime.Time)
	s.out.WakeBy(end)
	if result.State == v1alpha1.CheckFailed {
		s.out.Alarm(v1alpha1.ReasonRollbackImpossible,
			"The rollback did not help, because the restored revision also fails check %s", result.Name).
			Advise("Look for a cause that both revisions share, such as a database")
	}
}
