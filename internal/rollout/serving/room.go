// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// These are the times since the start of a shortage at which the limit of the idle color changes. A shortage usually resolves
// without intervention before the first one. The others leave time for idle Pods to terminate, and for Kubernetes to try
// again.
const (
	yieldSomeAfter = 10 * time.Second
	yieldAllAfter  = 90 * time.Second
	yieldUntil     = 210 * time.Second
)

// makeRoom limits the idle color while active Pods wait for quota, nodes or a volume. It only sets the limit in
// status.active.shortage. The code that scales the idle color reads it with LimitIdleReplicas.
//
// For example, a quota allows 8 Pods. Blue is active, and blue and green have 4 Pods each. Then an autoscaler requests 6,
// so 2 Pods of blue lack capacity:
//
//	after  limit of green  why
//	  0s   none            The shortage may be transient.
//	 10s   4 - 2 = 2       Green gives up as many Pods as blue lacks.
//	 90s   0               That was not enough. During an observation, a previous revision keeps 1 Pod.
//	210s   none            Nothing has helped, and green may have the fix. Blue keeps the capacity that it has gained.
//
// The shortage and the limit end as soon as all 6 Pods of blue have capacity. If the shortage gets worse, so that only 3 Pods
// of blue have capacity, the timers restart.
func (s *State) makeRoom() {
	active := s.Active
	if active == nil {
		return
	}
	deployment := s.environment().Find(func(d *world.Instance) bool { return d.PodsWithoutCapacity() > 0 })
	roomWouldHelp := deployment != nil && !s.in.ActiveLacksObject()
	if !roomWouldHelp || !s.idleColorMayYield() {
		active.Shortage = nil
		return
	}
	idle := s.in.Instance(deployment.Slot.Backend().Slot(active.Color.Other()))
	s.trackShortage(deployment)
	s.updateIdleLimit(deployment, idle)

	candidate := s.in.Release.Status.Candidate
	hasRunningCandidate := candidate != nil && candidate.Halted == nil
	idleColorIsNeeded := s.Previous != nil || hasRunningCandidate
	if active.Shortage.IdleReplicas != nil && idleColorIsNeeded {
		s.out.Warn("Pods of Deployment %s wait for quota, nodes or a volume, so the operator scales Deployment %s down for a few minutes",
			deployment.Name, idle.Name).
			Advise("Add capacity for both colors, or set spec.previewReplicas")
	}
}

// trackShortage notes when the shortage began or last got worse, and the largest number of active Pods with capacity since then.
func (s *State) trackShortage(deployment *world.Instance) {
	now := s.in.Timestamp()
	if s.Active.Shortage == nil {
		s.Active.Shortage = &v1alpha2.ShortageStatus{StartTime: now}
	}
	shortage := s.Active.Shortage
	podsWithRoom := deployment.PodsWithCapacity()
	if podsWithRoom < shortage.Pods {
		shortage.StartTime = now
	}
	beginsNow := shortage.StartTime.Time.Equal(now.Time)
	if beginsNow || podsWithRoom > shortage.Pods {
		shortage.Pods = podsWithRoom
	}
}

// updateIdleLimit sets the limit that belongs to the age of the shortage.
func (s *State) updateIdleLimit(active, idle *world.Instance) {
	minimum := int32(0)
	if s.KeepsPrevious() {
		minimum = 1 // a rollback needs a ready Pod
	}
	shortage := s.Active.Shortage
	yieldSomeAt := shortage.StartTime.Add(yieldSomeAfter)
	yieldAllAt := shortage.StartTime.Add(yieldAllAfter)
	endAt := shortage.StartTime.Add(yieldUntil)
	switch {
	case s.in.HasPassed(endAt):
		shortage.IdleReplicas = nil
	case s.in.HasPassed(yieldAllAt):
		shortage.IdleReplicas = &minimum
	case s.in.HasPassed(yieldSomeAt) && shortage.IdleReplicas == nil:
		shortage.IdleReplicas = new(max(minimum, idle.PodsWithCapacity()-active.PodsWithoutCapacity()))
	}
	s.out.WakeBy(yieldSomeAt)
	s.out.WakeBy(yieldAllAt)
	s.out.WakeBy(endAt)
}

// idleColorMayYield reports whether the idle color neither has traffic, nor is about to get it in a rollback.
func (s *State) idleColorMayYield() bool {
	activeIsFailing := s.Active.UnreadyTime != nil || s.Active.FailureTime != nil
	mayRollBackSoon := s.KeepsPrevious() && activeIsFailing
	return !mayRollBackSoon && !s.isSwitching() && !s.RedeployingPrevious && !s.traffic.CanReach(s.Active.Color.Other())
}

// LimitIdleReplicas returns how many of some wanted Pods the idle color may have now.
func (s *State) LimitIdleReplicas(wanted int32) int32 {
	if active := s.Active; active != nil && active.Shortage != nil && active.Shortage.IdleReplicas != nil {
		return min(wanted, *active.Shortage.IdleReplicas)
	}
	return wanted
}
