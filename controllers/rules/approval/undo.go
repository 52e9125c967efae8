// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
)

// WhyNoUndo says why a person cannot undo a rollback. It is empty if they can. The candidate can be nil.
//
// An undo needs no votes. If other people approved the revision, and only the operator decided against it, everybody may undo that.
// Otherwise, an author could overrule the person who rolled back, or serve code that no approver has seen. A policy that requires no
// approvals excludes no author.
//
//guard:i6
func WhyNoUndo(policies []Policy, back *v1alpha1.RolledBackStatus, c *v1alpha1.CandidateStatus, user string) Explanation {
	cause := "somebody requested the rollback"
	if back.BreakGlassID != "" {
		cause = "only break-glass promoted it"
	} else if !back.Requested {
		return Explanation{}
	}
	subject := Subject{Authors: back.Authors}
	if c != nil {
		subject.Contributors = c.Contributors
	}
	e := newElectorate(policies, subject)
	account, is := e.author(user)
	if !is || e.enabled && len(e.places) == 0 {
		return Explanation{}
	}
	return Explanation{
		Reason: fmt.Sprintf("%s is an author of the revision%s, and %s", user, alias(user, account), cause),
		Advice: "ask a person who is not an author to undo the rollback, such as an approver or the person on call",
	}
}
