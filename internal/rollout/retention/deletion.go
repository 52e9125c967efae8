// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/candidate"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/serving"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/hook"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// PlanDeletion cleans up after a Release. It leaves each Deployment with traffic to its Services: the application keeps
// running until the last of them is deleted, whether before the Release or after it. It deletes the other
// Deployment and the preview Services, but an active Service only if its tool has removed it.
//
// A pipeline may delete Releases. So the objects that stay keep the labels by which the admission policies protect them, and only
// their owners change. They lose these labels only if a person has set v1alpha1.LeaveAnnotation, or before the first promotion.
//
// For example, somebody deletes Release shop while Service shop selects blue, and green runs a candidate:
//
//	object                                     result
//	Service shop                               stays as it is
//	Deployment shop-blue, the workers          get Service shop as their owner
//	the copies and ControllerRevision of blue  get the workloads that use them as their owners
//	those of the previous revision             get shop-blue as their owner, so a Release that returns can roll back
//	shop-green, shop-preview, the Jobs         are deleted
//
//guard:i17
func PlanDeletion(in *world.World, services traffic.State, active serving.State, cand candidate.State) State {
	u := newState(in, services, active, cand)
	u.cleanUp()
	return u
}

//guard:i17
func (u *State) cleanUp() {
	if !slices.Contains(u.in.Release.Finalizers, v1alpha1.Finalizer) {
		return
	}

	// 1. Wait until only one color gets traffic, no step runs, and the ReleaseIndex has the pending reviews.
	if u.serving.Active != nil && u.traffic.IsOverlapping() { // the Services must not keep selecting both colors
		u.SwitchRequest = &effect.SwitchRequest{
			Reason:  v1alpha1.SwitchEndOverlap,
			To:      u.serving.Active.RevisionStatus,
			Message: "Somebody deleted the Release",
		}
		return
	}
	if until := u.traffic.DrainedTime(); !u.in.HasPassed(until) {
		u.out.WakeBy(until)
		return
	}
	if u.candidate.UnfinishedStep("") != nil { // it needs its copies of ConfigMaps and Secrets
		u.deleteJobs()
		return
	}
	if until := u.endOfUninstall(); !u.in.HasPassed(until) {
		u.out.WakeBy(until)
		return
	}
	if u.awaitsCopyOfReviews() {
		u.out.WakeBy(u.in.Now.Add(world.PollInterval))
		return
	}

	// 2. End the previews, and give back the Services that do not stay protected.
	protected := u.staysProtected()
	waitsForPods := false
	for i := range u.in.Services {
		svc := &u.in.Services[i]
		if svc.Preview.Exists && !svc.Preview.Foreign {
			u.out.Do(effect.EndPreview(svc.Preview))
		}
		if svc.Owner != u.in.Release.Name {
			continue
		}
		if svc.Presence == pruning.Gone && u.in.LeaveRequester() == "" { // One upgrade has removed both the Release and this Service.
			u.out.Do(effect.PruneService(svc))
			continue
		}
		if protected && u.belongsToApplication(svc) {
			if u.awaitsReleaseIndex(svc) {
				u.out.WakeBy(u.in.Now.Add(world.PollInterval))
				return
			}
			u.leaveProtectedService(svc)
			continue
		}
		orphaned := u.orphanServiceIfSafe(svc)
		if !orphaned {
			waitsForPods = true
		}
	}
	u.out.DeleteUnusedPreviews()

	// 3. Give new owners to the objects that keep running, and delete the others.
	stayingColors, protectedDeployments := u.leaveColors(protected)
	stayingParts := u.leaveParts(protected)
	u.leaveCopies(stayingColors, stayingParts, protectedDeployments, protected)
	for _, source := range u.in.FormerSources {
		orphan := effect.NewOrphanSource(source, source.MayResume(u.serving.Active))
		orphan.IsDeleted = true
		u.out.Do(orphan)
	}
	u.deleteJobs()
	u.deleteHooksIfUninstalled()
	u.leaveRevisions(protectedDeployments)

	if !waitsForPods {
		u.out.Do(effect.RemoveFinalizer{})
	}
}

