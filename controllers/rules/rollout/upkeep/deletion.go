// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Remove cleans up after a Release. It leaves each Deployment with traffic to its Services: the application keeps
// running until the last of them is deleted, whether before the Release or after it. It deletes the other
// Deployment and the preview Services, but never an active Service.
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
	if u.candidate.UnfinishedStep("") != nil { // it needs its copies of ConfigMaps and Secrets
		u.deleteJobs()
		return
	}
	waits := false
	for i := range u.Services {
		svc := &u.Services[i]
		if svc.Preview.Exists && !svc.Preview.Foreign {
			u.Do(effect.EndPreview(svc.Preview))
		}
		if svc.Owner == u.Release.Name && !u.orphanService(svc) {
			waits = true
		}
	}
	u.DeleteUnusedPreviews()
	var staying []v1alpha1.Color
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		w, services := u.Workload(c), u.servicesOf(c)
		switch {
		case w.Foreign:
			staying = append(staying, c) // orphaned before
		case !w.Exists:
		case len(services) > 0 && (w.Replicas > 0 || u.serving.Active != nil && u.serving.Active.Color == c): // an idle color may have an unapproved template
			staying = append(staying, c)
			u.Do(effect.Orphan{Ref: effect.Ref{Kind: effect.Deployment, Name: w.Name, UID: w.UID}, Owners: services})
			u.Note(true, effect.NoticeApplicationKept, fmt.Sprintf("Deployment %s keeps running without approvals, because Service %s still exists", w.Name, services[0].Name))
		default:
			u.Do(effect.Delete{Ref: effect.Ref{Kind: effect.Deployment, Name: w.Name, ResourceVersion: w.ResourceVersion}})
		}
	}
	u.deleteConfig(staying, u.leaveParts())
	for _, source := range u.FormerSources {
		u.Do(effect.EndSource(source, u.serving.Active))
	}
	u.deleteJobs()
	u.deleteRevisions()
	if !waits {
		u.Do(effect.RemoveFinalizer{})
	}
}

// servicesOf returns the Services that keep a color running: those that reach it, and those of its active revision.
//
//guard:i17
func (u *Result) servicesOf(c v1alpha1.Color) (services []effect.Ref) {
	a := u.serving.Active
	active := a != nil && a.Color == c
	for i := range u.Services {
		if svc := &u.Services[i]; u.Reaches(svc, c) || active && svc.Exists && a.Routes(svc.Name) {
			services = append(services, effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID})
		}
	}
	for i := range u.Orphaned {
		if svc := &u.Orphaned[i]; active && svc.Color == c {
			services = append(services, effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID})
		}
	}
	return services
}

// deleteConfig leaves the copies that remaining Deployments use to these, and deletes the
// others.
func (u *Result) deleteConfig(staying []v1alpha1.Color, parts []world.Part) {
	for _, have := range u.Config.Copies {
		users := u.partsUsing(have.ConfigRef, parts)
		for _, c := range staying {
			if w := u.Workload(c); slices.Contains(u.References(c), have.ConfigRef) {
				users = append(users, effect.Ref{Kind: effect.Deployment, Name: w.Name, UID: w.UID})
			}
		}
		switch {
		case have.Foreign:
		case len(users) > 0:
			u.Do(effect.Orphan{Ref: effect.CopyRef(have), Owners: users})
		default:
			u.Do(effect.Delete{Ref: effect.CopyRef(have)})
		}
	}
}
