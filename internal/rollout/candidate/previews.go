// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// routePreviews makes the preview Services select a color. Call it only when all Pods of the
// color are available, so that a preview has endpoints.
func (c *Candidate) routePreviews(color v1alpha2.Color) {
	listed := c.in.SpecServices()
	for i := range c.in.Services {
		svc := &c.in.Services[i]
		if c.in.MayWriteSelector(svc) && c.in.NamesService(c.promoted.Active, svc.Name) && c.in.HasPreview(svc) {
			c.routePreview(svc, c.in.NewestBackendOf(svc).Slot(color), world.PortsWith(listed, svc))
		}
	}
}

// returnPreviewsIfUnserved makes the preview Services select the active color, if the idle color has no Pods for them or is
// about to lose them. The Job of a check must never reach the active revision, so a candidate keeps the previews during its tests.
func (c *Candidate) returnPreviewsIfUnserved() {
	active := c.promoted.Active
	if active == nil || c.traffic.IsSwitching() || !c.promoted.HasReadyPods(c.in) {
		return
	}
	idle := c.in.NewestEnvironment(active.Color.Other())
	if cand := c.Status; cand != nil && IsDeployed(cand, idle) && idle.WantsPods() {
		isBeingTested := cand.TestTime == nil && cand.Halted == nil
		if isBeingTested || idle.Any(func(d *world.Instance) bool { return d.Ready > 0 || d.Available > 0 }) {
			return
		}
	}
	for i := range c.in.Services {
		svc := &c.in.Services[i]
		if svc.Owner == c.in.Release.Name && svc.Preview.Color == active.Color.Other() && active.SlotBehind(svc.Name).Color != "" {
			c.routePreview(svc, active.SlotBehind(svc.Name), svc.Ports)
		}
	}
}

// routePreview makes the preview of one Service select a color. If the operator has created the preview, it also gives it
// these ports.
func (c *Candidate) routePreview(svc *world.Service, slot v1alpha2.Slot, ports []corev1.ServicePort) {
	preview := svc.Preview
	route := effect.RoutePreview{
		Service:  svc.Name,
		Preview:  preview.Name,
		Exists:   preview.Exists,
		Selector: preview.Selector,
		Slot:     slot,
		Revision: c.in.Instance(slot).RevisionHash,
		Headless: svc.Headless,
		Keys:     c.in.SelectorKeysFor(preview.Manifest.Selector, slot),
	}
	if !preview.HasManifest {
		route.Ports = ports
	}

	if preview.Foreign { // The Release does not own the Service with this name.
		if preview.CanBeTakenOver && v1alpha2.HasService(c.in.Spec.Written.Services, svc.Name) {
			route.TakeOver = preview.ResourceVersion
			c.out.Do(route)
		}
		return
	}

	keys, _ := servicespec.Split(preview.Selector)
	selectsSlot := preview.Color == slot.Color && preview.Selector[v1alpha2.WorkloadLabel] == slot.Workload
	selectsPods := selectsSlot && preview.Selector[v1alpha2.RevisionLabel] == route.Revision
	hasSelector := preview.Exists && selectsPods && maps.Equal(keys, route.Keys)
	hasPorts := preview.HasManifest || world.SamePorts(preview.Ports, route.Ports)
	if !hasSelector || !hasPorts {
		c.out.Do(route)
	}
}

// AwaitsPreviews reports whether the candidate has passed its checks, but a pipeline that calls its preview could reach another revision.
func (c *Candidate) AwaitsPreviews() bool {
	return c.Status.TestTime != nil && len(c.allFaults()) == 0 && !c.previewsAreComplete()
}

func (c *Candidate) previewsAreComplete() bool {
	return c.in.PreviewsComplete(c.in.PreviewedServices(), c.Status.Color, c.desiredReplicas)
}
