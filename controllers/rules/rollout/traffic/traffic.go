// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package traffic is the stage that owns the Services and switches them. Other stages only ask for a switch, and
// Move starts at most one switch in a decision.
//
// The operator can crash between two Services. So it writes each switch to status.switch before it changes any
// Service, and notes the progress there:
//
//	begins (startTime) -> all Services select the target (patchTime) -> the endpoints follow (settleTime)
//	   +-> interrupted before any Service changed (cancelTime): the operator checks everything again
//
// A Service that is not in spec.services can select the candidate too. That causes only a warning, because
// monitoring should reach both colors.
package traffic

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// State is the state of the switch in this decision.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// Switch is the switch in progress or the last one, or nil.
	Switch         *v1alpha1.SwitchStatus
	epoch          int64
	History        []v1alpha1.HistoryEntry
	PendingReviews []v1alpha1.PendingReview
	// CompletedSwitch is the switch that reached its last Service in this decision, or nil.
	CompletedSwitch *v1alpha1.SwitchStatus
	// ColorToReread is the value of Decision.Enters.
	ColorToReread v1alpha1.Color

	// active is the revision whose Services follow every switch.
	active *v1alpha1.ActiveStatus
	// requested is true if a switch starts at the end of this decision.
	requested bool
	// takingOwnership is true when this decision takes ownership of a Service.
	takingOwnership bool
	// narrows is the value of Narrows.
	narrows bool
}

// historyLimit is the number of switches in status.history. Repairs stay for RepairWindow in any case,
// because the operator counts them.
const (
	historyLimit = 5
	RepairWindow = 10 * time.Minute
)

// FromStatus returns the state that the status records.
func FromStatus(in *world.World) State {
	t := State{in: in, out: effect.NewOutput(in), active: in.Release.Status.Active}
	t.copyFrom(&in.Release.Status)
	return t
}

// Output returns the writes, events and faults that this stage has decided so far.
func (t *State) Output() effect.Output { return t.out }

// FillStatus sets the fields of the status that this stage owns.
func (t *State) FillStatus(st *v1alpha1.ReleaseStatus) {
	st.Switch, st.Epoch, st.History, st.Reviews = t.Switch, t.epoch, t.History, t.PendingReviews
}

func (t *State) copyFrom(st *v1alpha1.ReleaseStatus) {
	own := (&v1alpha1.ReleaseStatus{Switch: st.Switch, History: st.History, Reviews: st.Reviews}).DeepCopy()
	t.Switch, t.epoch, t.History, t.PendingReviews = own.Switch, st.Epoch, own.History, own.Reviews
}

// Resume finds out how far the recorded switch got, and which uses of break-glass are reviewed.
func Resume(in *world.World) State {
	t := FromStatus(in)
	t.updateSwitch()
	t.review()
	t.out.WakeBy(t.forwardsUntil())
	t.out.WakeBy(t.lateUntil())
	t.out.WakeBy(t.retryTime())
	return t
}

// RunSwitch starts the requested switch, if there is one, and continues the one in progress. No other function
// moves traffic. ValidUntil is when a promotion expires.
func RunSwitch(t State, routes effect.Routes, request *effect.SwitchRequest, validUntil time.Time) State {
	if request == nil && t.PatchingSwitch() == nil {
		return t
	}
	var before v1alpha1.ReleaseStatus
	t.FillStatus(&before)
	t.copyFrom(&before)
	if t.active = routes.Active; request != nil {
		t.begin(*request)
	}
	t.renumber(t.Switch)
	t.shift(t.Switch, validUntil)
	if t.in.HasNoServices() {
		t.out.WakeBy(t.in.Now.Add(time.Millisecond)) // no change of a Service causes the next decision
	}
	return t
}

// SwitchInFlight is the switch in progress, or nil.
func (t *State) SwitchInFlight() *v1alpha1.SwitchStatus {
	if t.Switch.InFlight() {
		return t.Switch
	}
	return nil
}

// PatchingSwitch is a switch that has not changed all Services yet, or nil. Candidates do not wait for
// the endpoints afterwards: without a ready Pod there are none, and the wait would never end.
func (t *State) PatchingSwitch() *v1alpha1.SwitchStatus {
	if t.Switch.IsPatchingServices() {
		return t.Switch
	}
	return nil
}

