// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Some load balancers send traffic to Pods directly, and learn new Pods late. For them, a switch
// with an overlap takes two steps: the Services first select both colors, and after
// overlapSeconds only the target. Both colors run promoted revisions.

// overlapSeconds returns how many seconds a switch takes between these steps. It is 0 if the colors do not change, if ports or backends
// change, or if the Services already select both colors. It is also 0 if the color that loses the traffic has no ready Pod, or
// if its Deployment was modified, or if the Services would also reach a third revision.
func (t *Services) overlapSeconds(request effect.SwitchRequest) int32 {
	from := t.active
	if from == nil || from.Color == request.To.Color {
		return 0
	}
	hasReadyPod := t.in.EnvironmentOf(&from.RevisionStatus).Any(func(d *world.Instance) bool { return d.Ready > 0 })
	if !t.in.EnvironmentIsUnchanged(from.RevisionStatus) || !hasReadyPod || t.in.OutdatedPodInOverlap() != nil {
		return 0
	}
	if t.wouldReachStray(&from.RevisionStatus, &request.To) {
		return 0
	}
	preventsOverlap := func(svc world.Service) bool {
		nextBackend := v1alpha2.BackendOf(request.To.Services, svc.Name)
		changesBackend := svc.IsRouted() && from.Routes(svc.Name) && svc.Slot().Backend() != nextBackend
		return svc.SelectsBothColors || changesBackend || world.PortsDiffer(request.To.Services, &svc)
	}
	if slices.ContainsFunc(t.in.Services, preventsOverlap) {
		return 0
	}
	return max(from.OverlapSeconds, request.To.OverlapSeconds)
}

// wouldReachStray reports whether a Service that selects both colors would reach a Deployment of neither revision. An earlier candidate can
// have left it, if only one of them has the workload.
func (t *Services) wouldReachStray(from, to *v1alpha2.RevisionStatus) bool {
	promoted := slices.Concat(t.in.EnvironmentOf(from), t.in.EnvironmentOf(to))
	return t.in.InColors(v1alpha2.Blue, v1alpha2.Green).Any(func(d *world.Instance) bool {
		return !promoted.Has(d.Slot) && v1alpha2.ServesTraffic(to.Services, d.Slot.Workload)
	})
}

// ServiceOverlaps reports whether a Service selects both colors because the last switch has an overlap.
func (t *Services) ServiceOverlaps(svc *world.Service) bool {
	sw := t.Switch
	hasOverlap := sw != nil && sw.CancelTime == nil && sw.OverlapSeconds > 0
	return hasOverlap && svc.SelectsBothColors && svc.Epoch == sw.Epoch
}

// IsOverlapping reports whether any Service selects both colors.
func (t *Services) IsOverlapping() bool {
	return slices.ContainsFunc(t.in.Services, func(svc world.Service) bool { return t.in.MayWriteSelector(&svc) && svc.SelectsBothColors })
}
