// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// remove cleans up after a Release. Unless spec.deletionPolicy says Delete, it orphans each
// Deployment that a Service selects or has endpoints of, so that the application keeps running.
// It deletes the other Deployment and the preview Services, but never an active Service.
//
//guard:i17
func (u *upkeep) remove() {
	if !slices.Contains(u.Release.Finalizers, v1alpha1.Finalizer) {
		return
	}
	if u.endsOverlap() || u.traffic.justLeft(v1alpha1.Blue) || u.traffic.justLeft(v1alpha1.Green) {
		return
	}
	for i := range u.Services {
		svc := &u.Services[i]
		if svc.Preview.Exists && !svc.Preview.Foreign {
			u.do(DeletePreview{Name: svc.Preview.Name, ResourceVersion: svc.Preview.ResourceVersion})
		}
		if svc.Owner == u.Release.Name {
			u.do(OrphanService{Seen: svc.seen()})
		}
	}
	u.removeStrays()
	var staying []v1alpha1.Color
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		w, a := u.Workload(c), u.serving.active
		switch {
		case w.Foreign:
			staying = append(staying, c) // orphaned before
		case !w.Exists:
		case !u.traffic.deletesWorkload() && (u.InUse(c) || a != nil && a.Color == c):
			staying = append(staying, c)
			u.orphanBudget(c)
			u.do(OrphanDeployment{Color: c})
			continue
		default:
			u.do(DeleteDeployment{Color: c, ResourceVersion: w.ResourceVersion})
		}
		u.deleteBudget(c)
	}
	u.deleteConfig(staying)
	u.deleteJobs()
	u.deleteRecords()
	u.do(RemoveFinalizer{})
}

// endsOverlap makes the Services select only the active color before the Release is gone, and
// reports whether the deletion has to wait for that.
//
//guard:i4
func (u *upkeep) endsOverlap() bool {
	if u.serving.active != nil && u.traffic.overlapping() {
		u.traffic.ask(move{reason: v1alpha1.SwitchEndOverlap, to: u.serving.active.Content, message: "Somebody deleted the Release"})
		u.traffic.move(u.serving, nil) // only promotions need the gate
		return true
	}
	sw := u.traffic.current
	return sw != nil && sw.Reason == v1alpha1.SwitchEndOverlap && !u.due(sw.StartTime.Add(forwarding))
}

// deleteConfig leaves the copies that remaining Deployments use to these, and deletes the
// others.
func (u *upkeep) deleteConfig(staying []v1alpha1.Color) {
	for _, have := range u.Config.Copies {
		users := slices.DeleteFunc(slices.Clone(staying), func(c v1alpha1.Color) bool { return !slices.Contains(u.references(c), have.ConfigRef) })
		switch {
		case have.Foreign:
		case len(users) > 0:
			u.do(OrphanConfig{have.ConfigRef, have.ResourceVersion, users})
		default:
			u.do(DeleteConfig{have.ConfigRef, have.UID, have.ResourceVersion})
		}
	}
}

// deletesWorkload reports whether the active Deployment is deleted with the Release. Both the spec and
// every approved revision with traffic have to say so.
//
//guard:i17
func (t *traffic) deletesWorkload() bool {
	if t.spec().DeletionPolicy != v1alpha1.DeleteOnDeletion {
		return false
	}
	if sw := t.moving(); sw != nil && sw.To.DeletionPolicy != v1alpha1.DeleteOnDeletion {
		return false
	}
	return t.active == nil || t.active.DeletionPolicy == v1alpha1.DeleteOnDeletion
}

// deletionEffect says what the deletion does to the running application.
func (t *traffic) deletionEffect() string {
	if t.deletesWorkload() {
		return "The operator deletes the application too (spec.deletionPolicy)"
	}
	return "The application keeps running"
}

// deletionEffectShort is deletionEffect for a column.
func (t *traffic) deletionEffectShort() string {
	if t.deletesWorkload() {
		return "with the application"
	}
	return "the application keeps running"
}
