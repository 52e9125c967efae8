// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// updateSwitch updates status.switch from the state of the Services. If no case applies, RunSwitch patches the remaining Services.
func (t *Services) updateSwitch() {
	sw := t.SwitchInFlight()
	if sw == nil {
		t.fenceServices()
		return
	}
	all, some := t.switchedServices(sw)
	switch {
	case sw.PatchTime != nil:
		if !all {
			sw.SettleTime = t.in.MicroTimestamp() // a Service was modified: a new switch repairs it
			return
		}
		t.settleIfEndpointsFollow(sw)
	case all && some:
		t.completeSwitch(sw)
	case !some && sw.Reason.Promotes():
		t.cancelSwitch(sw)
	}
}

// switchedServices reports whether all, and whether some, Services of a switch select the target. If every Service has been
// deleted, all is true and some is false. So a switch is complete only if both are true.
func (t *Services) switchedServices(sw *v1alpha2.SwitchStatus) (all, some bool) {
	all = true
	// If no Service can show that the switch has happened, it has happened unless its AuditRecord is still missing.
	some = t.awaitsNoService(sw) && t.in.Audit.UnrecordedEpoch != sw.Epoch
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if t.switchAppliesTo(sw, svc) {
			all = all && hasSwitched(svc, sw)
			some = some || hasSwitched(svc, sw)
		}
	}
	return all, some
}

// awaitsNoService reports whether a switch has no Service to wait for. That also holds for a rollback or a repair
// after every Service of the active revision has been replaced with one that has other ports.
func (t *Services) awaitsNoService(sw *v1alpha2.SwitchStatus) bool {
	if sw.Reason.Promotes() {
		return len(sw.To.Services) == 0
	}
	return !slices.ContainsFunc(sw.To.Services, func(ref v1alpha2.RoutedService) bool {
		svc := t.in.Service(ref.Name)
		if svc == nil || !svc.Exists {
			return ref.Strategy == v1alpha2.BlueGreen // An in-place workload rolls back without its Service.
		}
		return t.switchAppliesTo(sw, svc)
	})
}

// SomeServicesHaveSwitched reports whether some Services already select the target of the switch in progress.
func (t *Services) SomeServicesHaveSwitched(active *v1alpha2.ActiveStatus) bool {
	withRoutes := *t
	withRoutes.active = active
	_, some := withRoutes.switchedServices(t.Switch)
	return some
}

// completeSwitch notes in the status that all Services select the target. The target of a promotion is then the active revision.
func (t *Services) completeSwitch(sw *v1alpha2.SwitchStatus) {
	sw.PatchTime = t.in.MicroTimestamp()
	if since := t.in.PostponedSince; since.After(sw.StartTime.Time) {
		// An earlier decision has already seen the switched Services, but the operator postponed its write of the status.
		sw.PatchTime.Time = since.Truncate(time.Microsecond)
	}
	t.recordSwitchEvents(sw)

	t.CompletedSwitch = sw
	t.addToHistory(sw)
	if sw.Reason.Promotes() {
		t.active = &v1alpha2.ActiveStatus{RevisionStatus: sw.To}
	}
	t.settleIfEndpointsFollow(sw)
}

// recordSwitchEvents reports a completed switch. The event is a warning unless the switch belongs to an ordinary release.
func (t *Services) recordSwitchEvents(sw *v1alpha2.SwitchStatus) {
	selected := string(sw.To.Color)
	if sw.OverlapSeconds > 0 {
		selected = fmt.Sprintf("both colors for %s, and then %s", wording.Seconds(sw.OverlapSeconds), selected)
	}
	message := fmt.Sprintf("The Services select %s (%s, epoch %d, %s)", selected, wording.ShortDigest(sw.To.Digest), sw.Epoch, sw.Reason)
	if len(t.in.EnvironmentOf(&sw.To)) == 0 {
		message = fmt.Sprintf("The in-place workloads follow %s (epoch %d, %s)", wording.ShortDigest(sw.To.Digest), sw.Epoch, sw.Reason)
	}
	if sw.Reason == v1alpha2.SwitchPromote {
		message += fmt.Sprintf(". %s approved revision %d", text.List(sw.To.Approvers), sw.To.RevisionNumber)
	}

	switch sw.Reason {
	case v1alpha2.SwitchPromote, v1alpha2.SwitchEndOverlap, v1alpha2.SwitchJoin:
		t.out.RecordEvent(effect.EventTrafficSwitched, text.Clip(message, 1024))
	default:
		t.out.RecordWarningEvent(effect.EventTrafficSwitched, text.Clip(message, 1024))
	}
	if sw.Reason == v1alpha2.SwitchRepair {
		t.out.RecordWarningEvent(effect.EventSelectorRepaired, sw.Message)
	}
}

