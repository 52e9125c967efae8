// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
)

func selectsBoth(svc *corev1.Service) bool {
	workload := svc.Spec.Selector[v1alpha2.WorkloadLabel]
	both := map[string]string{v1alpha2.ReleaseLabel: releaseName, v1alpha2.WorkloadLabel: workload, v1alpha2.RoutableLabel: "true"}
	return maps.Equal(route(svc), both)
}

// routesTo reports whether a Service selects a color, alone or with the other one.
func routesTo(svc *corev1.Service, c v1alpha2.Color) bool {
	return svc.Spec.Selector[v1alpha2.ColorLabel] == string(c) || selectsBoth(svc)
}

// keepsActive reports whether a switch selects the revision that is active already.
func (c *commitment) keepsActive() bool {
	return c.reason == v1alpha2.SwitchRepair || c.reason == v1alpha2.SwitchJoin || c.reason == v1alpha2.SwitchEndOverlap
}

// overlaps checks I4: a Service selects both colors only if each has its workload as a promoted revision has it, or not at all.
func (o *oracle) overlaps(r record, c *commitment) {
	if c.overlap == 0 {
		o.sim.violate("I4", "epoch %d has no overlap, but Service %s selects both colors", c.epoch, r.key.Name)
	}
	from := o.promoted[c.active]
	if from == nil {
		o.sim.violate("I4", "Service %s selects both colors, but %s was never promoted", r.key.Name, c.active)
		return
	}
	workload := selectorIn(r.after)[v1alpha2.WorkloadLabel]
	isDefault := workload == releaseName && o.offered[c.to.Digest].mayDefault(r.key.Name)
	if !isDefault && !slices.Contains(o.offered[c.to.Digest].workloadsFor(r.key.Name), workload) {
		o.sim.violate("I4", "Service %s selects both colors of workload %s", r.key.Name, workload)
	}
	for color, digest := range inOrder(map[v1alpha2.Color]string{c.to.Color: c.to.Digest, c.to.Color.Other(): from.to.Digest}) {
		name := nameInColor(workload, color)
		runs := ""
		if d := o.sim.deploymentOf(workload, color); d != nil {
			runs = held(d)
		}
		image := o.offered[digest].blueGreen[workload]
		if runs != image && !o.excused(r.actor, o.tampered[name], kindDeployment) {
			o.sim.violate("I4", "Service %s selects both colors, but %s does not run %q", r.key.Name, name, image)
		}
	}
}

// overlapEnds checks that an overlap takes the time that people approved, unless somebody deletes the
// Release.
func (o *oracle) overlapEnds(rel *v1alpha2.Release, c *commitment) {
	was := rel.Status.Switch
	if rel.DeletionTimestamp == nil && (was == nil || was.PatchTime == nil || c.at.Before(was.PatchTime.Add(time.Duration(was.OverlapSeconds)*time.Second))) {
		o.sim.violate("I4", "epoch %d ends the overlap of %+v too early", c.epoch, was)
	}
}
