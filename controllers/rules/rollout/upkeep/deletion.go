// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
)

// Remove cleans up after a Release. Unless spec.deletionPolicy says Delete, it orphans each
// Deployment that a Service selects or has endpoints of, so that the application keeps running.
// It deletes the other Deployment and the preview Services, but never an active Service.
//
//guard:i17
func Remove(flow traffic.Flow, active serving.State, cand candidate.State) Result {
	u := recorded(flow, active, cand)
	u.cleanUp()
	return u
}

//guard:i17
func (u *Result) cleanUp() {
	if !slices.Contains(u.Release.Finalizers, v1alpha1.Finalizer) {
		return
	}
	if u.serving.Active != nil && u.traffic.Overlapping() { // the Services must not keep selecting both colors
		u.Move = &effect.Move{Reason: v1alpha1.SwitchEndOverlap, To: u.serving.Active.Revision, Message: "Somebody deleted the Release"}
		return
	}
	if until := u.traffic.DrainedTime(); !u.Passed(until) {
		u.WakeBy(until)
		return
	}
	for i := range u.Services {
		svc := &u.Services[i]
		if svc.Preview.Exists && !svc.Preview.Foreign {
			u.Do(effect.DeletePreview{Name: svc.Preview.Name, ResourceVersion: svc.Preview.ResourceVersion})
		}
		if svc.Owner == u.Release.Name {
			u.Do(effect.OrphanService{Seen: svc.Seen()})
		}
	}
	u.DeleteUnusedPreviews()
	var staying []v1alpha1.Color
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		w, a := u.Workload(c), u.serving.Active
		switch {
		case w.Foreign:
			staying = append(staying, c) // orphaned before
		case !w.Exists:
		case !u.traffic.DeletesWorkload() && (u.InUse(c) || a != nil && a.Color == c):
			staying = append(staying, c)
			u.orphanBudget(c)
			u.Do(effect.OrphanDeployment{Color: c})
			continue
		default:
			u.Do(effect.DeleteDeployment{Color: c, ResourceVersion: w.ResourceVersion})
		}
		u.deleteBudget(c)
	}
	u.deleteConfig(staying)
	u.deleteJobs()
	u.deleteRecords()
	u.Do(effect.RemoveFinalizer{})
}

// deleteConfig leaves the copies that remaining Deployments use to these, and deletes the
// others.
func (u *Result) deleteConfig(staying []v1alpha1.Color) {
	for _, have := range u.Config.Copies {
		users := slices.DeleteFunc(slices.Clone(staying), func(c v1alpha1.Color) bool { return !slices.Contains(u.References(c), have.ConfigRef) })
		switch {
		case have.Foreign:
		case len(users) > 0:
			u.Do(effect.OrphanConfig{ConfigRef: have.ConfigRef, ResourceVersion: have.ResourceVersion, Colors: users})
		default:
			u.Do(effect.DeleteConfig{ConfigRef: have.ConfigRef, UID: have.UID, ResourceVersion: have.ResourceVersion})
		}
	}
}
