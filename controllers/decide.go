// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/access"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/observe"
	"github.com/countersign/countersign/controllers/rollout"
	"github.com/countersign/countersign/controllers/selftest"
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

// decide runs rollout.Decide, and verifies live what it depends on. Before a promotion, it asks
// RBAC again about each approver, and tests the gate. Before traffic enters a color, it reads the Pods
// from the API server. It decides again with the results.
//
// If RBAC or the gate does not answer, the operator promotes nothing and accepts no review. A
// rollback waits for neither.
//
//guard:i6
func (r *Reconciler) decide(ctx context.Context, before v1alpha1.ReleaseStatus, s *rollout.World) (rollout.Decision, error) {
	decision := rollout.Decide(*s)
	signed := lastSigned(s.Votes)
	gate := sync.OnceValue(func() rollout.Gate { return r.tryGate(ctx, signed) })
	if decision.Promotes() {
		go gate() // it runs beside the other requests
	}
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
	if decision.Enters != "" {
		if err := observe.RereadPods(ctx, r.Live, s); err != nil {
			return rollout.Decision{}, err
		}
		decision = rollout.Decide(*s)
	}
	if decision.Promotes() {
		if s.Gate = gate(); s.Gate.Intact {
			s.Gate = r.Gate.State() // another test may have failed since
		}
		if !s.Gate.Intact {
			decision = rollout.Decide(*s)
			decision.WakeBy(s.Now.Add(noAnswerDelay))
		}
	}
	if unasked != nil {
		log.FromContext(ctx).Error(unasked, "Cannot ask RBAC about the reviewer of a break-glass", "retryAfter", rbacRetryDelay.String())
		decision.WakeBy(s.Now.Add(rbacRetryDelay))
	}
	return decision, nil
}

// lastSigned returns the time of the latest approval. Only votes with a valid receipt have a time.
func lastSigned(votes []approval.Vote) (last time.Time) {
	for _, v := range votes {
		if v.Decision == approval.Approve && v.At.After(last) {
			last = v.At
		}
	}
	return last
}

// tryGate runs the self-test of the gate.
//
//guard:i7
func (r *Reconciler) tryGate(ctx context.Context, signed time.Time) rollout.Gate {
	err := r.Gate.Try(ctx, signed)
	switch {
	case err == nil:
		return rollout.Gate{Intact: true}
	case errors.Is(err, selftest.ErrNoAnswer):
		return rollout.Gate{Untested: true, Why: "the API server or the webhook does not answer the self-test"}
	}
	return rollout.Gate{Why: err.Error()}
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
