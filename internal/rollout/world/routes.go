// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Each revision maps a Service to at most one workload, its backend. For example, version 2 of a chart adds an API, and updates the
// frontend in place:
//
//	Service  selector    version 1          version 2
//	shop     app=front   front, BlueGreen   front, InPlace
//	api      app=api     no backend         api, BlueGreen

// WorkloadsOf returns the workloads of a promoted revision. If its ControllerRevision is lost, only their slots are known.
func (w *World) WorkloadsOf(promoted *v1alpha2.RevisionStatus) (workloads []v1alpha2.Workload) {
	if stored := w.StoredRevision(promoted.Digest); stored != nil {
		return stored.Workloads
	}
	var backends []v1alpha2.Backend
	for _, service := range promoted.Services {
		if !slices.Contains(promoted.RemovedServices, service.Name) {
			backends = append(backends, service.Backend)
		}
	}
	for _, deployment := range w.InColors(promoted.Color) {
		if deployment.RevisionHash == promoted.Label() {
			backends = append(backends, deployment.Slot.Backend())
		}
	}
	for _, backend := range backends {
		if backend.Workload != "" && DeploymentNamed(backend.Workload, workloads) == nil {
			workloads = append(workloads, v1alpha2.Workload{Kind: backend.Kind(), Name: backend.Workload, Strategy: backend.Strategy})
		}
	}
	// As in a spec, the blue/green workloads come first, because the first workload is the default for checks.
	slices.SortStableFunc(workloads, func(a, b v1alpha2.Workload) int { return cmp.Compare(a.Strategy, b.Strategy) })
	return workloads
}

// DeploymentNamed returns a workload that can be behind a Service, or nil.
func DeploymentNamed(name string, workloads []v1alpha2.Workload) *v1alpha2.Workload {
	return Find(workloads, func(workload *v1alpha2.Workload) bool {
		return workload.Kind.KeepsPods() && workload.Name == name
	})
}

// CounterpartOf returns where the traffic of a backend goes in another revision. It follows the workload if that gets another strategy
// or name. If the other revision lacks the workload, the backend stays, and has no Pods there.
func CounterpartOf(backend v1alpha2.Backend, from, to []v1alpha2.Workload) v1alpha2.Backend {
	if namesake := DeploymentNamed(backend.Workload, to); namesake != nil {
		return namesake.Backend()
	}
	position := slices.IndexFunc(from, func(workload v1alpha2.Workload) bool { return workload.Name == backend.Workload })
	if position < 0 || position >= len(to) || len(from[position].Pod().Spec.Containers) == 0 { // A lost revision has no order.
		return backend
	}
	// Kubernetes has no rename. So a workload counts as renamed if a new one takes its place in the list, either as the first
	// workload or with the same image.
	successor := &to[position]
	areDeployments := successor.Kind == v1alpha2.Deployment && !backend.IsStatefulSet // A renamed StatefulSet has other data.
	isNew := areDeployments && DeploymentNamed(successor.Name, from) == nil
	if isNew && (position == 0 || imageNameOf(successor) == imageNameOf(&from[position])) {
		return successor.Backend()
	}
	return backend
}

// imageNameOf returns the image of the first container, without its tag and digest.
func imageNameOf(workload *v1alpha2.Workload) string {
	if containers := workload.Pod().Spec.Containers; len(containers) > 0 {
		return imageref.Parse(containers[0].Image).Name
	}
	return ""
}

// HasSlot reports whether a promoted revision has a workload in a slot. A Service can keep selecting the slot of a removed workload.
func (w *World) HasSlot(promoted *v1alpha2.RevisionStatus, slot v1alpha2.Slot) bool {
	isInSlot := func(workload *v1alpha2.Workload) bool { return workload.Slot(promoted.Color) == slot }
	return Find(w.WorkloadsOf(promoted), isInSlot) != nil
}

