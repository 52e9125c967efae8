// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"slices"

	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Some load balancers send traffic to Pods directly, and learn new Pods late. For them, a switch
// with an overlap takes two steps: the Services first select both colors, and after
// overlapSeconds only the target. Both colors run promoted revisions.

// overlap is how many seconds a switch takes between these steps. It is 0 if the colors do not
// change, if ports change, or if the Services already select both. It is also 0 if the previous color has no ready Pod or somebody
// changed its Deployment.
//
//guard:i4
func (t *State) overlap(m effect.SwitchRequest) int32 {
	from := t.active
	if from == nil || from.Color == m.To.Color || !t.in.DeploymentIsUnchanged(from.RevisionStatus) || t.in.Deployment(from.Color).Ready == 0 ||
		slices.ContainsFunc(t.in.Services, func(svc world.Service) bool { return svc.SelectsBothColors || world.PortsDiffer(m.To.Services, &svc) }) {
		return 0
	}
	return max(from.OverlapSeconds, m.To.OverlapSeconds)
}

// ServiceOverlaps reports whether a Service selects both colors because the last switch has an overlap.
//
//guard:i4
func (t *State) ServiceOverlaps(svc *world.Service) bool {
	sw := t.Switch
	return svc.SelectsBothColors && sw != nil && sw.CancelTime == nil && sw.OverlapSeconds > 0 && svc.Epoch == sw.Epoch
}

// IsOverlapping reports whether any Service selects both colors.
func (t *State) IsOverlapping() bool {
	return slices.ContainsFunc(t.in.Services, func(svc world.Service) bool { return t.in.MayWriteSelector(&svc) && svc.SelectsBothColors })
}
