// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
)

// WhyNoUndo says why a person cannot undo a rollback. It is empty if they can. The candidate can be nil.
//
// An undo needs no votes. If other people approved the revision, and the operator rolled it back by itself, everybody may
// undo the rollback. Otherwise authors may not: they could overrule the person who rolled back, or serve code that no
// approver has seen. If the policies require no approvals, authors may always undo a rollback.
//
//guard:i6
func WhyNoUndo(policies []Policy, back *v1alpha1.RolledBackStatus, c *v1alpha1.CandidateStatus, user string) Explanation {
	var cause string
	switch {
	case back.BreakGlassID != "":
		cause = "only break-glass promoted it"
	case back.Requested:
		cause = "somebody requested the rollback"
	default:
		return Explanation{}
	}

	subject := Subject{Authors: back.Authors}
	if c != nil {
		subject.Contributors = c.Contributors
	}
	e := newElectorate(policies, subject)
	account, isAuthor := e.findAuthorAccount(user)
	needsNoApproval := e.allowsPromotions && len(e.seatGroups) == 0
	if !isAuthor || needsNoApproval {
		return Explanation{}
	}
	return Explanation{
		Reason: fmt.Sprintf("%s is an author of the revision%s, and %s", user, aliasSuffix(user, account), cause),
		Advice: "ask a person who is not an author to undo the rollback, such as an approver or the person on call",
	}
}
