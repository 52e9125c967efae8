// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// Kubernetes calls the Pods of a dead node ready for almost a minute, and replaces them five minutes later. The undo of a rolling
// update never sends users to such Pods, because it starts new ones. A rollback uses the Pods that are there, so it needs two rules:
//
//   - If the checks show that users would move from Pods that answer to silent ones, the rollback waits for Kubernetes.
//   - If the rollback has happened, the operator replaces its Pods as soon as Kubernetes reports their node as lost.

// lostPodsShowWithin is how long Kubernetes takes to report all Pods of a dead node, also if its control plane is busy.
const lostPodsShowWithin = 2 * nodeIsMissedWithin

// awaitsNodeOfPrevious reports whether a requested rollback waits, because a ready Pod of the previous revision has just gone out
// of reach. One such Pod is enough, because it would get its share of the requests.
func (s *State) awaitsNodeOfPrevious() bool {
	if !s.IsObserving() || !s.activePodsKeepServing() {
		return false
	}
	for _, run := range s.checksForPrevious(s.in.Environment(s.Previous.Color)) {
		since := run.Result(s.in).UnreachedSince
		deadline := since.Add(lostPodsShowWithin)
		if !since.IsZero() && !s.in.HasPassed(deadline) {
			s.out.WakeBy(deadline)
			return true
		}
	}
	return false
}

// activePodsKeepServing reports whether checks connect to the active Pods, and none has failed or keeps missing them. The operator's
// own network then works, and users get answers while a rollback waits. One slow answer does not change that.
func (s *State) activePodsKeepServing() bool {
	isInTrouble := func(check v1alpha1.Check) bool {
		state := effect.CheckRun{Stage: v1alpha1.StageAfterSwitch, Digest: s.Active.Digest, Check: check}.Result(s.in).State
		return state == v1alpha1.CheckFailed || state == v1alpha1.CheckInconclusive
	}
	checks := checklist.PodChecks(s.Active.AfterSwitch, s.environment())
	return s.HasReadyPods() && len(checks) > 0 && !slices.ContainsFunc(checks, isInTrouble)
}

// replaceLostPodsAfterRollback replaces the active Pods whose node may have been dead already when the rollback chose them.
func (s *State) replaceLostPodsAfterRollback() {
	rolledBack := s.in.Release.Status.RolledBack
	if rolledBack == nil || s.Active == nil {
		return
	}
	if !s.in.HasPassed(rolledBack.Time.Add(lostPodsShowWithin)) {
		s.out.ReplaceLostPods(s.Active.Color)
	}
}
