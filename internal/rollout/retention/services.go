// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// podsEndWithin is how long a deletion waits for Pods. Afterwards their Services keep the operator's selector.
const podsEndWithin = 5 * time.Minute

// orphanServiceIfSafe gives a Service back, and reports whether it does. Unless the Service is routed to a color, it gets its own
// selector again. That has to wait until no unapproved Pod with the same labels runs.
func (u *Planner) orphanServiceIfSafe(svc *world.Service) bool {
	orphan := effect.OrphanService{Seen: svc.Seen(), Annotations: svc.Marks.Removal()}
	deadline := u.in.Release.DeletionTimestamp.Add(podsEndWithin)
	switch {
	case !svc.Slot().IsInPlace() && !svc.SelectorIsWithheld():
	case !u.mayReachUnapprovedPods(svc):
		orphan.Restore = svc.Manifest.Selector
	case !u.out.IsDue(deadline):
		return false
	}
	u.out.Do(orphan)
	return true
}

// mayReachUnapprovedPods reports whether a color other than the active one has a Pod that could get the traffic of a Service, or can
// start one. An in-place workload has such Pods if the candidate makes it blue/green.
func (u *Planner) mayReachUnapprovedPods(svc *world.Service) bool {
	routed := svc.Slot()
	canGetTraffic := func(pod world.Pod) bool { return !pod.Ended && (pod.Ready || !pod.Terminating) }
	return u.in.InColors(v1alpha2.Blue, v1alpha2.Green).Any(func(d *world.Instance) bool {
		isActive := u.promoted.Active != nil && u.promoted.Active.Color == d.Slot.Color
		mayBeSelected := !routed.IsInPlace() || routed.Workload == d.Slot.Workload
		mayHavePods := d.Exists || slices.ContainsFunc(d.Pods, canGetTraffic)
		return !isActive && mayBeSelected && !d.Foreign && mayHavePods
	})
}

// dropInheritedLabels waits for the end of a switch, which also writes the previews.
func (u *Planner) dropInheritedLabels() {
	if u.traffic.IsSwitching() {
		return
	}
	for _, svc := range u.in.Services {
		if svc.Preview.HasInheritedLabels {
			u.out.DoLast(effect.DropInheritedLabels{Service: svc.Preview.Name, Original: svc.Name})
		}
	}
	for _, svc := range u.in.RevisionServices {
		if svc.HasInheritedLabels {
			u.out.DoLast(effect.DropInheritedLabels{Service: svc.Name})
		}
	}
}

// warnOfServicesLeftByHelm names the removed Services that still reach the application, until a user deletes or lists them.
func warnOfServicesLeftByHelm(in *world.World, out *effect.Output, active *v1alpha2.ActiveStatus) {
	for i := range in.Services {
		svc := &in.Services[i]
		if in.MayBeLeftByHelm(active, svc) && !in.HasLostItsBackend(active, svc) {
			warning := effect.LeftByHelm(in.Release.Namespace, svc.Name)
			warning.Advice = "It still gets traffic. To keep it, list it in spec.services. " + warning.Advice
			out.Report(effect.Warning, warning)
		}
	}
}
