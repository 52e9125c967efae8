// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/pruning"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// ServiceLimit is the largest number of Services that one Release can switch.
const ServiceLimit = 64

// Service is an active Service and its preview.
type Service struct {
	Name string
	// Exists is true until it is gone, because it routes traffic during its deletion.
	Exists bool
	// Owner is the Release in its label. Empty before a Release takes ownership.
	Owner string
	// ReservedFor and ReturnedBy are the Releases that the fields promoted and returned of the ReleaseIndex have for its name.
	ReservedFor, ReturnedBy string
	// HasOwnerAndEpoch is true when that label and the epoch are valid.
	HasOwnerAndEpoch bool
	// InIndex is true when the ReleaseIndex has it and its preview. Then the API server denies endpoints that users add
	// to them.
	InIndex bool
	// Deletable is true when its label allows users to delete it.
	Deletable bool
	// Unsupported says why the operator cannot switch the Service, and what to do. Empty if it can.
	Unsupported          string
	UID, ResourceVersion string
	Selector             map[string]string
	// Color that it selects, or Adopted if it selects adopted Pods, or empty.
	Color v1alpha2.Color
	// Revision is the v1alpha2.RevisionLabel in its selector, or empty.
	Revision string
	// Workload is the workload whose slot it selects, or empty. SelectsStatefulSet is true if that is a StatefulSet.
	Workload           string
	SelectsStatefulSet bool
	// SelectsBothColors is true when it selects both colors (spec.overlapSeconds).
	SelectsBothColors bool
	// Unrouted is true when the operator made it select nothing.
	Unrouted bool
	// Epoch of the last switch that wrote the selector.
	Epoch     int64
	Ports     []corev1.ServicePort
	Endpoints Endpoints
	// ForeignEndpoints is the first object that adds endpoints which the selector does not match,
	// in the notation of kubectl. Empty when there is none.
	ForeignEndpoints string
	// StaleSlices has the UIDs, by name, of the foreign EndpointSlices that Kubernetes has given up but cannot delete.
	StaleSlices map[string]string
	// HasUnlabeledSlices is true until Kubernetes has copied the label of the Release to all its EndpointSlices.
	// Users can still write the others.
	HasUnlabeledSlices bool
	// UnmanagedWorkload names a workload outside the colors whose Pods it selects. The operator looks for one only for a new Service,
	// and for a Service that has lost its backend.
	UnmanagedWorkload string
	// HasDirectLoadBalancer is true if an annotation shows that its load balancer sends traffic to the addresses of Pods.
	HasDirectLoadBalancer bool
	// Headless is true when it has no cluster IP.
	Headless bool
	// Settings and IPFamilies are what its revision Services copy.
	Settings   servicespec.TrafficSettings
	IPFamilies []corev1.IPFamily
	// Marks keep its deployment tool from pruning it.
	Marks pruning.Marks
	// Signal is what its status tells Helm since SignalTime.
	Signal     mirror.Signal
	SignalTime time.Time
	Manifest   Manifest
	Preview    Preview
}

// Slot returns the slot that the Service selects, or the zero value.
func (s *Service) Slot() v1alpha2.Slot {
	if s.Workload == "" {
		return v1alpha2.Slot{}
	}
	return v1alpha2.Slot{Kind: v1alpha2.Backend{IsStatefulSet: s.SelectsStatefulSet}.Kind(), Workload: s.Workload, Color: s.Color}
}

// IsRouted reports whether a switch has given the Service a selector for Pods of the Release.
func (s *Service) IsRouted() bool { return s.Workload != "" || s.SelectsBothColors }

func (s *Service) matchesPodsOf(instance *Instance) bool {
	return SelectorMatches(s.Selector, instance.Template.Labels)
}

