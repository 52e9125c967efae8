// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/diff"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/stagetest/kstatustest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// exhaustive disables sampling. The scheduled workflow sets the variable.
var exhaustive = sync.OnceValue(func() bool { return os.Getenv("COUNTERSIGN_EXHAUSTIVE") == "1" })

// samplingInterval is prime, so that the samples do not always hit the same step of a loop.
const samplingInterval = 17

// examine checks the invariants of a decision. The checks that call Decide again are expensive, so they run on a sample.
func (w *model) examine(s world.World, d effect.Decision) {
	w.t.Helper()
	w.decisions++
	if exhaustive() || w.isSampled() {
		if again := rollout.Decide(s); !reflect.DeepEqual(again, d) {
			w.t.Errorf("decided again, it is another decision: %+v, before %+v", again, d)
		}
		w.ignoresDerived(s, d)
		w.keepsArguments(s)
	}
	if problem := schemaProblem(d.Status); problem != "" { // Not sampled: the scenarios with oversized input rely on it.
		w.t.Errorf("the status is not valid: %s", problem)
	}
	if isReturning := s.Restore != nil && w.left.Digest != "" && d.Status.Phase == ""; !isReturning { // It has no status yet.
		lint(w.t, d)
	}
}

// isSampled selects the same decisions in every run. Most scenarios share their setup, so the test name shifts the sample.
func (w *model) isSampled() bool {
	offset := crc32.ChecksumIEEE([]byte(w.t.Name()))
	return (offset+w.decisions)%samplingInterval == 0
}

// ignoresDerived fills the derived fields with garbage, which must not affect the decision.
func (w *model) ignoresDerived(s world.World, d effect.Decision) {
	w.t.Helper()
	st := s.Release.Status.DeepCopy()
	st.Phase, st.WaitingFor, st.Approvals, st.Replicas, st.Selector = v1alpha2.PhaseFailed, "x", "9/9", 99, "x=y"
	st.ObservedGeneration = 12345
	st.Conditions = []metav1.Condition{
		{Type: v1alpha2.ConditionApproved, Status: metav1.ConditionTrue, Reason: v1alpha2.ReasonQuorumMet},
		{Type: v1alpha2.ConditionStalled, Status: metav1.ConditionTrue, Reason: v1alpha2.ReasonDrifted},
	}
	st.Votes = []v1alpha2.VoteStatus{{Key: "mallory", User: "mallory", Decision: "approve", Counted: true, Message: "it is not"}}
	for _, vote := range s.Release.Status.Votes {
		if vote.Rejects { // This internal field is not derived: only it shows that a missing rejection was withdrawn.
			st.Votes = append(st.Votes, v1alpha2.VoteStatus{Key: vote.Key, User: vote.User, Rejects: true, Message: "garbage"})
		}
	}
	s.Release.Status = *st
	g := rollout.Decide(s)
	if !reflect.DeepEqual(g.Actions, d.Actions) || !reflect.DeepEqual(g.Checks, d.Checks) || !g.WakeAt.Equal(d.WakeAt) || !reflect.DeepEqual(facts(g.Status), facts(d.Status)) {
		w.t.Errorf("the decision depends on derived fields: actions %v, without them %v; wakes at %s, without them %s; status: %s",
			g.Actions, d.Actions, g.WakeAt, d.WakeAt, diff.Diff(facts(d.Status), facts(g.Status)))
	}
}

// facts returns the status without its derived fields.
func facts(st v1alpha2.ReleaseStatus) v1alpha2.ReleaseStatus {
	st.Phase, st.WaitingFor, st.Approvals, st.Replicas, st.Selector = "", "", "", 0, ""
	st.Conditions, st.Votes, st.ObservedGeneration = nil, nil, 0
	return st
}

