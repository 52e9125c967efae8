// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package standby keeps the previous revision ready for a rollback, until its Pods expire. It also terminates the Pods that had the
// traffic before the last promotion, so that open connections move to the active revision.
package standby

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/adoption"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// Facts are what other parts of a decision have found.
type Facts struct {
	// Active and Previous are the health of both revisions. They are empty outside an observation.
	Active, Previous health.Assessment
	// RollbackIsRequested is true while people ask for a rollback.
	RollbackIsRequested bool
	// CandidateIsWaiting is true if a candidate may take the idle color.
	CandidateIsWaiting bool
}

// Claim gives the standby as many Pods as the active revision, so that it can take a rollback. It returns no claim without a standby.
func Claim(in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, facts Facts) []colors.Claim {
	if r.Active == nil || r.Previous == nil {
		return nil
	}
	claim := colors.Claim{
		Role:        colors.Standby,
		Color:       r.Previous.Color,
		Deployments: in.EnvironmentOf(&r.Previous.RevisionStatus),
		Because:     "the previous revision stays ready for a rollback",
	}
	if services.IsSwitching() {
		return []colors.Claim{claim}
	}
	if !r.HasUnmodifiedStandby(in) {
		claim.Content = promoted.ContentOf(in, &r.Previous.RevisionStatus)
		claim.Outdated = missingAfterReturn(in, out, r, services.Switch)
		claim.Replicas = colors.Sizes(claim.Outdated, r.Size(in))
		return []colors.Claim{claim}
	}

	isFailing := r.IsObserving() && r.Active.FailureTime != nil && !r.Active.Irreversible
	mayHaveNoPods := !isFailing && !facts.RollbackIsRequested && !services.CanReach(claim.Color)
	replacesPods := !facts.CandidateIsWaiting && mayReplacePods(in, r, services)
	// With spec.revisionServices, a Pod with open connections still calls the previous backends, so their Pods terminate after it.
	called, until := colors.CalledBackends(in, claim.Color, observedTimeIsComplete(r.Active))
	kept := notRestartable(in, r)
	warnOfKeptPods(in, out, r, kept)
	claim.Until = until
	claim.Replicas = map[v1alpha2.Slot]int32{}
	for _, deployment := range claim.Deployments {
		replicas := r.LimitIdleReplicas(r.Size(in)(deployment.Slot.Workload))
		isCalled := called.Has(deployment.Slot) && !in.CallersReachTeam(&r.Previous.RevisionStatus, deployment.Slot)
		if mayHaveNoPods && !isCalled && r.IsHandedOver(in, deployment) { // The team's Service would reach them.
			replicas = 0
		}
		mayRestart := !isCalled && !kept.Has(deployment.Slot)
		if replacesPods && mayRestart && isTimeToMoveConnections(out, r, services, isBroken(r, facts, deployment)) {
			replicas += replaceNextPod(in, out, r, facts, deployment, replicas)
		}
		claim.Replicas[deployment.Slot] = replicas
	}
	return []colors.Claim{claim}
}

// missingAfterReturn returns the Deployments that the deletion of the Release has deleted, and that an automatic rollback needs.
func missingAfterReturn(in *world.World, out *effect.Output, r promoted.Revisions, last *v1alpha2.SwitchStatus) world.Environment {
	hasReturned := last != nil && last.Reason == v1alpha2.SwitchRestore
	if !hasReturned || !r.KeepsStandby(in) || r.TargetIsRedeploying || in.ContentOf(&r.Previous.RevisionStatus) == nil {
		return nil
	}
	missing := slices.DeleteFunc(in.EnvironmentOf(&r.Previous.RevisionStatus), func(d *world.Instance) bool {
		return d.Exists || d.Foreign || d.IsTerminating()
	})
	services := in.RevisionServicesOf(&r.Previous.RevisionStatus)
	if len(missing) == 0 || colors.Prepare(in, out, missing, r.Previous.Config, services) != colors.None {
		return nil
	}
	return missing
}