// Flux deletes a Release before the other objects, and leaves the marked Services. Only the rest of its writes shows whether it
// uninstalls the application. endOfUninstall returns until when these writes can follow, or zero if no Service depends on them.
func (u *State) endOfUninstall() time.Time {
	for _, svc := range u.in.Services {
		if svc.Marks.Tool == application.Flux && svc.Presence == pruning.MayRemain {
			return apply.PruningSettlesAt(u.in.Release.DeletionTimestamp.Time)
		}
	}
	return time.Time{}
}

// deleteHooksIfUninstalled deletes the stored hooks of an application whose Deployments and CronJobs are all gone. They can have
// copies of its Secrets. In other cases, a new Release may still come for them.
func (u *State) deleteHooksIfUninstalled() {
	sources := u.in.AllSources()
	if len(sources) == 0 || slices.ContainsFunc(sources, func(source world.PartSource) bool { return !source.Gone }) {
		return
	}
	for _, stored := range u.in.Hooks.InNamespace {
		isOfChart := u.in.Application.Name != "" && u.isOfApplication(stored)
		isOwn := isOfChart || u.in.Spec.Written.UseOfHook(stored.Job) != nil
		mayBeNeeded := hook.IsNamed(u.in.Hooks.OfOtherReleases, stored.Job) || stored.Time.After(u.in.Release.DeletionTimestamp.Time)
		if isOwn && !mayBeNeeded {
			ref := effect.Ref{Kind: effect.Secret, Name: stored.SecretName(), ResourceVersion: stored.ResourceVersion}
			u.out.Do(effect.Delete{Ref: ref, Because: "the application of this hook is uninstalled"})
		}
	}
}

// leaveProtectedService lets its tool prune a Service again, because the operator can no longer do that. It also labels a Service that
// people may delete. Each switch removes that label for a moment, and without a Release nothing would add it again.
//
//guard:i17
func (u *State) leaveProtectedService(svc *world.Service) {
	var removed []string
	switch pending := u.in.Release.Status.Switch; {
	case u.serving.Active != nil:
		removed = u.serving.Active.RemovedServices
	case pending != nil && pending.Reason == v1alpha1.SwitchRestore:
		removed = pending.To.RemovedServices
	}
	mark := effect.MarkService{Seen: svc.Seen(), Annotations: svc.Marks.Removal()}
	mark.Deletable = svc.Deletable || slices.Contains(removed, svc.Name)
	if mark.Deletable != svc.Deletable || len(mark.Annotations) > 0 {
		u.out.Do(mark)
	}
}

// staysProtected reports whether the application stays protected without its Release. It does from the first promotion
// until it has no routed Service any more, or a person ends the protection. A Release that somebody has just created again has no
// active revision yet, and must not end the protection of what the earlier Release has left.
//
//guard:i17
func (u *State) staysProtected() bool {
	if u.in.LeaveRequester() != "" {
		return false
	}
	if u.in.HasNoColors() {
		return true
	}
	wasPromoted := u.serving.Active != nil || u.in.Restore != nil || u.in.RevisionOfDeletedRelease.Digest != ""
	return wasPromoted && slices.ContainsFunc(u.in.Services, u.isRouted)
}

// isRouted reports whether a Service of the Release selects a color.
func (u *State) isRouted(svc world.Service) bool {
	return svc.Owner == u.in.Release.Name && (svc.Color == v1alpha1.Blue || svc.Color == v1alpha1.Green || svc.SelectsBothColors)
}

// belongsToApplication reports whether a Service selects a color, or people have approved it with the revision that keeps running.
//
//guard:i17
func (u *State) belongsToApplication(svc *world.Service) bool {
	if u.in.HasNoColors() {
		return false // The ReleaseIndex keeps a deleted Release only while a Service selects a color.
	}
	return u.isRouted(*svc) || u.in.WasPromoted(u.serving.Active, svc)
}

// The ReleaseIndex keeps the active revision of a deleted Release, and copies it from the status. awaitsReleaseIndex reports whether
// a Service of that revision needs the Release to stay, because the ReleaseIndex does not have the revision yet.
//
//guard:i17
func (u *State) awaitsReleaseIndex(svc *world.Service) bool {
	active := u.serving.Active
	if !u.isRouted(*svc) || !active.Routes(svc.Name) {
		return false
	}
	return u.in.RevisionOfDeletedRelease.Digest != active.Digest && u.in.Namespace.Passed
}

