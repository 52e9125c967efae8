// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
)

func patched(p *plan) { p.traffic.current.PatchTime = microAgo(1) }

func TestResumingASwitch(t *testing.T) {
	ask := func(p *plan) any {
		p.traffic.journal()
		if p.traffic.landed != nil {
			return "landed"
		}
		return ""
	}
	testAnswer(t, promoting, ask, []row{
		{"an interrupted promotion", asIs, "Fence, event SwitchCanceled, switch.cancelTime=now, switch.message=..."},
		{"an interrupted rollback", asRollback, noEffect},
		{"an interrupted repair", asRepair, noEffect},
		{"a canceled switch", canceled, "Fence"},
		{"one of two Services has switched", all(withAdminService, shopSwitched), noEffect},
		{"all Services have switched", shopSwitched, "landed, event TrafficSwitched, +history, switch.patchTime=now"},
		{"a repair has switched all Services", all(shopSwitched, asRepair),
			"landed, event TrafficSwitched, event SelectorRepaired, +history, switch.patchTime=now"},
		{"no Service is left", all(asRollback, approvedPorts, serviceGone), noEffect},
		{"the endpoints lag", all(shopSwitched, patched), noEffect},
		{"the endpoints follow", all(shopSwitched, patched, func(p *plan) { p.Services[0].Endpoints = Endpoints{Green: 3} }),
			"event TrafficSettled, switch.settleTime=now"},
		{"somebody changed a Service afterward", patched, "switch.settleTime=now"},
		{"somebody deleted a Service afterward", all(patched, approvedPorts, serviceGone), "switch.settleTime=now"},
		{"a repair waits for a deleted Service", all(asRepair, approvedPorts, serviceGone), "wake 4s"},
		{"that repair times out", all(asRepair, approvedPorts, serviceGone, func(p *plan) { p.traffic.current.StartTime = *microAgo(5) }),
			"landed, +history, switch.patchTime=now, switch.settleTime=now"},
		{"it switches the other Services first", all(asRepair, withAdminService, approvedPorts, serviceGone, func(p *plan) { p.traffic.current.StartTime = *microAgo(5) }), noEffect},
	})
}

func TestShiftingTraffic(t *testing.T) {
	step := func(p *plan) { p.traffic.shift(p.traffic.current, p.gate) }
	testStep(t, all(withAdminService, approvedPorts, promoting, func(p *plan) { p.traffic.current.To.Config = settingsOnly }), step, []row{
		{"a promotion", asIs, "ShiftTraffic(green Config Policies)"},
		{"a promotion without policies", func(p *plan) { p.Policies = nil }, "ShiftTraffic(green Config Policies)"},
		{"a promotion that has begun", shopSwitched, "ShiftTraffic(green Begun Policies)"},
		{"all Services have switched", all(shopSwitched, func(p *plan) { p.Services = p.Services[:1] }), noEffect},
		{"a repair creates a Service at once", all(asRepair, serviceGone), "ShiftTraffic(green), CreateService(shop)"},
		{"a rollback switches the other Services first", all(asRollback, serviceGone), "ShiftTraffic(green)"},
		{"a rollback creates the last Service", all(asRollback, serviceGone, func(p *plan) { p.Services = p.Services[:1] }), "CreateService(shop)"},
		{"a promotion creates none", all(serviceGone, func(p *plan) { p.Services = p.Services[:1] }), noEffect},
	})
}

func TestPromotionCarriesItsPolicies(t *testing.T) {
	p := stable()
	promoting(p)
	p.Release.Spec.AdditionalApprovalRules = []v1alpha1.ApprovalRule{{Name: "team"}}
	p.traffic.shift(p.traffic.current, p.gate)
	if got := p.traffic.actions[0].(ShiftTraffic); len(got.Policies) != 1 || len(got.Added) != 1 {
		t.Errorf("the switch has policies %v and additional rules %v, want one of each", got.Policies, got.Added)
	}
}

func TestCancelingABreakGlass(t *testing.T) {
	ask := func(p *plan) any {
		p.traffic.cancel(p.traffic.current)
		return says(p.traffic.current.Message, "interrupted", "refused")
	}
	testAnswer(t, all(promoting, func(p *plan) { p.traffic.reviews = []v1alpha1.PendingReview{{Digest: "d2", Epoch: 2}} }), ask, []row{
		{"it needs no review", asIs, "interrupted, Fence, event SwitchCanceled, -reviews, switch.cancelTime=now, switch.message=..."},
		{"the API server refused it", func(p *plan) { p.Refused = "forbidden" },
			"refused, Fence, event SwitchCanceled, -reviews, switch.cancelTime=now, switch.message=..."},
		{"a deleted Service may have moved", serviceGone, "interrupted, event SwitchCanceled, switch.cancelTime=now, switch.message=..."},
		{"a Service that was not read may have moved", serviceNotRead, "interrupted, event SwitchCanceled, switch.cancelTime=now, switch.message=..."},
	})
}