// HasPresentWorkload reports whether a listed Service belongs to a workload that is not absent. Its selector can match nothing for a
// moment, or be left to the operator, so the active revision counts too.
func (w *World) HasPresentWorkload(service string) bool {
	svc := cmp.Or(w.Service(service), &Service{})
	if svc.backendAmong(w.Spec.Contents()).Workload != "" {
		return true
	}
	active := w.Release.Status.Active
	if active.Routes(service) {
		return w.Spec.Workload(active.SlotBehind(service).Workload) != nil
	}
	wasDisabled := active.Reserves(service) && svc.Unrouted && svc.Epoch > 0 // A Service that was never routed has no epoch.
	return svc.Exists && len(svc.Manifest.Selector) == 0 && !w.Spec.IsAbsent(svc.Workload) && !wasDisabled
}

// ManifestPorts returns the ports in the Service's latest manifest.
func (s *Service) ManifestPorts() []corev1.ServicePort {
	return v1alpha2.RoutedService{SwitchedPorts: s.Manifest.Ports}.ApprovedPorts(s.Ports)
}

// backendAmong returns the workload that the manifest of the Service selects, or the zero value.
func (s *Service) backendAmong(workloads []v1alpha2.Workload) v1alpha2.Backend {
	if selected := servicespec.Selected(s.Manifest.Selector, s.ManifestPorts(), workloads); len(selected) > 0 {
		return selected[0].Backend()
	}
	return v1alpha2.Backend{}
}

// NewestBackendOf returns the workload behind a Service in the newest revision. A selector matches nothing if the manifest leaves it to
// the operator, or while an apply changes the labels. The Service then keeps its backend, and a new one gets the first Deployment. The
// selector of an unlisted Service chooses nothing, because no approval covers it.
func (w *World) NewestBackendOf(svc *Service) v1alpha2.Backend {
	return w.backendIn(w.Spec.Contents(), svc)
}

// backendIn is NewestBackendOf for a loop, which copies the workloads of the spec only once.
func (w *World) backendIn(workloads []v1alpha2.Workload, svc *Service) v1alpha2.Backend {
	active := w.Release.Status.Active
	isUnlisted := active.Routes(svc.Name) && !v1alpha2.HasService(w.Spec.Written.Services, svc.Name)
	selected := svc.backendAmong(workloads)
	if selected.Workload != "" && !isUnlisted {
		return selected
	}
	if active.Routes(svc.Name) {
		approved := v1alpha2.BackendOf(active.Services, svc.Name)
		if isUnlisted && selected.Workload == "" && w.staysWithTeam(svc, approved) {
			return approved
		}
		return CounterpartOf(approved, w.WorkloadsOf(&active.RevisionStatus), workloads)
	}
	if returned := DeploymentNamed(svc.Workload, workloads); returned != nil { // It still has the selector of an earlier revision.
		return returned.Backend()
	}
	if first := w.Spec.Target(""); first != nil {
		return first.Backend()
	}
	return v1alpha2.Backend{}
}

// WorkloadToJoin returns the workload of the active revision that a new Service stands for, or nil. Its selector can already have
// the labels of the newest revision.
func (w *World) WorkloadToJoin(active *v1alpha2.ActiveStatus, svc *Service) *v1alpha2.Workload {
	running := w.WorkloadsOf(&active.RevisionStatus)
	if reached := w.EnvironmentOf(&active.RevisionStatus).Find(svc.matchesPodsOf); reached != nil {
		return DeploymentNamed(reached.Slot.Workload, running)
	}
	newest := w.Spec.Contents()
	inNewest := cmp.Or(w.CandidateBehind(svc.Selector), svc.backendAmong(newest))
	return DeploymentNamed(cmp.Or(svc.backendAmong(running), CounterpartOf(inNewest, newest, running)).Workload, running)
}

