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
	"github.com/countersign/countersign/controllers/act"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/observe"
	"github.com/countersign/countersign/controllers/rollout"
	"github.com/countersign/countersign/controllers/selftest"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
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
	if decision.Enters != "" && !firstTry(before, decision) {
		if err := errors.Join(r.together(r.confirmations(ctx, s, decision)...)...); err != nil {
			return rollout.Decision{}, err
		}
		if decision = rollout.Decide(*s); !s.Gate.Intact {
			decision.WakeBy(s.Now.Add(noAnswerDelay))
		}
	}
	if unasked != nil {
		log.FromContext(ctx).Error(unasked, "Cannot ask RBAC about the reviewer of a break-glass", "retryAfter", rbacRetryDelay.String())
		decision.WakeBy(s.Now.Add(rbacRetryDelay))
	}
	return decision, nil
}

// firstTry reports whether a decision promotes, and the last switch was not canceled. The operator then
// confirms the promotion while it commits it. After a canceled switch, it confirms first, so that the status
// names the obstacle and no more epochs are used up.
func firstTry(before v1alpha1.ReleaseStatus, d rollout.Decision) bool {
	return d.Promotes() && (before.Switch == nil || before.Switch.CancelTime == nil)
}

// confirmations are the requests that update a World before traffic enters a color. They read the Pods from the
// API server and, for a promotion, test the gate.
//
//guard:i1
func (r *Reconciler) confirmations(ctx context.Context, s *rollout.World, d rollout.Decision) []func() error {
	tasks := []func() error{func() error { return observe.RereadPods(ctx, r.Live, s) }}
	if d.Promotes() {
		tasks = append(tasks, func() error {
			s.Gate = r.tryGate(ctx, lastSigned(s.Votes))
			return nil
		})
	}
	return tasks
}

// errUnconfirmed means that a promotion is recorded, but must not move traffic. The next decision cancels it.
var errUnconfirmed = apierrors.NewConflict(schema.GroupResource{}, "the promotion", errors.New("the Pods or the self-test do not allow it"))

// record commits a decision. Beside the commit of a promotion, it sends all other requests that the switch waits
// for. So a switch takes two round trips. If stop is not nil, the operator must not carry out the actions.
//
//guard:i1
func (r *Reconciler) record(
	ctx context.Context, rel *v1alpha1.Release, s *rollout.World, d rollout.Decision, actor *act.Actor,
) (stop, err error) {
	if !d.Promotes() {
		return nil, r.commit(ctx, rel, d)
	}
	tasks := []func() error{
		func() error { return r.commit(ctx, rel, d) },
		func() error { return actor.Verify(ctx, s.Release.Namespace, *d.Promotion()) },
	}
	if firstTry(rel.Status, d) {
		tasks = append(tasks, r.confirmations(ctx, s, d)...)
	}
	errs := r.together(tasks...)
	if s.Gate.Intact {
		s.Gate = r.Gate.State() // another test may have failed since
	}
	if stop = errors.Join(errs[1:]...); stop == nil && !rollout.Decide(*s).Promotes() {
		stop = errUnconfirmed
	}
	return stop, errs[0]
}

// together runs tasks at the same time, and returns the error of each.
func (r *Reconciler) together(tasks ...func() error) []error {
	errs := make([]error, len(tasks))
	if r.Order != nil {
		for _, i := range r.Order(len(tasks)) {
			errs[i] = tasks[i]()
		}
		return errs
	}
	var all sync.WaitGroup
	for i, task := range tasks {
		all.Go(func() { errs[i] = task() })
	}
	all.Wait()
	return errs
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