// IsSwitching reports whether traffic moves, or will at the end of this decision.
func (t *State) IsSwitching() bool { return t.requested || t.PatchingSwitch() != nil }

// IsRollingBack reports whether a rollback is in progress.
func (t *State) IsRollingBack() bool {
	sw := t.SwitchInFlight()
	return sw != nil && sw.Reason == v1alpha1.SwitchRollback
}

// updateSwitch updates the record of the last switch from the state of the Services.
//
//guard:i12
func (t *State) updateSwitch() {
	sw := t.SwitchInFlight()
	if sw == nil {
		t.fence()
		return
	}
	all, some := t.progress(sw)
	switch {
	case sw.PatchTime != nil:
		if !all {
			sw.SettleTime = t.in.MicroTimestamp() // somebody changed a Service: a new switch repairs it
			return
		}
		t.settle(sw)
	case all && some:
		t.land(sw)
	case !some && sw.Reason.Promotes():
		t.cancel(sw)
	}
}

// begin records a switch, and replaces one that is in progress. The operator writes this record
// before any Service, so that it can resume the switch after a crash.
func (t *State) begin(m effect.SwitchRequest) {
	if was := t.PatchingSwitch(); was != nil && was.Reason.Promotes() {
		if _, some := t.progress(was); some {
			t.remember(was) // its revision had traffic
		}
	}
	t.epoch = t.nextEpoch()
	sw := &v1alpha1.SwitchStatus{
		Epoch: t.epoch, Reason: m.Reason, To: *m.To.DeepCopy(), Message: text.Clip(m.Message, 1024), Request: m.Request, AskedBy: m.AskedBy, StartTime: *t.in.MicroTimestamp(),
		OverlapSeconds: t.overlap(m),
	}
	if t.active != nil {
		from := t.active.Color
		if m.Reason == v1alpha1.SwitchEndOverlap {
			from = from.Other()
		}
		sw.From = &from
	}
	if t.Switch = sw; m.NewPods {
		t.ColorToReread = m.To.Color
	}
	if m.Reason == v1alpha1.SwitchBreakGlass {
		t.recordBreakGlass(sw, m.BreakGlass)
	}
}

// nextEpoch is larger than all earlier epochs. A Service can have a larger one than the status if
// the Release was restored from a backup.
func (t *State) nextEpoch() int64 {
	last := t.epoch
	for i := range t.in.Services {
		if e := t.in.Services[i].Epoch; t.in.MayWriteSelector(&t.in.Services[i]) && e < math.MaxInt64 {
			last = max(last, e)
		}
	}
	return last + 1
}

// moves reports whether a switch changes a Service. A Service that was added to the spec later
// changes only if it has joined the active revision.
func (t *State) moves(sw *v1alpha1.SwitchStatus, svc *world.Service) bool {
	return t.in.MayWriteSelector(svc) && t.in.MayRoute(t.active, svc) && (v1alpha1.HasService(sw.To.Services, svc.Name) || t.active.Routes(svc.Name))
}

// shift switches the Services that do not select the target yet.
//
//guard:i12
func (t *State) shift(sw *v1alpha1.SwitchStatus, validUntil time.Time) {
	a := effect.ShiftTraffic{Epoch: sw.Epoch, To: sw.To.Color, Overlap: sw.OverlapSeconds > 0}
	a.Urgent = sw.Reason == v1alpha1.SwitchRollback && sw.Request != v1alpha1.ByApply
	_, moved := t.progress(sw)
	a.Begun = moved && !t.in.HasNoServices()
	if sw.Reason.Promotes() {
		a.Policies = t.in.Policies
		if !a.Begun {
			a.Config, a.ValidUntil = sw.To.Config, validUntil
		}
		if a.Policies == nil {
			a.Policies = []approval.Policy{}
		}
	}
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if t.moves(sw, svc) && !arrived(svc, sw) {
			a.Services = append(a.Services, svc.Seen())
			if keys := t.keysAfter(sw, svc); keys != nil {
				if a.Keys == nil {
					a.Keys = map[string]map[string]string{}
				}
				a.Keys[svc.Name] = keys
			}
			if world.PortsDiffer(sw.To.Services, svc) {
				if a.Ports == nil {
					a.Ports = map[string][]corev1.ServicePort{}
				}
				a.Ports[svc.Name] = world.PortsWith(sw.To.Services, svc)
			}
		}
	}
	if len(a.Services) > 0 || t.in.HasNoServices() && sw.Reason.Promotes() { // this action makes the operator confirm a promotion
		t.out.Do(a)
	}
}