// NewestRoutes compares each existing Service of the spec with the active revision, which can be nil.
func (w *World) NewestRoutes(active *v1alpha2.ActiveStatus) (routes []authors.Route) {
	workloads := w.Spec.Contents()
	for _, listed := range w.Spec.Written.Services {
		svc := w.Service(listed.Name)
		if svc == nil || !svc.Exists {
			continue
		}
		newest := w.backendIn(workloads, svc)
		route := authors.Route{Selectors: svc.Manifest.SelectorHistory, IsAdded: !w.hasApprovedPorts(active, svc)}
		route.CandidateRoute = v1alpha2.CandidateRoute{
			Service:      svc.Name,
			Workload:     newest.Workload,
			SelectorHash: svc.Manifest.SelectorHash,
			PortsHash:    servicespec.HashWithNodePorts(svc.ManifestPorts(), svc.Manifest.NodePorts),
		}
		if !route.IsAdded {
			running := w.WorkloadsOf(&active.RevisionStatus)
			approved := v1alpha2.BackendOf(active.Services, svc.Name)
			if stored := w.StoredRevision(active.Digest); stored != nil && !active.Routes(svc.Name) { // It was recreated.
				approved = v1alpha2.BackendOf(stored.Routes(), svc.Name)
			}
			route.PromotedSelector = active.SelectorHashes[svc.Name]
			route.IsRetargeted = newest != CounterpartOf(approved, running, workloads)
			route.SelectsActiveWorkload = svc.backendAmong(running) == approved
		}
		routes = append(routes, route)
	}
	return routes
}

// SelectorHashes identifies the selector in the manifest of each listed Service, by Service name.
func (w *World) SelectorHashes() (hashes map[string]string) {
	for _, svc := range w.Services {
		if svc.Manifest.SelectorHash != "" && v1alpha2.HasService(w.Spec.Written.Services, svc.Name) {
			hashes = labels.Merge(hashes, labels.Set{svc.Name: svc.Manifest.SelectorHash})
		}
	}
	return hashes
}

// HasPreview reports whether the candidate has Pods for a Service before its promotion. The Service of a removed workload keeps its
// backend, but has no preview.
func (w *World) HasPreview(svc *Service) bool {
	backend := w.NewestBackendOf(svc)
	return backend.Strategy == v1alpha2.BlueGreen && w.Spec.Workload(backend.Workload) != nil
}

// PreviewedServices returns the Services of the spec that have a preview.
func (w *World) PreviewedServices() []v1alpha2.ServiceRef {
	return slices.DeleteFunc(slices.Clone(w.Spec.Written.Services), func(ref v1alpha2.ServiceRef) bool {
		return !w.HasPreview(cmp.Or(w.Service(ref.Name), &Service{Name: ref.Name}))
	})
}

// Selects reports whether the Service has the routing labels that a revision gives it.
func (s *Service) Selects(target *v1alpha2.RevisionStatus) bool {
	if s.Workload == "" && !s.Unrouted {
		return false
	}
	if s.Color != "" && s.Revision != target.Label() {
		return false
	}
	return v1alpha2.HasService(target.Services, s.Name) && s.Slot() == target.SlotBehind(s.Name)
}

// ManifestKeysIn returns the keys of its manifest that a Service can have in a revision without losing a Pod, or nil. An in-place
// update follows the switch, so both the old and the new Pods need such a key.
func (w *World) ManifestKeysIn(target *v1alpha2.RevisionStatus, svc *Service) map[string]string {
	keys := w.templateKeysIn(target, svc)
	if ofMember := MemberKeysOf(svc, target.SlotBehind(svc.Name)); len(ofMember) > 0 {
		return servicespec.Join(keys, ofMember)
	}
	return keys
}

func (w *World) templateKeysIn(target *v1alpha2.RevisionStatus, svc *Service) map[string]string {
	slot := target.SlotBehind(svc.Name)
	keys := w.SelectorKeysFor(svc.Manifest.Selector, slot)
	if !slot.IsInPlace() {
		return keys
	}
	keys = sharedKeys(keys, cmp.Or(DeploymentNamed(slot.Workload, w.WorkloadsOf(target)), &v1alpha2.Workload{}).Template.Labels)
	if w.Instance(slot).HasRolledOut() {
		return keys
	}
	return sharedKeys(keys, svc.Selector) // The labels of its older Pods are unknown.
}

