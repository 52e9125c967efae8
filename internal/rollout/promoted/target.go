// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package promoted

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Target is the revision to which a rollback returns.
type Target struct {
	v1alpha2.RevisionStatus
	Readiness Readiness
}

// Readiness says how far the target is from taking the traffic.
type Readiness int

const (
	// None means that there is no target, such as after the first promotion or after a rollback.
	None Readiness = iota
	// Cold is a target that has given up the idle color. It is stored as status.active.retired.
	Cold
	// Modified is a standby whose Deployments were changed or deleted.
	Modified
	// Starting is a standby that lacks ready Pods. WhyRollbackWaits has the reason.
	Starting
	// Warm is a standby that can take the traffic now: one ready Pod of each workload is enough.
	Warm
)

// Target returns the target of a rollback.
func (r Revisions) Target(in *world.World) Target {
	switch {
	case r.Previous == nil && r.Active != nil && r.Active.Retired != nil:
		return Target{*r.Active.Retired, Cold}
	case r.Previous == nil:
		return Target{}
	case !r.HasUnmodifiedStandby(in):
		return Target{r.Previous.RevisionStatus, Modified}
	case r.WhyRollbackWaits(in, &r.Previous.RevisionStatus) != "":
		return Target{r.Previous.RevisionStatus, Starting}
	}
	return Target{r.Previous.RevisionStatus, Warm}
}

// HasUnmodifiedStandby reports whether the target is Starting or Warm.
func (r Revisions) HasUnmodifiedStandby(in *world.World) bool {
	return r.Previous != nil && in.EnvironmentIsUnchanged(r.Previous.RevisionStatus)
}

// Redeployable returns the revision that the operator would deploy again for a rollback, or nil. It never deploys one that had failed.
func (r Revisions) Redeployable() *v1alpha2.RevisionStatus {
	if r.Active == nil {
		return nil
	}
	return r.Active.RedeployableRevision(r.Previous)
}

// WithStandby makes a revision the target, in the idle color. standby is nil to have no target.
func (r Revisions) WithStandby(standby *v1alpha2.PreviousStatus) Revisions {
	return r.withTarget(standby, nil)
}

// Retire gives up the Pods of the target. A rollback can deploy it again.
func (r Revisions) Retire() Revisions { return r.withTarget(nil, r.Redeployable()) }

// withTarget stores the target. At most one of its arguments is not nil.
func (r Revisions) withTarget(standby *v1alpha2.PreviousStatus, cold *v1alpha2.RevisionStatus) Revisions {
	r = r.Clone()
	r.Previous = standby
	if r.Active != nil {
		r.Active.Retired = cold
	}
	return r
}

// During an observation, the standby keeps the idle color, and a newer candidate waits. But a revision without Pods cannot be observed,
// so it lends the color. For example, an autoscaler has stopped the application at night:
//
//	what happens            green (active)  blue                   status.active.idleColor
//	v2 is promoted          v2, no Pods     v1, no Pods
//	v3 is applied           v2, no Pods     v3 waits for votes     Lent
//	v2 starts, and crashes  v2 fails        v1 starts              Reclaimed
//	v1 is healthier         v3 starts       v1 gets the traffic

// KeepsStandby reports whether a rollback of the observed revision needs the idle color. After a first promotion it does not, so the
// next candidate need not wait.
func (r Revisions) KeepsStandby(in *world.World) bool {
	if !r.IsObserving() || r.Previous == nil {
		return false
	}
	lendsColor := in.IsScaledToZero() && r.HasNewerSpec(in) && in.HasPassed(r.UsualEndOfObservation(in))
	return !lendsColor
}

// YieldToCandidate retires the standby, because a candidate replaces its Deployments.
func (r Revisions) YieldToCandidate() Revisions {
	r = r.Retire()
	if r.IsObserving() {
		r.Active.IdleColor = v1alpha2.IdleColorLent
	}
	return r
}

// AutomaticTarget returns the revision that a failure during the observation would restore, or nil.
func (r Revisions) AutomaticTarget() *v1alpha2.RevisionStatus {
	switch {
	case r.Previous != nil:
		return &r.Previous.RevisionStatus
	case r.Active != nil && r.Active.IdleColor != "":
		return r.Active.Retired
	}
	return nil
}

// WhyRollbackWaits is empty once the target of a rollback can take the traffic. Otherwise it is a predicate, such as "has no ready Pod".
//
// The Pods of the target call the active backends until the switch. If their readiness depends on those, they need the rollback.
func (r Revisions) WhyRollbackWaits(in *world.World, target *v1alpha2.RevisionStatus) string {
	isReady := func(deployment *world.Instance) bool { return hasReadyPod(target, deployment) }
	return WhyNotReady(in, target, func(deployment *world.Instance) bool {
		restoresBackend := in.EnvironmentOf(target).Any(isReady) || changesInPlaceBackend(in, target)
		return restoresBackend && r.isDownInBothRevisions(in, target, deployment)
	})
}

