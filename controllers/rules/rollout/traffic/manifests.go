// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"maps"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
)

// IsNarrowingSelectors reports whether a Service has yet to select only the old Pods. Until then, a new Pod with their labels
// would get traffic.
//
//guard:i1
func (t *State) IsNarrowingSelectors() bool { return t.narrows }

// oldPods returns the selector with which a Service reaches only the old Pods, or nil if it never selected them.
func oldPods(adopted *v1alpha1.AdoptedStatus, svc *world.Service) map[string]string {
	selector := adopted.Selector(svc.Name)
	if selector == nil || adopted.PodTemplateHash == "" {
		return selector
	}
	return servicespec.Join(selector, map[string]string{servicespec.HashLabel: adopted.PodTemplateHash})
}

// narrow makes a Service select only the old Pods, and reports whether that is still to do. It keeps its endpoints.
//
//guard:i1
func (t *State) narrow(adopted *v1alpha1.AdoptedStatus, svc *world.Service) bool {
	want := oldPods(adopted, svc)
	if t.active != nil || want[servicespec.HashLabel] == "" || maps.Equal(svc.Selector, want) ||
		svc.Unrouted || svc.Color != "" && svc.Color != v1alpha1.Adopted {
		return false
	}
	t.narrows = true
	switch {
	case svc.Owner != "":
		t.epoch = t.nextEpoch()
		t.take(effect.TakeOwnership{Seen: svc.Seen(), Restore: want, Epoch: t.epoch})
	case svc.InIndex && svc.ForeignEndpoints == "":
		t.take(effect.TakeOwnership{Seen: svc.Seen(), Restore: want})
	}
	return true
}

// followManifests keeps the Services such that tools can apply their manifests, and see no difference afterwards.
// It changes no endpoints.
func (t *State) followManifests() {
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if pv := svc.Preview; !pv.Foreign && pv.Manifest.OperatorEntry > 0 {
			t.out.DoLater(effect.DisownFields{Service: pv.Name, Entry: pv.Manifest.OperatorEntry})
		}
		if svc.Owner != t.in.Release.Name || !t.in.NamesService(t.active, svc.Name) || t.takingOwnership {
			continue
		}
		if selector := t.withOwnKeys(svc); !maps.Equal(selector, svc.Selector) {
			t.out.DoLater(effect.AlignSelector{Seen: svc.Seen(), With: selector})
		} else if svc.Manifest.OperatorEntry > 0 {
			t.out.DoLater(effect.DisownFields{Service: svc.Name, Entry: svc.Manifest.OperatorEntry})
		}
	}
}

// withOwnKeys returns the selector of a routed Service with the keys of its manifest. It has none of them while
// ports wait: Helm 3 sends nothing for a manifest that the Service matches, so it could not withdraw those ports.
func (t *State) withOwnKeys(svc *world.Service) map[string]string {
	if !t.active.Routes(svc.Name) || !svc.HasOwnerAndEpoch || svc.Color != t.active.Color || !t.in.Deployment(svc.Color).Exists || t.in.SelectorMissesPods(svc.Selector, svc.Color) {
		return svc.Selector
	}
	_, ours := servicespec.Split(svc.Selector)
	if t.in.AwaitsPorts(svc) {
		return ours
	}
	return servicespec.Join(t.in.SelectorKeysFor(svc.Manifest.Selector, svc.Color), ours)
}

// keysAfter returns the keys of its manifest that a Service keeps in a switch.
func (t *State) keysAfter(sw *v1alpha1.SwitchStatus, svc *world.Service) map[string]string {
	keys := t.in.SelectorKeysFor(svc.Manifest.Selector, sw.To.Color)
	if sw.OverlapSeconds > 0 {
		return t.in.SelectorKeysFor(keys, sw.To.Color.Other())
	}
	return keys
}

// orphan gives back a Service that the spec no longer names. An unrouted one must not get the candidate that way.
//
//guard:i1
func (t *State) orphan(svc *world.Service) {
	a := effect.OrphanService{Seen: svc.Seen()}
	if svc.SelectorIsWithheld() && !(svc.Unrouted && t.selectsCandidate(svc.Manifest.Selector)) {
		a.Restore = svc.Manifest.Selector
	}
	t.out.DoLater(a)
}
