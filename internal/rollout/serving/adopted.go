// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/adoption"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

func (s *State) promoted() adoption.Promoted {
	return adoption.Promoted{Active: s.Active, InPlace: s.InPlace.Status, IsSwitching: s.isSwitching()}
}

// CopyAdopted runs a copy of the adopted Pods in the color that the candidate leaves free, unless a Service can reach that color.
func CopyAdopted(s State, idleUse effect.IdleColorUse) State {
	if s.Active == nil && !s.traffic.CanReach(idleUse.Candidate.Other()) {
		s.Adoption = adoption.SyncCopy(s.Adoption, &s.out, idleUse)
	}
	return s
}

// hasTakenOver reports whether neither users nor an automatic rollback need the adopted Pods of a workload.
func (s *State) hasTakenOver(workload *v1alpha2.Workload) bool {
	if workload.Strategy == v1alpha2.BlueGreen {
		return s.trafficHasLeftAdoptedPods()
	}
	if workload.UsesRecreate() {
		return true // It starts only after they have terminated.
	}
	target := s.automaticRollbackTarget()
	rollbackRemovesIt := s.IsObserving() && target != nil && s.in.ContentOf(&target.RevisionStatus).Workload(workload.Name) == nil
	return !rollbackRemovesIt && slices.ContainsFunc(s.in.Release.Status.InPlaceWorkloads, func(status v1alpha2.InPlaceStatus) bool {
		return status.Name == workload.Name && status.UpToDate && status.AvailableReplicas >= status.Replicas
	})
}

// trafficHasLeftAdoptedPods is true after the observation. If their copy is ready for a rollback, it is true earlier, so that open
// connections move to the active revision.
func (s *State) trafficHasLeftAdoptedPods() bool {
	if !s.trafficIsSettled() {
		return false
	}
	if s.IsObserving() {
		if s.RollbackTarget() == nil || !s.mayMoveConnections() {
			return false
		}
		if due := s.timeToMoveConnections(s.in.EnvironmentOf(&s.Previous.RevisionStatus)...); !s.in.HasPassed(due) {
			s.out.WakeBy(due)
			return false
		}
	}
	s.out.WakeBy(s.in.Now.Add(world.PollInterval)) // the endpoints follow a selector later
	return !s.in.ColorIsInUse(v1alpha2.Adopted)
}
