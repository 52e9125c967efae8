// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"slices"

	"github.com/countersign/countersign/internal/approval/identity"
)

// Eligibility reports whether a user could give a required approval for the subject, regardless of other
// votes. permitted are the IDs of the rules that RBAC allows the user to approve under. Evaluate applies the
// same conditions.
//
// The subject needs no digest yet. The answer is about approvals only, because users who cannot
// approve may still reject. MayReject is about rejections.
func Eligibility(policies []Policy, subject Subject, user string, groups []string, permitted ...string) (ok bool, why Explanation) {
	e := newElectorate(policies, subject)
	switch {
	case len(e.policies) == 0:
		return false, noPolicy
	case !subject.authorsKnown():
		return false, noAuthors
	case e.unknownAuthorDenial.Reason != "":
		return false, e.unknownAuthorDenial
	}
	if why := whyNotPerson(subject.People, user); why.Reason != "" {
		return false, why
	}
	if why := e.whyExcluded(user); why.Reason != "" {
		return false, why
	}
	if !slices.Contains(e.matchingRequirements(user, groups, permitted), true) {
		return false, e.explainNoMatchingRule(user)
	}
	return true, Explanation{}
}

// LacksRole reports whether the user could give a required approval if RBAC allowed them to approve.
func LacksRole(policies []Policy, subject Subject, user string, groups []string) bool {
	ok, _ := Eligibility(policies, subject, user, groups, RulesByRBAC(policies)...)
	return ok
}

// MayReject reports whether a rejection by the user could have an effect. It is a veto, or it
// replaces an approval by the same person. The arguments and why are as in Eligibility.
//
// The list of authors may be incomplete here. Known authors may reject, and their veto counts once
// the list is complete.
func MayReject(policies []Policy, subject Subject, user string, groups []string, permitted ...string) (ok bool, why Explanation) {
	e := newElectorate(policies, subject)
	if len(e.policies) == 0 {
		return false, noPolicy
	}
	if why := whyNotPerson(subject.People, user); why.Reason != "" {
		return false, why
	}
	// The person's other accounts could be in a group that a rule names. Only the groups of this
	// account are known here.
	_, isAuthor := e.findAuthorAccount(user)
	if isAuthor || e.persons.hasOtherAccounts(user) {
		return true, Explanation{}
	}
	for _, group := range e.requirements {
		if group.acceptsVoter(user, groups, permitted) {
			return true, Explanation{}
		}
	}
	return false, e.explainNoMatchingRule(user)
}

// whyNotPerson says why the user cannot vote at all.
func whyNotPerson(rule identity.Rule, user string) Explanation {
	switch {
	case user == "":
		return Explanation{Reason: "the user has no name", Advice: "vote with your own credentials"}
	case !rule.IsPerson(user):
		return Explanation{Reason: user + " is not a person", Advice: "ask a person whom a policy names"}
	}
	return Explanation{}
}

// hasOtherAccounts reports whether a policy lists other accounts of the same person.
func (p personIndex) hasOtherAccounts(user string) bool {
	for account := range p.idByAccount {
		if account != user && p.personID(account) == p.personID(user) {
			return true
		}
	}
	return false
}

// ValidVote is a signed vote on the digest of a subject, by an eligible person who is not an author. It may have no effect.
type ValidVote struct {
	Vote
	// Rules are the rules for which the person is eligible, as POLICY/RULE.
	Rules []string
}

// ValidVotes returns the valid votes on a subject, sorted by key. They include rejections without a veto, and approvals
// that have expired or are not needed.
func ValidVotes(policies []Policy, subject Subject, votes []Vote) (valid []ValidVote) {
	b := newBallot(policies, subject, votes)
	b.classifyVotes()
	for i, v := range b.votes {
		_, isAuthor := b.findAuthorAccount(v.User)
		isRejection := v.Decision == Reject && v.Digest == subject.Digest && b.whyInvalid(v.Vote) == "" && !isAuthor
		if !isRejection && !slices.Contains(b.approvals, i) {
			continue
		}
		if rules := b.rulesOf(v.Vote); len(rules) > 0 {
			valid = append(valid, ValidVote{Vote: v.Vote, Rules: rules})
		}
	}
	return valid
}

// rulesOf returns the rules of the policies that accept an approver.
func (e *electorate) rulesOf(v Vote) (rules []string) {
	for _, group := range e.requirements {
		isEligible := group.acceptsVoter(v.User, v.Groups, v.Permitted) || e.mayVeto(group, v.User, v.Groups, v.Permitted)
		if isEligible && group.rule.Name != RuleUnknownAuthor {
			rules = append(rules, e.ruleLabel(group))
		}
	}
	return rules
}