func arrived(svc *world.Service, sw *v1alpha1.SwitchStatus) bool {
	return svc.Epoch >= sw.Epoch && selects(svc, sw)
}

// selects reports whether a Service has the selector that a switch gives it.
func selects(svc *world.Service, sw *v1alpha1.SwitchStatus) bool {
	return svc.Color == sw.To.Color || svc.SelectsBothColors && sw.OverlapSeconds > 0
}

// renumber gives a switch a new epoch after somebody changed the selector or the epoch of a
// Service. The operator can only write a larger epoch.
//
//guard:i2
func (t *State) renumber(sw *v1alpha1.SwitchStatus) {
	if t.movedAway(sw) == nil {
		return
	}
	sw.Epoch, sw.FirstEpoch = t.nextEpoch(), cmp.Or(sw.FirstEpoch, sw.Epoch)
	t.epoch = sw.Epoch
}

// movedAway returns a Service that somebody changed after a switch, or nil.
func (t *State) movedAway(sw *v1alpha1.SwitchStatus) *world.Service {
	return world.Find(t.in.Services, func(svc *world.Service) bool { return t.moves(sw, svc) && svc.Epoch >= sw.Epoch && !selects(svc, sw) })
}

// progress reports whether all, and whether some, Services of a switch select the target.
//
//guard:i22
func (t *State) progress(sw *v1alpha1.SwitchStatus) (all, some bool) {
	all, some = true, t.withoutServices(sw) && t.in.Audit.UnrecordedEpoch != sw.Epoch // without Services, the record is the whole switch
	for i := range t.in.Services {
		if svc := &t.in.Services[i]; t.moves(sw, svc) {
			all = all && arrived(svc, sw)
			some = some || arrived(svc, sw)
		}
	}
	return all, some
}

// withoutServices reports whether a switch has no Service to wait for. That also holds for a rollback or a repair
// after somebody has replaced each Service of the active revision with one that has other ports.
func (t *State) withoutServices(sw *v1alpha1.SwitchStatus) bool {
	awaited := func(ref v1alpha1.RoutedService) bool {
		svc := t.in.Service(ref.Name)
		return svc == nil || !svc.Exists || t.moves(sw, svc)
	}
	return t.in.HasNoServices() || !sw.Reason.Promotes() && !slices.ContainsFunc(sw.To.Services, awaited)
}

// HasMoved reports whether some Services already select the target of the switch in progress.
func (t *State) HasMoved(routes effect.Routes) bool {
	with := *t
	with.active = routes.Active
	_, some := with.progress(t.Switch)
	return some
}

// cancel ends a promotion that was interrupted before any traffic moved, for example by a crash. The
// approvals and the candidate can have changed since. If somebody deleted a Service meanwhile, it may have
// moved, so a break-glass still needs its review.
//
//guard:i7
func (t *State) cancel(sw *v1alpha1.SwitchStatus) {
	sw.CancelTime = t.in.MicroTimestamp()
	sw.Message = "The switch was interrupted before any traffic moved. The operator checks everything again"
	if t.in.RefusedWrite != "" {
		sw.Message = text.Clip("No traffic moved. The API server last refused this write: "+t.in.RefusedWrite, 1024)
	}
	t.out.RecordWarningEvent(effect.EventSwitchCanceled, sw.Message)
	deleted := func(ref v1alpha1.RoutedService) bool {
		svc := t.in.Service(ref.Name)
		return svc == nil || svc.Owner != t.in.Release.Name
	}
	if sw.BreakGlass != nil {
		t.forgetReview(sw.BreakGlass, slices.ContainsFunc(sw.To.Services, deleted))
	}
	t.fence()
}

// After quickTries canceled switches in a row, the operator waits for retryDelay before each new one. After
// slowTries it waits for slowDelay, because each try makes two records for auditors.
const (
	quickTries = 3
	retryDelay = 10 * time.Second
	slowTries  = 30
	slowDelay  = 5 * time.Minute
)

