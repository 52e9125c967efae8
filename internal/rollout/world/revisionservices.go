// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/hostaliases"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// With spec.revisionServices, a revision has its own Service for each listed one, and its Pods resolve the usual name to that
// Service. A switch moves only the listed Services, so each revision is a complete application at all times:
//
//	users -> Service web -> web-blue  -> Service api-countersign-1f… -> api-blue   (active)
//	  Service web-preview -> web-green -> Service api-countersign-7c… -> api-green  (candidate)

// RevisionService is a Service that a revision needs. Its name follows from the other fields, so these never change.
type RevisionService struct {
	Name string
	// Listed is the Service in spec.services that it stands for.
	Listed string
	// Slot and Label identify the Pods that it selects. Label is their v1alpha2.RevisionLabel.
	Slot  v1alpha2.Slot
	Label string
	Ports []corev1.ServicePort
}

// Selector returns the selector of the Service. It is also a part of its labels.
func (s RevisionService) Selector(release string) map[string]string {
	selector := s.Slot.Labels(release)
	selector[v1alpha2.RevisionLabel] = s.Label
	return selector
}

// RevisionServicesFor returns the Services that a revision needs if its Pods have a label and a color. content can be nil.
func RevisionServicesFor(content *revision.Revision, label string, color v1alpha2.Color) (services []RevisionService) {
	if content == nil {
		return nil
	}
	for _, listed := range content.Services {
		if !slices.Contains(content.AliasedServices, listed.Name) {
			continue
		}
		id := fmt.Sprintf("%s %s %s %s", label, color, listed.Workload, servicespec.Hash(listed.Ports))
		services = append(services, RevisionService{
			Name:   v1alpha2.RevisionServiceName(listed.Name, id),
			Listed: listed.Name,
			Slot:   v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: listed.Workload, Color: color},
			Label:  label,
			Ports:  listed.Ports,
		})
	}
	return services
}

// RevisionServicesOf returns the Services that a promoted revision needs. It returns nil if that revision is lost.
func (w *World) RevisionServicesOf(promoted *v1alpha2.RevisionStatus) []RevisionService {
	return RevisionServicesFor(w.ContentOf(promoted), promoted.Label(), promoted.Color)
}

// StoredRevisionService is a revision Service as the API server has it.
type StoredRevisionService struct {
	Name, UID string
	// Label is its own v1alpha2.RevisionLabel.
	Label string
	// Addresses are its cluster IPs.
	Addresses []string
	Selector  map[string]string
	Ports     []corev1.ServicePort
	Settings  servicespec.TrafficSettings
	// HasOtherOwners is true if Kubernetes would delete it with another object than its Release or namespace.
	HasOtherOwners bool
	Terminating    bool
	// ForeignEndpoints, StaleSlices and HasUnlabeledSlices are as of a Service.
	ForeignEndpoints   string
	StaleSlices        map[string]string
	HasUnlabeledSlices bool
	// HasInheritedLabels is as of a Preview.
	HasInheritedLabels bool
}

// StoredRevisionService returns the object for a needed Service, or nil. The labels are compared too, because an author can search
// for a revision whose Service has the name of another one.
func (w *World) StoredRevisionService(needed RevisionService) *StoredRevisionService {
	return Find(w.RevisionServices, func(stored *StoredRevisionService) bool {
		return stored.Name == needed.Name && stored.Label == needed.Label
	})
}

// Reaches reports whether the Service leads to the Pods and ports that a revision needs, and to no other Pods by its selector.
func (s *StoredRevisionService) Reaches(release string, needed RevisionService) bool {
	return maps.Equal(s.Selector, needed.Selector(release)) && servicespec.Hash(s.Ports) == servicespec.Hash(needed.Ports)
}

// LeadsAsNeeded is like Reaches, but also accepts the team's Pods after a handover.
func (w *World) LeadsAsNeeded(stored *StoredRevisionService, needed RevisionService) bool {
	return stored.Reaches(w.Release.Name, needed) || w.TeamServiceFor(needed).IsCopiedBy(stored)
}

// HostAliases returns the entries that lead the usual names to some revision Services. isComplete is false until Pods may use
// all of them.
func (w *World) HostAliases(needed []RevisionService) (aliases []corev1.HostAlias, isComplete bool) {
	for _, service := range needed {
		stored := w.StoredRevisionService(service)
		if stored == nil || stored.Terminating || len(stored.Addresses) == 0 {
			return nil, false
		}
		if stored.HasOtherOwners || !w.LeadsAsNeeded(stored, service) {
			return nil, false
		}
		domain := cmp.Or(w.ClusterDomain, hostaliases.DefaultClusterDomain)
		hostnames := hostaliases.Hostnames(service.Listed, w.Release.Namespace, domain)
		for _, address := range stored.Addresses {
			aliases = append(aliases, corev1.HostAlias{IP: address, Hostnames: hostnames})
		}
	}
	return aliases, true
}

// HasCurrentAliases reports whether the templates of an environment have the addresses of exactly these revision Services.
func (w *World) HasCurrentAliases(environment Environment, needed []RevisionService) bool {
	aliases, isComplete := w.HostAliases(needed)
	return isComplete && environment.All(func(d *Instance) bool { return hostaliases.AreCurrent(d.Template, aliases) })
}

// HasLostAddress reports whether a Deployment has an alias for an address that no Service of its revision has.
func (w *World) HasLostAddress(deployment *Instance) bool {
	return slices.ContainsFunc(hostaliases.Added(deployment.Template), func(alias corev1.HostAlias) bool {
		return !slices.ContainsFunc(w.RevisionServices, func(stored StoredRevisionService) bool {
			return stored.Label == deployment.RevisionHash && slices.Contains(stored.Addresses, alias.IP)
		})
	})
}

// HeadlessServices returns the names of the Services without a cluster IP. Their names resolve to Pods, which no alias can follow.
func (w *World) HeadlessServices() (names []string) {
	for i := range w.Services {
		if svc := &w.Services[i]; svc.Headless {
			names = append(names, svc.Name)
		}
	}
	return names
}