// awaitsCopyOfReviews reports whether the ReleaseIndex still lacks a pending review of the Release.
//
//guard:i17
func (u *State) awaitsCopyOfReviews() bool {
	copied := approval.ReviewIDs(&v1alpha1.ReleaseStatus{Reviews: u.in.ReviewsOfDeletedRelease})
	isMissing := func(review v1alpha1.PendingReview) bool { return !slices.Contains(copied, review.ID) }
	return u.in.Namespace.Passed && slices.ContainsFunc(u.traffic.PendingReviews, isMissing)
}

// rollbackTarget returns the revision to which the Release can roll back if it returns. Without one, the result is empty.
//
//guard:i17
func (u *State) rollbackTarget() v1alpha1.RevisionStatus {
	if u.serving.Active == nil {
		return v1alpha1.RevisionStatus{}
	}
	return ptr.Deref(u.serving.Active.RedeployableRevision(u.serving.Previous), v1alpha1.RevisionStatus{})
}

// leaveColors gives the Deployment of each color to the Services that need it, or else deletes it. It returns the colors that
// keep running, and those of their Deployments that stay protected.
//
//guard:i17
func (u *State) leaveColors(protected bool) (staying []v1alpha1.Color, protectedDeployments []effect.Ref) {
	for _, color := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		deployment := u.in.Deployment(color)
		services := u.servicesOf(color)
		// An idle color without Pods does not stay, because it may have an unapproved template.
		keepsRunning := len(services) > 0 && (deployment.Replicas > 0 || u.hasPromotedRevision(color))

		switch {
		case deployment.Foreign:
			staying = append(staying, color) // orphaned before
		case !deployment.Exists:
		case keepsRunning:
			staying = append(staying, color)
			ref := effect.Ref{Kind: effect.Deployment, Name: deployment.Name, UID: deployment.UID}
			how := "without protection"
			if protected {
				protectedDeployments = append(protectedDeployments, ref)
				how = "and stays protected"
			}
			u.out.Do(effect.Orphan{Ref: ref, Owners: services, Protected: protected})
			u.out.RecordWarningEvent(effect.EventApplicationKept,
				fmt.Sprintf("Deployment %s keeps running %s, because Service %s still exists", deployment.Name, how, services[0].Name))
		default:
			u.out.Do(effect.Delete{
				Ref:     effect.Ref{Kind: effect.Deployment, Name: deployment.Name, ResourceVersion: deployment.ResourceVersion},
				Because: "somebody deleted the Release, and no Service needs this color",
			})
		}
	}
	return staying, protectedDeployments
}

// hasPromotedRevision reports whether a color has the active revision of this Release, of its backup, or of an earlier Release
// with the same name.
//
//guard:i17
func (u *State) hasPromotedRevision(color v1alpha1.Color) bool {
	isActive := u.serving.Active != nil && u.serving.Active.Color == color
	isRestored := u.in.Restore != nil && u.in.Restore.Color == color
	return isActive || isRestored || u.in.RevisionOfDeletedRelease.Color == color
}

// servicesOf returns the Services that keep a color running: those that reach it, and those of its active revision.
//
//guard:i17
func (u *State) servicesOf(color v1alpha1.Color) (services []effect.Ref) {
	active := u.serving.Active
	isActiveColor := active != nil && active.Color == color
	for i := range u.in.Services {
		svc := &u.in.Services[i]
		belongsToRevision := isActiveColor && svc.Exists && active.Routes(svc.Name) && svc.Worker == ""
		if u.in.ServiceReaches(svc, color) || belongsToRevision {
			services = append(services, effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID})
		}
	}
	for i := range u.in.OrphanedServices {
		svc := &u.in.OrphanedServices[i]
		if isActiveColor && svc.Color == color {
			services = append(services, effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID})
		}
	}
	return services
}

