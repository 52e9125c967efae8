// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/attestation"
)

// The status of a candidate holds this many groups of reviewers, with this many people each.
const maxReviewed, maxReviewers = 100, 32

// AcceptsReviews reports whether a rule of the policy accepts code reviews.
func (p Policy) AcceptsReviews() bool {
	return slices.ContainsFunc(p.Rules, func(r Rule) bool { return r.CodeReviews != nil })
}

// VotesSuffice reports whether votes can promote a revision that lacks an attestation for these policies. A policy that
// accepts code reviews asks for votes whenever its evidence is incomplete. But only an attestation can show a ticket.
//
//guard:i6
func VotesSuffice(lacking ...Policy) bool {
	return len(lacking) > 0 && !slices.ContainsFunc(lacking, func(p Policy) bool { return !p.AcceptsReviews() || p.Attestations.TicketPattern != "" })
}

// TrustedForReviews returns the attestations that code reviews need, as one policy. It has the images of all policies.
// It has only the keys that are in each policy that accepts reviews, because a key can sign any review.
//
//guard:i6
func TrustedForReviews(policies []Policy) Policy {
	var names []string
	a := &v1alpha1.Attestations{PublicKeys: AttestationKeys(policies), Manifests: true}
	for _, p := range policies {
		own := cmp.Or(p.Attestations, &v1alpha1.Attestations{})
		if a.Images = append(a.Images, own.Images...); p.AcceptsReviews() {
			names = append(names, p.Name)
			a.PublicKeys = slices.DeleteFunc(a.PublicKeys, func(key string) bool { return !slices.Contains(own.PublicKeys, key) })
		}
	}
	return Policy{Name: strings.Join(names, " together with "), Attestations: a}
}

var teamName = regexp.MustCompile(`^[a-z]+:[^\sA-Z]+$`)

func reviewProblems(p Policy) (problems []string) {
	if p.AcceptsReviews() && (p.Attestations == nil || !p.Attestations.Manifests) {
		problems = append(problems, "codeReviews needs attested manifests; add requirements.attestations with publicKeys, images and manifests: true")
	}
	for _, r := range p.Rules {
		who := cmp.Or(r.CodeReviews, &v1alpha1.CodeReviewers{})
		for _, account := range who.Accounts {
			if _, id := attestation.SplitAccount(account); id == "" {
				problems = append(problems, fmt.Sprintf("codeReviews.accounts has %q, but people can rename a login; add the numeric ID, as in github:alice#583231", account))
			}
		}
		for _, team := range who.Teams {
			if !teamName.MatchString(team) {
				problems = append(problems, fmt.Sprintf("codeReviews.teams has %q; write it in lower case and with its host, as in github:acme/reviewers", team))
			}
		}
	}
	return problems
}

// NotStandard says why a candidate needs votes although a rule accepts code reviews, with the page of the change.
func NotStandard(r *v1alpha1.CodeReviews) string {
	text := "this is not a standard change, because " + r.Problem
	if r.Change != nil && r.Change.URL != "" {
		text += " (" + OneLine(r.Change.URL) + ")"
	}
	return text
}

// CountReviews returns the rules for which each of the changes has enough code reviews. teams has the members of each
// team. If a change lacks reviews, Problem completes a sentence about that Change.
//
// A review counts for a rule if the rule names the reviewer's ID or team, and the reviewer wrote nothing of that change.
// Each reviewer fills one seat. If the reviewers are too few for all rules, the rules that come first by name get them.
//
//guard:i6
func CountReviews(policies []Policy, changes []v1alpha1.Change, teams map[string][]string) *v1alpha1.CodeReviews {
	e := newElectorate(policies, Subject{})
	result := &v1alpha1.CodeReviews{}
	var first []*v1alpha1.Change // for each entry of result.Changes
	for i := range changes {
		c := &changes[i]
		if slices.Contains(c.Authors, attestation.UnknownAuthor) {
			return &v1alpha1.CodeReviews{Change: c, Problem: "has an unknown author" + because(c.Note)}
		}
		counted := e.reviewersOf(c, teams)
		if !slices.ContainsFunc(result.Changes, func(r v1alpha1.ReviewedChange) bool { return maps.EqualFunc(r.Reviewers, counted, slices.Equal) }) {
			result.Changes, first = append(result.Changes, v1alpha1.ReviewedChange{Reviewers: counted}), append(first, c)
		}
		if len(result.Changes) > maxReviewed {
			return &v1alpha1.CodeReviews{Problem: fmt.Sprintf("its changes have more than %d different groups of reviewers", maxReviewed)}
		}
	}
	seats := 0
	for _, where := range e.places {
		if where.rule.CodeReviews == nil {
			continue
		}
		try := &v1alpha1.CodeReviews{Rules: append(slices.Clip(result.Rules), e.label(where)), Changes: result.Changes}
		b := &ballot{electorate: e, subject: Subject{CodeReviews: try}}
		b.addReviews()
		lacking := slices.IndexFunc(b.reviews, func(reviews []int) bool {
			filled, _ := b.match(time.Time{}, reviews).count()
			return filled < seats+where.seats
		})
		if lacking < 0 {
			result.Rules, seats = try.Rules, seats+where.seats
		} else if result.Change == nil {
			result.Change, result.Problem = first[lacking], e.lacksReviews(first[lacking], where, result.Changes[lacking])
		}
	}
	if len(result.Rules) == 0 {
		result.Changes = nil
	}
	return result
}