// Seen is a Service as it was read. Each write compares it with the current one, so that a decision
// from old data fails.
type Seen struct {
	Service string
	// UID differs if the Service was deleted and recreated.
	UID      string
	Selector map[string]string
	// SeenEpoch is its epoch.
	SeenEpoch int64
	// ResourceVersion is compared until the operator owns the Service. Then it is empty, because
	// only the operator writes the selector and the epoch, and other changes do not matter.
	ResourceVersion string
}

// Seen is the state that a write of the Service compares.
func (s *Service) Seen() Seen {
	seen := Seen{Service: s.Name, UID: s.UID, Selector: s.Selector, SeenEpoch: s.Epoch}
	if !s.HasOwnerAndEpoch {
		seen.ResourceVersion = s.ResourceVersion
	}
	return seen
}

// Preview is the Service that selects the candidate.
type Preview struct {
	Name   string
	Exists bool
	// Foreign is true when it exists and is not the Release's preview.
	Foreign bool
	// CanBeTakenOver is true when it is Foreign, but the Release may take ownership of it.
	CanBeTakenOver bool
	// HasManifest is true when it has a manifest. The operator then changes only its selector.
	HasManifest     bool
	Manifest        Manifest
	ResourceVersion string
	Selector        map[string]string
	Color           v1alpha2.Color
	Ports           []corev1.ServicePort
	Endpoints       Endpoints
	// ForeignEndpoints as of a Service.
	ForeignEndpoints string
	// HasInheritedLabels is true if an earlier version of the operator has created it with the team's labels.
	HasInheritedLabels bool
}

// Endpoints counts the endpoints of a Service that can get traffic, by the color of their Pods. For
// a preview Service, only ready ones count.
type Endpoints struct {
	Blue, Green, Other int
	// InPlace are those of Other that belong to in-place workloads of the Release.
	InPlace int
	// Terminating are the terminating ones among them. Nodes send traffic to these when no other
	// endpoint is ready.
	Terminating int
	// Departed are those of Terminating whose Pods belong to no workload of the Release. For example, a Pod has just ended, or has lost
	// its routing labels.
	Departed int
	// Outdated are those whose Pods have an older template than their
	// Deployment.
	Outdated int
}

// Total is the number of all endpoints.
func (e Endpoints) Total() int { return e.Blue + e.Green + e.Other }

// Of is the number of endpoints in the color of a slot. Those of the adopted Deployment are in Other.
func (e Endpoints) Of(c v1alpha2.Color) int {
	switch c {
	case v1alpha2.Blue:
		return e.Blue
	case v1alpha2.Adopted:
		return e.Other - e.InPlace
	case v1alpha2.Green:
		return e.Green
	}
	return e.InPlace
}

// HasReady reports whether a color has an endpoint that does not terminate.
func (e Endpoints) HasReady(c v1alpha2.Color) bool {
	if c == v1alpha2.Adopted {
		return e.Of(c) > e.Terminating
	}
	return e.Of(c) > e.Terminating-e.Departed
}

// AllBelongTo reports whether there are at least n ready endpoints, and all belong to the current template
// of color c.
func (e Endpoints) AllBelongTo(c v1alpha2.Color, n int) bool {
	return e.Of(c) >= n+e.Terminating && e.Outdated == 0 && e.Of(c) == e.Blue+e.Green+e.Other
}

// Without returns the endpoints without those of a color.
func (e Endpoints) Without(c v1alpha2.Color) Endpoints {
	if c == v1alpha2.Blue {
		e.Blue = 0
	} else {
		e.Green = 0
	}
	return e
}

// SelectorOfBoth is the selector of a Service that selects both colors of a workload.
func SelectorOfBoth(release, workload string) map[string]string {
	return map[string]string{v1alpha2.ReleaseLabel: release, v1alpha2.WorkloadLabel: workload, v1alpha2.RoutableLabel: "true"}
}

// Service returns the Service with a name, or nil if it was not read.
func (w *World) Service(name string) *Service {
	return Find(w.Services, func(svc *Service) bool { return svc.Name == name })
}

