// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// emergencies records break-glass requests and their reviews, from the requests that users sent.
type emergencies struct {
	// breakGlassRequests are the current break-glass requests by slot.
	breakGlassRequests map[string]ballot
	// reviews are the current reviews by slot. They have the ID of a use instead of a digest.
	reviews map[string]ballot
	// owed are the break-glass promotions that still need a review, by the ID of their use.
	owed map[string]*commitment
	// uses also has those that are reviewed.
	uses map[string]*commitment
}

func newEmergencies() emergencies {
	return emergencies{breakGlassRequests: map[string]ballot{}, reviews: map[string]ballot{}, owed: map[string]*commitment{}, uses: map[string]*commitment{}}
}

// spoke records break-glass requests and reviews.
func (o *oracle) spoke(actor string, before, after *v1alpha2.Release) {
	for prefix, books := range map[string]map[string]ballot{v1alpha2.BreakGlassPrefix: o.breakGlassRequests, v1alpha2.ReviewPrefix: o.reviews} {
		was, now := saidIn(before, prefix), saidIn(after, prefix)
		for suffix := range was {
			if _, still := now[suffix]; !still {
				o.owns(actor, books, suffix)
				delete(books, suffix)
			}
		}
		for suffix, value := range now {
			if was[suffix] != value {
				o.owns(actor, books, suffix)
				delete(books, suffix)
				if actor != intruder {
					digest, _, _ := strings.Cut(value, ";")
					books[suffix] = ballot{user: actor, digest: digest, at: o.sim.clock}
				}
			}
		}
	}
}

func (o *oracle) owns(actor string, books map[string]ballot, suffix string) {
	if had, known := books[suffix]; known && had.user != actor && actor != intruder {
		o.sim.violate("I6", "%s changed the annotation of %s under the key %s", actor, had.user, suffix)
	}
}

func saidIn(rel *v1alpha2.Release, prefix string) map[string]string {
	out := map[string]string{}
	for key, value := range rel.Annotations {
		if suffix, is := strings.CutPrefix(key, prefix); is {
			out[suffix] = value
		}
	}
	return out
}

// byBreakGlass checks I1 and I8 for a promotion by break-glass.
func (o *oracle) byBreakGlass(actor string, sw *v1alpha2.SwitchStatus, now *v1alpha2.ReleaseStatus, c *commitment) {
	if sw.BreakGlass == nil {
		o.sim.violate("I8", "epoch %d is a break-glass promotion without a user", sw.Epoch)
	}
	c.by = sw.BreakGlass.By
	c.secondBy = sw.BreakGlass.SecondBy
	if c.secondBy != "" {
		o.sim.seen.add("promotions by two people on call")
	}
	if why := o.ask(c, o.policiesSeen(actor)).breakGlassRefused(c.by, c.secondBy, c.breakGlassRequests); why != "" {
		o.sim.violate("I1", "epoch %d is committed by break-glass of %s, but %s", c.epoch, c.by, why)
	}
	waits := slices.ContainsFunc(now.BreakGlassReviews, func(r v1alpha2.PendingReview) bool {
		return r.ID == sw.BreakGlass.ID && r.Digest == sw.To.Digest && r.By == c.by
	})
	if !waits {
		o.sim.violate("I1", "epoch %d is committed by break-glass, but status.breakGlassReviews does not have it", c.epoch)
	}
	if had := o.uses[sw.BreakGlass.ID]; had != nil && (had.by != c.by || had.to.Digest != c.to.Digest) {
		o.sim.violate("I1", "the uses of break-glass in epochs %d and %d have the same ID", had.epoch, c.epoch)
	}
	o.owed[sw.BreakGlass.ID], o.uses[sw.BreakGlass.ID] = c, c
	o.sim.seen.add("promotions by break-glass")
}

// breakGlassRefused returns why a use of break-glass is not allowed, or an empty string. secondBy can be empty.
func (q question) breakGlassRefused(by, secondBy string, breakGlassRequests map[string]ballot) string {
	if why := q.requestRefused(by, breakGlassRequests); why != "" || q.suspicious() == 0 {
		return why
	}
	if secondBy == "" || q.person(secondBy) == q.person(by) {
		return "an author is unknown, and no second person requests it"
	}
	return q.requestRefused(secondBy, breakGlassRequests)
}

