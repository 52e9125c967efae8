// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	corev1 "k8s.io/api/core/v1"
)

// traffic is the stage that switches the Services. The other stages ask it for a switch. It
// starts at most one in a decision, and is the only one that moves traffic.
//
// A switch begins (StartTime), lands when all Services select the target (PatchTime), and settles when
// all endpoints follow (SettleTime). A promotion that was interrupted before any Service changed is
// canceled (CancelTime), and the operator checks everything again.
type traffic struct {
	stage
	current *v1alpha1.SwitchStatus
	epoch   int64
	history []v1alpha1.HistoryEntry
	reviews []v1alpha1.PendingReview
	// active is a copy of serving.active: its Services follow every switch. own and move renew it.
	active *v1alpha1.ActiveStatus
	// landed is the switch that reached its last Service in this decision, or nil.
	landed *v1alpha1.SwitchStatus
	// next is the switch to start at the end of this decision, or nil.
	next *move
	// enters is the color that the next switch selects for the first time since its Pods were
	// replaced, or empty.
	enters v1alpha1.Color
	// later has the writes that neither traffic nor the active revision waits for. People can make the API
	// server refuse them, for example with a quota.
	later stage
	// takingOwnership is true when this decision takes ownership of a Service.
	takingOwnership bool
}

// move is a switch that a stage asks for.
type move struct {
	reason  v1alpha1.SwitchReason
	to      v1alpha1.Content
	message string
	// rules has the rule of each approver of a promotion.
	rules []string
	// askedBy is the user who requested a rollback, or empty.
	askedBy string
	// breakGlass is the break-glass request that allows a promotion, or nil.
	breakGlass *approval.BreakGlassRequest
}

// historyLimit is the number of switches in status.history.
const historyLimit = 10

func recordedTraffic(s *World, st *v1alpha1.ReleaseStatus) *traffic {
	return &traffic{
		stage: stage{World: s}, current: st.Switch, epoch: st.Epoch, history: st.History, reviews: st.Reviews, active: st.Active,
	}
}

// ask requests a switch. The first request of a decision wins.
func (t *traffic) ask(m move) {
	if t.next == nil {
		t.next = &m
	}
}

// inFlight is the switch in progress, or nil.
func (t *traffic) inFlight() *v1alpha1.SwitchStatus {
	if t.current.InFlight() {
		return t.current
	}
	return nil
}

// moving is a switch that has not changed all Services yet, or nil. Candidates do not wait for
// the endpoints afterwards: without a ready Pod there are none, and the wait would never end.
func (t *traffic) moving() *v1alpha1.SwitchStatus {
	if t.current.Moving() {
		return t.current
	}
	return nil
}

// busy reports whether traffic moves, or will at the end of this decision.
func (t *traffic) busy() bool { return t.next != nil || t.moving() != nil }

// settled reports whether traffic has arrived where the last switch led it, and stays there.
func (t *traffic) settled() bool { return t.next == nil && t.inFlight() == nil }

func (t *traffic) rollingBack() bool {
	sw := t.inFlight()
	return sw != nil && sw.Reason == v1alpha1.SwitchRollback
}

func (t *traffic) resume() {
	t.journal()
	t.review()
}

// journal updates the record of the last switch from the state of the Services.
//
//guard:i12
func (t *traffic) journal() {
	sw := t.inFlight()
	if sw == nil {
		t.fence()
		return
	}
	all, some := t.progress(sw)
	switch {
	case sw.PatchTime != nil:
		if !all || t.missesService() {
			sw.SettleTime = t.microNow() // somebody changed or deleted a Service: a new switch repairs it
			return
		}
		t.settle(sw)
	case sw.Reason == v1alpha1.SwitchRepair && t.missesService():
		t.endRepair(sw, all)
	case all && some:
		t.land(sw)
	case !some && sw.Reason.Promotes():
		t.cancel(sw)
	}
}

// move starts the switch that a stage asked for, or continues the one in progress.
func (t *traffic) move(a *serving, g *gate) {
	t.active = a.active
	if t.next != nil {
		t.begin(*t.next)
	}
	sw := t.moving()
	if sw == nil {
		return
	}
	t.renumber(sw)
	t.shift(sw, g)
}

