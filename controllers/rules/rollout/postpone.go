// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// The status is late by at most startWait while a candidate starts, and by at most switchWait after a promotion.
const (
	startWait  = 5 * time.Second
	switchWait = 2 * time.Second
)

// Postpone skips a write of the status that only records progress, because that is the operator's most expensive
// request. It then returns the decision with the recorded status and without notices. A revision that starts quickly
// needs three writes: at the gate, before the switch, and after it.
//
// After a crash, the next decision finds the same facts, with later times.
//
//guard:i9
func Postpone(w *world.World, d effect.Decision) (later effect.Decision, postponed bool) {
	was := w.Release.Status
	later = effect.Decision{Status: was, Checks: d.Checks, WakeAt: d.WakeAt}
	var until time.Time
	switch {
	case w.IsDeleting(), d.ApplyRequestsRollback, stalled(was), stalled(d.Status):
	case slices.ContainsFunc(d.Events, func(n effect.Event) bool { return n.Warning }):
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

// onlyLands reports whether the Services of a promotion have moved, and the observation is about to begin. The write
// then waits for the endpoints and the first results of the checks.
//
//guard:i9
func onlyLands(was v1alpha1.ReleaseStatus, d effect.Decision) bool {
	sw, active := d.Status.Switch, d.Status.Active
	return was.Switch.IsPatchingServices() && sw.Epoch == was.Switch.Epoch && sw.Reason.Promotes() && sw.PatchTime != nil && sw.OverlapSeconds == 0 &&
		active.ObservedTime == nil && active.UnreadyTime == nil && len(d.Actions) == 0
}

// onlyStarts reports whether a decision only prepares or tests a candidate on which nobody can vote yet.
//
//guard:i9
func onlyStarts(was v1alpha1.ReleaseStatus, d effect.Decision) bool {
	next := d.Status
	starts := next.Candidate != nil && (next.Phase == v1alpha1.PhasePreparing || next.Phase == v1alpha1.PhaseTesting)
	outage := next.Active != nil && meta.IsStatusConditionFalse(next.Conditions, v1alpha1.ConditionAvailable)
	return starts && !outage && !slices.ContainsFunc(d.Actions, needsRecord) && foundAgain(was, next) && onlyCandidateDiffers(was, next)
}

// foundAgain reports whether the next decision finds the same candidate without a new status.
//
//guard:i9
func foundAgain(was, next v1alpha1.ReleaseStatus) bool {
	c, recorded := next.Candidate, was.Candidate
	if slices.ContainsFunc(next.Checks, func(check v1alpha1.CheckStatus) bool { return check.Job != nil }) {
		return false
	}
	if recorded != nil {
		return recorded.Digest == "" && equality.Semantic.DeepEqual(withoutProgress(*recorded), withoutProgress(*c))
	}
	// Only the status remembers the images of tags, and since when a candidate waits for more changes.
	return len(c.Images) == 0 && !candidate.MayBePartOfApply(c, next.Active)
}

// onlyCandidateDiffers ignores the fields that each decision computes again.
//
//guard:i9
func onlyCandidateDiffers(was, next v1alpha1.ReleaseStatus) bool {
	same := next
	same.OperatorVersion = was.OperatorVersion
	same.Conditions, same.Phase, same.WaitingFor, same.URL, same.ObservedGeneration = was.Conditions, was.Phase, was.WaitingFor, was.URL, was.ObservedGeneration
	same.WorkloadObservedGeneration, same.WaitingReason = was.WorkloadObservedGeneration, was.WaitingReason
	same.Candidate, same.RevisionNumber, same.Checks = was.Candidate, was.RevisionNumber, was.Checks
	same.Votes, same.Approvals = was.Votes, was.Approvals
	return equality.Semantic.DeepEqual(was, same) && !equality.Semantic.DeepEqual(was, next)
}

// withoutProgress removes what each decision can find out again.
func withoutProgress(c v1alpha1.CandidateStatus) v1alpha1.CandidateStatus {
	c.Digest, c.TemplateHash, c.ObservedGeneration = "", "", 0
	c.Provenance = nil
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
	case effect.AddFinalizer, effect.PauseSource, effect.TakeOwnership, effect.CopyConfig, effect.StoreRevision, effect.RoutePreview:
		return false
	}
	return true
}
