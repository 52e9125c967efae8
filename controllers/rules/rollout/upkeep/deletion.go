// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// PlanDeletion cleans up after a Release. It leaves each Deployment with traffic to its Services: the application keeps
// running until the last of them is deleted, whether before the Release or after it. It deletes the other
// Deployment and the preview Services, but never an active Service.
//
// A pipeline may delete Releases, so what stays keeps the labels by which the admission policies protect it, and only
// its owners change. It loses these labels only if a person has set v1alpha1.LeaveAnnotation, or before the first promotion.
//
//guard:i17
func PlanDeletion(in *world.World, flow traffic.State, active serving.State, cand candidate.State) State {
	u := recorded(in, flow, active, cand)
	u.cleanUp()
	return u
}

//guard:i17
func (u *State) cleanUp() {
	if !slices.Contains(u.in.Release.Finalizers, v1alpha1.Finalizer) {
		return
	}
	if u.serving.Active != nil && u.traffic.IsOverlapping() { // the Services must not keep selecting both colors
		u.SwitchRequest = &effect.SwitchRequest{Reason: v1alpha1.SwitchEndOverlap, To: u.serving.Active.RevisionStatus, Message: "Somebody deleted the Release"}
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
	guarded, waits := u.staysGuarded(), false
	for i := range u.in.Services {
		svc := &u.in.Services[i]
		if svc.Preview.Exists && !svc.Preview.Foreign {
			u.out.Do(effect.EndPreview(svc.Preview))
		}
		switch a := u.serving.Active; {
		case svc.Owner != u.in.Release.Name:
		case guarded && (u.routed(*svc) || a.PromotedPorts()[svc.Name]+u.in.RevisionOfDeletedRelease.PortHashes[svc.Name] != ""):
			if u.routed(*svc) && a.Routes(svc.Name) && u.in.RevisionOfDeletedRelease.Digest != a.Digest && u.in.Namespace.Passed { // the ReleaseIndex needs the status
				u.out.WakeBy(u.in.Now.Add(world.PollInterval))
				return
			}
		case !u.orphanService(svc):
			waits = true
		}
	}
	u.out.DeleteUnusedPreviews()
	var staying []v1alpha1.Color
	var owners []effect.Ref
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		w, services := u.in.Deployment(c), u.servicesOf(c)
		active := u.serving.Active != nil && u.serving.Active.Color == c || u.in.Restore != nil && u.in.Restore.Color == c || u.in.RevisionOfDeletedRelease.Color == c
		switch {
		case w.Foreign:
			staying = append(staying, c) // orphaned before
		case !w.Exists:
		case len(services) > 0 && (w.Replicas > 0 || active): // an idle color may have an unapproved template
			ref, how := effect.Ref{Kind: effect.Deployment, Name: w.Name, UID: w.UID}, "without protection"
			if staying = append(staying, c); guarded {
				owners, how = append(owners, ref), "and stays protected"
			}
			u.out.Do(effect.Orphan{Ref: ref, Owners: services, Guarded: guarded})
			u.out.RecordWarningEvent(effect.EventApplicationKept, fmt.Sprintf("Deployment %s keeps running %s, because Service %s still exists", w.Name, how, services[0].Name))
		default:
			u.out.Do(effect.Delete{Ref: effect.Ref{Kind: effect.Deployment, Name: w.Name, ResourceVersion: w.ResourceVersion}, Because: "somebody deleted the Release, and no Service needs this color"})
		}
	}
	u.deleteConfig(staying, u.leaveParts(guarded), owners, guarded)
	for _, source := range u.in.FormerSources {
		u.out.Do(effect.NewOrphanSource(source, u.serving.Active))
	}
	u.deleteJobs()
	u.leaveRevisions(owners)
	if !waits {
		u.out.Do(effect.RemoveFinalizer{})
	}
}

// staysGuarded reports whether the application stays protected without its Release. It does from the first promotion
// until it has no routed Service any more, or a person makes it leave. A Release that has only just returned has no
// active revision yet, and must not free what the earlier one has left.
//
//guard:i17
func (u *State) staysGuarded() bool {
	promoted := u.serving.Active != nil || u.in.Restore != nil || u.in.RevisionOfDeletedRelease.Digest != ""
	return u.in.LeaveRequester() == "" && (u.in.HasNoServices() || promoted && slices.ContainsFunc(u.in.Services, u.routed))
}

