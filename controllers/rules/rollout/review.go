// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

func (s *World) reviewCommand(digest string) string {
	return s.annotate(v1alpha1.ReviewPrefix + "YOUR-NAME=" + digest)
}

// recordBreakGlass records who used break-glass, and that another user has to review it.
//
//guard:i1
func (t *traffic) recordBreakGlass(sw *v1alpha1.SwitchStatus, g *approval.BreakGlassRequest) {
	sw.BreakGlass = &v1alpha1.BreakGlassUse{By: g.User, Ticket: clip(g.Ticket, 64), Reason: clip(g.Reason, 512)}
	sw.Message = clip(fmt.Sprintf("Break-glass by %s (%q): %q", g.User, g.Ticket, g.Reason), 1024)
	due := t.Now.Add(approval.ReviewWithin(t.Policies))
	t.reviews = append(t.reviews, v1alpha1.PendingReview{
		Epoch: sw.Epoch, Digest: sw.To.Digest, By: g.User, Ticket: sw.BreakGlass.Ticket, Reason: sw.BreakGlass.Reason,
		Authors: slices.Clone(sw.To.Authors), DueTime: *wholeSeconds(due),
	})
	t.note(true, NoticeBreakGlassUsed, fmt.Sprintf("%s promotes %s with break-glass (%q: %q). Another approver has to review this: %s",
		g.User, short(sw.To.Digest), g.Ticket, g.Reason, t.reviewCommand(sw.To.Digest)))
}

// forgetReview removes the review of a switch that was canceled before traffic moved.
func (t *traffic) forgetReview(epoch int64) {
	t.reviews = slices.DeleteFunc(t.reviews, func(r v1alpha1.PendingReview) bool { return r.Epoch == epoch })
	if len(t.reviews) == 0 {
		t.reviews = nil
	}
}

func (t *traffic) renumberReview(was, now int64) {
	for i := range t.reviews {
		if t.reviews[i].Epoch == was {
			t.reviews[i].Epoch = now
		}
	}
}

// review removes reviewed uses of break-glass from the status, and reports overdue reviews.
func (t *traffic) review() {
	var left []v1alpha1.PendingReview
	for _, pending := range t.reviews {
		if by := t.reviewer(pending); by != "" {
			t.reviewed(pending, by)
			continue
		}
		if !pending.Overdue && t.due(pending.DueTime.Time) {
			pending.Overdue = true
			t.note(true, NoticeReviewOverdue, fmt.Sprintf("The review of the break-glass by %s (%q) is overdue. To review it: %s",
				pending.By, pending.Ticket, t.reviewCommand(pending.Digest)))
		}
		left = append(left, pending)
	}
	t.reviews = left
}

// reviewer is an eligible person who reviewed a use of break-glass, or empty.
//
//guard:i1
func (s *World) reviewer(pending v1alpha1.PendingReview) string {
	for _, r := range s.Reviews {
		if r.Invalid != "" || r.Digest == "" || r.Digest != pending.Digest {
			continue
		}
		if ok, _ := approval.MayReview(s.Policies, approval.Subject{Authors: pending.Authors, People: s.People}, pending.By, r.User, r.Groups, r.Permitted...); ok {
			return r.User
		}
	}
	return ""
}

// reviewed records a review in the switch and in the history.
func (t *traffic) reviewed(pending v1alpha1.PendingReview, by string) {
	record := func(epoch int64, g *v1alpha1.BreakGlassUse) {
		if g != nil && epoch == pending.Epoch {
			g.ReviewedBy, g.ReviewTime = by, t.nowPtr()
		}
	}
	for i := range t.history {
		record(t.history[i].Epoch, t.history[i].BreakGlass)
	}
	if t.current != nil {
		record(t.current.Epoch, t.current.BreakGlass)
	}
	t.note(false, NoticeBreakGlassReviewed, fmt.Sprintf("%s reviewed the break-glass by %s (%q)", by, pending.By, pending.Ticket))
}
