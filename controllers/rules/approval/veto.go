// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "slices"

// GainsVeto reports whether somebody who rejects the subject may have gained a veto. Their receipt
// cannot prove it, because it records only the groups and permissions that the old policies named.
// In this case, everybody has to vote again.
func GainsVeto(was, now []Policy, subject Subject, votes []Vote) bool {
	if !addsVeto(was, now) {
		return false
	}
	e := newElectorate(now, subject)
	return slices.ContainsFunc(votes, func(v Vote) bool {
		if v.Invalid != "" || v.Decision != Reject || !subject.Concerns(v) || notAPerson(subject.People, v.User).Reason != "" {
			return false
		}
		_, author := e.author(v.User)
		return !author && !slices.ContainsFunc(e.places, func(at place) bool { return e.mayVeto(at, v.User, v.Groups, v.Permitted) })
	})
}

// addsVeto reports whether a rule gives a veto to a group or by a permission that the old policies
// did not name.
func addsVeto(was, now []Policy) bool {
	groups, rights := GroupsNamed(was), RulesByRBAC(was)
	for i := range now {
		for _, rule := range now[i].Rules {
			asked := subset(set(rule.Groups), groups) && (!rule.RBAC || slices.Contains(rights, RuleID(now[i].Name, rule.Name)))
			if rule.CanVeto && !asked {
				return true
			}
		}
	}
	return false
}
