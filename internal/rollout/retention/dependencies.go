// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// warnOfPrunedObjects lists what the promoted revisions need, and warns of the objects that are gone. The operator does not recreate
// them, because an administrator may have deleted a ServiceAccount to revoke its permissions.
func (u *Planner) warnOfPrunedObjects(status *v1alpha2.ReleaseStatus) {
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

// maxKeptObjects is the length of status.keptObjects from which the operator forgets further objects that Helm has left behind.
const maxKeptObjects = 64

// keepDependencies delays the pruning of what the serving revision and the rollback target need. For example, an upgrade sets
// serviceAccount.create=false:
//
//	what happens            ServiceAccount shop
//	v1 serves               gets the marks of package pruning
//	Helm upgrades to v2     stays, so v1 can still replace a Pod
//	v2 is promoted          stays for a rollback
//	v3 is promoted          loses the marks. Helm has forgotten it, so a warning names it until a user deletes it
func (u *Planner) keepDependencies(status *v1alpha2.ReleaseStatus) {
	u.keptObjects = nil
	for _, object := range u.in.Dependencies {
		isNeeded := u.in.NeedsObject(status, object.ObjectName)
		var isKept bool
		var annotations map[string]string
		switch {
		case object.IsUnread:
			isKept = slices.Contains(u.in.Release.Status.KeptObjects, object.ObjectName)
		case isNeeded:
			isKept = len(object.Marks.Wanted) > 0
			annotations = object.Marks.Addition()
		default:
			mayBeLeftBehind := object.Presence == pruning.Gone || object.Presence == pruning.Unread
			annotations = object.Marks.Removal()
			isKept = annotations != nil || (mayBeLeftBehind && len(u.keptObjects) < maxKeptObjects)
			if object.Presence == pruning.Gone {
				u.out.Warn("%s", u.describeLeftBehind(object))
			}
			if !slices.Contains(world.ObjectsThatPodsNeed(u.in.Spec), object.ObjectName) {
				u.reportIfKeptFromFlux(object)
			}
		}

		if annotations != nil {
			u.out.DoLast(effect.MarkDependency{Ref: refOf(object), Annotations: annotations})
		}
		if isKept {
			u.keptObjects = append(u.keptObjects, object.ObjectName)
		}
		if isKept && !isNeeded {
			u.out.WakeBy(u.in.Now.Add(world.PollInterval)) // no watch reports these objects
		}
	}
}

// leaveDependencies is for a deleted Release, which could no longer remove its marks later. Helm deletes custom resources last, so an
// object that outlasts an uninstallation is one that an earlier upgrade has dropped.
func (u *Planner) leaveDependencies() {
	for _, object := range u.in.Dependencies {
		if annotations := object.Marks.Removal(); annotations != nil {
			u.out.Do(effect.MarkDependency{Ref: refOf(object), Annotations: annotations})
		}
		outlastsUninstall := object.Presence == pruning.Uninstalled && u.applicationHasEnded()
		if outlastsUninstall || object.Presence == pruning.Gone {
			u.out.RecordWarningEvent(effect.EventRiskDetected, u.describeLeftBehind(object))
		}
		u.reportIfKeptFromFlux(object)
	}
}

// reportIfKeptFromFlux names an object that is losing its mark. Flux forgets an object that it has skipped, also in an uninstallation,
// and nothing on the object shows whether it has.
func (u *Planner) reportIfKeptFromFlux(object world.Dependency) {
	if object.Marks.Tool != application.Flux || len(object.Marks.Added) == 0 {
		return
	}
	problem := fmt.Sprintf("%s was protected from pruning, so it remains if Flux has removed or uninstalled it", object)
	u.out.RecordWarningEvent(effect.EventRiskDetected, u.withDeleteCommand(problem+". If nothing needs it, delete it", object))
}

// describeLeftBehind leaves the decision to the reader, because tenants can forge Helm's storage.
func (u *Planner) describeLeftBehind(object world.Dependency) string {
	problem := fmt.Sprintf("%s seems to be no longer in Helm release %s, so Helm will not delete it", object, object.Marks.Application)
	const keep = "annotate it with helm.sh/resource-policy=keep"
	if object.UsedBy != "" {
		return fmt.Sprintf("%s. The Pods of %s still use it, so %s", problem, object.UsedBy, keep)
	}
	advice := fmt.Sprintf("%s. Check whether a workload or a rollback still needs it. If so, %s. If not, delete it", problem, keep)
	return u.withDeleteCommand(advice, object)
}

func (u *Planner) withDeleteCommand(advice string, object world.Dependency) string {
	if object.Kind == effect.PersistentVolumeClaim {
		advice += ", which also deletes its data"
	}
	command := fmt.Sprintf(": kubectl delete %s %s -n %s", strings.ToLower(object.Kind), object.Name, u.in.Release.Namespace)
	if len(advice+command) > v1alpha2.MaxWarningLength { // A clipped command could delete another object.
		return advice
	}
	return advice + command
}

func refOf(object world.Dependency) effect.Ref {
	return effect.Ref{Kind: object.Kind, Name: object.Name, UID: object.UID}
}

// warnOfDroppedServices is the only sign of such an upgrade, because Helm sends no request for a Service with the marks.
func (u *Planner) warnOfDroppedServices() {
	for _, svc := range u.in.Services {
		if svc.IsDroppedByChart {
			u.out.Warn("Service %s is no longer in Helm release %s, but keeps serving because spec.services lists it",
				svc.Name, svc.Marks.Application).
				Advise("Remove that entry. The operator deletes the Service after the promotion")
		}
	}
}
