// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"cmp"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// beginSwitch puts a new switch into the status, where it replaces a switch that is in progress. The operator writes the status
// before any Service, so that it can resume the switch after a crash.
func (t *Services) beginSwitch(request effect.SwitchRequest) {
	if replaced := t.UnfinishedPromotion(); replaced != nil {
		if _, some := t.switchedServices(replaced); some {
			t.addToHistory(replaced) // its revision had traffic
		}
	}

	t.epoch = t.nextEpoch()
	sw := &v1alpha2.SwitchStatus{
		Epoch:          t.epoch,
		Reason:         request.Reason,
		To:             *request.To.DeepCopy(),
		Message:        text.Clip(request.Message, text.MaxSwitchMessage),
		Request:        request.Request,
		RequestedBy:    request.RequestedBy,
		Evidence:       request.Evidence,
		StartTime:      *t.in.MicroTimestamp(),
		OverlapSeconds: t.overlapSeconds(request),
	}
	if t.active != nil {
		from := t.active.Color
		if request.Reason == v1alpha2.SwitchEndOverlap {
			from = from.Other() // the target has been active since the overlap began
		}
		sw.From = &from
	}
	t.Switch = sw

	if request.NewPods {
		t.ColorToReread = request.To.Color
	}
	if request.Reason == v1alpha2.SwitchBreakGlass {
		t.storeBreakGlassUse(sw, request.BreakGlass)
	}
}

// nextEpoch returns an epoch that is larger than all earlier ones. A Service can have a larger epoch than the status if
// the Release was restored from a backup.
func (t *Services) nextEpoch() int64 {
	last := t.epoch
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if t.in.MayWriteSelector(svc) && svc.Epoch < math.MaxInt64 {
			last = max(last, svc.Epoch)
		}
	}
	return last + 1
}

// renumberIfServiceChanged gives a switch a new epoch after another client changed the selector or the epoch of a
// Service. The operator can only write a larger epoch.
//
// For example, switch 5 goes to green, but Service shop has epoch 5 and selects blue. The API server would deny a patch
// with epoch 5. So the switch continues with epoch 6, and keeps 5 as its firstEpoch, which its AuditRecord names.
func (t *Services) renumberIfServiceChanged(sw *v1alpha2.SwitchStatus) {
	if t.serviceChangedAfter(sw) == nil {
		return
	}
	sw.FirstEpoch = cmp.Or(sw.FirstEpoch, sw.Epoch)
	sw.Epoch = t.nextEpoch()
	t.epoch = sw.Epoch
}

// serviceChangedAfter returns a Service that was modified after a switch, or nil.
func (t *Services) serviceChangedAfter(sw *v1alpha2.SwitchStatus) *world.Service {
	return world.Find(t.in.Services, func(svc *world.Service) bool {
		return t.switchAppliesTo(sw, svc) && svc.Epoch >= sw.Epoch && !selectsTarget(svc, sw)
	})
}

// shiftTraffic switches the Services that do not select the target yet.
func (t *Services) shiftTraffic(sw *v1alpha2.SwitchStatus, validUntil time.Time) {
	_, some := t.switchedServices(sw)
	hasNoServices := len(sw.To.Services) == 0
	shift := effect.ShiftTraffic{
		Epoch:    sw.Epoch,
		To:       sw.To.Color,
		Revision: sw.To.Label(),
		Overlap:  sw.OverlapSeconds > 0,
		Urgent:   sw.Reason == v1alpha2.SwitchRollback && sw.Request != v1alpha2.ByApply,
		Begun:    some && !hasNoServices,
		Slots:    map[string]v1alpha2.Slot{},
	}

	// Before the operator patches a Service for a promotion, it verifies again what the approval depends on.
	if sw.Reason.Promotes() {
		shift.Policies = t.in.Policies
		if !shift.Begun {
			shift.Config = sw.To.Config
			shift.ValidUntil = validUntil
		}
		if shift.Policies == nil {
			shift.Policies = []approval.Policy{} // nil would mean that the switch is no promotion
		}
	}

	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if t.switchAppliesTo(sw, svc) && !hasSwitched(svc, sw) {
			t.addServiceToShift(&shift, sw, svc)
		}
	}

	slices.SortStableFunc(shift.Services, func(a, b world.Seen) int {
		return cmp.Compare(t.patchOrder(sw, a.Service), t.patchOrder(sw, b.Service))
	})
	for i := 1; i < len(shift.Services); i++ {
		if t.patchOrder(sw, shift.Services[i].Service) > t.patchOrder(sw, shift.Services[i-1].Service) {
			shift.Barriers = append(shift.Barriers, i)
		}
	}
	// A Release without Services has nothing to patch, but this action makes the operator confirm its promotion.
	promotesWithoutServices := hasNoServices && sw.Reason.Promotes()
	if len(shift.Services) > 0 || promotesWithoutServices {
		t.out.Do(shift)
	}
}

// patchOrder ranks the Services of a switch, so that each has endpoints for as long as Pods of either revision can call it. A Service of an
// in-place workload mostly gets just the epoch, so it delays no other.
func (t *Services) patchOrder(sw *v1alpha2.SwitchStatus, service string) int {
	const (
		gainsPods = iota
		changesColor
		other
	)
	slot := sw.To.SlotBehind(service)
	switch {
	case slot.Color == "" || !t.in.HasSlot(&sw.To, slot):
		return other
	case t.active != nil && !t.in.HasSlot(&t.active.RevisionStatus, t.active.SlotBehind(service)):
		return gainsPods
	}
	return changesColor
}

// addServiceToShift adds a Service to the action, with the keys of its manifest that the selector keeps, its slot, and its new ports.
func (t *Services) addServiceToShift(shift *effect.ShiftTraffic, sw *v1alpha2.SwitchStatus, svc *world.Service) {
	shift.Services = append(shift.Services, svc.Seen())
	if keys := t.manifestKeysAfter(sw, svc); keys != nil {
		if shift.Keys == nil {
			shift.Keys = map[string]map[string]string{}
		}
		shift.Keys[svc.Name] = keys
	}
	shift.Slots[svc.Name] = sw.To.SlotBehind(svc.Name)
	if world.PortsDiffer(sw.To.Services, svc) {
		if shift.Ports == nil {
			shift.Ports = map[string][]corev1.ServicePort{}
		}
		shift.Ports[svc.Name] = world.PortsWith(sw.To.Services, svc)
	}
}

// switchAppliesTo reports whether a switch changes a Service. A Service that was added to the spec later
// changes only if it has joined the active revision.
func (t *Services) switchAppliesTo(sw *v1alpha2.SwitchStatus, svc *world.Service) bool {
	if !t.in.MayWriteSelector(svc) || !t.in.MayRoute(t.active, svc) {
		return false
	}
	return v1alpha2.HasService(sw.To.Services, svc.Name)
}

// hasSwitched reports whether a Service has both the epoch and the selector of a switch.
func hasSwitched(svc *world.Service, sw *v1alpha2.SwitchStatus) bool {
	return svc.Epoch >= sw.Epoch && selectsTarget(svc, sw)
}

// selectsTarget reports whether a Service has the selector that a switch gives it.
func selectsTarget(svc *world.Service, sw *v1alpha2.SwitchStatus) bool {
	overlaps := svc.SelectsBothColors && sw.OverlapSeconds > 0
	return svc.Selects(&sw.To) || overlaps
}
