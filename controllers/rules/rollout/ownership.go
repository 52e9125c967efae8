// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	corev1 "k8s.io/api/core/v1"
)

// own takes ownership of the Services in the spec, creates missing ones, and orphans those that
// the Release no longer needs.
func (t *traffic) own(a *serving) {
	t.active = a.active
	if t.busy() {
		return
	}
	if len(t.Problems) == 0 {
		t.takeOwnership(a.adopted)
		t.createServices()
		t.orphanServices()
	}
	t.allowDeletion()
}

// usable reports whether the operator may write the selector of a Service. It always may if the
// Release owns the Service: a rollback must not wait for an unsupported field.
func (s *World) usable(svc *Service) bool {
	return svc.Exists && (svc.Owner == s.Release.Name || svc.Owner == "" && svc.Unsupported == "")
}

// mayRoute reports whether a switch may route a Service. While the Release owns it, nobody else can change
// or delete it. If somebody deleted it and created it again, it needs the approved ports.
//
//guard:i1
func (s *World) mayRoute(active *v1alpha1.ActiveStatus, svc *Service) bool {
	return svc.Owner == s.Release.Name ||
		active != nil && !slices.Contains(active.RemovedServices, svc.Name) && active.PortHashes[svc.Name] == digest.Ports(svc.Ports)
}

// takeOwnership takes ownership of the Services before they select any revision. If a selector would
// match the Pods of the candidate, the operator makes it match nothing. If the Service has
// other endpoints, that would be an outage, so people have to change the selector.
//
//guard:i1
func (t *traffic) takeOwnership(adopted *v1alpha1.AdoptedStatus) {
	for i := range t.Services {
		svc := &t.Services[i]
		if !t.usable(svc) || !v1alpha1.HasService(t.spec().Services, svc.Name) || t.active.Routes(svc.Name) || svc.Unrouted && svc.Owner != "" {
			continue
		}
		rightly, caught := svc.Color != "" && t.servedRightly(t.active, svc.Color), t.catches(svc.Selector)
		serves := t.hasOtherEndpoints(svc) || maps.Equal(svc.Selector, adopted.Selector(svc.Name))
		switch {
		case !rightly && caught && serves:
			t.wake(t.Now.Add(unwatched))
			t.block(v1alpha1.ReasonSelectorConflict, fmt.Sprintf(
				"The selector of Service %s matches the Pods of the candidate, which is not approved yet. %s", svc.Name, t.selectorAdvice(svc)))
		case svc.Owner == "" && (!svc.Listed || svc.ForeignEndpoints != ""): // later
		case rightly, !caught && len(svc.Selector) > 0:
			if svc.Owner == "" {
				t.take(TakeOwnership{Seen: svc.seen(), Epoch: svc.Epoch})
			}
		case svc.Color != "" && svc.Color != v1alpha1.Adopted && adopted.Selector(svc.Name) != nil:
			// Somebody made it select an unapproved revision instead of the adopted Deployment.
			t.epoch = t.nextEpoch()
			t.take(TakeOwnership{Seen: svc.seen(), Restore: adopted.Selector(svc.Name), Epoch: t.epoch})
		case svc.Color != "" || svc.Owner != "":
			t.unroute(svc)
		default:
			t.take(TakeOwnership{Seen: svc.seen(), Epoch: svc.Epoch, Unroute: true})
		}
	}
}

func (t *traffic) take(c TakeOwnership) {
	t.takingOwnership = true
	t.later.do(c)
}

// unroute makes a Service select nothing, after somebody made it select an unapproved revision.
func (t *traffic) unroute(svc *Service) {
	t.epoch = t.nextEpoch()
	t.take(TakeOwnership{Seen: svc.seen(), Unroute: true, Epoch: t.epoch})
}

