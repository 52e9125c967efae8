// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// In each revision, a Service reaches either the color or one worker. The functions of this file say which. They return the name of
// the worker, and an empty name for the color. For example, version 2 of a chart makes its new API the main Deployment:
//
//	Service  selector   version 1                 version 2
//	shop     app=front  the color, from "front"   worker front, from "front"
//	api      app=api    noWorker                  the color, from "api"

// noWorker is the worker of a Service that has no Pods in a revision. No worker can have a dot in its name.
const noWorker = "no.worker"

// WorkloadsOf returns the workloads of a promoted revision. If its ControllerRevision is lost, only its color is known.
func (w *World) WorkloadsOf(promoted *v1alpha1.RevisionStatus) []v1alpha1.Workload {
	if stored := w.StoredRevision(promoted.Digest); stored != nil {
		return stored.Workloads
	}
	return []v1alpha1.Workload{{Kind: v1alpha1.BlueGreen}}
}

// WorkloadBehind returns the workload that gets the traffic for a worker or for the color, or nil.
func WorkloadBehind(worker string, workloads []v1alpha1.Workload) *v1alpha1.Workload {
	return Find(workloads, func(workload *v1alpha1.Workload) bool {
		return workload.Kind != v1alpha1.PartCronJob && workload.Name == worker
	})
}

// CounterpartOf says where the traffic for a worker or for the color goes in another revision. It follows the team's Deployment into
// another role. If that Deployment is gone, it keeps the role, unless a neighbor has taken that role.
//
//guard:i4
func CounterpartOf(worker string, from, to []v1alpha1.Workload) string {
	withSourceOf := func(wanted *v1alpha1.Workload, among []v1alpha1.Workload) *v1alpha1.Workload {
		if wanted == nil || wanted.Source == "" {
			return nil
		}
		return Find(among, func(other *v1alpha1.Workload) bool {
			return other.Kind != v1alpha1.PartCronJob && other.Source == wanted.Source
		})
	}
	if same := withSourceOf(WorkloadBehind(worker, from), to); same != nil {
		return same.Name
	}
	if withSourceOf(WorkloadBehind(worker, to), from) != nil {
		return noWorker
	}
	return worker
}

// ManifestPorts returns the ports that people wrote last for the Service.
func (s *Service) ManifestPorts() []corev1.ServicePort {
	return v1alpha1.RoutedService{SwitchedPorts: s.Manifest.Ports}.ApprovedPorts(s.Ports)
}

// workerAmong returns what the manifest of the Service selects among some workloads, or noWorker.
//
//guard:i4
func (s *Service) workerAmong(workloads []v1alpha1.Workload) string {
	if selected := servicespec.Selected(s.Manifest.Selector, s.ManifestPorts(), workloads); len(selected) > 0 {
		return selected[0].Name
	}
	return noWorker
}

// NewestWorkerOf says what a Service reaches in the newest revision. A selector matches nothing if people leave it to the operator,
// or while an apply changes the labels. The Service then keeps its worker, or else reaches the color.
//
//guard:i4
func (w *World) NewestWorkerOf(svc *Service) string {
	status := &w.Release.Status
	if cand := status.Candidate; cand != nil && cand.Digest != "" && !cand.RoutesToWorkers && !w.HasNoColors() {
		return ""
	}
	workloads := w.Spec.Contents()
	if worker := svc.workerAmong(workloads); worker != noWorker {
		return worker
	}
	if active := status.Active; active != nil {
		if worker := v1alpha1.WorkerOf(active.Services, svc.Name); worker != "" {
			return CounterpartOf(worker, w.WorkloadsOf(&active.RevisionStatus), workloads)
		}
	}
	if w.HasNoColors() {
		return noWorker
	}
	return ""
}

// WorkloadToJoin returns the workload of the active revision that a new Service stands for, or nil. Its selector can already have
// the labels of the newest revision.
//
//guard:i4
func (w *World) WorkloadToJoin(active *v1alpha1.ActiveStatus, svc *Service) *v1alpha1.Workload {
	running := w.WorkloadsOf(&active.RevisionStatus)
	if approved := w.approvalOfUnrouted(active, svc); approved != nil {
		return WorkloadBehind(approved.Worker, running)
	}
	newest := w.Spec.Contents()
	worker := svc.workerAmong(running)
	switch {
	case SelectorMatches(svc.Selector, w.Deployment(active.Color).Template.Labels):
		worker = ""
	case worker != noWorker:
	case w.MatchesCandidate(svc.Selector, w.Spec.BlueGreenTemplate().Labels):
		worker = CounterpartOf("", newest, running)
	default:
		worker = CounterpartOf(svc.workerAmong(newest), newest, running)
	}
	return WorkloadBehind(worker, running)
}

