// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// A promotion can remove a workload, for example because the chart has renamed it. If a rollback restores that workload, the
// newest spec no longer says how many Pods it needs. So status.formerReplicas keeps its size from its removal until it is
// available again. Until then, an in-place workload that had replaced it keeps doing the work.

func (s *Workloads) rememberSize(deployment *world.Instance) {
	if s.FormerReplicas == nil {
		s.FormerReplicas = map[string]int32{}
	}
	s.FormerReplicas[deployment.Slot.Workload] = deployment.Replicas
}

// rememberSizesOfRemoved records the blue/green Deployments of the previous revision whose workloads the active one lacks. It takes the
// size only once, because the replacement of their Pods changes it.
func (s *Workloads) rememberSizesOfRemoved(previous world.Environment) {
	active := s.in.WorkloadsOf(&s.active.RevisionStatus)
	for _, deployment := range previous {
		_, isKnown := s.FormerReplicas[deployment.Slot.Workload]
		if !isKnown && deployment.Exists && world.DeploymentNamed(deployment.Slot.Workload, active) == nil {
			s.rememberSize(deployment)
		}
	}
}

// isBeingRestored reports whether a workload has returned, and still has time to become available.
func (s *Workloads) isBeingRestored(workload *v1alpha2.Workload, status v1alpha2.InPlaceStatus) bool {
	_, wasRemoved := s.FormerReplicas[workload.Name]
	if !wasRemoved || workload.Kind != v1alpha2.Deployment || workload.UsesRecreate() {
		return false
	}
	deadline := s.active.StartTime.Add(world.Seconds(s.active.ProgressDeadlineSeconds))
	isAvailable := status.UpToDate && status.AvailableReplicas >= status.Replicas
	return !isAvailable && !s.out.IsDue(deadline)
}

// forgetUnneededSizes drops the size of a workload that has finished its return, or that no stored revision has. s.Status begins
// with the wanted workloads.
func (s *Workloads) forgetUnneededSizes(wanted []v1alpha2.Workload) {
	for i := range wanted {
		if InstanceOf(s.in, &wanted[i]).Exists && !s.isBeingRestored(&wanted[i], s.Status[i]) {
			delete(s.FormerReplicas, wanted[i].Name)
		}
	}
	for _, deployment := range s.in.EnvironmentOf(&s.active.RevisionStatus) {
		delete(s.FormerReplicas, deployment.Slot.Workload)
	}
	maps.DeleteFunc(s.FormerReplicas, func(name string, _ int32) bool {
		return !slices.ContainsFunc(s.in.Revisions, func(object world.RevisionObject) bool {
			return object.Stored != nil && object.Stored.Workload(name) != nil
		})
	})
	if len(s.FormerReplicas) == 0 {
		s.FormerReplicas = nil
	}
}