// quiet checks an idle world. Until the requested wake-up time,
// time alone must cause no action and change no message.
func (w *model) quiet() {
	w.t.Helper()
	end := w.last.WakeAt
	if end.IsZero() {
		end = w.now.Add(1000 * time.Hour)
	}
	if !end.After(w.now) {
		w.t.Fatalf("it asks to be woken at %s, which is not after %s", end, w.now)
	}
	s := w.observe()
	for _, at := range []time.Duration{end.Sub(w.now) / 2, end.Sub(w.now) - 1} {
		later := s
		later.Now = w.now.Add(at)
		d := rollout.Decide(later)
		if len(d.Actions) > 0 || len(d.Events) > 0 || !reflect.DeepEqual(d.Status, s.Release.Status) {
			w.t.Errorf("I13: %s later, before it is woken: actions %v, notices %v, %s", at, d.Actions, d.Events, difference(s.Release.Status, d.Status))
		}
	}
}

// difference is the first line in which two values differ.
func difference(a, b any) string {
	lines := func(v any) []string {
		raw, err := json.MarshalIndent(v, "", " ")
		if err != nil {
			return []string{err.Error()}
		}
		return strings.Split(string(raw), "\n")
	}
	x, y := lines(a), lines(b)
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("before %s, then %s", x[i], y[i])
		}
	}
	return fmt.Sprintf("before %d lines, then %d", len(x), len(y))
}

// permitted checks an action against the invariants before it is applied.
func (w *model) permitted(s world.World, d effect.Decision, a effect.Action) {
	w.t.Helper()
	idle := func(c v1alpha2.Color) {
		counted := s
		if m, ok := a.(effect.ApplyDeployment); ok && m.Digest != "" && s.Release.Status.Active != nil {
			// An earlier revision, which must not wait for Services of a spec that nobody has approved.
			counted.Services = slices.DeleteFunc(slices.Clone(s.Services), func(svc world.Service) bool { return !s.Release.Status.Active.Routes(svc.Name) })
		}
		if counted.ColorIsInUse(c) {
			w.t.Errorf("I2: %s, and %s is in use", spell(a), c)
		}
		// Deleting a Release gives up the rollback target.
		if st := d.Status; s.Release.DeletionTimestamp == nil && st.Previous != nil && st.Previous.Color == c && st.Active != nil && st.Active.CompletionTime == nil {
			w.t.Errorf("I3: %s, but %s is the rollback target", spell(a), c)
		}
	}
	switch a := a.(type) {
	case effect.ApplyDeployment:
		active := d.Status.Active
		repairsActive := active != nil && a.Slot.Color == active.Color && a.Digest == active.Digest && !a.EndOld
		if s.Instance(a.Slot).Exists && !repairsActive {
			idle(a.Slot.Color)
		}
	case effect.Scale:
		stopsFailedWorkload := d.Status.Active != nil && d.Status.Active.Stopped != nil && !s.Instance(a.Slot).HasServingPod()
		if a.Replicas == 0 && !s.WantsNoPods(a.Slot.Workload) && !stopsFailedWorkload {
			idle(a.Slot.Color)
		}
	case effect.Restart:
		st := d.Status
		isActive := st.Active != nil && (a.Slot.IsInPlace() || a.Slot.Color == st.Active.Color)
		if !isActive || !st.Active.Restart.InProgress() || st.Active.Restart.Mark != a.Mark {
			w.t.Errorf("I9: %s, but the status records %+v", spell(a), st.Active)
		}
		if sw := st.Switch; sw.SettleTime == nil && sw.CancelTime == nil {
			w.t.Errorf("I2: %s while traffic moves: %+v", spell(a), sw)
		}
	case effect.Delete:
		slot := slotOf(a.Ref)
		active := d.Status.Active
		isStrayOfActiveColor := active != nil && slot.Color == active.Color && !s.HasSlot(&active.RevisionStatus, slot)
		switch {
		case isStrayOfActiveColor:
			w.wantsUnreached(slot)
		case slot.Color != "":
			idle(slot.Color)
		}
		w.mayDrop(s, d, a)
	case effect.TerminatePod:
		if !w.isLeftover(a.Name) {
			w.t.Errorf("I25: the operator terminates Pod %s, which its Deployment wants", a.Name)
		}
	case effect.ShiftTraffic:
		w.mayShift(s, d, a)
	}
}

