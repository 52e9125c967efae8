// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

const whoCanReinstate = "ask an approver or the person on call, who must not be an author"

// WhyNotReinstatable says why a person cannot reinstate a rolled-back revision. It is empty if they can. The last two arguments are
// as in Eligibility.
//
// A reinstatement needs no votes. So it takes a person who may approve the revision or break glass for it, and who is no known author.
func WhyNotReinstatable(policies []Policy, status *v1alpha2.ReleaseStatus, user string, groups []string, permitted ...string) Explanation {
	why := WhyAuthorCannotReinstate(policies, status.RolledBack, status.Candidate, user)
	if why.Reason != "" || !AcceptsVotes(policies) {
		return why
	}
	return whyNeitherApproverNorOnCall(policies, user, groups, permitted)
}

func whyNeitherApproverNorOnCall(policies []Policy, user string, groups, permitted []string) Explanation {
	e := newElectorate(policies, Subject{})
	mayApprove := slices.Contains(e.matchingRequirements(user, groups, permitted), true)
	if mayApprove || isOnCall(policies, groups) {
		return Explanation{}
	}
	return Explanation{Reason: user + " may neither approve the revision nor use break-glass", Advice: whoCanReinstate}
}

// WhyAuthorCannotReinstate is the part of WhyNotReinstatable that needs no groups, so that the operator can evaluate it again.
// The candidate can be nil.
//
// If the policies promote without approval, authors may reinstate after each rollback. If no policy allows promotions, they may
// reverse only an automatic rollback of a revision that others have approved.
func WhyAuthorCannotReinstate(policies []Policy, back *v1alpha2.RolledBackStatus, c *v1alpha2.CandidateStatus, user string) Explanation {
	overrulesNobody := back.BreakGlassID == "" && !back.Requested
	if NeedsNoApproval(policies) || (overrulesNobody && !AcceptsVotes(policies)) {
		return Explanation{}
	}

	subject := Subject{Authors: back.Authors}
	if c != nil {
		subject.Contributors = c.Contributors
	}
	return whyAuthorIsDenied(policies, subject, user)
}

func whyAuthorIsDenied(policies []Policy, subject Subject, user string) Explanation {
	e := newElectorate(policies, subject)
	account, isAuthor := e.findAuthorAccount(user)
	if !isAuthor {
		return Explanation{}
	}
	return Explanation{Reason: fmt.Sprintf("%s is an author of the revision%s", user, aliasSuffix(user, account)), Advice: whoCanReinstate}
}

// isOnCall reports whether each policy lets one of some groups break glass.
func isOnCall(policies []Policy, groups []string) bool {
	return len(policies) > 0 && !slices.ContainsFunc(policies, func(p Policy) bool { return p.whyNoBreakGlass(groups).Reason != "" })
}
