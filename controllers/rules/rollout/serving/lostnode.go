// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Kubernetes calls the Pods of a dead node ready for almost a minute, and replaces them five minutes later. The undo of a rolling
// update never sends users to such Pods, because it starts new ones. A rollback uses the Pods that are there, so it needs two rules:
//
//   - If the checks show that users would move from Pods that answer to silent ones, the rollback waits for Kubernetes.
//   - If the rollback has happened, the operator replaces its Pods as soon as Kubernetes reports their node as lost.

// lostPodsShowWithinSeconds is how long Kubernetes takes at most to report the Pods of a dead node. That is twice
// nodeIsMissedWithin, because a busy control plane is late.
const lostPodsShowWithinSeconds = 120

// silenceOfPrevious returns the result of a check that the previous revision has just stopped answering, and until when a
// requested rollback waits because of it. The result is nil if that rollback should not wait.
func (s *State) silenceOfPrevious() (*world.CheckResult, time.Time) {
	if !s.IsObserving() || !s.activePodsPassACheck() {
		return nil, time.Time{}
	}
	for _, run := range s.checksForPrevious(s.in.Deployment(s.Previous.Color)) {
		run.Stage = effect.StagePrevious
		run.Digest = s.Previous.Digest
		result := run.Result(s.in)
		silentSince := s.Active.StartTime.Time
		if result.PassedUntil.After(silentSince) {
			silentSince = result.PassedUntil
		}
		deadline := s.in.DeadlineAfter(silentSince, lostPodsShowWithinSeconds)
		if result.Unreachable == world.NoAnswer && !s.in.HasPassed(deadline) {
			return &result, deadline
		}
	}
	return nil, time.Time{}
}

// activePodsPassACheck reports whether a check connects to the active Pods, and passes. The operator's own network then works, and
// users get answers while a rollback waits. Unlike activePodsAnswer, it works before this decision has declared its checks.
func (s *State) activePodsPassACheck() bool {
	passes := func(check v1alpha1.Check) bool {
		run := effect.CheckRun{Stage: v1alpha1.StageAfterSwitch, Digest: s.Active.Digest, Check: check}
		return run.Result(s.in).State == v1alpha1.CheckPassed
	}
	return s.ReadyPods() > 0 && slices.ContainsFunc(checklist.PodChecks(s.Active.AfterSwitch), passes)
}

// replaceLostPodsAfterRollback replaces the active Pods whose node may have been dead already when the rollback chose them.
func (s *State) replaceLostPodsAfterRollback() {
	rolledBack := s.in.Release.Status.RolledBack
	if rolledBack == nil || s.Active == nil {
		return
	}
	if !s.in.HasPassed(rolledBack.Time.Add(world.Seconds(lostPodsShowWithinSeconds))) {
		s.out.ReplaceLostPods(s.Active.Color)
	}
}
