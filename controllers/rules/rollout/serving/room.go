// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// The steps of a shortage, since its start. It usually ends by itself before the first one. The others leave time
// for idle Pods to terminate, and for Kubernetes to try again.
const (
	yieldSomeAfter = 10 * time.Second
	yieldAllAfter  = 90 * time.Second
	yieldUntil     = 210 * time.Second
)

// makeRoom limits the idle color while active Pods wait for quota, nodes or a volume. It first gives up as many Pods
// as are missing, and then all. The limit ends even if that did not help, because the idle color may hold the fix.
// The active Pods keep the room that they have got.
func (s *State) makeRoom() {
	active := s.Active
	if active == nil {
		return
	}
	w, idle := s.in.Deployment(active.Color), s.in.Deployment(active.Color.Other())
	if w.PodsWithoutCapacity() == 0 || !s.mayYield() {
		active.Shortage = nil
		return
	}
	if active.Shortage == nil {
		active.Shortage = &v1alpha1.ShortageStatus{StartTime: s.in.Timestamp()}
	}
	short := active.Shortage
	if w.PodsWithCapacity() < short.Pods {
		short.StartTime = s.in.Timestamp()
	}
	if short.StartTime.Time.Equal(s.in.Timestamp().Time) || w.PodsWithCapacity() > short.Pods {
		short.Pods = w.PodsWithCapacity()
	}
	least := int32(0)
	if s.KeepsPrevious() {
		least = 1 // a rollback needs a ready Pod
	}
	some, all, end := short.StartTime.Add(yieldSomeAfter), short.StartTime.Add(yieldAllAfter), short.StartTime.Add(yieldUntil)
	switch {
	case s.in.HasPassed(end):
		short.IdleReplicas = nil
	case s.in.HasPassed(all):
		short.IdleReplicas = &least
	case s.in.HasPassed(some) && short.IdleReplicas == nil:
		short.IdleReplicas = new(max(least, idle.PodsWithCapacity()-w.PodsWithoutCapacity()))
	}
	s.out.WakeBy(some)
	s.out.WakeBy(all)
	s.out.WakeBy(end)
	if c := s.in.Release.Status.Candidate; short.IdleReplicas != nil && (s.Previous != nil || c != nil && c.Halted == nil) {
		s.out.Warn("Pods of Deployment %s wait for quota, nodes or a volume, so the operator scales Deployment %s down for a few minutes", w.Name, idle.Name).
			Advise("Make room for both colors, or set spec.previewReplicas")
	}
}

// mayYield reports whether the idle color neither has traffic, nor is about to get it in a rollback.
//
//guard:i3
func (s *State) mayYield() bool {
	failing := s.KeepsPrevious() && (s.Active.UnreadyTime != nil || s.Active.FailureTime != nil)
	return !failing && !s.busy() && !s.RedeployingPrevious && !s.traffic.CanReach(s.Active.Color.Other())
}

// LimitIdleReplicas returns how many of some wanted Pods the idle color may have now.
func (s *State) LimitIdleReplicas(wanted int32) int32 {
	if a := s.Active; a != nil && a.Shortage != nil && a.Shortage.IdleReplicas != nil {
		return min(wanted, *a.Shortage.IdleReplicas)
	}
	return wanted
}