// settleIfEndpointsFollow ends a switch once the endpoints follow the selectors.
func (t *Services) settleIfEndpointsFollow(sw *v1alpha2.SwitchStatus) {
	if !t.endpointsFollow(sw) {
		return
	}
	sw.SettleTime = t.in.MicroTimestamp()
	if sw.OverlapSeconds == 0 && len(t.in.EnvironmentOf(&sw.To)) > 0 {
		t.out.RecordEvent(effect.EventTrafficSettled, fmt.Sprintf("All endpoints belong to %s (epoch %d)", sw.To.Color, sw.Epoch))
	}
}

// endpointsFollow reports whether all endpoints of the Services belong to the target of a switch or, during an overlap, to
// either color. It is false if all Services are missing.
func (t *Services) endpointsFollow(sw *v1alpha2.SwitchStatus) bool {
	followed := t.awaitsNoService(sw)
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if !t.switchAppliesTo(sw, svc) {
			continue
		}
		minEndpoints := 1
		slot := sw.To.SlotBehind(svc.Name)
		if svc.Unrouted || t.in.WantsNoPods(slot.Workload) || !t.in.HasSlot(&sw.To, slot) {
			minEndpoints = 0 // it has no endpoints on purpose
		}
		endpoints := svc.Endpoints
		if svc.SelectsBothColors {
			endpoints = endpoints.Without(sw.To.Color.Other())
		}
		follows := endpoints.AllBelongTo(sw.To.Color, minEndpoints)
		if svc.Slot().IsInPlace() { // The update follows the switch.
			follows = endpoints.Blue+endpoints.Green == 0
		}
		if svc.ForeignEndpoints != "" || !follows {
			return false
		}
		followed = true
	}
	return followed
}

// forwardingDelay is how long nodes may send connections to removed endpoints. kube-proxy updates its
// rules at most once a second.
const forwardingDelay = 3 * time.Second

// CanReach reports whether a color can still get traffic. If so, its Pods must stay. This is the
// case while a Service selects it or has endpoints in it, and until the nodes follow.
func (t *Services) CanReach(color v1alpha2.Color) bool {
	return t.in.ColorIsInUse(color) || t.HasJustLeft(color)
}

// HasJustLeft reports whether traffic left a color so recently that nodes may still send some.
func (t *Services) HasJustLeft(color v1alpha2.Color) bool {
	return !t.in.HasPassed(t.forwardsUntil()) && *t.Switch.From == color
}

// EndOfAbortDelay returns when the Pods of a revision may terminate that has failed at some time. Proxies need the delay to drop
// these Pods. With an overlap, they begin only at the second switch, so the delay counts from there.
func (t *Services) EndOfAbortDelay(since time.Time) time.Time {
	sw := t.Switch
	hasEndedOverlap := sw != nil && sw.Reason == v1alpha2.SwitchEndOverlap && sw.PatchTime != nil
	if hasEndedOverlap && sw.PatchTime.After(since) {
		since = sw.PatchTime.Time
	}
	return since.Add(world.Seconds(t.in.AbortDelaySeconds()))
}

// forwardsUntil returns until when nodes may send traffic to the color that the last switch left, or zero.
func (t *Services) forwardsUntil() time.Time {
	sw := t.Switch
	if sw == nil || sw.SettleTime == nil {
		return time.Time{}
	}
	if sw.From == nil || *sw.From == sw.To.Color || len(t.in.InColors(*sw.From)) == 0 {
		return time.Time{} // the traffic has left no color
	}
	return sw.SettleTime.Add(forwardingDelay)
}
