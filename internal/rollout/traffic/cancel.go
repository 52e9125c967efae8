// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// cancelSwitch ends a promotion that was interrupted before any traffic moved, for example by a crash. The
// approvals and the candidate can have changed since. If a Service was deleted meanwhile, that Service may have
// switched before, so a break-glass still needs its review.
func (t *Services) cancelSwitch(sw *v1alpha2.SwitchStatus) {
	sw.CancelTime = t.in.MicroTimestamp()
	sw.Message = "The switch was interrupted before any traffic moved. The operator checks everything again"
	if t.in.DeniedWrite != "" {
		sw.Message = text.Clip("No traffic moved. The API server last rejected this write: "+t.in.DeniedWrite, 1024)
	}
	t.out.RecordWarningEvent(effect.EventSwitchCanceled, sw.Message)

	if sw.BreakGlass != nil {
		wasDeleted := func(ref v1alpha2.RoutedService) bool {
			svc := t.in.Service(ref.Name)
			return svc == nil || svc.Owner != t.in.Release.Name
		}
		t.forgetReview(sw.BreakGlass, slices.ContainsFunc(sw.To.Services, wasDeleted))
	}
	t.fenceServices()
}

// fenceServices gives the Services the epoch of the last switch, and keeps their selectors. A slow process can then no longer
// carry out a canceled switch. The package comment has an example.
func (t *Services) fenceServices() {
	sw := t.switchToFence()
	if sw == nil {
		return
	}
	fence := effect.Fence{Epoch: sw.Epoch}
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if t.needsFence(sw, svc) {
			fence.Services = append(fence.Services, svc.Seen())
		}
	}
	if len(fence.Services) > 0 {
		t.out.Do(fence)
	}
}

// switchToFence returns the last switch if it can have left Services with an older epoch, or nil. A canceled switch does that.
// So can the rollback of a half-finished promotion, because it does not write a Service that only the promotion has.
//
// For example, promotion 5 switches shop, and adds the Service admin. It has patched only shop when rollback 6 replaces it.
// The rollback does not write admin, so a slow process can still patch admin with epoch 5. The fence gives admin epoch 6.
func (t *Services) switchToFence() *v1alpha2.SwitchStatus {
	sw := t.Switch
	if sw == nil {
		return nil
	}
	if sw.CancelTime != nil || sw.Reason == v1alpha2.SwitchRollback {
		return sw
	}
	return nil
}

// needsFence reports whether a Service of the Release has an older epoch than a switch. A slow process can still patch such a Service.
func (t *Services) needsFence(sw *v1alpha2.SwitchStatus, svc *world.Service) bool {
	return svc.Owner == t.in.Release.Name && svc.Epoch < sw.Epoch
}

// AllCanceledSwitchesAreFenced reports whether no canceled switch can still happen. It is true if none was canceled.
func (t *Services) AllCanceledSwitchesAreFenced() bool {
	sw := t.switchToFence()
	return sw == nil || world.Find(t.in.Services, func(svc *world.Service) bool { return t.needsFence(sw, svc) }) == nil
}

// CanceledSwitchMayStillRoute reports whether endpoints may still follow a canceled switch. A slow process can patch a Service
// for that switch before the fence arrives. The operator then corrects the selector, and the endpoints follow a moment later.
func (t *Services) CanceledSwitchMayStillRoute() bool {
	return !t.in.HasPassed(t.canceledSwitchRoutesUntil())
}

// CanceledSwitchIsHarmless reports whether no slow process can still write a canceled switch, and no such write still has an effect.
func (t *Services) CanceledSwitchIsHarmless() bool {
	return t.AllCanceledSwitchesAreFenced() && !t.CanceledSwitchMayStillRoute()
}

// canceledSwitchRoutesUntil returns when CanceledSwitchMayStillRoute becomes false, or zero. The correction of a selector
// uses an epoch, so the Release then has a larger epoch than its last switch.
func (t *Services) canceledSwitchRoutesUntil() time.Time {
	if sw := t.Switch; sw != nil && sw.CancelTime != nil && t.epoch > sw.Epoch {
		return sw.CancelTime.Add(world.PollInterval)
	}
	return time.Time{}
}

// After quickTries canceled switches in a row, the operator waits for retryDelay before each new one. After
// slowTries it waits for slowRetryDelay, because each try makes two AuditRecords.
const (
	quickTries     = 3
	retryDelay     = 10 * time.Second
	slowTries      = 30
	slowRetryDelay = 5 * time.Minute
)

// IsBackingOff reports whether the next promotion has to wait, because the last ones were canceled. For
// example, another admission policy can deny each of them.
func (t *Services) IsBackingOff() bool {
	return !t.in.HasPassed(t.retryTime()) && t.triesSinceActiveSwitch() >= quickTries
}

// triesSinceActiveSwitch counts the switches after the switch to the active revision. Each uses one epoch. So if the active
// revision has epoch 4, and switch 7 was canceled, there were 3 tries.
func (t *Services) triesSinceActiveSwitch() int64 {
	if t.active != nil {
		return t.Switch.Epoch - t.active.Epoch
	}
	return t.Switch.Epoch
}

// retryTime returns the earliest time for another try of a canceled switch, or zero.
func (t *Services) retryTime() time.Time {
	sw := t.Switch
	switch {
	case sw == nil || sw.CancelTime == nil:
		return time.Time{}
	case t.triesSinceActiveSwitch() >= slowTries:
		return sw.CancelTime.Add(slowRetryDelay)
	default:
		return sw.CancelTime.Add(retryDelay)
	}
}
