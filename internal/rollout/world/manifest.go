// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Manifest is a Service as its manifest defines it. Package servicespec says how it is recorded.
type Manifest struct {
	// Selector has none of the operator's keys.
	Selector map[string]string
	// SelectorHash identifies that selector, and SelectorHistory says who wrote it and its predecessors.
	SelectorHash    string
	SelectorHistory []configcopy.Change
	// Ports is nil unless the Service has others.
	Ports v1alpha2.ServicePorts
	// NodePorts is nil unless a change of the type or the node ports waits.
	NodePorts *v1alpha2.NodePortChange
	// WantedPortsHash and ServedPortsHash are what the ports of the manifest and those of the Service add to the hash of a revision.
	WantedPortsHash, ServedPortsHash string
	// OperatorEntry is the position of the operator's entry in metadata.managedFields, from 1, or 0.
	OperatorEntry int
}

// SpecServices are the Services of the spec, each with its backend, and with the ports that its manifest waits for.
func (w *World) SpecServices() []v1alpha2.RoutedService {
	services := v1alpha2.Routed(w.Spec.Written.Services)
	workloads := w.Spec.Contents()
	for i, ref := range services {
		if svc := w.Service(ref.Name); svc != nil {
			services[i].SwitchedPorts = svc.Manifest.Ports
		}
		services[i].Backend = w.backendIn(workloads, cmp.Or(w.Service(ref.Name), &Service{Name: ref.Name}))
	}
	return services
}

// AwaitsPorts reports whether the next promotion gives a Service the ports of its manifest.
func (w *World) AwaitsPorts(svc *Service) bool {
	return svc.Manifest.Ports != nil && v1alpha2.HasService(w.Spec.Written.Services, svc.Name)
}

// changedServices returns the Services of the spec whose ports, node ports or selector need an approval. The hashes identify their ports.
func (w *World) changedServices(active *v1alpha2.ActiveStatus) (changed []authors.ChangedObject) {
	for _, route := range w.NewestRoutes(active) {
		svc := w.Service(route.Service)
		if !w.AwaitsPorts(svc) && w.unapprovedNodePorts(svc) == nil && !route.SelectorNeedsApproval() {
			continue
		}
		ref := v1alpha2.ConfigRef{Kind: servicespec.Kind, Name: svc.Name}
		change := authors.ChangedObject{ConfigRef: ref, Hash: route.PortsHash}
		if !route.IsAdded {
			change.ActiveHash = servicespec.Hash(svc.Ports)
		}
		changed = append(changed, change)
	}
	return changed
}

// hasApprovedPorts reports whether people approved a Service with the active revision. They did not if it has joined that
// revision later, or if it was recreated with other ports.
func (w *World) hasApprovedPorts(active *v1alpha2.ActiveStatus, svc *Service) bool {
	promotedPorts := active.PromotedPorts()[svc.Name]
	if promotedPorts == "" {
		return false
	}
	if stored := w.StoredRevision(active.Digest); stored != nil && !v1alpha2.HasService(stored.Spec.Services, svc.Name) {
		return false
	}
	return active.Routes(svc.Name) || promotedPorts == digest.PortsHash(svc.Ports)
}

// SelectorKeysFor returns the keys of a selector that the Pods in a slot have, or nil. Labels can differ between
// revisions, and any other key would leave the Service without Pods.
func (w *World) SelectorKeysFor(selector map[string]string, slot v1alpha2.Slot) map[string]string {
	keys, _ := servicespec.Split(selector)
	return sharedKeys(keys, w.Instance(slot).Template.Labels)
}

// SelectorMissesPods reports whether a selector has a user-defined key that the Pods in a slot lack.
func (w *World) SelectorMissesPods(selector map[string]string, slot v1alpha2.Slot) bool {
	own, _ := servicespec.Split(selector)
	return w.Instance(slot).Exists && len(own) > len(w.SelectorKeysFor(own, slot))
}

// SelectorIsWithheld reports whether the operator has changed the selector of the manifest, but has not routed the Service to a color.
func (s *Service) SelectorIsWithheld() bool {
	return len(s.Manifest.Selector) > 0 && (s.Unrouted || s.Selector[servicespec.HashLabel] != "")
}
