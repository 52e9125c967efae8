// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// recordBreakGlass records who used break-glass, and that another user has to review it.
//
//guard:i1
func (t *State) recordBreakGlass(sw *v1alpha1.SwitchStatus, g *approval.BreakGlassRequest) {
	sw.To.BreakGlassID = g.ID
	sw.BreakGlass = &v1alpha1.BreakGlassUse{ID: g.ID, By: g.User, Ticket: text.Clip(g.Ticket, 64), Reason: text.Clip(g.Reason, 512)}
	sw.Message = text.Clip(fmt.Sprintf("Break-glass by %s (%q): %q", g.User, g.Ticket, g.Reason), 1024)
	pending := t.pendingReview(sw.To.Digest, sw.To.Authors, g)
	if i := t.pendingIndex(g.ID); i >= 0 {
		t.PendingReviews[i].Authors = pending.Authors
	} else {
		t.PendingReviews = append(t.PendingReviews, pending)
	}
	t.out.RecordWarningEvent(effect.EventBreakGlassUsed, fmt.Sprintf("%s promotes %s with break-glass (%q: %q). Another approver has to review this: %s",
		g.User, text.Short(sw.To.Digest), g.Ticket, g.Reason, t.in.ReviewCommand(g.ID)))
}

func (t *State) pendingReview(digest string, authors []string, g *approval.BreakGlassRequest) v1alpha1.PendingReview {
	return v1alpha1.PendingReview{
		ID: g.ID, Digest: digest, By: g.User, Ticket: text.Clip(g.Ticket, 64), Reason: text.Clip(g.Reason, 512),
		Authors: authorsNow(t.in, digest, authors), DueTime: *world.WholeSeconds(t.in.Now.Add(approval.ReviewWithin(t.in.Policies))),
	}
}

// pendingIndex returns the position of a use among the pending reviews, or -1.
func (t *State) pendingIndex(id string) int {
	return slices.IndexFunc(t.PendingReviews, func(r v1alpha1.PendingReview) bool { return r.ID == id })
}

// authorsNow adds the contributors of the candidate, if it has the digest. It also reads the attestations of this
// decision, because one can arrive after the break-glass, and together with a review.
//
//guard:i6
func authorsNow(w *world.World, digest string, authors []string) []string {
	st := &w.Release.Status
	c := st.Candidate
	switch {
	case c == nil || c.Digest != digest:
		return slices.Clone(authors)
	case c.RevisionHash != w.RevisionHash: // the spec has other images now
		return withContributors(authors, c.Contributors)
	}
	return withContributors(authors, w.TraceProvenance(c, st.Active).Contributors(c.Contributors))
}

func withContributors(authors []string, contributors []v1alpha1.Contributor) []string {
	authors = slices.Clone(authors)
	for _, c := range contributors {
		if !slices.Contains(authors, c.Account) {
			authors = append(authors, c.Account)
		}
	}
	return authors
}

// RequireReviewOfStart requires a review if break-glass starts code of the candidate in one of these actions. The review
// is required even if somebody aborts the candidate before the switch.
//
//guard:i21
func RequireReviewOfStart(t State, c *v1alpha1.CandidateStatus, actions []effect.Action) State {
	start := effect.FindVerifyGate(actions)
	if start == nil || start.BreakGlass == nil {
		return t
	}
	pending := t.pendingReview(c.Digest, withContributors(c.Authors, c.Contributors), start.BreakGlass)
	if ReviewOf(t.in, pending) != nil {
		return t
	}
	t.PendingReviews, pending.Started = slices.Clone(t.PendingReviews), true
	if i := t.pendingIndex(pending.ID); i >= 0 {
		t.PendingReviews[i].Started = true
		return t
	}
	t.PendingReviews = append(t.PendingReviews, pending)
	t.out.RecordWarningEvent(effect.EventBreakGlassUsed, fmt.Sprintf("%s starts %s with break-glass (%q: %q). Another approver has to review this: %s",
		pending.By, text.Short(c.Digest), pending.Ticket, pending.Reason, t.in.ReviewCommand(pending.ID)))
	return t
}

// forgetReview removes the review of a canceled switch, unless its use of break-glass has started code, or may have moved traffic.
//
//guard:i21
func (t *State) forgetReview(use *v1alpha1.BreakGlassUse, mayHaveMoved bool) {
	switch i := t.pendingIndex(use.ID); {
	case i < 0:
	case mayHaveMoved:
		t.PendingReviews[i].Started = true
	case !t.PendingReviews[i].Started:
		t.PendingReviews = append([]v1alpha1.PendingReview(nil), slices.Delete(t.PendingReviews, i, i+1)...) // nil if it was the last one
	}
}

// review removes reviewed uses of break-glass from the status, and reports overdue reviews.
func (t *State) review() {
	var left []v1alpha1.PendingReview
	for _, pending := range t.PendingReviews {
		pending.Authors = authorsNow(t.in, pending.Digest, pending.Authors)
		if review := ReviewOf(t.in, pending); review != nil {
			t.reviewed(pending, review.User)
			continue
		}
		if t.out.WakeBy(pending.DueTime.Time); !pending.Overdue && t.in.HasPassed(pending.DueTime.Time) {
			pending.Overdue = true
			t.out.RecordWarningEvent(effect.EventReviewOverdue, fmt.Sprintf("The review of the break-glass by %s (%q) is overdue. To review it: %s",
				pending.By, pending.Ticket, t.in.ReviewCommand(pending.ID)))
		}
		left = append(left, pending)
	}
	t.PendingReviews = left
}

// ReviewOf returns the review of a use of break-glass by an eligible person, or nil.
//
//guard:i1
func ReviewOf(w *world.World, pending v1alpha1.PendingReview) *approval.BreakGlassReview {
	for _, r := range w.BreakGlassReviews {
		if r.Invalid != "" || r.ID == "" || r.ID != pending.ID {
			continue
		}
		subject := approval.Subject{Authors: authorsNow(w, pending.Digest, pending.Authors), People: w.People}
		if ok, _ := approval.MayReview(w.Policies, subject, pending.By, r.User, r.Groups, r.Permitted...); ok {
			return &r
		}
	}
	return nil
}

// reviewed records a review in the switch and in the history.
func (t *State) reviewed(pending v1alpha1.PendingReview, by string) {
	record := func(g *v1alpha1.BreakGlassUse) {
		if g != nil && g.ID == pending.ID {
			g.ReviewedBy, g.ReviewTime = by, t.in.TimestampPtr()
		}
	}
	for i := range t.History {
		record(t.History[i].BreakGlass)
	}
	if t.Switch != nil {
		record(t.Switch.BreakGlass)
	}
	t.out.RecordEvent(effect.EventBreakGlassReviewed, fmt.Sprintf("%s reviewed the break-glass by %s (%q)", by, pending.By, pending.Ticket))
}