// ColorIsInUse reports whether a Service selects the color by any labels, or still has endpoints in it.
// Preview Services do not count, because they have no live traffic.
func (w *World) ColorIsInUse(c v1alpha2.Color) bool {
	return Find(w.Services, func(svc *Service) bool { return w.ServiceReaches(svc, c) }) != nil
}

func (w *World) ServiceReaches(svc *Service, c v1alpha2.Color) bool {
	if !svc.Exists || w.isLeftToTheTeam(svc) {
		return false
	}
	selectsColor := svc.Color == c && !w.hasOutdatedSelector(svc)
	mayGetTraffic := func(deployment *Instance) bool {
		return svc.matchesPodsOf(deployment) && !w.isLeftByCandidate(deployment)
	}
	return selectsColor || svc.Endpoints.Of(c) > 0 || w.InColors(c).Any(mayGetTraffic)
}

// isLeftByCandidate reports whether a Deployment of a color can only be deleted, because it is empty and no revision has its workload in a
// color. Before the first promotion, the Service of an in-place workload keeps the team's selector, which can match it.
func (w *World) isLeftByCandidate(deployment *Instance) bool {
	isEmpty := deployment.Replicas == 0 && len(deployment.Pods) == 0
	workload := w.Spec.Workload(deployment.Slot.Workload)
	hasColors := workload != nil && workload.Strategy == v1alpha2.BlueGreen
	return w.Release.Status.Active == nil && isEmpty && !hasColors
}

// isLeftToTheTeam reports whether the operator never writes the selector of a Service, because its optional workload is absent.
// A candidate that waited for its traffic to leave would wait forever.
func (w *World) isLeftToTheTeam(svc *Service) bool {
	isNeeded := v1alpha2.HasService(w.Spec.Written.Services, svc.Name) || w.Release.Status.Active.Reserves(svc.Name)
	return !isNeeded && svc.Owner == "" && svc.Color == "" && svc.ReservedFor == ""
}

// hasOutdatedSelector reports whether a Service has kept its selector from an earlier revision, and was then listed again. That selector
// cannot match the Pods of the candidate, and only the candidate's promotion replaces it.
func (w *World) hasOutdatedSelector(svc *Service) bool {
	active := w.Release.Status.Active
	if active == nil || active.Routes(svc.Name) || svc.Revision == "" {
		return false
	}
	return svc.Revision != w.RevisionHash && svc.Revision != active.Label()
}

// MayWriteSelector reports whether the operator may write the selector of a Service. It always may if the
// Release owns the Service: a rollback must not wait for an unsupported field.
func (w *World) MayWriteSelector(svc *Service) bool {
	canBeTakenOver := svc.Owner == "" && svc.Unsupported == ""
	return svc.Exists && (svc.Owner == w.Release.Name || canBeTakenOver)
}

// MayRoute reports whether a switch may route a Service. While the Release owns it, no other client can change
// or delete it. If it was deleted and recreated, it needs the approved ports.
func (w *World) MayRoute(active *v1alpha2.ActiveStatus, svc *Service) bool {
	if svc.Owner == w.Release.Name || w.JoinsActiveRevision(active, svc) {
		return true
	}
	if active == nil || slices.Contains(active.RemovedServices, svc.Name) {
		return false
	}
	return active.PortHashes[svc.Name] == digest.PortsHash(svc.Ports)
}

// IsNewService reports whether the spec lists a Service that was never approved, and whose selector matches the Pods
// of the application. Until the operator routes it, such a Service can reach a candidate.
func (w *World) IsNewService(active *v1alpha2.ActiveStatus, svc *Service) bool {
	if active == nil || !v1alpha2.HasService(w.Spec.Written.Services, svc.Name) {
		return false
	}
	wasNeverRouted := svc.Owner == "" && svc.Color == "" && !active.Reserves(svc.Name)
	return wasNeverRouted && w.MayWriteSelector(svc) && w.WorkloadToJoin(active, svc) != nil
}