// RetireIfDue gives up the Pods of the standby, scaleDownDelaySeconds after the observation. A revision without blue/green
// workloads has no Pods, and stays the standby.
func RetireIfDue(in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services) promoted.Revisions {
	if r.Previous == nil {
		return r
	}
	if r.Active == nil {
		if services.IsSettled() && services.CanceledSwitchIsHarmless() {
			return r.Retire() // The first promotion was canceled, and the next one sets its own target.
		}
		return r
	}
	environment := in.EnvironmentOf(&r.Previous.RevisionStatus)
	servesForTeam := !r.HasNewerSpec(in) && slices.ContainsFunc(in.SlotsAwaitingHandover(r.Active), environment.Has)
	if len(environment) == 0 || servesForTeam {
		return r
	}

	var why string
	switch {
	case r.Active.Irreversible && AwaitsOpenConnections(in, r) && mayMoveConnections(in, r, services):
		const isBroken = true // It may no longer work with the data.
		if !isTimeToMoveConnections(out, r, services, isBroken) {
			return r
		}
		why = "so that open connections move to the irreversible revision"
	case !services.IsSettled() || r.IsObserving() || r.TargetIsRedeploying:
		return r
	case in.DeletedClaimOf(r.Previous.Color) != "":
		// Until these Pods terminate, the claim keeps its name, so an upgrade could not recreate it.
		why = "because its PersistentVolumeClaim " + in.DeletedClaimOf(r.Previous.Color) + " was removed"
	default:
		delay := r.Active.ScaleDownDelaySeconds
		r = r.Clone()
		r.Previous.ScaleDownTime = cmp.Or(r.Previous.ScaleDownTime, world.WholeSeconds(r.Active.CompletionTime.Add(world.Seconds(delay))))
		if !out.IsDue(r.Previous.ScaleDownTime.Time) {
			return r
		}
		why = "because it has been a rollback target for " + wording.Seconds(delay)
	}
	out.RecordEvent(effect.EventColorRetired, fmt.Sprintf("The operator scales %s to zero, %s", r.Previous.Color, why))
	return r.Retire()
}

// TerminateAdoptedPods ends the adopted Pods that neither users nor an automatic rollback need.
func TerminateAdoptedPods(
	in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, facts Facts, adopted adoption.Deployments,
) adoption.Deployments {
	state := adoption.Promoted{Active: r.Active, IsSwitching: services.IsSwitching()}
	return adoption.TerminatePods(adopted, out, state, func(workload *v1alpha2.Workload) bool {
		if workload.Strategy == v1alpha2.BlueGreen {
			return trafficHasLeftAdoptedPods(in, out, r, services, facts)
		}
		if workload.UsesRecreate() {
			return true // It starts only after they have terminated.
		}
		target := r.AutomaticTarget()
		rollbackRemovesIt := r.IsObserving() && target != nil && in.ContentOf(target).Workload(workload.Name) == nil
		return !rollbackRemovesIt && slices.ContainsFunc(in.Release.Status.InPlaceWorkloads, func(status v1alpha2.InPlaceStatus) bool {
			return status.Name == workload.Name && status.UpToDate && status.AvailableReplicas >= status.Replicas
		})
	})
}

// trafficHasLeftAdoptedPods is true after the observation. If their copy is ready for a rollback, it is true earlier, so that open
// connections move to the active revision.
func trafficHasLeftAdoptedPods(in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, facts Facts) bool {
	if !services.IsSettled() {
		return false
	}
	if r.IsObserving() {
		if r.Target(in).Readiness != promoted.Warm || !mayMoveConnections(in, r, services) {
			return false
		}
		isUrgent := r.Active.Irreversible || isBroken(r, facts, in.EnvironmentOf(&r.Previous.RevisionStatus)...)
		if !isTimeToMoveConnections(out, r, services, isUrgent) {
			return false
		}
	}
	out.WakeBy(in.Now.Add(world.PollInterval)) // the endpoints follow a selector later
	return !in.ColorIsInUse(v1alpha2.Adopted)
}