// requestRefused returns why the request of one user does not count, or an empty string.
func (q question) requestRefused(by string, breakGlassRequests map[string]ballot) string {
	said := false
	for _, g := range breakGlassRequests {
		said = said || g.user == by && g.digest == q.digest && q.at.Before(g.at.Add(time.Hour))
	}
	switch {
	case len(q.demanding()) == 0:
		return "no policy with rules applies"
	case !said:
		return "the request is missing or expired"
	case q.isAuthor(by):
		return "the user is an author"
	case q.veto(urgent) != "":
		return q.veto(urgent)
	}
	for _, p := range q.policies {
		admitted := p.Spec.BreakGlass != nil && slices.ContainsFunc(userNamed(by).groups, func(g string) bool { return slices.Contains(p.Spec.BreakGlass.Groups, g) })
		switch {
		case p.Spec.ChangeFreeze != nil:
			return "policy " + p.Name + " has a change freeze"
		case len(p.Spec.Rules) == 0 && p.Spec.Windows == nil && p.Spec.BreakGlass == nil:
		case !admitted:
			return "policy " + p.Name + " does not allow break-glass for this user"
		}
	}
	return ""
}

// reviewed checks I1: a break-glass promotion stays in status.breakGlassReviews until another person has
// reviewed it, or it was canceled.
func (o *oracle) reviewed(actor string, was, now *v1alpha2.ReleaseStatus) {
	for _, pending := range was.BreakGlassReviews {
		if slices.ContainsFunc(now.BreakGlassReviews, func(r v1alpha2.PendingReview) bool { return r.ID == pending.ID }) {
			continue
		}
		c := o.owed[pending.ID]
		delete(o.owed, pending.ID)
		if c == nil || c.canceled || now.Switch != nil && now.Switch.CancelTime != nil && now.Switch.To.Digest == pending.Digest {
			continue
		}
		// Without Services, no fence is needed, so one write can cancel a switch and begin the next.
		wasReplaced := was.Switch != nil && was.Switch.Epoch == c.epoch && now.Switch != nil && now.Switch.Epoch > c.epoch
		hasNoServices := wasReplaced && len(was.Switch.To.Services) == 0 && (was.Active == nil || len(was.Active.Services) == 0)
		if hasNoServices && was.Switch.PatchTime == nil && !c.moved && activeOf(was) == activeOf(now) {
			continue
		}
		q := question{policies: o.policiesSeen(actor), authors: c.authors, origin: c.origin}
		isUninvolved := func(u string) bool {
			return q.person(u) != q.person(c.by) && q.person(u) != q.person(c.secondBy) && !q.isAuthor(u)
		}
		if !slices.ContainsFunc(q.reviewers(o.reviews, pending.ID), isUninvolved) {
			o.violateIfKnown("I1", "the break-glass promotion of epoch %d counts as reviewed, but no allowed person reviewed it", c.epoch)
		}
		o.sim.seen.add("reviews")
	}
}

// reviewers returns the users who reviewed a use and are in a rule of a policy.
func (q question) reviewers(reviews map[string]ballot, id string) (users []string) {
	for _, r := range reviews {
		if r.digest == id && slices.ContainsFunc(q.policies, func(p *v1alpha2.ApprovalPolicy) bool {
			return slices.ContainsFunc(p.Spec.Rules, func(rule v1alpha2.ApprovalRule) bool { return admits(rule, r.user) })
		}) {
			users = append(users, r.user)
		}
	}
	return users
}

// nothingOwed checks I1: no promotion by approvals happens while a review is missing.
func (o *oracle) nothingOwed(c *commitment, was *v1alpha2.ReleaseStatus) {
	for id, owed := range o.owed {
		if !owed.canceled {
			o.sim.violate("I1", "epoch %d is committed by approvals, but the break-glass promotion of epoch %d (%s) is not reviewed; status.breakGlassReviews is %+v", c.epoch, owed.epoch, id, was.BreakGlassReviews)
		}
	}
}