// begin records a switch, and replaces one that is in progress. The operator writes this record
// before any Service, so that it can resume the switch after a crash.
func (t *traffic) begin(m move) {
	if was := t.moving(); was != nil && was.Reason.Promotes() {
		if _, some := t.progress(was); some {
			t.remember(was) // its revision had traffic
		}
	}
	t.epoch = t.nextEpoch()
	sw := &v1alpha1.SwitchStatus{
		Epoch: t.epoch, Reason: m.reason, To: *m.to.DeepCopy(), Message: clip(m.message, 1024), AskedBy: m.askedBy, StartTime: *t.microNow(),
		OverlapSeconds: t.overlap(m), Rules: m.rules,
	}
	if t.active != nil {
		from := t.active.Color
		if m.reason == v1alpha1.SwitchEndOverlap {
			from = from.Other()
		}
		sw.From = &from
	}
	t.current = sw
	if m.reason == v1alpha1.SwitchBreakGlass {
		t.recordBreakGlass(sw, m.breakGlass)
	}
}

// nextEpoch is larger than all earlier epochs. A Service can have a larger one than the status if
// the Release was restored from a backup.
func (t *traffic) nextEpoch() int64 {
	last := t.epoch
	for i := range t.Services {
		if e := t.Services[i].Epoch; t.usable(&t.Services[i]) && e < math.MaxInt64 {
			last = max(last, e)
		}
	}
	return last + 1
}

// moves reports whether a switch changes a Service. A Service that was added to the spec later
// selects nothing until the next promotion.
func (t *traffic) moves(sw *v1alpha1.SwitchStatus, svc *Service) bool {
	return t.usable(svc) && t.mayRoute(t.active, svc) && (v1alpha1.HasService(sw.To.Services, svc.Name) || t.active.Routes(svc.Name))
}

// shift switches the Services that do not select the target yet.
//
//guard:i12
func (t *traffic) shift(sw *v1alpha1.SwitchStatus, g *gate) {
	a := ShiftTraffic{Epoch: sw.Epoch, To: sw.To.Color, Overlap: sw.OverlapSeconds > 0}
	_, a.Begun = t.progress(sw)
	if sw.Reason.Promotes() {
		a.Policies, a.Added = t.Policies, t.spec().AdditionalApprovalRules
		if !a.Begun {
			a.Config, a.ValidUntil = sw.To.Config, g.validUntil(sw.Reason)
		}
		if a.Policies == nil {
			a.Policies = []approval.Policy{}
		}
	}
	for i := range t.Services {
		svc := &t.Services[i]
		if t.moves(sw, svc) && !arrived(svc, sw) {
			a.Services = append(a.Services, svc.seen())
			if portsDiffer(sw.To.Services, svc) {
				if a.Ports == nil {
					a.Ports = map[string][]corev1.ServicePort{}
				}
				a.Ports[svc.Name] = portsWith(sw.To.Services, svc)
			}
		}
	}
	if len(a.Services) > 0 {
		t.do(a)
	}
	if sw.Reason == v1alpha1.SwitchRepair || !sw.Reason.Promotes() && len(a.Services) == 0 {
		t.createActiveServices() // last: a Service that cannot be created must not delay the others
	}
}

func arrived(svc *Service, sw *v1alpha1.SwitchStatus) bool {
	return svc.Epoch >= sw.Epoch && selects(svc, sw)
}

// selects reports whether a Service has the selector that a switch gives it.
func selects(svc *Service, sw *v1alpha1.SwitchStatus) bool {
	return svc.Color == sw.To.Color || svc.Both && sw.OverlapSeconds > 0
}

// renumber gives a switch a new epoch after somebody changed the selector or the epoch of a
// Service. The operator can only write a larger epoch.
//
//guard:i2
func (t *traffic) renumber(sw *v1alpha1.SwitchStatus) {
	if t.movedAway(sw) == nil {
		return
	}
	was := sw.Epoch
	sw.Epoch = t.nextEpoch()
	t.epoch = sw.Epoch
	t.renumberReview(was, sw.Epoch)
}

// movedAway returns a Service that somebody changed after a switch, or nil.
func (t *traffic) movedAway(sw *v1alpha1.SwitchStatus) *Service {
	for i := range t.Services {
		if svc := &t.Services[i]; t.moves(sw, svc) && svc.Epoch >= sw.Epoch && !selects(svc, sw) {
			return svc
		}
	}
	return nil
}

// progress reports whether all, and whether some, Services of a switch select the target.
func (t *traffic) progress(sw *v1alpha1.SwitchStatus) (all, some bool) {
	all = true
	for i := range t.Services {
		if svc := &t.Services[i]; t.moves(sw, svc) {
			all = all && arrived(svc, sw)
			some = some || arrived(svc, sw)
		}
	}
	return all, some
}

