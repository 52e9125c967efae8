// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/world"
)

// A revision can add, remove or rename a workload, or change its strategy. In each case, one slot appears and another one is left over.
// For example, revision 2 makes the in-place workload api blue/green:
//
//	event                 api-active                        api-green  Service api selects
//	the candidate starts  serves                            starts     api-active
//	the promotion         is deleted a few seconds later    serves     api-green
//	revision 2 fails      starts again                      serves     api-green
//	the rollback          serves                            drains     api-active

// awaitsInPlaceBackends starts the in-place workloads to which a rollback moves a Service, and reports whether one of them still lacks a
// ready Pod. The rollback does not wait if that Service has no Pods to lose, or if the strategy Recreate forbids the overlap.
func (s *State) awaitsInPlaceBackends(target *v1alpha2.RevisionStatus) (waits bool) {
	content := s.in.ContentOf(target)
	handedOver := s.in.HandedOverSlots(s.Active)
	isRouted := func(service v1alpha2.RoutedService) bool { return s.Active.Routes(service.Name) }
	returned := slices.DeleteFunc(slices.Clone(target.Services), isRouted)
	for _, service := range slices.Concat(s.rollbackServices(target), returned) {
		workload := content.Workload(service.Workload)
		slot := service.Slot(target.Color)
		if workload == nil || !slot.IsInPlace() || workload.UsesRecreate() || s.in.HasSlot(&s.Active.RevisionStatus, slot) {
			continue
		}
		backend := s.in.Instance(slot)
		hasPodsToLose := s.in.Instance(s.Active.SlotBehind(service.Name)).HasServingPod() || slices.Contains(handedOver, slot)
		if backend.Foreign || !hasPodsToLose {
			continue
		}
		if !slices.Contains(s.startedForRollback, slot) {
			s.startedForRollback = append(s.startedForRollback, slot)
			if write, isNeeded := inplace.StartBeforeSwitch(s.in, s.Active, content, workload); isNeeded {
				s.out.Do(write)
			}
		}
		wouldServe := func(pod world.Pod) bool {
			return pod.IsServing() && pod.ContentHash == inplace.ContentHash(content, workload)
		}
		if !slices.ContainsFunc(backend.Pods, wouldServe) && !s.in.WantsNoPods(workload.Name) {
			waits = true
			s.out.Alarm(v1alpha2.ReasonRollbackImpossible,
				"The rollback waits for a ready Pod of Deployment %s, which takes over Service %s%s",
				backend.Name, service.Name, s.in.TroubleSuffixOf(backend)).
				Advise("Check its Pods: %s", s.in.PodsCommandOf(slot))
		}
	}
	return waits
}

// nextBackends returns the slots that a rollback waits for, and those to which an unfinished switch moves the Services.
func (s *State) nextBackends() []v1alpha2.Slot {
	slots := slices.Clone(s.startedForRollback)
	if sw := s.traffic.PatchingSwitch(); sw != nil {
		for _, service := range sw.To.Services {
			slots = append(slots, sw.To.SlotBehind(service.Name))
		}
		if sw.Reason == v1alpha2.SwitchRollback {
			slots = append(slots, s.in.HandedOverSlots(s.Active)...)
		}
	}
	return slots
}

// slotsAwaitingHandover returns the slots of removed workloads whose Pods serve until those of their team are available.
func (s *State) slotsAwaitingHandover() []v1alpha2.Slot {
	slots := s.in.SlotsAwaitingHandover(s.Active)
	if len(slots) > 0 {
		s.out.WakeBy(s.in.Now.Add(world.PollInterval)) // no watch reports the team's Deployment
	}
	return slots
}

// isHandedOver reports whether the team's own Pods serve in place of a Deployment of the previous revision.
func (s *State) isHandedOver(deployment *world.Instance) bool {
	return slices.Contains(s.in.HandedOverSlots(s.Active), deployment.Slot)
}

// mayNeedRollback reports whether a rollback is requested, or the observation has found a failure that can lead to one.
func (s *State) mayNeedRollback() bool {
	isFailing := s.IsObserving() && s.Active.FailureTime != nil && !s.Active.Irreversible
	return isFailing || s.rollbackRequester() != ""
}

// formerBackends returns the in-place slots from which the last switch has moved a Service to another workload.
func (s *State) formerBackends() (slots []v1alpha2.Slot) {
	var left *v1alpha2.RevisionStatus
	switch stored := s.in.Release.Status.RolledBack; {
	case s.Previous != nil:
		left = &s.Previous.RevisionStatus
	case s.RolledBackRevision != nil:
		left = &s.RolledBackRevision.RevisionStatus
	case stored != nil:
		left = &stored.RevisionStatus
	}
	if left == nil || s.Active == nil {
		return nil
	}
	for _, service := range s.Active.Services {
		if before := left.SlotBehind(service.Name); before.IsInPlace() && before != s.Active.SlotBehind(service.Name) {
			slots = append(slots, before)
		}
	}
	return slots
}

// deleteStrayDeployments deletes the blue/green Deployments of workloads that the revision in their color does not have.
func (s *State) deleteStrayDeployments(idleUse effect.IdleColorUse) {
	if s.isSwitching() || !s.canceledSwitchIsHarmless() {
		return
	}
	for _, deployment := range s.in.InColors(v1alpha2.Blue, v1alpha2.Green) {
		color := deployment.Slot.Color
		if !deployment.IsManaged() || s.isNeeded(deployment.Slot, idleUse) {
			continue
		}
		isActiveColor := s.Active != nil && s.Active.Color == color
		if isActiveColor || !s.traffic.CanReach(color) {
			s.out.Do(effect.DeleteInstance(deployment, "the revision in its color does not have this workload"))
		}
	}
}

// isNeeded reports whether a blue/green slot belongs to the revision that has its color, or that gets it next.
func (s *State) isNeeded(slot v1alpha2.Slot, idleUse effect.IdleColorUse) bool {
	switch {
	case s.Active == nil: // The copy of the adopted Pods has only workloads of the spec.
		return s.in.NewestEnvironment(slot.Color).Has(slot) || s.in.IsFromBackup(s.in.Instance(slot))
	case slot.Color == s.Active.Color:
		return s.environment().Has(slot)
	case s.RedeployingPrevious:
		return s.idleEnvironmentOf(s.redeployableRevision()).Has(slot)
	case s.Previous != nil:
		return s.in.EnvironmentOf(&s.Previous.RevisionStatus).Has(slot)
	}
	isDraining := !idleUse.StoppedSince.IsZero() && s.in.Instance(slot).Replicas > 0 // scaleDownIdleColor ends that
	return isDraining || s.in.NewestEnvironment(slot.Color).Has(slot)
}