// selectorAdvice says how to keep a selector from matching the candidate.
func (s *World) selectorAdvice(svc *Service) string {
	if s.catchesLabeled(svc.Selector, nil) {
		return fmt.Sprintf("Remove the labels of the operator from the selector, and use labels of the current Pods: kubectl edit service %s -n %s",
			svc.Name, s.Release.Namespace)
	}
	for key, value := range svc.Selector {
		if len(svc.Selector) == 1 && s.spec().Template.Labels[key] == value {
			return fmt.Sprintf("Change spec.template.metadata.labels so that the selector does not match, for example to %s: %s-release", key, value)
		}
	}
	return "Change spec.template.metadata.labels so that the selector does not match"
}

// catches reports whether a selector would match Pods of the candidate in either color.
func (s *World) catches(selector map[string]string) bool {
	return s.catchesLabeled(selector, s.spec().Template.Labels)
}

func (s *World) catchesLabeled(selector, by map[string]string) bool {
	labels := maps.Clone(by)
	if labels == nil {
		labels = map[string]string{}
	}
	labels[v1alpha1.ReleaseLabel], labels[v1alpha1.RevisionLabel], labels[v1alpha1.RoutableLabel] = s.Release.Name, s.Revision, "true"
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		if labels[v1alpha1.ColorLabel] = string(c); catchesPods(selector, labels) {
			return true
		}
	}
	return false
}

// servedRightly reports whether a color may have traffic. It does if its revision was promoted,
// or if it belongs to a deleted Release of the same name, whose Pods keep serving.
func (s *World) servedRightly(active *v1alpha1.ActiveStatus, c v1alpha1.Color) bool {
	if active != nil {
		return active.Color == c
	}
	w := s.Workload(c)
	return (!w.Exists || w.Foreign) && len(w.Pods) > 0
}

// hasOtherEndpoints reports whether a Service has endpoints that are not of the candidate.
func (t *traffic) hasOtherEndpoints(svc *Service) bool {
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		if svc.Endpoints.Of(c) > 0 && t.servedRightly(t.active, c) {
			return true
		}
	}
	return svc.Endpoints.Other > 0
}

// catchesPods reports whether a selector matches these labels. An empty one matches nothing.
func catchesPods(selector, labels map[string]string) bool {
	if len(selector) == 0 {
		return false
	}
	for k, v := range selector {
		if labels[k] != v {
			return false
		}
	}
	return true
}

// orphanServices orphans Services that neither the spec nor the active revision names. If somebody made
// such a Service select an unapproved revision, the operator first makes it select nothing.
func (t *traffic) orphanServices() {
	for i := range t.Services {
		svc := &t.Services[i]
		switch {
		case svc.Owner != t.Release.Name || t.named(t.active, svc.Name):
		case svc.Both, svc.Color != "" && svc.Color != v1alpha1.Adopted && !t.servedRightly(t.active, svc.Color):
			t.unroute(svc)
		default:
			if svc.Preview.Exists && !svc.Preview.Foreign {
				t.later.do(DeletePreview{Name: svc.Preview.Name, ResourceVersion: svc.Preview.ResourceVersion})
			}
			t.later.do(OrphanService{Seen: svc.seen()})
		}
	}
	t.removeStrays()
}

// allowDeletion labels the Services that the approved spec no longer names, so that people can delete them.
// Until then they follow the active revision. Otherwise they would lose their endpoints, or select an
// unapproved revision.
//
//guard:i2
func (t *traffic) allowDeletion() {
	if t.active == nil {
		return
	}
	for i := range t.Services {
		svc := &t.Services[i]
		removed := slices.Contains(t.active.RemovedServices, svc.Name)
		if svc.Owner == t.Release.Name && svc.Deletable != removed {
			t.later.do(MarkService{Seen: svc.seen(), Deletable: removed})
		}
	}
}

// removeStrays deletes preview Services that the spec no longer names.
func (s *stage) removeStrays() {
	for _, pv := range s.UnusedPreviews {
		if pv.Exists && !pv.Foreign {
			s.do(DeletePreview{Name: pv.Name, ResourceVersion: pv.ResourceVersion})
		}
	}
}