// approvedService returns a Service as the stored active revision has it, or nil.
func (w *World) approvedService(active *v1alpha2.ActiveStatus, name string) *revision.Service {
	if active == nil || w.StoredRevision(active.Digest) == nil {
		return nil
	}
	return Find(w.StoredRevision(active.Digest).Services, func(approved *revision.Service) bool { return approved.Name == name })
}

// JoinsActiveRevision reports whether the operator routes a new Service to the active revision without an approval. Any user can create a
// Service that selects these Pods. But if the Service also selects another workload, that workload would lose its traffic.
func (w *World) JoinsActiveRevision(active *v1alpha2.ActiveStatus, svc *Service) bool {
	hasOtherPods := svc.UnmanagedWorkload != "" || svc.ForeignEndpoints != ""
	return w.IsNewService(active, svc) && !hasOtherPods && !w.WasApprovedWithOtherPorts(active, svc)
}

// WasApprovedWithOtherPorts reports whether the active revision was approved with other ports for a Service. After a rollback, only
// the stored revision may know that, because the revision in between can have removed the Service.
func (w *World) WasApprovedWithOtherPorts(active *v1alpha2.ActiveStatus, svc *Service) bool {
	return w.LostPorts(active, svc) != nil
}

// LostPorts returns the ports that were approved with the active revision, if a Service has other ports now. Otherwise it returns nil.
func (w *World) LostPorts(active *v1alpha2.ActiveStatus, svc *Service) []corev1.ServicePort {
	approved := w.approvedService(active, svc.Name)
	if approved == nil || SamePorts(byPort(approved.Ports), byPort(svc.Ports)) {
		return nil
	}
	return append([]corev1.ServicePort{}, approved.Ports...) // a headless Service can have no ports
}

// MayServe reports whether a color may have traffic. It does if its revision was promoted,
// or if it belongs to a deleted Release of the same name, whose Pods keep serving.
func (w *World) MayServe(active *v1alpha2.ActiveStatus, c v1alpha2.Color) bool {
	if active != nil {
		return active.Color == c
	}
	return w.InColors(c).Any(func(d *Instance) bool { return !d.IsManaged() && len(d.Pods) > 0 })
}

// NamesService reports whether the spec or the active revision names a Service.
func (w *World) NamesService(active *v1alpha2.ActiveStatus, service string) bool {
	return v1alpha2.HasService(w.Spec.Written.Services, service) || active.Routes(service)
}

// ServicesWithActive are the given Services and all others that select the active revision. A Service
// that was removed from the spec follows every switch until it is deleted. Otherwise it
// would lose its Pods. Deleted ones are left out, because the status has a limit.
func (w *World) ServicesWithActive(active *v1alpha2.ActiveStatus, services []v1alpha2.RoutedService) []v1alpha2.RoutedService {
	refs := slices.DeleteFunc(slices.Clone(services), func(r v1alpha2.RoutedService) bool {
		svc := w.Service(r.Name)
		return !v1alpha2.HasService(w.Spec.Written.Services, r.Name) && (svc == nil || !svc.Exists)
	})
	if active != nil {
		for _, r := range active.Services {
			if svc := w.Service(r.Name); !v1alpha2.HasService(refs, r.Name) && svc != nil && w.MayWriteSelector(svc) {
				refs = append(refs, r)
			}
		}
	}
	return refs
}

// ServicesExist reports whether all Services of the spec exist. Approvals cover their ports as the
// API server stores them.
func (w *World) ServicesExist() bool {
	return !slices.ContainsFunc(w.Spec.Written.Services, func(r v1alpha2.ServiceRef) bool {
		svc := w.Service(r.Name)
		return svc == nil || !svc.Exists
	})
}

// PreviewsComplete is the barrier before a switch. The preview Services select the same Pods
// as the active Services will. So their endpoints show that the endpoint
// controller knows these Pods.
func (w *World) PreviewsComplete(services []v1alpha2.ServiceRef, c v1alpha2.Color, size Size) bool {
	workloads := w.Spec.Contents()
	for _, ref := range services {
		svc := w.Service(ref.Name)
		if svc == nil || svc.Preview.Foreign || svc.Preview.Color != c {
			return false
		}
		if !svc.Preview.Endpoints.AllBelongTo(c, int(size(w.backendIn(workloads, svc).Workload))) {
			return false
		}
	}
	return true
}

