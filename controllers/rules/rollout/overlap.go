// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// Some load balancers send traffic to Pods directly, and learn new Pods late. For them, a switch
// with an overlap takes two steps: the Services first select both colors, and after
// overlapSeconds only the target. Both colors run promoted revisions.

// overlap is how many seconds a switch takes between these steps. It is 0 if the colors do not
// change, if ports change, or if the Services already select both. It is also 0 if the previous color has no ready Pod or somebody
// changed its Deployment.
//
//guard:i4
func (t *traffic) overlap(m move) int32 {
	from := t.active
	if from == nil || from.Color == m.to.Color || !t.unchanged(from.Content) || t.Workload(from.Color).Ready == 0 ||
		slices.ContainsFunc(t.Services, func(svc Service) bool { return svc.Both || portsDiffer(m.to.Services, &svc) }) {
		return 0
	}
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		if t.Workload(c).Template.Labels[v1alpha1.RoutableLabel] == "" {
			return 0 // an earlier version of the operator created the Deployment
		}
	}
	return max(from.OverlapSeconds, m.to.OverlapSeconds)
}

// overlaps reports whether a Service selects both colors because the last switch has an overlap.
//
//guard:i4
func (t *traffic) overlaps(svc *Service) bool {
	sw := t.current
	return svc.Both && sw != nil && sw.CancelTime == nil && sw.OverlapSeconds > 0 && svc.Epoch == sw.Epoch
}

// overlapping reports whether any Service selects both colors.
func (t *traffic) overlapping() bool {
	return slices.ContainsFunc(t.Services, func(svc Service) bool { return t.usable(&svc) && svc.Both })
}

// endOverlap makes the Services select only the active color, overlapSeconds after they began to
// select both.
//
//guard:i4
func (a *serving) endOverlap() {
	sw := a.traffic.current
	if a.active == nil || sw == nil || sw.PatchTime == nil || a.traffic.busy() || !a.traffic.overlapping() ||
		!a.due(sw.PatchTime.Add(time.Duration(sw.OverlapSeconds)*time.Second)) {
		return
	}
	a.traffic.ask(move{
		reason: v1alpha1.SwitchEndOverlap, to: a.active.Content,
		message: fmt.Sprintf("The Services selected both colors for %d seconds (spec.overlapSeconds)", sw.OverlapSeconds),
	})
}
