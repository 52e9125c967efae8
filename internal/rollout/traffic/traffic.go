// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package traffic is the stage that owns the Services and switches them. Other stages only request a switch, and
// RunSwitch starts at most one switch in a decision.
//
// The operator can crash between two Services. So it writes each switch to status.switch before it changes any
// Service, and notes the progress there:
//
//	begins (startTime) -> all Services select the target (patchTime) -> the endpoints follow (settleTime)
//	   +-> interrupted before any Service changed (cancelTime): the operator checks everything again
//
// A Service that is not in spec.services can select the candidate too. That causes only a warning, because
// monitoring should reach both colors.
//
// # Lifecycle of a switch
//
// Each switch has a number, its epoch. The operator writes the epoch to each Service together with the selector, and an
// admission policy denies a switch of a Service unless its epoch increases. For example, the Services shop and admin select blue
// since epoch 4, and green is approved. Each row shows the state after one decision and its writes:
//
//	status.switch           shop      admin     what the decision does
//	epoch 5, startTime      green, 5  green, 5  beginSwitch takes the next epoch, and shiftTraffic patches both Services
//	epoch 5, patchTime      green, 5  green, 5  completeSwitch sees both Services, so green is the active revision
//	epoch 5, settleTime     green, 5  green, 5  settleIfEndpointsFollow sees only endpoints of green
//
// If the operator crashes between the two Services, green already has traffic. So the next leader finishes the switch
// with the same epoch, even if an approval has expired meanwhile:
//
//	epoch 5, startTime      green, 5  blue, 4   the operator crashes after it has patched shop
//	epoch 5, startTime      green, 5  green, 5  shiftTraffic patches only admin
//	epoch 5, patchTime      green, 5  green, 5  completeSwitch, as above
//
// If a promotion is interrupted before the first Service, the approvals may no longer hold. So the next decision cancels
// the switch. But the old leader may only be slow, and can still send its patch with epoch 5. A fence prevents that: the
// operator gives the Services epoch 5 and keeps their selectors, so the API server denies the late patch.
//
//	epoch 5, startTime      blue, 4   blue, 4   the operator hangs before it patches shop
//	epoch 5, cancelTime     blue, 5   blue, 5   the new leader calls cancelSwitch and fenceServices
//	epoch 6, startTime      green, 6  green, 6  the gate is still open, so a new switch begins
//
// Only a promotion is canceled. A rollback or a repair needs no approval, so it always continues.
package traffic

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Services are the Services of a Release, with the state of their switch in this decision.
type Services struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// Switch is the switch in progress or the last one, or nil.
	Switch *v1alpha2.SwitchStatus
	// epoch is the last epoch that the Release has used. A correction of a selector also uses one, so it can be larger than Switch.Epoch.
	epoch int64
	// History has the last switches, the newest first.
	History []v1alpha2.HistoryEntry
	// PendingReviews are the uses of break-glass that still need a review.
	PendingReviews []v1alpha2.PendingReview
	// CompletedSwitch is the switch that reached its last Service in this decision, or nil.
	CompletedSwitch *v1alpha2.SwitchStatus
	// Request is the switch that starts at the end of this decision, or nil.
	Request *effect.SwitchRequest
	// ColorToReread is the color that gets traffic next, if its Pods are new. The reconciler reads them from the API server first.
	ColorToReread v1alpha2.Color

	// active is the revision whose Services follow every switch.
	active *v1alpha2.ActiveStatus
	// takingOwnership is true when this decision takes ownership of a Service.
	takingOwnership bool
	// narrowingSelectors is true while a Service has yet to select only the Pods of the adopted Deployment.
	narrowingSelectors bool
}

// FromStatus returns the state that the status stores.
func FromStatus(in *world.World) Services {
	t := Services{in: in, out: effect.NewOutput(in), active: in.Release.Status.Active}
	t.copyFrom(&in.Release.Status)
	t.inheritPendingReviews()
	return t
}

