// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/access"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// gateRetryDelay is the delay of a promotion that the self-test did not allow.
const gateRetryDelay = 2 * time.Second

// rbacRetryDelay is the delay before the operator asks RBAC about a reviewer again.
const rbacRetryDelay = 5 * time.Second

// Authorizer reports whether RBAC allows a person to approve under a rule.
type Authorizer interface {
	Permits(ctx context.Context, who access.Person, namespace, rule string) (bool, error)
}

// confirm replaces the facts of a decision that may be outdated, and decides again. Most decisions need none of this:
//
//	traffic enters a color     read its Pods, because the cache can miss one of an earlier revision
//	a promotion                also test the gate, and check the approvers' permissions
//	a start behind the gate    test the gate, and check the approvers' permissions
//	a break-glass is reviewed  ask RBAC about the reviewers
//
// If RBAC does not answer about a reviewer, only the review waits.
func (r *Reconciler) confirm(ctx context.Context, w world.World, d effect.Decision) (effect.Decision, error) {
	acceptsReview := completesReview(w.Release.Status, d.Status)
	passesGate := d.GateReason() != ""
	if d.ColorToReread == "" && !acceptsReview && !passesGate {
		return d, nil
	}

	// Ask RBAC, the API server and the self-test at the same time. Each answer replaces another part of the World.
	var rbac sync.WaitGroup
	var reviewsErr, votesErr, podsErr error
	if acceptsReview {
		rbac.Go(func() { reviewsErr = r.authorizeReviews(ctx, &w) })
	}
	if d.GateReason() == v1alpha2.SwitchPromote {
		rbac.Go(func() { votesErr = r.authorizeVotes(ctx, &w) })
	}
	if d.ColorToReread != "" {
		podsErr = observe.RereadPods(ctx, r.Live, &w)
	}
	if passesGate {
		w.SelfTest = r.SelfTest.Try(ctx)
	}
	rbac.Wait()
	if err := cmp.Or(votesErr, podsErr); err != nil {
		return effect.Decision{}, err
	}

	confirmed := rollout.Decide(w)
	confirmed.WakeBy(d.WakeAt)
	if passesGate && !w.SelfTest.Passed {
		confirmed.WakeBy(w.Now.Add(gateRetryDelay))
	}
	if reviewsErr != nil {
		log.FromContext(ctx).Error(reviewsErr, "Cannot check the permissions of a break-glass "+
			"reviewer", "retryAfter", rbacRetryDelay.String())
		confirmed.WakeBy(w.Now.Add(rbacRetryDelay))
	}
	return confirmed, nil
}

// completesReview reports whether a pending review of a break-glass is missing from the new status.
func completesReview(before, after v1alpha2.ReleaseStatus) bool {
	return slices.ContainsFunc(before.BreakGlassReviews, func(had v1alpha2.PendingReview) bool {
		return !slices.ContainsFunc(after.BreakGlassReviews, func(has v1alpha2.PendingReview) bool {
			return has.ID == had.ID && has.DueTime.Equal(&had.DueTime)
		})
	})
}

// authorizeVotes removes the permissions that users have lost since they voted.
func (r *Reconciler) authorizeVotes(ctx context.Context, w *world.World) (err error) {
	for i := range w.Votes {
		v := &w.Votes[i]
		v.Permitted, err = r.stillPermitted(ctx, access.Person{User: v.User, Groups: v.Groups}, w.Release.Namespace, v.Permitted)
		if err != nil {
			return err
		}
	}
	return nil
}

// authorizeReviews does the same for the reviewers of a break-glass. Without an answer, a reviewer has no permission.
func (r *Reconciler) authorizeReviews(ctx context.Context, w *world.World) (first error) {
	for i := range w.BreakGlassReviews {
		v := &w.BreakGlassReviews[i]
		still, err := r.stillPermitted(ctx, access.Person{User: v.User, Groups: v.Groups}, w.Release.Namespace, v.Permitted)
		v.Permitted = still
		first = cmp.Or(first, err)
	}
	return first
}

// stillPermitted returns the rules under which RBAC still allows a person to approve.
func (r *Reconciler) stillPermitted(ctx context.Context, who access.Person, namespace string, rules []string) (still []string, err error) {
	if r.Authorizer == nil {
		return nil, nil
	}
	for _, rule := range rules {
		permits, err := r.Authorizer.Permits(ctx, who, namespace, rule)
		if err != nil {
			return nil, err
		}
		if permits {
			still = append(still, rule)
		}
	}
	return still, nil
}