func TestRenumberingASwitch(t *testing.T) {
	step := func(p *plan) { p.traffic.renumber(p.traffic.current) }
	testStep(t, all(promoting, func(p *plan) { p.traffic.reviews = []v1alpha1.PendingReview{{Digest: "d2", Epoch: 2}} }), step, []row{
		{"its epoch is unused", asIs, noEffect},
		{"a Service has used its epoch", func(p *plan) { p.Services[0].Epoch = 2 }, "epoch=3, reviews.d2.epoch=3, switch.epoch=3"},
	})
}

func TestWaitingAfterCanceledSwitches(t *testing.T) {
	ask := func(p *plan) any { return p.traffic.backsOff() }
	testAnswer(t, all(canceled, func(p *plan) { p.traffic.current.Epoch = 4 }), ask, []row{
		{"three in a row", asIs, "true, wake 9s"},
		{"two in a row", func(p *plan) { p.serving.active.Epoch = 2 }, "false"},
		{"before the first promotion", noActive, "true, wake 9s"},
		{"the delay is over", func(p *plan) { p.traffic.current.CancelTime = microAgo(10) }, "false"},
		{"the last switch was not canceled", func(p *plan) { p.traffic.current.CancelTime = nil }, "false"},
	})
}

func TestTrafficJustLeftAColor(t *testing.T) {
	ask := func(p *plan) any { return p.traffic.justLeft(green) }
	testAnswer(t, justLeftGreen, ask, []row{
		{"a second ago", asIs, "true, wake 2s"},
		{"the nodes have followed", func(p *plan) { p.traffic.current.SettleTime = microAgo(3) }, "false"},
		{"the switch has not settled", endpointsLag, "false"},
		{"the first promotion", func(p *plan) { p.traffic.current.From = nil }, "false"},
		{"a repair of the other color", func(p *plan) { p.traffic.current.From = new(blue) }, "false"},
		{"a repair of this color", func(p *plan) { p.traffic.current.To.Color = green }, "false"},
	})
}

func TestLengthOfAnOverlap(t *testing.T) {
	ask := func(p *plan) any { return p.traffic.overlap(move{to: revisionIn(green, "2")}) }
	testAnswer(t, all(withCandidate, func(p *plan) { p.serving.active.OverlapSeconds = 20 }), ask, []row{
		{"both colors are healthy", asIs, "20"},
		{"the first promotion", noActive, "0"},
		{"the same color", func(p *plan) { p.serving.active.Color, p.serving.active.TemplateHash = green, "h2" }, "0"},
		{"a changed Deployment", blueChanged, "0"},
		{"no ready Pod", blueDown, "0"},
		{"the Services already select both", selectsBoth, "0"},
		{"Pods without the shared label", func(p *plan) { p.Green.Template.Labels = nil }, "0"},
	})
}

func TestServiceInAnOverlap(t *testing.T) {
	ask := func(p *plan) any { return p.traffic.overlaps(&p.Services[0]) }
	testAnswer(t, all(endpointsLag, selectsBoth, func(p *plan) { p.traffic.current.OverlapSeconds = 20 }), ask, []row{
		{"the switch wrote the selector", asIs, "true"},
		{"it selects one color", func(p *plan) { p.Services[0].Both = false }, "false"},
		{"no switch", func(p *plan) { p.traffic.current = nil }, "false"},
		{"a canceled switch", func(p *plan) { p.traffic.current.CancelTime = microAgo(1) }, "false"},
		{"a switch without an overlap", func(p *plan) { p.traffic.current.OverlapSeconds = 0 }, "false"},
		{"another epoch", func(p *plan) { p.Services[0].Epoch = 2 }, "false"},
	})
}

func TestEndingAnOverlap(t *testing.T) {
	step := func(p *plan) { p.serving.endOverlap() }
	testStep(t, all(endpointsLag, selectsBoth), step, []row{
		{"its time is over", asIs, "switch EndOverlap blue"},
		{"its time is not over", func(p *plan) { p.traffic.current.OverlapSeconds = 20 }, "wake 18s"},
		{"another switch comes first", all(switchRequested, func(p *plan) { p.traffic.current.OverlapSeconds = 20 }), noEffect},
		{"no active revision", noActive, noEffect},
		{"no switch", func(p *plan) { p.traffic.current = nil }, noEffect},
		{"a canceled switch", canceled, noEffect},
		{"the Service selects one color", func(p *plan) { p.Services[0].Both = false }, noEffect},
	})
}