// named reports whether the spec or the active revision names a Service.
func (s *World) named(active *v1alpha1.ActiveStatus, service string) bool {
	return v1alpha1.HasService(s.spec().Services, service) || active.Routes(service)
}

// ownsServices reports whether the Release owns all Services of the spec.
func (t *traffic) ownsServices() bool {
	if t.takingOwnership {
		return false // a misrouted Service is corrected first
	}
	for _, ref := range t.spec().Services {
		if svc := t.service(ref.Name); svc == nil || !t.usable(svc) || svc.Owner != t.Release.Name || !svc.Listed || svc.Unguarded {
			return false
		}
	}
	return len(t.spec().Services) > 0
}

// servicesWithActive are the given Services and all others that select the active revision. A Service
// that was removed from the spec follows every switch until it is deleted. Otherwise it
// would lose its Pods. Deleted ones are left out, because the status has a limit.
func (s *World) servicesWithActive(active *v1alpha1.ActiveStatus, services []v1alpha1.ServiceRef) []v1alpha1.ServiceRef {
	refs := slices.DeleteFunc(slices.Clone(services), func(r v1alpha1.ServiceRef) bool {
		svc := s.service(r.Name)
		return !v1alpha1.HasService(s.spec().Services, r.Name) && (svc == nil || !svc.Exists)
	})
	if active != nil {
		for _, r := range active.Services {
			if svc := s.service(r.Name); !v1alpha1.HasService(refs, r.Name) && svc != nil && s.usable(svc) {
				refs = append(refs, r)
			}
		}
	}
	return refs
}

// portsToMake are the ports with which the operator creates a Service of the spec. A Service of
// the active revision gets the approved ports. Without ports, people create the Service.
//
//guard:i1
func (s *World) portsToMake(active *v1alpha1.ActiveStatus, name string) []corev1.ServicePort {
	if !v1alpha1.HasService(s.spec().Services, name) {
		return nil
	}
	refs := s.spec().Services
	if active.Routes(name) {
		refs = active.Services
	}
	return portsIn(refs, name)
}

// toMake reports whether the operator has to create a missing Service.
func (s *World) toMake(active *v1alpha1.ActiveStatus, svc *Service) bool {
	return !svc.Exists && len(s.portsToMake(active, svc.Name)) > 0
}

// createServices creates missing Services that the active revision does not have.
//
//guard:i1
func (t *traffic) createServices() {
	for i := range t.Services {
		if svc := &t.Services[i]; svc.Listed && svc.ForeignEndpoints == "" && !t.active.Routes(svc.Name) && t.toMake(t.active, svc) {
			t.later.do(CreateService{Service: svc.Name, Ports: t.portsToMake(t.active, svc.Name)})
		}
	}
}

// createActiveServices creates missing Services of the active revision. A new Service selects nothing.
// The next decision repairs its selector, because the operator only writes selectors of
// Services that it has read.
func (t *traffic) createActiveServices() {
	for i := range t.Services {
		if svc := &t.Services[i]; t.active.Routes(svc.Name) && t.toMake(t.active, svc) {
			t.later.do(CreateService{Service: svc.Name, Ports: t.portsToMake(t.active, svc.Name)})
		}
	}
}

// missesService reports whether the operator has to create a Service of the active revision.
func (t *traffic) missesService() bool {
	return slices.ContainsFunc(t.Services, func(svc Service) bool { return t.active.Routes(svc.Name) && t.toMake(t.active, &svc) })
}

// servicesThere reports whether all Services of the spec exist. Approvals cover their ports as the
// API server stores them.
func (s *World) servicesThere() bool {
	return !slices.ContainsFunc(s.spec().Services, func(r v1alpha1.ServiceRef) bool {
		svc := s.service(r.Name)
		return svc == nil || !svc.Exists
	})
}

func (s *World) service(name string) *Service {
	for i := range s.Services {
		if s.Services[i].Name == name {
			return &s.Services[i]
		}
	}
	return nil
}