func because(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}

// reviewersOf returns the rules for which each review of a change counts.
//
//guard:i6
func (e electorate) reviewersOf(c *v1alpha1.Change, teams map[string][]string) map[string][]string {
	counted, seen := map[string][]string{}, map[string]bool{}
	for _, reviewer := range c.Reviewers {
		_, id := attestation.SplitAccount(reviewer)
		if id == "" || seen[id] || len(counted) == maxReviewers || e.wrote(c, reviewer) {
			continue
		}
		seen[id] = true
		same := func(account string) bool { _, other := attestation.SplitAccount(account); return other == id }
		member := func(team string) bool { return slices.ContainsFunc(teams[team], same) }
		for _, where := range e.places {
			if who := where.rule.CodeReviews; who != nil && (slices.ContainsFunc(who.Accounts, same) || slices.ContainsFunc(who.Teams, member)) {
				counted[reviewer] = append(counted[reviewer], e.label(where))
			}
		}
	}
	return counted
}

// wrote reports whether the person behind an account is an author of one change.
//
//guard:i6
func (e electorate) wrote(c *v1alpha1.Change, account string) bool {
	authors := make([]v1alpha1.Contributor, len(c.Authors))
	for i, author := range c.Authors {
		authors[i].Account = author
	}
	e.attested = e.persons.contributors(authors)
	_, is := e.contributor(account)
	return is
}

func (e electorate) lacksReviews(c *v1alpha1.Change, where place, counted v1alpha1.ReviewedChange) string {
	why := c.Note
	for _, reviewer := range c.Reviewers {
		if e.wrote(c, reviewer) {
			why = "its reviewer " + reviewer + " is one of its authors"
		} else if !slices.Contains(counted.Reviewers[reviewer], e.label(where)) {
			why = cmp.Or(why, "the rule does not name its reviewer "+reviewer)
		}
	}
	return "has too few reviews for rule " + e.label(where) + because(why)
}

// addReviews adds the code reviews to the ballot, as approvals that count only for their change. A rejection by the same
// person cancels a review like a vote.
//
//guard:i6
func (b *ballot) addReviews() {
	r := b.subject.CodeReviews
	if r == nil || len(r.Rules) == 0 || b.unknown != "" {
		return
	}
	for _, change := range r.Changes {
		var reviews []int
		for _, account := range slices.Sorted(maps.Keys(change.Reviewers)) {
			_, rejects := b.rejects[b.persons.of(account)]
			admitted := make([]bool, len(b.places))
			for at, where := range b.places {
				rule := b.label(where)
				admitted[at] = !rejects && where.broken == "" && where.rule.CodeReviews != nil &&
					slices.Contains(r.Rules, rule) && slices.Contains(change.Reviewers[account], rule)
			}
			reviews = append(reviews, len(b.votes))
			b.votes, b.admitted = append(b.votes, ExplainedVote{Vote: Vote{Decision: Approve, User: account}}), append(b.admitted, admitted)
		}
		b.reviews = append(b.reviews, reviews)
	}
}

// matchReviews assigns the seats for one change. A reviewer and a voter could be the same person, unless people has the
// ID of a Git account for one of them. So it leaves out either such reviewers or such voters, whichever fills more seats.
//
//guard:i6
func (b *ballot) matchReviews(now time.Time, reviews []int) *filling {
	listed := slices.DeleteFunc(slices.Clone(reviews), func(i int) bool {
		_, id := attestation.SplitAccount(b.votes[i].User)
		return b.persons.key[id] == ""
	})
	withAllVotes := b.match(now, slices.Concat(listed, b.approvals))
	if len(listed) == len(reviews) {
		return withAllVotes
	}
	identified := slices.DeleteFunc(slices.Clone(b.approvals), func(i int) bool { return !b.persons.identified[b.persons.of(b.votes[i].User)] })
	return slices.MaxFunc([]*filling{b.match(now, slices.Concat(reviews, identified)), withAllVotes}, byFilledSeats)
}

// reviewers returns the accounts whose code review fills a seat.
func (b *ballot) reviewers() (accounts []string) {
	for _, v := range b.votes[b.cast:] {
		if v.Counted {
			accounts = append(accounts, v.User)
		}
	}
	return set(accounts)
}