// selectorChoosesAnew reports whether a Service of the active revision gets another workload because somebody has changed its
// selector. If the Deployments have changed their labels or roles instead, these changes have the authors.
//
//guard:i6
func (w *World) selectorChoosesAnew(active *v1alpha1.ActiveStatus, svc *Service) bool {
	if !active.Routes(svc.Name) {
		return false
	}
	approved := v1alpha1.WorkerOf(active.Services, svc.Name)
	newest := w.NewestWorkerOf(svc)
	selectsNewest := svc.workerAmong(w.Spec.Contents()) == newest
	return newest != approved && selectsNewest && svc.workerAmong(w.WorkloadsOf(&active.RevisionStatus)) != approved
}

// PreviewedServices returns the Services of the spec that reach the color. A worker has no candidate, and so no preview.
func (w *World) PreviewedServices() (refs []v1alpha1.ServiceRef) {
	for _, service := range w.SpecServices() {
		if service.Worker == "" {
			refs = append(refs, service.ServiceRef)
		}
	}
	return refs
}

// Selects reports whether the Service selects the worker or the color that a revision has for it.
//
//guard:i4
func (s *Service) Selects(target *v1alpha1.RevisionStatus) bool {
	if worker := v1alpha1.WorkerOf(target.Services, s.Name); worker != "" {
		return s.Worker == worker
	}
	return s.Color == target.Color
}

// ManifestKeysIn returns the keys of its manifest that a Service can have in a revision without losing a Pod, or nil. A worker
// replaces its Pods only after the switch. So both its old and its new Pods need such a key.
//
//guard:i2
func (w *World) ManifestKeysIn(target *v1alpha1.RevisionStatus, svc *Service) map[string]string {
	worker := v1alpha1.WorkerOf(target.Services, svc.Name)
	if worker == "" {
		return w.SelectorKeysFor(svc.Manifest.Selector, target.Color)
	}
	wanted := cmp.Or(WorkloadBehind(worker, w.WorkloadsOf(target)), &v1alpha1.Workload{})
	running := w.Worker(worker)
	keys := sharedKeys(sharedKeys(svc.Manifest.Selector, wanted.Template.Labels), running.Template.Labels)
	if running.StatusIsCurrent && running.Total == running.Updated {
		return keys
	}
	return sharedKeys(keys, svc.Selector) // The labels of its older Pods are unknown.
}

// sharedKeys returns the keys of a selector that some labels have too, or nil.
//
//guard:i2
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
//
//guard:i2
func (w *World) IsLeftOver(active *v1alpha1.ActiveStatus, svc *Service) bool {
	if !active.Routes(svc.Name) || svc.Owner != w.Release.Name || v1alpha1.HasService(w.Spec.Written.Services, svc.Name) {
		return false
	}
	approved := w.StoredRevision(active.Digest)
	return approved != nil && !v1alpha1.HasService(approved.Spec.Services, svc.Name)
}

// HasLostItsWorker reports whether a promotion has removed a Service together with its worker.
func (w *World) HasLostItsWorker(active *v1alpha1.ActiveStatus, svc *Service) bool {
	if !w.IsLeftOver(active, svc) || !slices.Contains(active.RemovedServices, svc.Name) {
		return false
	}
	return WorkloadBehind(v1alpha1.WorkerOf(active.Services, svc.Name), w.WorkloadsOf(&active.RevisionStatus)) == nil
}

// MayPrune reports whether a Service is left over, and no automatic rollback can need it. Another Service could take over a free node
// port, so a Service with node ports stays until people approve its removal.
//
//guard:i2
func (w *World) MayPrune(active *v1alpha1.ActiveStatus, svc *Service) bool {
	if !w.IsLeftOver(active, svc) {
		return false
	}
	if slices.Contains(active.RemovedServices, svc.Name) {
		return active.CompletionTime != nil
	}
	return !slices.ContainsFunc(svc.Ports, func(port corev1.ServicePort) bool { return port.NodePort != 0 })
}