// IsBackingOff reports whether the next promotion has to wait, because the last ones were canceled. For
// example, another admission policy can refuse each of them.
//
//guard:i18
func (t *State) IsBackingOff() bool {
	return !t.in.HasPassed(t.retryTime()) && t.tries() >= quickTries
}

// tries counts the switches since the active one. Each uses one epoch.
func (t *State) tries() int64 {
	if t.active != nil {
		return t.Switch.Epoch - t.active.Epoch
	}
	return t.Switch.Epoch
}

// retryTime is the earliest time for another try of a canceled switch, or zero.
func (t *State) retryTime() time.Time {
	switch sw := t.Switch; {
	case sw == nil || sw.CancelTime == nil:
		return time.Time{}
	case t.tries() >= slowTries:
		return sw.CancelTime.Add(slowDelay)
	default:
		return sw.CancelTime.Add(retryDelay)
	}
}

// fence makes sure that no slow process can carry out the last switch after it was canceled.
func (t *State) fence() {
	sw := t.unfenced()
	if sw == nil {
		return
	}
	f := effect.Fence{Epoch: sw.Epoch}
	for i := range t.in.Services {
		if svc := &t.in.Services[i]; t.behind(sw, svc) {
			f.Services = append(f.Services, svc.Seen())
		}
	}
	if len(f.Services) > 0 {
		t.out.Do(f)
	}
}

// unfenced returns the last switch if a slow process can still carry out an older one, or nil. This
// is possible after a canceled switch. It is also possible after the rollback of a half-finished
// promotion, because that does not write the Services that the promotion had not reached.
func (t *State) unfenced() *v1alpha1.SwitchStatus {
	sw := t.Switch
	if sw == nil || sw.CancelTime == nil && sw.Reason != v1alpha1.SwitchRollback {
		return nil
	}
	return sw
}

// IsFenced reports whether a canceled switch can no longer happen.
func (t *State) IsFenced() bool {
	sw := t.unfenced()
	return sw == nil || world.Find(t.in.Services, func(svc *world.Service) bool { return t.behind(sw, svc) }) == nil
}

// behind reports whether a slow process can still carry out an older switch than this one in a
// Service. The Release owned the Service before that switch.
func (t *State) behind(sw *v1alpha1.SwitchStatus, svc *world.Service) bool {
	return svc.Owner == t.in.Release.Name && svc.Epoch < sw.Epoch
}

// CanceledSwitchMayStillRoute reports whether a canceled switch still changed a Service. The operator has corrected
// the selector since, but the endpoints may not be updated yet.
func (t *State) CanceledSwitchMayStillRoute() bool { return !t.in.HasPassed(t.lateUntil()) }

func (t *State) lateUntil() time.Time {
	if sw := t.Switch; sw != nil && sw.CancelTime != nil && t.epoch > sw.Epoch {
		return sw.CancelTime.Add(world.PollInterval)
	}
	return time.Time{}
}

// forwarding is how long nodes may send connections to removed endpoints. kube-proxy updates its
// rules at most once a second.
const forwarding = 3 * time.Second

// CanReach reports whether a color can still get traffic. If so, its Pods must stay. This is the
// case while a Service selects it or has endpoints in it, and until the nodes follow.
//
//guard:i2
func (t *State) CanReach(c v1alpha1.Color) bool { return t.in.ColorIsInUse(c) || t.HasJustLeft(c) }

// HasJustLeft reports whether traffic left a color so recently that nodes may still send some.
//
//guard:i2
func (t *State) HasJustLeft(c v1alpha1.Color) bool {
	return !t.in.HasPassed(t.forwardsUntil()) && *t.Switch.From == c
}

// forwardsUntil is until when nodes may send traffic to the color that the last switch left, or zero.
//
//guard:i2
func (t *State) forwardsUntil() time.Time {
	if sw := t.Switch; sw != nil && sw.SettleTime != nil && sw.From != nil && *sw.From != sw.To.Color && !t.in.HasNoServices() {
		return sw.SettleTime.Add(forwarding)
	}
	return time.Time{}
}