// mayShift checks I1 and I9. Traffic moves only by a recorded switch, which
// begins with a quorum or goes to a revision that was promoted before.
func (w *model) mayShift(s world.World, d effect.Decision, a effect.ShiftTraffic) {
	w.t.Helper()
	sw := d.Status.Switch
	if sw == nil || sw.Epoch != a.Epoch || sw.To.Color != a.To || sw.CancelTime != nil {
		w.t.Errorf("I9: %s, and the record is %+v", spell(a), sw)
		return
	}
	had := s.Release.Status.Switch
	begins := had == nil || had.To.Digest != sw.To.Digest || !had.StartTime.Equal(&sw.StartTime) || had.Reason != sw.Reason
	returns := sw.Reason == v1alpha2.SwitchRestore && w.promoted[w.left.Digest] && sw.To.TemplateHash == w.left.TemplateHash
	if returns {
		w.promoted[sw.To.Digest] = true
		w.offered[sw.To.Digest] = w.offered[w.left.Digest]
	}
	if begins && !sw.Reason.Promotes() && !w.promoted[sw.To.Digest] && !w.isCopy(sw) {
		w.t.Errorf("I1: %s goes to %s, which was never promoted", spell(a), sw.To.Digest)
	}
	if !begins || !sw.Reason.Promotes() {
		return
	}
	w.mayPromote(s, d, a)
	environment := s.NewestEnvironment(a.To)
	if sw.To.TemplateHash != environment.TemplateHash() || len(s.SpecProblems) > 0 {
		w.t.Errorf("I1: %s is a promotion of %+v to a color with the hash %s", spell(a), sw.To, environment.TemplateHash())
	}
	for _, m := range environment {
		if m.Available < max(1, *s.Spec.Workload(m.Slot.Workload).Replicas) {
			w.t.Errorf("I1: %s is a promotion to a color with %+v", spell(a), m)
		}
	}
}

// wantsUnreached checks that no Service selects the Pods of a slot.
func (w *model) wantsUnreached(slot v1alpha2.Slot) {
	w.t.Helper()
	for name, svc := range w.services {
		if !svc.preview && w.reaches(svc, slot) {
			w.t.Errorf("I2: Service %s selects the Pods of %s", name, slot.ObjectName())
		}
	}
}

// mayPromote checks I1. A promotion needs a quorum and no pending review, or
// a break-glass request for this revision from a person on call who is not an author.
func (w *model) mayPromote(s world.World, d effect.Decision, a effect.ShiftTraffic) {
	w.t.Helper()
	c, sw := d.Status.Candidate, d.Status.Switch
	verdict := approval.Evaluate(s.Policies, approval.Subject{
		Digest: c.Digest, Authors: slices.Concat(s.Authors.Names, c.Authors), AuthorsKnown: s.Authors.Known,
		UnknownAuthors: unknownAuthor(s), PreconditionsMetUntil: expiryOfEachYes(s, c.Digest), Urgency: urgencyOfSwitch(s, sw),
	}, s.Votes, s.Now)
	if a.Policies == nil {
		w.t.Errorf("I1: %s does not say by which policies", spell(a))
	}
	until := verdict.ValidUntil
	if back := d.Status.RolledBack; sw.Reason == v1alpha2.SwitchReinstate {
		if !w.promoted[sw.To.Digest] || sw.To.TemplateHash != back.TemplateHash || len(verdict.Vetoes) > 0 || !s.SelfTest.Passed || !a.ValidUntil.Equal(back.Time.Add(24*time.Hour)) {
			w.t.Errorf("I1: %s undoes the rollback of %+v, and the votes come to %+v", spell(a), back, verdict)
		}
		return
	}
	if sw.Reason == v1alpha2.SwitchBreakGlass {
		i := slices.IndexFunc(s.BreakGlassRequests, func(g approval.BreakGlassRequest) bool {
			return g.Digest == c.Digest && g.User == sw.BreakGlass.By && approval.BreakGlassExpiry(s.Policies, g).After(s.Now)
		})
		until = approval.BreakGlassExpiry(s.Policies, s.BreakGlassRequests[max(i, 0)])
	}
	if !a.ValidUntil.Equal(until) {
		w.t.Errorf("I1: %s (%s) may be carried out until %s, which should be %s; the votes come to %+v, the break-glass requests are %+v", spell(a), sw.Reason, a.ValidUntil, until, verdict, s.BreakGlassRequests)
	}
	if sw.Reason == v1alpha2.SwitchPromote {
		if verdict.Outcome != approval.Approved || len(d.Status.BreakGlassReviews) > 0 {
			w.t.Errorf("I1: %s is a promotion, with %+v to be reviewed, and the votes come to %+v", spell(a), d.Status.BreakGlassReviews, verdict)
		}
		return
	}
	last := len(d.Status.BreakGlassReviews) - 1
	stands := slices.ContainsFunc(s.BreakGlassRequests, func(g approval.BreakGlassRequest) bool {
		return g.Invalid == "" && g.Digest == c.Digest && g.User == sw.BreakGlass.By && slices.Contains(g.Groups, "sre") &&
			!slices.Contains(s.Authors.Names, g.User) && !g.At.After(s.Now.Add(time.Minute)) && g.At.Add(time.Hour).After(s.Now)
	})
	allowed := len(s.Policies) > 0 && !slices.ContainsFunc(s.Policies, func(p approval.Policy) bool { return p.BreakGlass == nil })
	if !stands || !allowed || len(verdict.Vetoes) > 0 || last < 0 || d.Status.BreakGlassReviews[last].Digest != sw.To.Digest || d.Status.BreakGlassReviews[last].By != sw.BreakGlass.By {
		w.t.Errorf("I1: %s is by break-glass %+v, to be reviewed are %+v, and the votes come to %+v", spell(a), sw.BreakGlass, d.Status.BreakGlassReviews, verdict)
	}
}