// CandidateBehind returns a workload whose Pods a selector would match before their promotion, or the zero value.
func (w *World) CandidateBehind(selector map[string]string) v1alpha2.Backend {
	for _, workload := range w.Spec.BlueGreen() {
		if w.MatchesCandidate(selector, labels.Merge(workload.Template.Labels, labels.Set{v1alpha2.WorkloadLabel: workload.Name})) {
			return workload.Backend()
		}
	}
	return v1alpha2.Backend{}
}

// MatchesCandidate reports whether a selector would match Pods with these labels and those of the operator.
func (w *World) MatchesCandidate(selector, by map[string]string) bool {
	own := labels.Merge(by, labels.Set{
		v1alpha2.ReleaseLabel:  w.Release.Name,
		v1alpha2.RevisionLabel: w.RevisionHash,
		v1alpha2.RoutableLabel: "true",
	})
	if selector[v1alpha2.ColorLabel] != "" { // A Service that selects a color occupies it, whichever revision it names.
		own[v1alpha2.RevisionLabel] = selector[v1alpha2.RevisionLabel]
	}
	return slices.ContainsFunc([]v1alpha2.Color{v1alpha2.Blue, v1alpha2.Green}, func(c v1alpha2.Color) bool {
		return SelectorMatches(selector, labels.Merge(own, labels.Set{v1alpha2.ColorLabel: string(c)}))
	})
}

// SelectorMatches reports whether the selector of a Service matches these labels. An empty selector matches nothing.
func SelectorMatches(selector, of map[string]string) bool {
	return len(selector) > 0 && labels.ValidatedSetSelector(selector).Matches(labels.Set(of))
}

// WasPromoted reports whether a Service belongs to the active revision, or to the revision that a deleted Release has left.
func (w *World) WasPromoted(active *v1alpha2.ActiveStatus, svc *Service) bool {
	return active.Reserves(svc.Name) || w.RevisionOfDeletedRelease.Reserves(svc.Name)
}

// ServicesWithoutWorkload returns the names in spec.services whose optional workload is absent.
func (w *World) ServicesWithoutWorkload() []string {
	return slices.DeleteFunc(v1alpha2.ServiceNames(w.Spec.ListedServices), func(name string) bool {
		return v1alpha2.HasService(w.Spec.Written.Services, name)
	})
}

// MustLeadNowhere reports whether a Service has a reserved name, but no promoted workload.
func (w *World) MustLeadNowhere(active *v1alpha2.ActiveStatus, svc *Service) bool {
	cand := w.Release.Status.Candidate
	isOfCandidate := cand != nil && slices.Contains(cand.ServicesWithoutWorkload, svc.Name)
	if active == nil {
		return isOfCandidate && !w.WasPromoted(nil, svc)
	}
	return !active.Routes(svc.Name) && (isOfCandidate || active.Reserves(svc.Name))
}

// WhereElseLeads completes the words "Service NAME" if that Service can send traffic to anything but Pods of the Release, or if the
// operator cannot prevent that. It is empty otherwise.
func (w *World) WhereElseLeads(svc *Service) string {
	switch {
	case w.BelongsToOtherRelease(svc):
		return "belongs to Release " + svc.Owner
	case svc.ForeignEndpoints != "":
		return "gets endpoints from " + svc.ForeignEndpoints
	case !svc.Exists || svc.Unrouted || svc.IsRouted():
		return ""
	case svc.Unsupported != "":
		problem, _, _ := strings.Cut(svc.Unsupported, ". ")
		return problem
	case svc.Endpoints.Total() > 0:
		return "sends traffic to other Pods"
	}
	return ""
}