// endpointsFollow reports whether all endpoints of the Services belong to the target of a switch
// or, during an overlap, to either color.
// It is false if all Services are missing.
func (t *State) endpointsFollow(sw *v1alpha1.SwitchStatus) bool {
	followed := t.withoutServices(sw)
	for i := range t.in.Services {
		svc := &t.in.Services[i]
		if !t.moves(sw, svc) {
			continue
		}
		least := 1
		if svc.Unrouted || t.in.IsScaledToZero() {
			least = 0 // it has no endpoints on purpose
		}
		endpoints := svc.Endpoints
		if svc.SelectsBothColors {
			endpoints = endpoints.Without(sw.To.Color.Other())
		}
		if svc.ForeignEndpoints != "" || !endpoints.AllBelongTo(sw.To.Color, least) {
			return false
		}
		followed = true
	}
	return followed
}

// land records that all Services select the target.
func (t *State) land(sw *v1alpha1.SwitchStatus) {
	sw.PatchTime = t.in.MicroTimestamp()
	if since := t.in.PostponedSince; since.After(sw.StartTime.Time) { // a postponed decision has seen it before
		sw.PatchTime.Time = since.Truncate(time.Microsecond)
	}
	selected := string(sw.To.Color)
	if sw.OverlapSeconds > 0 {
		selected = fmt.Sprintf("both colors for %d seconds, and then %s", sw.OverlapSeconds, selected)
	}
	message := fmt.Sprintf("The Services select %s (%s, epoch %d, %s)", selected, text.Short(sw.To.Digest), sw.Epoch, sw.Reason)
	if t.in.HasNoServices() {
		message = fmt.Sprintf("The workers and CronJobs follow %s (epoch %d, %s)", text.Short(sw.To.Digest), sw.Epoch, sw.Reason)
	}
	if sw.Reason == v1alpha1.SwitchPromote {
		message += fmt.Sprintf(". %s approved revision %d", text.List(sw.To.Approvers), sw.To.RevisionNumber)
	}
	switch sw.Reason {
	case v1alpha1.SwitchPromote, v1alpha1.SwitchEndOverlap, v1alpha1.SwitchJoin:
		t.out.RecordEvent(effect.EventTrafficSwitched, text.Clip(message, 1024))
	default:
		t.out.RecordWarningEvent(effect.EventTrafficSwitched, text.Clip(message, 1024))
	}
	if sw.Reason == v1alpha1.SwitchRepair {
		t.out.RecordWarningEvent(effect.EventSelectorRepaired, sw.Message)
	}
	t.CompletedSwitch = sw
	t.remember(sw)
	if sw.Reason.Promotes() {
		t.active = &v1alpha1.ActiveStatus{RevisionStatus: sw.To}
	}
	t.settle(sw)
}

// remember adds a switch to the history. The end of an overlap belongs to its switch.
func (t *State) remember(sw *v1alpha1.SwitchStatus) {
	if sw.Reason == v1alpha1.SwitchEndOverlap {
		return
	}
	entry := v1alpha1.HistoryEntry{
		Epoch: sw.Epoch, Reason: sw.Reason, Color: sw.To.Color, Digest: sw.To.Digest,
		BreakGlass: sw.BreakGlass.DeepCopy(), Request: sw.Request, AskedBy: sw.AskedBy, Time: t.in.Timestamp(),
	}
	if r := t.in.ContentOf(&sw.To); r != nil && len(r.Workloads) > 0 {
		if containers := r.Render(&r.Workloads[0]).Pod().Spec.Containers; len(containers) > 0 {
			entry.Image = text.Clip(containers[0].Image, 512)
		}
	}
	if sw.Reason.Promotes() {
		entry.Approvers = sw.To.Approvers
	} else {
		entry.Message = text.Clip(sw.Message, 256)
	}
	kept := []v1alpha1.HistoryEntry{entry}
	for _, h := range t.History {
		if len(kept) < historyLimit || h.Reason == v1alpha1.SwitchRepair && !t.in.HasPassed(h.Time.Add(RepairWindow)) {
			kept = append(kept, h)
		}
	}
	t.History = kept
}

// settle records that the endpoints follow the selectors.
func (t *State) settle(sw *v1alpha1.SwitchStatus) {
	if t.endpointsFollow(sw) {
		sw.SettleTime = t.in.MicroTimestamp()
		if sw.OverlapSeconds == 0 && !t.in.HasNoServices() {
			t.out.RecordEvent(effect.EventTrafficSettled, fmt.Sprintf("All endpoints belong to %s (epoch %d)", sw.To.Color, sw.Epoch))
		}
	}
}
