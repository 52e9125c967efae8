// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "github.com/countersign/countersign/controllers/people"

// Eligibility reports whether a user could fill a seat for the subject, regardless of other votes.
// permitted are the IDs of the rules that RBAC allows the user to approve under. If not, why says
// what prevents it, in one sentence without a full stop. Evaluate applies the same conditions.
//
// The subject needs no digest yet. The answer is about approvals only, because users who cannot
// approve may still reject. MayReject is about rejections.
//
//guard:i6
func Eligibility(policies []Policy, subject Subject, user string, groups []string, permitted ...string) (ok bool, why string) {
	e := newElectorate(policies, subject)
	switch {
	case len(e.policies) == 0:
		return false, noPolicy
	case !subject.authorsKnown():
		return false, noAuthors
	case e.refuses != "":
		return false, e.refuses
	}
	if why := notAPerson(subject.People, user); why != "" {
		return false, why
	}
	if why := e.excluded(user); why != "" {
		return false, why
	}
	for _, where := range e.places {
		if where.broken == "" && where.admits(user, groups, permitted) {
			return true, ""
		}
	}
	return false, e.unnamed(user)
}

// LacksRole reports whether the user could fill a seat if RBAC allowed them to approve.
func LacksRole(policies []Policy, subject Subject, user string, groups []string) bool {
	ok, _ := Eligibility(policies, subject, user, groups, RulesByRBAC(policies)...)
	return ok
}

// MayReject reports whether a rejection by the user could have an effect. It is a veto, or it
// replaces an approval by the same person. The arguments and why are as in Eligibility.
//
// The list of authors may be incomplete here. Known authors may reject, and their veto counts once
// the list is complete.
//
//guard:i6
func MayReject(policies []Policy, subject Subject, user string, groups []string, permitted ...string) (ok bool, why string) {
	e := newElectorate(policies, subject)
	if len(e.policies) == 0 {
		return false, noPolicy
	}
	if why := notAPerson(subject.People, user); why != "" {
		return false, why
	}
	// The person's other accounts could be in a group that a rule names. Only the groups of this
	// account are known here.
	if _, is := e.author(user); is || e.persons.several(user) {
		return true, ""
	}
	for _, where := range e.places {
		if where.admits(user, groups, permitted) {
			return true, ""
		}
	}
	return false, e.unnamed(user)
}

// notAPerson says why the user cannot vote at all, or returns an empty string.
//
//guard:i6
func notAPerson(rule people.Rule, user string) string {
	switch {
	case user == "":
		return "the user has no name; vote with your own credentials"
	case !rule.IsPerson(user):
		return user + " is not a person; ask a person whom a policy names"
	}
	return ""
}

// several reports whether a policy lists other accounts of the same person.
func (p persons) several(user string) bool {
	for account := range p.key {
		if account != user && p.of(account) == p.of(user) {
			return true
		}
	}
	return false
}
