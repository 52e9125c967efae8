// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package adoption takes over the Deployments and CronJobs that a Release references, its sources:
//
//	PauseSources   keeps the sources from starting Pods
//	Track          records the adopted Pods, which a source ran before the Release existed, and stores their revision
//	ClaimCopy      runs a copy of those Pods as the rollback target of the first promotion
//	TerminatePods  deletes them once the active revision has taken over
//
// A source Deployment ends up paused and without ReplicaSets. The operator does not scale it to zero, because that would disable the
// chart's HPA, and GitOps tools would report drift. See
// https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#pausing-and-resuming-a-deployment and
// https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/#implicit-maintenance-mode-deactivation.
package adoption

import (
	"cmp"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// SelectorLimit is how many labels of a selector the status can hold.
const SelectorLimit = 64

// Deployments are those that ran before the Release, with what the operator knows about their Pods.
type Deployments struct {
	in         *world.World
	isPromoted bool

	// Status is the next status.adopted, or nil.
	Status *v1alpha2.AdoptedStatus
	// InitialDigest is the next status.adoptedDigest: the digest of the revision that ran before the Release existed.
	InitialDigest string
	// firstRollbackTarget is that initial revision if the first promotion can be rolled back to it, or nil.
	firstRollbackTarget *revision.Stored
}

// Promoted describes the revision that replaces the adopted Pods.
type Promoted struct {
	// Active is nil before the first promotion.
	Active *v1alpha2.ActiveStatus
	// InPlace is the status of the in-place workloads that the operator manages.
	InPlace []v1alpha2.InPlaceStatus
	// IsSwitching is true while the operator changes the Services.
	IsSwitching bool
}

// planner computes the next Deployments, and adds its writes to out.
type planner struct {
	Deployments
	Promoted
	out *effect.Output
}

// FromStatus returns the recorded state. active is nil before the first promotion.
func FromStatus(in *world.World, active *v1alpha2.ActiveStatus) Deployments {
	status := &in.Release.Status
	s := Deployments{in: in, isPromoted: active != nil, Status: status.Adopted.DeepCopy(), InitialDigest: status.AdoptedDigest}
	if status.Active == nil && status.Adopted != nil && status.Adopted.RevisionHash != "" {
		s.firstRollbackTarget = in.StoredRevision(status.AdoptedDigest)
	}
	return s
}

// FillStatus sets the fields of the status that this package owns.
func (s *Deployments) FillStatus(status *v1alpha2.ReleaseStatus) {
	status.Adopted = s.Status
	status.AdoptedDigest = s.InitialDigest
}

// Track records the adopted Pods, and keeps their revision stored until the first promotion.
func Track(in *world.World, out *effect.Output, promoted Promoted) Deployments {
	p := planner{Deployments: FromStatus(in, promoted.Active), Promoted: promoted, out: out}
	p.updateStatus()
	p.syncInitialRevision()
	return p.Deployments
}

// updateStatus sets status.adopted while a blue/green source may have Pods of its own. Until the first promotion of its workload, that
// field also says which of these Pods serve, and through which Services.
func (p *planner) updateStatus() {
	sources := p.in.BlueGreenSources()
	isUnusable := func(source *world.Source) bool { return source.Name == "" }
	if p.IsSwitching || slices.ContainsFunc(sources, isUnusable) || p.in.AwaitsAdoption() {
		return
	}

	before := cmp.Or(p.Status, &v1alpha2.AdoptedStatus{})
	p.Status = &v1alpha2.AdoptedStatus{
		RevisionHash:     before.RevisionHash,
		CopyTemplateHash: before.CopyTemplateHash,
		Services:         []v1alpha2.AdoptedService{},
	}
	for _, source := range sources {
		p.track(source, before)
	}
	if len(p.Status.Deployments) == 0 {
		p.Status = nil
		return
	}
	if other := p.in.WorkloadBesideAdopted; other != "" {
		p.out.WakeBy(p.in.Now.Add(world.PollInterval))
		p.out.Block(v1alpha2.ReasonAdoptedUnusable,
			"A Service of the Release selects both a blue/green workload and %s, which would lose its traffic", other).
			Advise("Give %s a Service of its own, or labels that the Services of the Release do not select", other)
	}
}

// track adds a source and its Services to the status, unless it has no Pods of its own any more.
func (p *planner) track(source *world.Source, before *v1alpha2.AdoptedStatus) {
	entry := before.Deployment(source.Name)
	hasOtherSource := func(s v1alpha2.AdoptedService) bool { return s.Deployment != source.Name }
	services := slices.DeleteFunc(slices.Clone(before.Services), hasOtherSource)
	hasReplicaSets := len(source.ReplicaSets) > 0

	switch {
	case world.HasPromoted(p.Active, source.Name):
		if entry.Name == "" && source.PausedByRelease() && !hasReplicaSets {
			return
		}
	case p.Active != nil && !hasReplicaSets:
		return
	default:
		entry.PodTemplateHash = source.Adopted.PodTemplateHash
		services = p.servicesOf(source, services)
	}
	entry.Name = source.Name
	p.Status.Deployments = append(p.Status.Deployments, entry)
	p.Status.Services = append(p.Status.Services, services...)
}

// servicesOf returns the Services that select the adopted Pods of a source, or did so before the operator changed their selectors.
// known is the last result.
func (p *planner) servicesOf(source *world.Source, known []v1alpha2.AdoptedService) (services []v1alpha2.AdoptedService) {
	hasTooManyLabels := func(svc world.Service) bool { return len(svc.Selector) > SelectorLimit }
	if i := slices.IndexFunc(p.in.Services, hasTooManyLabels); i >= 0 {
		p.out.Block(v1alpha2.ReasonAdoptedUnusable,
			"The selector of Service %s has more than %d labels, which is the limit", p.in.Services[i].Name, SelectorLimit).
			Advise("Remove some")
		return known
	}

	for _, ref := range p.in.Spec.Written.Services {
		svc := p.in.Service(ref.Name)
		if svc == nil || !p.in.MayWriteSelector(svc) || p.Active.Reserves(svc.Name) {
			continue
		}
		selector := maps.Clone(svc.Selector)
		delete(selector, servicespec.HashLabel)
		selectsAColor := svc.Color != "" && svc.Color != v1alpha2.Adopted

		switch i := slices.IndexFunc(known, func(s v1alpha2.AdoptedService) bool { return s.Name == svc.Name }); {
		case !selectsAColor && !svc.Unrouted && p.in.AdoptedBehind(svc, selector) == source:
			services = append(services, v1alpha2.AdoptedService{Name: svc.Name, Deployment: source.Name, Selector: selector})
		case (selectsAColor || svc.Unrouted) && i >= 0:
			services = append(services, known[i])
		}
	}
	return services
}

// ServingDeployments names the sources whose adopted Pods serve traffic before the first promotion.
func (s *Deployments) ServingDeployments() (names []string) {
	if s.isPromoted || s.Status == nil {
		return nil
	}
	for _, service := range s.Status.Services {
		if s.in.SourceOf(service.Deployment).Adopted.Ready > 0 && !slices.Contains(names, service.Deployment) {
			names = append(names, service.Deployment)
		}
	}
	return names
}

// Serves reports whether adopted Pods still serve the traffic of the Release.
func (s *Deployments) Serves() bool { return len(s.ServingDeployments()) > 0 }