// cancel ends a promotion that was interrupted before any traffic moved, for example by a crash. The
// approvals and the candidate can have changed since. If somebody deleted a Service meanwhile, it may have
// moved, so a break-glass still needs its review.
//
//guard:i7
func (t *traffic) cancel(sw *v1alpha1.SwitchStatus) {
	sw.CancelTime = t.microNow()
	sw.Message = "The switch was interrupted before any traffic moved. The operator checks everything again"
	if t.Refused != "" {
		sw.Message = clip("No traffic moved. The API server last refused this write: "+t.Refused, 1024)
	}
	t.note(true, NoticeSwitchCanceled, sw.Message)
	deleted := func(ref v1alpha1.ServiceRef) bool {
		svc := t.service(ref.Name)
		return svc == nil || svc.Owner != t.Release.Name
	}
	if !slices.ContainsFunc(sw.To.Services, deleted) {
		t.forgetReview(sw.Epoch)
	}
	t.fence()
}

// After quickTries canceled switches in a row, the operator waits for retryDelay before each new one.
const (
	quickTries = 3
	retryDelay = 10 * time.Second
)

// backsOff reports whether the next promotion has to wait, because the last ones were canceled. For
// example, another admission policy can refuse each of them.
//
//guard:i18
func (t *traffic) backsOff() bool {
	sw := t.current
	if sw == nil || sw.CancelTime == nil {
		return false
	}
	tries := sw.Epoch // each switch uses one epoch
	if t.active != nil {
		tries -= t.active.Epoch
	}
	return tries >= quickTries && !t.due(sw.CancelTime.Add(retryDelay))
}

// fence makes sure that no slow process can carry out the last switch after it was canceled.
func (t *traffic) fence() {
	sw := t.unfenced()
	if sw == nil {
		return
	}
	f := Fence{Epoch: sw.Epoch}
	for i := range t.Services {
		if svc := &t.Services[i]; t.behind(sw, svc) {
			f.Services = append(f.Services, svc.seen())
		}
	}
	if len(f.Services) > 0 {
		t.do(f)
	}
}

// unfenced returns the last switch if a slow process can still carry out an older one, or nil. This
// is possible after a canceled switch. It is also possible after the rollback of a half-finished
// promotion, because that does not write the Services that the promotion had not reached.
func (t *traffic) unfenced() *v1alpha1.SwitchStatus {
	sw := t.current
	if sw == nil || sw.CancelTime == nil && sw.Reason != v1alpha1.SwitchRollback {
		return nil
	}
	return sw
}

// fenced reports whether a canceled switch can no longer happen.
func (t *traffic) fenced() bool {
	sw := t.unfenced()
	if sw == nil {
		return true
	}
	for i := range t.Services {
		if t.behind(sw, &t.Services[i]) {
			return false
		}
	}
	return true
}

// behind reports whether a slow process can still carry out an older switch than this one in a
// Service. The Release owned the Service before that switch.
func (t *traffic) behind(sw *v1alpha1.SwitchStatus, svc *Service) bool {
	return svc.Owner == t.Release.Name && svc.Epoch < sw.Epoch
}

// lateSwitch reports whether a canceled switch still changed a Service. The operator has corrected
// the selector since, but the endpoints may not be updated yet.
func (t *traffic) lateSwitch() bool {
	sw := t.current
	return sw != nil && sw.CancelTime != nil && t.epoch > sw.Epoch && !t.due(sw.CancelTime.Add(unwatched))
}

// forwarding is how long nodes may send connections to removed endpoints. kube-proxy updates its
// rules at most once a second.
const forwarding = 3 * time.Second

// reachable reports whether a color can still get traffic. If so, its Pods must stay. This is the
// case while a Service selects it or has endpoints in it, and until the nodes follow.
//
//guard:i2
func (t *traffic) reachable(c v1alpha1.Color) bool { return t.InUse(c) || t.justLeft(c) }

// justLeft reports whether traffic left a color so recently that nodes may still send some.
//
//guard:i2
func (t *traffic) justLeft(c v1alpha1.Color) bool {
	sw := t.current
	return sw != nil && sw.SettleTime != nil && sw.From != nil && *sw.From == c && sw.To.Color != c && !t.due(sw.SettleTime.Add(forwarding))
}

