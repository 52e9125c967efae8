// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/act"
	"github.com/countersign/countersign/controllers/observe"
	"github.com/countersign/countersign/controllers/rollout"
)

// confirm reads the Pods from the API server before traffic enters a color. For a promotion, it tests the gate
// at the same time. It decides again with the results.
//
//guard:i1
func (r *Reconciler) confirm(ctx context.Context, s rollout.World, d rollout.Decision) (again rollout.Decision, err error) {
	gate := s.Gate
	r.together(
		func() { err = observe.RereadPods(ctx, r.Live, &s) },
		func() {
			if d.Promotes() {
				gate = r.Gate.Try(ctx)
			}
		},
	)
	s.Gate = gate
	again = rollout.Decide(s)
	if again.WakeBy(d.WakeAt); !gate.Intact {
		again.WakeBy(s.Now.Add(noAnswerDelay))
	}
	return again, err
}

// confirmsBesideCommit reports whether the operator confirms a decision while it commits it, and not before. That
// saves a round trip, but a failure cancels the switch. So the next try is confirmed first, and the status
// then names the obstacle. A break-glass is always confirmed first, because its record alerts people.
//
//guard:i1
func confirmsBesideCommit(before v1alpha1.ReleaseStatus, d rollout.Decision) bool {
	return d.Promotes() && d.Status.Switch.Reason == v1alpha1.SwitchPromote && (before.Switch == nil || before.Switch.CancelTime == nil)
}

// errUnconfirmed means that a promotion is recorded, but must not move traffic. The next decision cancels it.
var errUnconfirmed = errors.New("the promotion is not confirmed")

// commitPromotion commits a promotion, and at the same time sends the other requests that its Services wait for. s
// has its own copy of the Release, with the status from before the commit. err is the error of the commit. If stop
// is not nil, no traffic may move.
//
//guard:i1
func (r *Reconciler) commitPromotion(
	ctx context.Context, rel *v1alpha1.Release, s rollout.World, d rollout.Decision, actor *act.Actor, confirm bool,
) (stop, err error) {
	var unverified, unread error
	again := d
	r.together(
		func() { err = r.commit(ctx, rel, d) },
		func() { unverified = actor.Verify(ctx, s.Release.Namespace, *d.Promotion()) },
		func() {
			if confirm {
				again, unread = r.confirm(ctx, s, d)
			}
		},
	)
	switch gate := r.Gate.State(); {
	case unverified != nil || unread != nil:
		stop = cmp.Or(unverified, unread)
	case !again.Promotes():
		stop = fmt.Errorf("%w, and waits for %s", errUnconfirmed, again.Status.WaitingFor)
	case !gate.Intact: // another test has failed since
		stop = fmt.Errorf("%w, because %s", errUnconfirmed, gate.Why)
	}
	return stop, err
}

// together runs tasks at the same time, and waits for all of them.
func (r *Reconciler) together(tasks ...func()) {
	if r.Order != nil {
		for _, i := range r.Order(len(tasks)) {
			tasks[i]()
		}
		return
	}
	var all sync.WaitGroup
	for _, task := range tasks {
		all.Go(task)
	}
	all.Wait()
}
