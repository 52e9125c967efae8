// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// warnOfPrunedObjects lists what the promoted revisions need, and warns of the objects that are gone. The operator does not recreate
// them, because an administrator may have deleted a ServiceAccount to revoke its permissions.
func (u *State) warnOfPrunedObjects(status *v1alpha2.ReleaseStatus) {
	u.requiredObjects = u.in.RequiredObjects(status)
	if len(u.in.PrunedObjects) > 0 {
		u.out.WakeBy(u.in.Now.Add(world.PollInterval)) // no watch reports these objects
	}
	for _, object := range u.requiredObjects {
		if object.Missing {
			u.out.Warn("%s", summary.DescribeMissingObject(object)).Advise("Recreate it, unless it was deleted on purpose")
		}
	}
}

// keepDependencies delays the pruning of what the promoted revisions need. For example, an upgrade sets serviceAccount.create=false:
//
//	what happens            ServiceAccount shop
//	v1 is promoted          gets the marks of package pruning
//	Helm upgrades to v2     stays, so v1 can still replace a Pod
//	v2 is promoted          stays for a rollback
//	the observation ends    is deleted by the operator, because the Helm release no longer has it
func (u *State) keepDependencies(status *v1alpha2.ReleaseStatus) {
	u.keptObjects = nil
	for _, object := range u.in.Dependencies {
		isNeeded := u.in.NeedsObject(status, object.ObjectName)
		isKept := len(object.Marks.Added) > 0
		switch {
		case object.IsUnread:
			isKept = slices.Contains(u.in.Release.Status.KeptObjects, object.ObjectName)
		case isNeeded:
			isKept = len(object.Marks.Wanted) > 0
			if annotations := object.Marks.Addition(); annotations != nil {
				u.out.DoLast(effect.MarkDependency{Ref: refOf(object), Annotations: annotations})
			}
		case object.Presence == pruning.Gone && u.in.IsMounted(object.ObjectName):
			// The claim would be terminating until these Pods are gone. An upgrade that adds it again meanwhile would lose it.
		case object.Presence == pruning.Gone:
			u.out.DoLast(effect.Delete{Ref: refOf(object), Because: "the chart no longer has this object, and no revision needs it"})
		case object.Presence == pruning.MayRemain:
			u.out.DoLast(effect.MarkDependency{Ref: refOf(object), Annotations: object.Marks.Removal()})
		}

		if isKept {
			u.keptObjects = append(u.keptObjects, object.ObjectName)
		}
		if isKept && !isNeeded {
			u.out.WakeBy(u.in.Now.Add(world.PollInterval)) // no watch reports these objects
		}
	}
}

// leaveDependencies is for a deleted Release, which could no longer prune these objects later.
func (u *State) leaveDependencies() {
	for _, object := range u.in.Dependencies {
		switch {
		case object.Presence == pruning.Gone && u.in.LeaveRequester() == "" && u.applicationHasEnded():
			u.out.Do(effect.Delete{Ref: refOf(object), Because: "the chart had dropped this object before its uninstallation"})
		case len(object.Marks.Added) > 0:
			u.out.Do(effect.MarkDependency{Ref: refOf(object), Annotations: object.Marks.Removal()})
		}
	}
}

func refOf(object world.Dependency) effect.Ref {
	return effect.Ref{Kind: object.Kind, Name: object.Name, UID: object.UID}
}

// warnOfDroppedServices is the only sign of such an upgrade, because Helm sends no request for a Service with the marks.
func (u *State) warnOfDroppedServices() {
	for _, svc := range u.in.Services {
		if svc.IsDroppedByChart {
			u.out.Warn("Service %s is no longer in Helm release %s, but keeps serving because spec.services lists it",
				svc.Name, svc.Marks.Application).
				Advise("Remove that entry. The operator deletes the Service after the promotion")
		}
	}
}
