// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/receipt"
)

// signBreakGlass signs a break-glass request if every policy allows the user to make one. It warns if
// the request is not enough for a promotion.
//
//guard:i6
func (w *Webhook) signBreakGlass(ctx context.Context, r *review, slot, value string) (digest, envelope string, err error) {
	current := r.candidate()
	said, err := approval.ParseBreakGlass(value)
	switch {
	case current == "":
		return "", "", refuse("NoCandidate", "You cannot use break-glass for Release %s yet, because it has no candidate.\nWait until it has a digest: %s", r.now.Name, r.wide())
	case err != nil:
		return "", "", refuse("Malformed", "%s\nRun: %s", because("You cannot use break-glass with this annotation", err.Error()), r.assign(v1alpha1.BreakGlassPrefix+slot, breakGlassUsage))
	case said.Digest != current:
		return "", "", r.refuseStale(said.Digest)
	case len(r.was.Status.Reviews) >= approval.ReviewLimit:
		return "", "", refuse("ReviewPending", "You cannot use break-glass for Release %s, because %d earlier uses wait for a review.\nAsk an approver to review them. Details: %s",
			r.now.Name, approval.ReviewLimit, r.describe())
	}
	policies, err := w.policies(ctx, r)
	if err != nil {
		return "", "", err
	}
	subject, doubt := w.subject(r)
	groups := intersection(r.req.UserInfo.Groups, approval.GroupsNamed(policies))
	if ok, why := approval.MayBreakGlass(policies, subject, r.user, groups); !ok {
		refused := because("You cannot use break-glass for Release "+r.now.Name, doubted(why, doubt))
		if slices.Contains(subject.Authors, r.user) {
			refused = r.authored("use break-glass for it")
		}
		return "", "", refuse("Ineligible", "%s\nDetails: %s", refused, r.describe())
	}
	votes := receipt.Votes(r.was, w.Cluster, w.Verifier)
	if verdict := approval.Evaluate(policies, subject, votes, w.Now()); !verdict.BreakGlassHelps() {
		r.warn("Your break-glass is recorded, but it does not promote the candidate now: %s", verdict.Message)
	}
	envelope, err = w.Signer.SignBreakGlass(ctx, receipt.BreakGlass{Claim: w.claim(r, slot, said.Digest, groups), Ticket: said.Ticket, Reason: said.Reason})
	if err != nil {
		return "", "", fmt.Errorf("slot %s: %w", slot, err)
	}
	return said.Digest, envelope, nil
}

// signReview signs the review of a break-glass promotion if the user may review it.
//
//guard:i6
func (w *Webhook) signReview(ctx context.Context, r *review, slot, value string) (digest, envelope string, err error) {
	var pending *v1alpha1.PendingReview
	for i := range r.was.Status.Reviews {
		if r.was.Status.Reviews[i].Digest == value {
			pending = &r.was.Status.Reviews[i]
		}
	}
	switch {
	case len(r.was.Status.Reviews) == 0:
		return "", "", refuse("NoReview", "You cannot review a break-glass of Release %s, because none waits for a review.", r.now.Name)
	case pending == nil:
		return "", "", refuse("Digest", "You cannot review this digest, because no break-glass for this digest waits for a review.\nSee the uses that wait: %s", r.describe())
	}
	policies, err := w.policies(ctx, r)
	if err != nil {
		return "", "", err
	}
	groups := intersection(r.req.UserInfo.Groups, approval.GroupsNamed(policies))
	permitted, all, err := w.permitted(ctx, r, policies)
	if err != nil {
		return "", "", err
	}
	if len(permitted) > 0 {
		groups = all
	}
	if ok, why := approval.MayReview(policies, approval.Subject{Authors: pending.Authors, People: w.People}, pending.By, r.user, groups, permitted...); !ok {
		return "", "", refuse("Ineligible", "%s\nDetails: %s", because(fmt.Sprintf("You cannot review break-glass %q", pending.Ticket), why), r.describe())
	}
	envelope, err = w.Signer.SignReview(ctx, receipt.Review{Claim: w.claim(r, slot, value, groups), Permitted: permitted})
	if err != nil {
		return "", "", fmt.Errorf("slot %s: %w", slot, err)
	}
	return value, envelope, nil
}