// leaveCopies gives each copy to the remaining colors and parts that use it. The active revision can have more copies, for
// example for its checks. Those and the copies of the previous revision go to the protected Deployments. It deletes the others.
func (u *State) leaveCopies(colors []v1alpha1.Color, parts []world.Part, protectedDeployments []effect.Ref, protected bool) {
	active := u.serving.Active
	for _, have := range u.in.Copies {
		owners := u.partsUsing(have.ConfigRef, parts)
		for _, color := range colors {
			if slices.Contains(u.in.References(color), have.ConfigRef) {
				deployment := u.in.Deployment(color)
				owners = append(owners, effect.Ref{Kind: effect.Deployment, Name: deployment.Name, UID: deployment.UID})
			}
		}
		isThisCopy := func(c v1alpha1.ConfigCopy) bool { return c.Copy == have.Name }
		revisionMayNeedIt := active == nil || slices.ContainsFunc(slices.Concat(active.Config, u.rollbackTarget().Config), isThisCopy)
		if len(owners) == 0 && revisionMayNeedIt {
			owners = protectedDeployments
		}

		switch {
		case have.Foreign:
		case len(owners) > 0:
			u.out.Do(effect.Orphan{Ref: effect.CopyRef(have), Owners: owners, Protected: protected})
		default:
			u.out.Do(effect.Delete{Ref: effect.CopyRef(have), Because: "somebody deleted the Release, and no Pod keeps using this copy"})
		}
	}
}

// leaveRevisions gives the ControllerRevisions of the running and the previous revision, and those that a review needs, to the
// Deployments that stay. A new Release with the same name finds them there. It deletes the others.
// A Release without an active revision has only those that an earlier Release has left, so all stay.
func (u *State) leaveRevisions(owners []effect.Ref) {
	active := u.serving.Active
	sw := u.traffic.SwitchInFlight()
	for _, object := range u.in.Revisions {
		ref := effect.Ref{Kind: effect.ControllerRevision, Name: object.Name, UID: object.UID}
		stores := func(digest string) bool { return object.Name == revision.ObjectName(u.in.Release.Name, digest) }
		isTargetOfSwitch := sw != nil && stores(sw.To.Digest)
		keepsRunning := active == nil || stores(active.Digest) || isTargetOfSwitch
		awaitsReview := slices.ContainsFunc(u.traffic.PendingReviews, func(r v1alpha1.PendingReview) bool { return stores(r.Digest) })
		isNeeded := keepsRunning || awaitsReview || stores(u.rollbackTarget().Digest)
		if len(owners) > 0 && isNeeded {
			u.out.Do(effect.Orphan{Ref: ref, Owners: owners, Protected: true})
		} else {
			u.out.Do(effect.Delete{Ref: ref, Because: "somebody deleted the Release, and this revision does not keep running"})
		}
	}
}

// Reclaim is for a deleted Release that somebody has created again. It returns the writes with which that Release takes its objects
// from their Services. Otherwise Kubernetes would delete the active Pods with a Service.
// The objects then have no owners, like those of a backup.
//
// The restored color comes last, so that a crash repeats all writes. Workers and CronJobs get new owners when they follow the revision.
//
//guard:i17
func Reclaim(in *world.World) (actions []effect.Action) {
	if !in.Deployment(in.Restore.Color).OwnedByServices {
		return nil
	}
	for _, have := range in.Copies {
		if !have.Foreign {
			actions = append(actions, effect.Orphan{Ref: effect.CopyRef(have), Protected: true})
		}
	}
	for _, object := range in.Revisions { // after a rollback, their owner would be the idle color
		ref := effect.Ref{Kind: effect.ControllerRevision, Name: object.Name, UID: object.UID}
		actions = append(actions, effect.Orphan{Ref: ref, Protected: true})
	}
	for _, color := range []v1alpha1.Color{in.Restore.Color.Other(), in.Restore.Color} {
		if deployment := in.Deployment(color); deployment.OwnedByServices && !deployment.Foreign {
			ref := effect.Ref{Kind: effect.Deployment, Name: deployment.Name, UID: deployment.UID}
			actions = append(actions, effect.Orphan{Ref: ref, Protected: true})
		}
	}
	return actions
}