// WhyNotReady is empty if each Deployment of a revision has a ready Pod, wants none, or is exempt.
func WhyNotReady(in *world.World, target *v1alpha2.RevisionStatus, isExempt func(*world.Instance) bool) string {
	environment := in.EnvironmentOf(target)
	if pod := environment.Lookalike(); pod != nil {
		return "shares its labels with Pod " + pod.Name + ", which runs other content"
	}
	if deployment := environment.Find(in.HasLostAddress); deployment != nil {
		return "has the address of a deleted Service in Deployment " + deployment.Name
	}
	unready := environment.Find(func(d *world.Instance) bool {
		return !hasReadyPod(target, d) && !in.WantsNoPods(d.Slot.Workload) && !isExempt(d)
	})
	switch {
	case unready == nil:
		return ""
	case len(environment) > 1:
		return "has no ready Pod of workload " + unready.Slot.Workload
	}
	return "has no ready Pod"
}

func hasReadyPod(of *v1alpha2.RevisionStatus, deployment *world.Instance) bool {
	wouldServe := func(pod world.Pod) bool { return pod.IsServing() && pod.RevisionHash == of.Label() }
	return deployment.Ready > 0 && slices.ContainsFunc(deployment.Pods, wouldServe)
}

// changesInPlaceBackend reports whether a rollback gives other content to an in-place workload behind a Service. That follows the switch.
func changesInPlaceBackend(in *world.World, target *v1alpha2.RevisionStatus) bool {
	content := in.ContentOf(target)
	return slices.ContainsFunc(target.Services, func(service v1alpha2.RoutedService) bool {
		workload := content.Workload(service.Workload)
		slot := service.Slot(target.Color)
		return workload != nil && slot.IsInPlace() && in.Instance(slot).RevisionHash != inplace.ContentHash(content, workload)
	})
}

// isDownInBothRevisions reports whether an unready Deployment of a rollback's target has started, and its Services have no Pods to lose.
// If the active revision lacks the workload, a Pod must have failed, because the other restored workloads may call it.
func (r Revisions) isDownInBothRevisions(in *world.World, target *v1alpha2.RevisionStatus, deployment *world.Instance) bool {
	if r.Active == nil || r.IsHandedOver(in, deployment) {
		return false
	}
	isRouted := false
	for _, service := range r.ServicesOfRollback(in, target) {
		if service.Slot(target.Color) != deployment.Slot {
			continue
		}
		if in.Instance(r.Active.SlotBehind(service.Name)).HasServingPod() {
			return false
		}
		isRouted = true
	}
	return slices.ContainsFunc(deployment.CurrentPods(), func(pod world.Pod) bool {
		isStarting := !pod.StartTime.IsZero() && pod.Trouble == ""
		return pod.RevisionHash == target.Label() && (pod.HasFailed() || (isRouted && isStarting))
	})
}

// IsHandedOver reports whether the team's own Pods serve in place of a Deployment of the target.
func (r Revisions) IsHandedOver(in *world.World, deployment *world.Instance) bool {
	return slices.Contains(in.HandedOverSlots(r.Active), deployment.Slot)
}

// ServicesOfRollback returns the Services that a rollback switches: those of the active revision. The target's other Services
// may have other users now, and must not delay the rollback. Package routing takes them back afterward.
func (r Revisions) ServicesOfRollback(in *world.World, target *v1alpha2.RevisionStatus) []v1alpha2.RoutedService {
	services := in.ServicesWithActive(r.Active, target.Services)
	for i, ref := range services {
		if !v1alpha2.HasService(target.Services, ref.Name) {
			services[i].Backend = world.CounterpartOf(ref.Backend, in.WorkloadsOf(&r.Active.RevisionStatus), in.WorkloadsOf(target))
		}
	}
	return slices.DeleteFunc(services, func(ref v1alpha2.RoutedService) bool { return !r.Active.Routes(ref.Name) })
}

// WithPortsBefore returns Services with the ports that they had before the promotion of a revision.
func WithPortsBefore(promotion *v1alpha2.RevisionStatus, refs []v1alpha2.RoutedService) []v1alpha2.RoutedService {
	refs = slices.Clone(refs)
	for _, before := range promotion.ReplacedPorts {
		if i := slices.IndexFunc(refs, func(ref v1alpha2.RoutedService) bool { return ref.Name == before.Name }); i >= 0 {
			refs[i].SwitchedPorts = before.SwitchedPorts
		}
	}
	return refs
}
