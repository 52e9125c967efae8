// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// ManageServices takes ownership of the Services in the spec, and orphans those that
// the Release no longer needs. It waits while a switch is in progress or requested.
func ManageServices(t State, routes effect.Routes, request *effect.SwitchRequest) State {
	if t.active, t.requested = routes.Active, request != nil; t.IsSwitching() {
		return t
	}
	if len(t.in.SpecProblems) == 0 && !t.in.AwaitsAdoption() && t.in.AdoptedDeployment.OtherWorkload == "" {
		t.takeOwnership(routes.Adopted)
		t.orphanServices()
	}
	t.allowDeletion()
	t.followManifests()
	t.out.WakeBy(t.lateUntil()) // it depends on the epoch
	return t
}

// takeOwnership takes ownership of the Services before they select any revision. If a selector would
// match the Pods of the candidate, the operator makes it match nothing. If the Service has
// other endpoints, that would be an outage, so people have to change the selector.
//
//guard:i1
func (t *State) takeOwnership(adopted *v1alpha1.AdoptedStatus) {
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if !t.in.MayWriteSelector(svc) || !v1alpha1.HasService(t.in.Spec.Written.Services, svc.Name) || t.active.Routes(svc.Name) || t.in.JoinsActiveRevision(t.active, svc) || svc.Unrouted && svc.Owner != "" {
			continue
		}
		if t.narrow(adopted, svc) {
			continue
		}
		rightly, caught := svc.Color != "" && t.in.MayServe(t.active, svc.Color), t.selectsCandidate(svc.Selector)
		serves := t.hasOtherEndpoints(svc) || maps.Equal(svc.Selector, oldPods(adopted, svc))
		if t.active.PromotedPorts()[svc.Name] != "" { // somebody has created it again with other ports, and no guard took its selector
			caught, serves = true, false
		}
		switch {
		case !rightly && caught && serves:
			t.out.WakeBy(t.in.Now.Add(world.PollInterval))
			t.out.Block(v1alpha1.ReasonSelectorConflict, "The selector of Service %s matches the Pods of the candidate, which is not approved yet", svc.Name).Advise("%s", t.selectorAdvice(svc))
		case svc.Owner == "" && (!svc.InIndex || svc.ForeignEndpoints != ""): // later
		case svc.Owner == "" && len(svc.Selector) == 0 && svc.Endpoints.Other > 0 && t.in.AdoptedDeployment.Ready > 0:
			// The old Pods still serve, by endpoints that Kubernetes left behind.
			t.out.Block(v1alpha1.ReasonSelectorConflict, "Service %s has no selector, so the operator cannot keep its traffic on the old Pods", svc.Name).
				Advise("Add the selector to its manifest again")
		case rightly, !caught && len(svc.Selector) > 0:
			if svc.Owner == "" {
				t.take(effect.TakeOwnership{Seen: svc.Seen(), Epoch: svc.Epoch})
			}
		case svc.Color != "" && svc.Color != v1alpha1.Adopted && adopted.Selector(svc.Name) != nil:
			// Somebody made it select an unapproved revision instead of the adopted Deployment.
			t.epoch = t.nextEpoch()
			t.take(effect.TakeOwnership{Seen: svc.Seen(), Restore: oldPods(adopted, svc), Epoch: t.epoch})
		case svc.Color != "" || svc.Owner != "":
			t.unroute(svc)
		default:
			t.take(effect.TakeOwnership{Seen: svc.Seen(), Epoch: svc.Epoch, Unroute: true})
		}
	}
}

func (t *State) take(c effect.TakeOwnership) {
	t.takingOwnership = true
	t.out.DoLater(c)
}

// unroute makes a Service select nothing, after somebody made it select an unapproved revision.
func (t *State) unroute(svc *world.Service) {
	t.epoch = t.nextEpoch()
	t.take(effect.TakeOwnership{Seen: svc.Seen(), Unroute: true, Epoch: t.epoch})
}

// selectsCandidate reports whether a selector would match Pods of the candidate in either color.
func (t *State) selectsCandidate(selector map[string]string) bool {
	return t.in.MatchesCandidate(selector, t.in.Spec.BlueGreenTemplate().Labels)
}

// hasOtherEndpoints reports whether a Service has endpoints that are not of the candidate.
func (t *State) hasOtherEndpoints(svc *world.Service) bool {
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		if svc.Endpoints.Of(c) > 0 && t.in.MayServe(t.active, c) {
			return true
		}
	}
	return svc.Endpoints.Other > 0
}

// orphanServices orphans Services that neither the spec nor the active revision names. If somebody made
// such a Service select an unapproved revision, the operator first makes it select nothing.
func (t *State) orphanServices() {
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		switch {
		case svc.Owner != t.in.Release.Name || t.in.NamesService(t.active, svc.Name) || t.active.PromotedPorts()[svc.Name] != "":
		case svc.SelectsBothColors, svc.Color != "" && svc.Color != v1alpha1.Adopted && !t.in.MayServe(t.active, svc.Color):
			t.unroute(svc)
		default:
			if svc.Preview.Exists && !svc.Preview.Foreign {
				t.out.DoLater(effect.EndPreview(svc.Preview))
			}
			t.orphan(svc)
		}
	}
	t.out.DeleteUnusedPreviews()
}

// allowDeletion labels the Services that the approved spec no longer names, so that people can delete them.
// Until then they follow the active revision. Otherwise they would lose their endpoints, or select an
// unapproved revision.
//
//guard:i2
func (t *State) allowDeletion() {
	if t.active == nil {
		return
	}
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		removed := slices.Contains(t.active.RemovedServices, svc.Name) && (svc.Deletable || !v1alpha1.HasService(t.in.Spec.Written.Services, svc.Name))
		if svc.Owner == t.in.Release.Name && svc.Deletable != removed {
			t.out.DoLater(effect.MarkService{Seen: svc.Seen(), Deletable: removed})
		}
	}
}

// OwnsServices reports whether the Release owns all Services of the spec.
func (t *State) OwnsServices() bool {
	// While the operator takes ownership, it corrects a misrouted Service.
	return !t.takingOwnership && !slices.ContainsFunc(t.in.Spec.Written.Services, func(ref v1alpha1.ServiceRef) bool {
		svc := t.in.Service(ref.Name)
		return svc == nil || !t.in.MayWriteSelector(svc) || svc.Owner != t.in.Release.Name || !svc.InIndex || svc.HasUnlabeledSlices
	})
}

// selectorAdvice says how to keep a selector from matching the candidate.
func (t *State) selectorAdvice(svc *world.Service) string {
	if svc.OtherWorkload != "" {
		return fmt.Sprintf("It also selects %s, which would lose its traffic. Give the Service a selector that matches only one of them", svc.OtherWorkload)
	}
	if t.in.MatchesCandidate(svc.Selector, nil) {
		return fmt.Sprintf("Remove the labels of the operator from the selector, and use labels of the current Pods: kubectl edit service %s -n %s",
			svc.Name, t.in.Release.Namespace)
	}
	return "Name the Deployment of its current Pods in spec.workloadRef, or give the Pod template other labels"
}