// routed reports whether a Service of the Release selects a color.
func (u *State) routed(svc world.Service) bool {
	return svc.Owner == u.in.Release.Name && (svc.Color == v1alpha1.Blue || svc.Color == v1alpha1.Green || svc.SelectsBothColors)
}

// leaveRevisions gives the stored revision that runs to its Deployments, so that a Release that returns finds it. It
// deletes the others. Without an active revision, the Release has only those that an earlier one has left.
func (u *State) leaveRevisions(owners []effect.Ref) {
	a, sw := u.serving.Active, u.traffic.SwitchInFlight()
	for _, o := range u.in.Revisions {
		ref := effect.Ref{Kind: effect.ControllerRevision, Name: o.Name, UID: o.UID}
		stores := func(digest string) bool { return o.Name == revision.ObjectName(u.in.Release.Name, digest) }
		if len(owners) > 0 && (a == nil || stores(a.Digest) || sw != nil && stores(sw.To.Digest)) {
			u.out.Do(effect.Orphan{Ref: ref, Owners: owners, Guarded: true})
		} else {
			u.out.Do(effect.Delete{Ref: ref, Because: "somebody deleted the Release, and this revision does not keep running"})
		}
	}
}

// Reclaim returns the writes with which a Release that returns takes its objects from their Services. Otherwise Kubernetes
// would delete the active Pods with a Service. The objects then have no owners, like those of a backup. The restored
// color comes last, so that a crash repeats all writes. Workers and CronJobs get new owners when they follow the revision.
//
//guard:i17
func Reclaim(w *world.World) (actions []effect.Action) {
	if !w.Deployment(w.Restore.Color).OwnedByServices {
		return nil
	}
	for _, have := range w.Config.Copies {
		if !have.Foreign {
			actions = append(actions, effect.Orphan{Ref: effect.CopyRef(have), Guarded: true})
		}
	}
	for _, c := range []v1alpha1.Color{w.Restore.Color.Other(), w.Restore.Color} {
		if d := w.Deployment(c); d.OwnedByServices && !d.Foreign {
			actions = append(actions, effect.Orphan{Ref: effect.Ref{Kind: effect.Deployment, Name: d.Name, UID: d.UID}, Guarded: true})
		}
	}
	return actions
}

// servicesOf returns the Services that keep a color running: those that reach it, and those of its active revision.
//
//guard:i17
func (u *State) servicesOf(c v1alpha1.Color) (services []effect.Ref) {
	a := u.serving.Active
	active := a != nil && a.Color == c
	for i := range u.in.Services {
		if svc := &u.in.Services[i]; u.in.ServiceReaches(svc, c) || active && svc.Exists && a.Routes(svc.Name) {
			services = append(services, effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID})
		}
	}
	for i := range u.in.OrphanedServices {
		if svc := &u.in.OrphanedServices[i]; active && svc.Color == c {
			services = append(services, effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID})
		}
	}
	return services
}

// deleteConfig leaves the copies that remaining Deployments use to these. The active revision can have more copies, for
// example for its checks, and those go to owners. It deletes the others.
func (u *State) deleteConfig(staying []v1alpha1.Color, parts []world.Part, owners []effect.Ref, guarded bool) {
	for _, have := range u.in.Config.Copies {
		users := u.partsUsing(have.ConfigRef, parts)
		for _, c := range staying {
			if w := u.in.Deployment(c); slices.Contains(u.in.References(c), have.ConfigRef) {
				users = append(users, effect.Ref{Kind: effect.Deployment, Name: w.Name, UID: w.UID})
			}
		}
		if a := u.serving.Active; len(users) == 0 && (a == nil || slices.ContainsFunc(a.Config, func(c v1alpha1.ConfigCopy) bool { return c.Copy == have.Name })) {
			users = owners
		}
		switch {
		case have.Foreign:
		case len(users) > 0:
			u.out.Do(effect.Orphan{Ref: effect.CopyRef(have), Owners: users, Guarded: guarded})
		default:
			u.out.Do(effect.Delete{Ref: effect.CopyRef(have), Because: "somebody deleted the Release, and no Pod keeps using this copy"})
		}
	}
}
