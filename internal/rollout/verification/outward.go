// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package verification

import (
	"cmp"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/endpoints"
)

// The ledger covers the Pods behind the Services that the operator has routed. These checks begin with what people approved instead, so
// they also notice what the operator has failed to route or to repair. They only report, and so cannot cause an outage.

// findForeignEndpoints reports an object that adds addresses to a Service of the active revision, or is nil. No switch changes that.
func (v *Verifier) findForeignEndpoints() *effect.Wait {
	active := v.status.Active
	svc := world.Find(v.in.Services, func(svc *world.Service) bool {
		return svc.ForeignEndpoints != "" && (active.Routes(svc.Name) || active.Reserves(svc.Name))
	})
	if svc == nil {
		return nil
	}
	return effect.ForeignEndpoints(v.in.Release.Namespace, svc.Name, svc.ForeignEndpoints)
}

// findRevisionServiceThatLeadsElsewhere reports a revision Service that can reach anything but its revision, or is nil. Such a Service of the
// rollback target only raises an alarm, and one of the candidate closes the gate.
func (v *Verifier) findRevisionServiceThatLeadsElsewhere() *effect.Wait {
	if v.status.Active == nil {
		return nil
	}
	for _, promoted := range v.status.PromotedRevisions() {
		for _, needed := range v.in.RevisionServicesOf(promoted) {
			switch fault := findFaultOfRevisionService(v.in, needed); {
			case fault == nil:
			case promoted.Digest == v.status.Active.Digest:
				return fault
			default:
				v.out.Report(effect.Alarm, fault)
			}
		}
	}
	return nil
}

func findFaultOfRevisionService(in *world.World, needed world.RevisionService) *effect.Wait {
	stored := in.StoredRevisionService(needed)
	if stored != nil && stored.ForeignEndpoints != "" {
		return effect.ForeignEndpoints(in.Release.Namespace, stored.Name, stored.ForeignEndpoints)
	}
	isBeingRepaired := in.DeniedWrite == ""
	if isBeingRepaired || (stored != nil && in.LeadsAsNeeded(stored, needed)) {
		return nil
	}
	return effect.NewWait(v1alpha2.ReasonForeignEndpoints,
		"Calls to %s may not reach their own revision, because Service %s was modified or deleted", needed.Listed, needed.Name).
		Advise("The operator cannot repair it: %s", in.DeniedWrite)
}

// findServiceThatLeadsElsewhere reports a name of the active revision that leads to anything but its Pods, or is nil.
func (v *Verifier) findServiceThatLeadsElsewhere() *effect.Wait {
	active := v.status.Active
	for i := range v.in.Services {
		svc := &v.in.Services[i]
		if active.Routes(svc.Name) && svc.Unrouted && svc.Unsupported != "" {
			return effect.NewWait(v1alpha2.ReasonServiceUnsupported, "Service %s gets no traffic, because it %s", svc.Name, svc.Unsupported)
		}
		elsewhere := v.in.WhereElseLeads(svc)
		wasPromotedElsewhere := svc.ReservedFor != "" && svc.ReservedFor != v.in.Release.Name // Stage routing warns of that.
		if !active.Reserves(svc.Name) || elsewhere == "" || wasPromotedElsewhere {
			continue
		}
		isBeingRepaired := active.Routes(svc.Name) || v1alpha2.HasService(active.ServicesToReclaim, svc.Name)
		if isBeingRepaired && v.in.DeniedWrite == "" {
			continue
		}
		v.out.WakeBy(v.in.Now.Add(world.PollInterval)) // no watch reports the endpoints of others
		return effect.LeadsElsewhere(v.in.Release.Namespace, svc, elsewhere)
	}
	return nil
}

// findWrongImage reports a serving Pod that has the labels of the active revision, but other images, or is nil.
func (v *Verifier) findWrongImage() *effect.Wait {
	active := v.status.Active
	if active == nil || v.activeRevisionIsLost() {
		return nil
	}
	approved := &v.in.StoredRevision(active.Digest).Revision
	for _, instance := range v.in.InstancesOf(&active.RevisionStatus) {
		workload := instance.Slot.Workload
		for _, pod := range instance.Pods {
			if !pod.IsServing() || pod.ContentHash != cmp.Or(v.activeContent[workload], active.Label()) {
				continue
			}
			if container := endpoints.WrongImage(approved, workload, pod.Images); container != "" {
				const problem = "Pod %s gets traffic, but its container %s does not run the approved image"
				return effect.NewWait(v1alpha2.ReasonForeignEndpoints, problem, pod.Name, container).
					Advise("If the operator does not replace it, find out what changes the Pods: kubectl describe pod %s -n %s",
						pod.Name, v.in.Release.Namespace)
			}
		}
	}
	return nil
}
