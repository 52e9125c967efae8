// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/receipt"
)

// checkEligible refuses a vote that can never count. Examples are an approval by an author, and a
// rejection without a veto by somebody who has not approved. If the vote could count but does not
// count now, it only warns. Package approval makes these decisions, and the operator asks it again
// before the promotion.
//
//guard:i6
func (w *Webhook) checkEligible(ctx context.Context, r *review, policies []approval.Policy, vote approval.Vote) error {
	if !approval.AcceptsVotes(policies) {
		return refuse("NoPolicy", "You cannot vote, because no ApprovalPolicy with rules covers namespace %s.\nAsk the platform team for one. Existing policies: kubectl get approvalpolicies", r.now.Namespace)
	}
	subject, doubt := w.subject(r)
	others := slices.DeleteFunc(receipt.Votes(r.was, w.Cluster, w.Verifier),
		func(v approval.Vote) bool { return v.Slot == vote.Slot })
	mayReject, noRejection := approval.MayReject(policies, subject, vote.User, vote.Groups, vote.Permitted...)
	if vote.Decision == approval.Reject {
		if _, voted := r.before(v1alpha1.VotePrefix + vote.Slot); !mayReject && !voted {
			return refuse("Ineligible", "%s\nDetails: %s", because("You cannot reject Release "+r.now.Name, noRejection), r.describe())
		}
	} else if why, err := w.ineligible(ctx, r, policies, subject, vote); err != nil {
		return err
	} else if why != "" {
		return r.refuseApproval(why, doubt, approval.Evaluate(policies, subject, others, w.Now()), subject)
	}
	r.warnOf(vote, approval.Evaluate(policies, subject, append(others, vote), w.Now()))
	return nil
}

// ineligible says why an approval cannot count, or returns an empty string.
func (w *Webhook) ineligible(ctx context.Context, r *review, policies []approval.Policy, subject approval.Subject, vote approval.Vote) (why string, err error) {
	ok, why := approval.Eligibility(policies, subject, vote.User, vote.Groups, vote.Permitted...)
	if ok {
		return "", nil
	}
	// Administrators may do everything, but are not approvers for this reason. Explain this only if
	// the approval role is all that they lack.
	if w.Access == nil || !approval.LacksRole(policies, subject, vote.User, vote.Groups) {
		return why, nil
	}
	unrestricted, err := w.Access.Unrestricted(ctx, r.person(), r.now.Namespace)
	if unrestricted {
		return "", refuse("Ineligible", "%s", because("You cannot approve Release "+r.now.Name, approval.Unrestricted(r.user, r.now.Namespace)))
	}
	return why, err
}

// subject returns the candidate with all of its recorded authors. If their list may be incomplete,
// doubt says why.
//
//guard:i6
func (w *Webhook) subject(r *review) (subject approval.Subject, doubt string) {
	record := w.knownAuthors(r)
	subject = approval.SubjectOf(&r.was.Status, r.was.Status.Candidate)
	subject.Authors, subject.AuthorsKnown = append(subject.Authors, record.Names...), record.Known
	subject.People = w.People
	return subject, record.Why
}

// refuseApproval says why the user cannot approve, and which approvals are missing.
func (r *review) refuseApproval(why, doubt string, verdict approval.Verdict, subject approval.Subject) error {
	refused := because("You cannot approve Release "+r.now.Name, doubted(why, doubt))
	if doubt != "" {
		return refuse("AuthorsUnknown", "%s", refused)
	}
	if slices.Contains(subject.Authors, r.user) && verdict.Outcome != approval.Blocked {
		refused = r.authored("approve it")
	}
	if needs := verdict.Needs(); len(needs) > 0 {
		refused += "\nStill needed:" + items(needs)
	}
	return refuse("Ineligible", "%s\nDetails: %s", refused, r.describe())
}

// authored says what an author cannot do.
func (r *review) authored(do string) string {
	return fmt.Sprintf("You changed this release, so you cannot %s (signed in as %s).", do, r.user)
}

func (r *review) warnOf(vote approval.Vote, verdict approval.Verdict) {
	if verdict.ExpireEarly() {
		r.warn("Your vote is recorded, but the approvals expire at %s, before the next change window can open at %s. Approve again before it opens",
			verdict.ValidUntil.UTC().Format(time.RFC3339), verdict.OpensAt.UTC().Format(time.RFC3339))
	}
	for _, v := range verdict.Votes {
		if v.Slot == vote.Slot && !v.Counted {
			r.warn("Your vote is recorded, but it does not count now: %s", v.Why)
		}
	}
}