// endpointsFollow reports whether all endpoints of the Services belong to the target of a switch
// or, during an overlap, to either color.
// It is false without any Service.
func (t *traffic) endpointsFollow(sw *v1alpha1.SwitchStatus) bool {
	followed := false
	for i := range t.Services {
		svc := &t.Services[i]
		if !t.moves(sw, svc) {
			continue
		}
		least := 1
		if svc.Unrouted {
			least = 0 // it selects nothing on purpose
		}
		endpoints := svc.Endpoints
		if svc.Both {
			endpoints = endpoints.without(sw.To.Color.Other())
		}
		if svc.ForeignEndpoints != "" || !endpoints.Only(sw.To.Color, least) {
			return false
		}
		followed = true
	}
	return followed
}

// land records that all Services select the target.
func (t *traffic) land(sw *v1alpha1.SwitchStatus) {
	sw.PatchTime = t.microNow()
	if since := t.PostponedSince; since.After(sw.StartTime.Time) { // a postponed decision has seen it before
		sw.PatchTime.Time = since.Truncate(time.Microsecond)
	}
	selected := string(sw.To.Color)
	if sw.OverlapSeconds > 0 {
		selected = fmt.Sprintf("both colors for %d seconds, and then %s", sw.OverlapSeconds, selected)
	}
	message := fmt.Sprintf("The Services select %s (%s, epoch %d, %s)", selected, short(sw.To.Digest), sw.Epoch, sw.Reason)
	if sw.Reason == v1alpha1.SwitchPromote {
		message += fmt.Sprintf(". %s approved revision %d", list(sw.To.Approvers), sw.To.Sequence)
	}
	t.note(sw.Reason != v1alpha1.SwitchPromote && sw.Reason != v1alpha1.SwitchEndOverlap, NoticeTrafficSwitched, clip(message, 1024))
	if sw.Reason == v1alpha1.SwitchRepair {
		t.note(true, NoticeSelectorRepaired, sw.Message)
	}
	t.landed = sw
	t.remember(sw)
	if sw.Reason.Promotes() {
		t.active = &v1alpha1.ActiveStatus{Content: sw.To}
	}
	t.settle(sw)
}

// remember adds a switch to the history. The end of an overlap belongs to its switch.
func (t *traffic) remember(sw *v1alpha1.SwitchStatus) {
	if sw.Reason == v1alpha1.SwitchEndOverlap {
		return
	}
	entry := v1alpha1.HistoryEntry{
		Epoch: sw.Epoch, Reason: sw.Reason, Color: sw.To.Color, Digest: sw.To.Digest,
		BreakGlass: sw.BreakGlass.DeepCopy(), AskedBy: sw.AskedBy, Time: t.now(),
	}
	if containers := t.Workload(sw.To.Color).Template.Spec.Containers; len(containers) > 0 {
		entry.Image = clip(containers[0].Image, 512)
	}
	if sw.Reason.Promotes() {
		entry.Approvers, entry.Authors, entry.Checks = sw.To.Approvers, sw.To.Authors, slices.Sorted(maps.Keys(sw.To.CheckHashes))
		entry.Rules = sw.Rules
	} else {
		entry.Message = clip(sw.Message, 256)
	}
	t.history = slices.Insert(t.history, 0, entry)
	t.history = t.history[:min(len(t.history), historyLimit)]
}

// settle records that the endpoints follow the selectors.
func (t *traffic) settle(sw *v1alpha1.SwitchStatus) {
	if t.endpointsFollow(sw) {
		sw.SettleTime = t.microNow()
		if sw.OverlapSeconds == 0 {
			t.note(false, NoticeTrafficSettled, fmt.Sprintf("All endpoints belong to %s (epoch %d)", sw.To.Color, sw.Epoch))
		}
	}
}

// repairTimeout is how long one repair tries to create a deleted Service. Then it counts as one of
// the repairs that somebody undid.
const repairTimeout = 5 * time.Second

// endRepair ends a repair whose Services cannot all be created, once the others have
// arrived and some time has passed. So somebody who keeps deleting a Service is counted
// like somebody who keeps changing a selector.
//
//guard:i12
func (t *traffic) endRepair(sw *v1alpha1.SwitchStatus, arrived bool) {
	if arrived && t.due(sw.StartTime.Add(repairTimeout)) {
		t.remember(sw)
		t.landed = sw
		sw.PatchTime, sw.SettleTime = t.microNow(), t.microNow()
	}
}