// urgencyOfSwitch says whether the veto of a rule without canVeto yields to a switch.
func urgencyOfSwitch(s world.World, sw *v1alpha2.SwitchStatus) approval.Urgency {
	active := s.Release.Status.Active
	keepsConfigMap := func(a, b v1alpha2.ConfigSnapshot) bool { return a.Kind == v1alpha2.Secret || a == b }
	switch {
	case sw.Reason == v1alpha2.SwitchBreakGlass:
		return approval.UrgentBreakGlass
	case sw.Reason == v1alpha2.SwitchReinstate:
		return approval.UrgentToReinstate
	case active != nil && active.SpecHash == sw.To.SpecHash && slices.EqualFunc(active.Config, sw.To.Config, keepsConfigMap):
		return approval.UrgentSecrets
	}
	return approval.NotUrgent
}

// ticking matches text that would change a message while nothing happens.
var ticking = regexp.MustCompile(`\d{4}-\d\d-\d\d|\b\d\d:\d\d\b|\b\d+(\.\d+)?(ns|µs|ms|s|m|h)\b| ago\b|remaining|elapsed|uid-1|0x[0-9a-f]+|%!`)

// lint checks the rules that people and tools rely on in every message.
func lint(t tester, d effect.Decision) {
	t.Helper()
	texts := map[string]string{}
	for _, c := range d.Status.Conditions {
		texts["condition "+c.Type] = c.Message
		coverage.condition(c)
	}
	for _, problem := range kstatustest.Problems(&d.Status) {
		t.Errorf("kstatus: %s", problem)
	}
	for _, n := range d.Events {
		texts["notice "+n.Reason] = n.Message
	}
	for i, warning := range d.Status.Warnings {
		texts[fmt.Sprint("warning ", i)] = warning
	}
	for _, v := range d.Status.Votes {
		texts["vote "+v.Key] = v.Message
	}
	for where, text := range texts {
		if text == "" || len(text) > 1024 || !utf8.ValidString(text) || strings.ContainsAny(text, "\n\t") || strings.HasSuffix(text, ".") || isTicking(text) {
			t.Errorf("%s is not a stable sentence: %q", where, text)
		}
	}
	if d.Status.WaitingFor == "" && d.Status.Phase != v1alpha2.PhaseStable {
		t.Errorf("in phase %s, the status does not say what the Release waits for", d.Status.Phase)
	}
}