// Output returns the writes, events and faults that this stage has decided so far.
func (t *Services) Output() effect.Output { return t.out }

// FillStatus sets the fields of the status that this stage owns.
func (t *Services) FillStatus(status *v1alpha2.ReleaseStatus) {
	status.Switch = t.Switch
	status.Epoch = t.epoch
	status.History = t.History
	status.BreakGlassReviews = t.PendingReviews
}

// copyFrom is the reverse of FillStatus. t shares no memory with these fields afterward.
func (t *Services) copyFrom(status *v1alpha2.ReleaseStatus) {
	own := (&v1alpha2.ReleaseStatus{Switch: status.Switch, History: status.History, BreakGlassReviews: status.BreakGlassReviews}).DeepCopy()
	t.Switch = own.Switch
	t.epoch = status.Epoch
	t.History = own.History
	t.PendingReviews = own.BreakGlassReviews
}

// Resume finds out how far the switch in the status got, and which uses of break-glass are reviewed.
func Resume(in *world.World) Services {
	t := FromStatus(in)
	t.updateSwitch()
	t.updatePendingReviews()

	t.out.WakeBy(t.forwardsUntil())
	t.out.WakeBy(t.canceledSwitchRoutesUntil())
	t.out.WakeBy(t.retryTime())
	return t
}

// RequestSwitch notes a request, which can be nil. The first request of a decision wins.
func RequestSwitch(t Services, request *effect.SwitchRequest) Services {
	t.Request = cmp.Or(t.Request, request)
	return t
}

// RunSwitch starts the requested switch, if there is one, and continues the one in progress. No other function
// moves traffic. validUntil is when a promotion expires.
func RunSwitch(t Services, active *v1alpha2.ActiveStatus, validUntil time.Time) Services {
	if t.Request == nil && t.PatchingSwitch() == nil {
		return t
	}

	// The caller's copy shares the switch, the history and the reviews with t, and must not change.
	var before v1alpha2.ReleaseStatus
	t.FillStatus(&before)
	t.copyFrom(&before)

	t.active = active
	if t.Request != nil {
		t.beginSwitch(*t.Request)
	}
	t.renumberIfServiceChanged(t.Switch)
	t.shiftTraffic(t.Switch, validUntil)
	if t.awaitsNoService(t.Switch) {
		t.out.WakeBy(t.in.Now.Add(time.Millisecond)) // no change of a Service causes the next decision
	}
	return t
}

// SwitchInFlight returns the switch in progress, or nil.
func (t *Services) SwitchInFlight() *v1alpha2.SwitchStatus {
	if t.Switch.InFlight() {
		return t.Switch
	}
	return nil
}

// PatchingSwitch returns a switch that has not changed all Services yet, or nil. Candidates do not wait for
// the endpoints afterwards: without a ready Pod there are no endpoints, and the wait would never end.
func (t *Services) PatchingSwitch() *v1alpha2.SwitchStatus {
	if t.Switch.IsPatchingServices() {
		return t.Switch
	}
	return nil
}

// IsSwitching reports whether traffic moves, or will at the end of this decision.
func (t *Services) IsSwitching() bool { return t.Request != nil || t.PatchingSwitch() != nil }

// IsSettled reports whether the endpoints have followed the last switch, and no other switch is about to start.
func (t *Services) IsSettled() bool { return t.Request == nil && t.SwitchInFlight() == nil }

// UnfinishedPromotion returns the PatchingSwitch if it is a promotion, or nil.
func (t *Services) UnfinishedPromotion() *v1alpha2.SwitchStatus {
	if sw := t.PatchingSwitch(); sw != nil && sw.Reason.Promotes() {
		return sw
	}
	return nil
}

// IsRollingBack reports whether a rollback is in progress.
func (t *Services) IsRollingBack() bool {
	sw := t.SwitchInFlight()
	return sw != nil && sw.Reason == v1alpha2.SwitchRollback
}