// sharedKeys returns the keys of a selector that some labels have too, or nil.
func sharedKeys(selector, labels map[string]string) map[string]string {
	keys := maps.Clone(selector)
	maps.DeleteFunc(keys, func(key, value string) bool {
		label, exists := labels[key]
		return !exists || label != value
	})
	if len(keys) == 0 {
		return nil
	}
	return keys
}

// IsLeftOver reports whether a Service follows the active revision, although neither that revision nor the spec lists it.
func (w *World) IsLeftOver(active *v1alpha2.ActiveStatus, svc *Service) bool {
	if !active.Routes(svc.Name) || svc.Owner != w.Release.Name || v1alpha2.HasService(w.Spec.Written.Services, svc.Name) {
		return false
	}
	approved := w.StoredRevision(active.Digest)
	return approved != nil && !v1alpha2.HasService(approved.Spec.Services, svc.Name)
}

// HasLostItsBackend reports whether a promotion has removed a Service together with its workload, or the manifest of a removed
// Service no longer selects that workload.
func (w *World) HasLostItsBackend(active *v1alpha2.ActiveStatus, svc *Service) bool {
	if !w.IsLeftOver(active, svc) || !slices.Contains(active.RemovedServices, svc.Name) {
		return false
	}
	backend := DeploymentNamed(active.SlotBehind(svc.Name).Workload, w.WorkloadsOf(&active.RevisionStatus))
	if backend == nil {
		return true
	}
	return len(svc.Manifest.Selector) > 0 && svc.backendAmong([]v1alpha2.Workload{*backend}).Workload == ""
}

// MayPrune reports whether a promotion has removed a Service, and no automatic rollback can need it. A rollback alone removes no
// Service, because it needs no approval.
func (w *World) MayPrune(active *v1alpha2.ActiveStatus, svc *Service) bool {
	if !w.IsLeftOver(active, svc) || !slices.Contains(active.RemovedServices, svc.Name) {
		return false
	}
	return active.CompletionTime != nil || w.IsDeleting()
}

// IsLeftByFlux reports whether Flux would have deleted a removed Service without its marks. Flux forgets an object that it has skipped,
// so the only sign is that the Service selects no Pod.
func (w *World) IsLeftByFlux(active *v1alpha2.ActiveStatus, svc *Service) bool {
	isKeptFromFlux := svc.Marks.Tool == application.Flux && len(svc.Marks.Added) > 0
	return isKeptFromFlux && w.HasLostItsBackend(active, svc) && svc.UnmanagedWorkload == ""
}

// MayBeLeftByHelm reports whether a Service that no revision needs may exist only because Helm has skipped it. That stays true after the
// operator has removed its mark, but not if the team has a mark of its own.
func (w *World) MayBeLeftByHelm(active *v1alpha2.ActiveStatus, svc *Service) bool {
	return svc.Marks.Tool == application.Helm && len(svc.Marks.Wanted) > 0 && w.MayPrune(active, svc)
}

// UnlistedServices returns the sorted names of the protected Services that the spec does not list. The next promotion stops protecting
// them. active can be nil.
func (w *World) UnlistedServices(active *v1alpha2.ActiveStatus) (names []string) {
	protected := active.PromotedPorts()
	if active == nil {
		protected = w.RevisionOfDeletedRelease.PortHashes
	}
	for name := range protected {
		if !v1alpha2.HasService(w.Spec.Written.Services, name) {
			names = append(names, name)
		}
	}
	for _, name := range cmp.Or(active, &v1alpha2.ActiveStatus{}).ListedServices {
		if protected[name] == "" && !v1alpha2.HasService(w.Release.Spec.Services, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// BelongsToOtherRelease reports whether another Release owns a Service, or has reserved its name.
func (w *World) BelongsToOtherRelease(svc *Service) bool {
	return svc.Owner != "" && svc.Owner != w.Release.Name
}
