// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
)

// The status is late by at most startWait while a candidate starts, and by at most switchWait after a promotion.
const (
	startWait  = 5 * time.Second
	switchWait = 2 * time.Second
)

// Postpone saves a write of the status, which is the operator's most expensive request. If a decision only records
// progress that the next one includes, Postpone returns it with the recorded status and without notices. A revision
// that starts quickly then needs three writes: at the gate, before the switch, and after it.
//
// The operator remembers nothing of a postponed decision but its time, so a crash loses nothing.
//
//guard:i9
func Postpone(w *world.World, d effect.Decision) (later effect.Decision, postponed bool) {
	was := w.Release.Status
	later = effect.Decision{Status: was, Checks: d.Checks, WakeAt: d.WakeAt}
	var until time.Time
	switch {
	case stalled(was), stalled(d.Status):
	case slices.ContainsFunc(d.Notices, func(n effect.Notice) bool { return n.Warning }):
	case onlyLands(was, d):
		until = was.Switch.StartTime.Add(switchWait)
	case onlyStarts(was, d):
		until, later.Actions = cmp.Or(w.PostponedSince, w.Now).Add(startWait), d.Actions
	}
	if !w.Now.Before(until) || until.Sub(w.Now) > startWait { // the clock of another leader can be ahead
		return d, false
	}
	later.WakeBy(until)
	return later, true
}

func stalled(st v1alpha1.ReleaseStatus) bool {
	return meta.IsStatusConditionTrue(st.Conditions, v1alpha1.ConditionStalled)
}

// onlyLands reports whether the Services of a promotion have moved, and the observation is about to begin. It waits for
// the endpoints, and for the first results of the checks.
//
//guard:i9
func onlyLands(was v1alpha1.ReleaseStatus, d effect.Decision) bool {
	sw, active := d.Status.Switch, d.Status.Active
	return was.Switch.Moving() && sw.Epoch == was.Switch.Epoch && sw.Reason.Promotes() && sw.PatchTime != nil && sw.OverlapSeconds == 0 &&
		active.ObservedTime == nil && active.UnreadyTime == nil &&
		!slices.ContainsFunc(d.Actions, func(a effect.Action) bool { _, records := a.(effect.CreateRecord); return !records })
}

// onlyStarts reports whether a decision only prepares or tests a candidate on which nobody can vote yet. The next
// decision finds the same candidate without a record, and none of these actions changes a color that has traffic.
//
//guard:i9
func onlyStarts(was v1alpha1.ReleaseStatus, d effect.Decision) bool {
	now := d.Status
	if now.Phase != v1alpha1.PhasePreparing && now.Phase != v1alpha1.PhaseTesting || now.Candidate == nil ||
		slices.ContainsFunc(d.Actions, needsRecord) || slices.ContainsFunc(now.Checks, func(c v1alpha1.CheckStatus) bool { return c.Job != nil }) ||
		meta.IsStatusConditionFalse(now.Conditions, v1alpha1.ConditionAvailable) && now.Active != nil {
		return false
	}
	switch c, had := now.Candidate, was.Candidate; {
	case had != nil && (had.Digest != "" || !equality.Semantic.DeepEqual(withoutProgress(*had), withoutProgress(*c))):
		return false
	case had == nil && (len(c.Images) > 0 || now.Active != nil && now.Active.OfSpec(c.SpecHash)):
		return false // only the status remembers the images, and since when a candidate waits for more changes
	}
	now.Conditions, now.Phase, now.WaitingFor, now.URL, now.ObservedGeneration = was.Conditions, was.Phase, was.WaitingFor, was.URL, was.ObservedGeneration
	now.Candidate, now.RevisionNumber, now.Checks = was.Candidate, was.RevisionNumber, was.Checks
	now.Votes, now.Approvals, now.Budgets = was.Votes, was.Approvals, was.Budgets
	return equality.Semantic.DeepEqual(was, now) && !equality.Semantic.DeepEqual(was, d.Status)
}

// withoutProgress removes what each decision can find out again.
func withoutProgress(c v1alpha1.CandidateStatus) v1alpha1.CandidateStatus {
	c.Digest, c.TemplateHash, c.Policies, c.ObservedGeneration = "", "", "", 0
	c.Size, c.ProgressTime, c.ReadyTime, c.TestedReplicas = "", nil, nil, 0
	return c
}

// needsRecord reports whether the status has to be written before an action.
//
//guard:i9
func needsRecord(action effect.Action) bool {
	switch a := action.(type) {
	case effect.ApplyDeployment:
		return a.RevisionNumber == 0
	case effect.AddFinalizer, effect.TakeOwnership, effect.CreateService, effect.CopyConfig, effect.ApplyBudget, effect.RoutePreview:
		return false
	}
	return true
}
