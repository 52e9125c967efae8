// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// podsEndWithin is how long a deletion waits for Pods. Afterwards their Services keep the operator's selector.
const podsEndWithin = 5 * time.Minute

// orphanService gives a Service back, and reports whether it does. If it was never routed to a color, it gets its own
// selector again. That has to wait until no unapproved Pod with the same labels runs.
//
//guard:i1
func (u *State) orphanService(svc *world.Service) bool {
	a := effect.OrphanService{Seen: svc.Seen()}
	limit := u.in.Release.DeletionTimestamp.Add(podsEndWithin)
	switch {
	case !svc.SelectorIsWithheld():
	case !u.runsUnapproved(v1alpha1.Blue) && !u.runsUnapproved(v1alpha1.Green):
		a.Restore = svc.Manifest.Selector
	case !u.in.HasPassed(limit):
		u.out.WakeBy(limit)
		return false
	}
	u.out.Do(a)
	return true
}

// runsUnapproved reports whether a color other than the active one has a Pod that can get traffic, or can start one.
func (u *State) runsUnapproved(c v1alpha1.Color) bool {
	w, active := u.in.Deployment(c), u.serving.Active
	if w.Foreign || active != nil && active.Color == c {
		return false
	}
	return w.Exists || slices.ContainsFunc(w.Pods, func(p world.Pod) bool { return !p.Ended && (p.Ready || !p.Terminating) })
}
