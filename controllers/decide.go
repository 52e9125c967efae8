// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/access"
	"github.com/countersign/countersign/controllers/rollout"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// rbacRetryDelay is the delay before the operator asks RBAC about a reviewer again.
const rbacRetryDelay = 5 * time.Second

// Permitter reports whether RBAC allows a person to approve under a rule.
type Permitter interface {
	Permits(ctx context.Context, who access.Person, namespace, rule string) (bool, error)
}

// reviewed reports whether the new status no longer has a pending break-glass review of the old
// one.
func reviewed(before, after v1alpha1.ReleaseStatus) bool {
	return slices.ContainsFunc(before.Reviews, func(had v1alpha1.PendingReview) bool {
		return !slices.ContainsFunc(after.Reviews, func(has v1alpha1.PendingReview) bool {
			return has.Digest == had.Digest && has.By == had.By && has.DueTime.Equal(&had.DueTime)
		})
	})
}

// decide runs rollout.Decide. Before a promotion, it asks RBAC again about each approver, and decides again with
// the answers. If RBAC does not answer, the operator promotes nothing and accepts no review. A rollback does
// not wait for RBAC.
//
//guard:i6
func (r *Reconciler) decide(ctx context.Context, before v1alpha1.ReleaseStatus, s *rollout.World) (rollout.Decision, error) {
	decision := rollout.Decide(*s)
	var unasked error
	if reviewed(before, decision.Status) {
		unasked = r.recheckReviews(ctx, s)
		decision = rollout.Decide(*s)
	}
	if decision.Promotes() && decision.Status.Switch.Reason == v1alpha1.SwitchPromote {
		if err := r.recheckVotes(ctx, s); err != nil {
			return rollout.Decision{}, err
		}
		decision = rollout.Decide(*s)
	}
	if unasked != nil {
		log.FromContext(ctx).Error(unasked, "Cannot ask RBAC about the reviewer of a break-glass", "retryAfter", rbacRetryDelay.String())
		decision.WakeBy(s.Now.Add(rbacRetryDelay))
	}
	return decision, nil
}

// recheckVotes asks RBAC whether each voter may still approve, and updates the votes. decide calls it
// only when everything else allows the promotion, because it costs a request for each vote.
//
//guard:i6
func (r *Reconciler) recheckVotes(ctx context.Context, s *rollout.World) error {
	for i := range s.Votes {
		v := &s.Votes[i]
		still, err := r.stillPermitted(ctx, access.Person{User: v.User, Groups: v.Groups}, s.Release.Namespace, v.Permitted)
		if err != nil {
			return err
		}
		v.Permitted = still
	}
	return nil
}

// recheckReviews does the same as recheckVotes for the reviewers of a break-glass. If RBAC does not
// answer, the reviewer has no permission, and the error says why. The rest of the decision is
// still valid.
//
//guard:i6
func (r *Reconciler) recheckReviews(ctx context.Context, s *rollout.World) (unasked error) {
	for i := range s.Reviews {
		v := &s.Reviews[i]
		still, err := r.stillPermitted(ctx, access.Person{User: v.User, Groups: v.Groups}, s.Release.Namespace, v.Permitted)
		if err != nil {
			still, unasked = nil, err
		}
		v.Permitted = still
	}
	return unasked
}

// stillPermitted returns the rules under which RBAC still allows a person to approve.
//
//guard:i6
func (r *Reconciler) stillPermitted(
	ctx context.Context, who access.Person, namespace string, permitted []string,
) (still []string, err error) {
	for _, rule := range permitted {
		permits := false
		if r.Access != nil {
			permits, err = r.Access.Permits(ctx, who, namespace, rule)
		}
		if err != nil {
			return nil, err
		}
		if permits {
			still = append(still, rule)
		}
	}
	return still, nil
}
