// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rollout"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Only progress waits, and only while the operator is busy.
func TestPace(t *testing.T) {
	shop := reconcile.Request{NamespacedName: types.NamespacedName{Name: "shop"}}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{v1alpha1.ReleaseLabel: "shop"}}}
	written := func(rel *v1alpha1.Release) { rel.Status.Writes++ }
	for name, tc := range map[string]struct {
		running      int
		urgent       bool
		change       func(*v1alpha1.Release) // nil changes the Pod
		waits, voted bool
	}{
		"a Pod, calm":              {running: calmWorkers},
		"a Pod, busy":              {running: calmWorkers + 1, waits: true},
		"a Pod that fails":         {running: calmWorkers + 1, urgent: true},
		"a write of the status":    {running: calmWorkers + 1, change: written, waits: true},
		"the outline of a Release": {running: calmWorkers + 1, change: func(*v1alpha1.Release) {}},
		"a new spec":               {running: calmWorkers + 1, change: func(rel *v1alpha1.Release) { written(rel); rel.Generation++ }},
		"a vote": {running: calmWorkers + 1, voted: true, change: func(rel *v1alpha1.Release) {
			written(rel)
			rel.Annotations = map[string]string{v1alpha1.VotePrefix + "bob": "x"}
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLine(1)
			defer l.ShutDown()
			p := &pace{urgent: &l.urgent}
			slow := p.count(reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				<-ctx.Done()
				return reconcile.Result{}, nil
			}))
			for range tc.running {
				go func() { _, _ = slow.Reconcile(t.Context(), shop) }()
			}
			synctest.Wait()
			if tc.urgent {
				l.add(shop)
			}
			if tc.change == nil {
				p.progress(byLabel).Update(t.Context(), event.UpdateEvent{ObjectOld: pod, ObjectNew: &corev1.Pod{}}, l)
			} else {
				was := &v1alpha1.Release{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}
				now := was.DeepCopy()
				tc.change(now)
				p.releases().Update(t.Context(), event.UpdateEvent{ObjectOld: was, ObjectNew: now}, l)
			}
			began, voted := time.Now(), l.marks[shop].voted
			if r, _ := l.Get(); r != shop || (time.Since(began) == collectEvents) != tc.waits || voted != tc.voted {
				t.Errorf("%s: it gets %s after %s, voted=%t", name, r, time.Since(began), voted)
			}
		})
	}
}

// The operator skips an interim decision only within its limit, and always decides again.
func TestSkips(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, tc := range map[string]struct {
		busy          bool
		waited, again time.Duration // again is 0 if it does not skip
	}{
		"calm":                {waited: 30 * time.Millisecond, again: 70 * time.Millisecond},
		"calm, too long":      {waited: 100 * time.Millisecond},
		"busy":                {busy: true, again: time.Second},
		"busy, for a while":   {busy: true, waited: 4 * time.Second, again: 4 * time.Second},
		"busy, near the end":  {busy: true, waited: 25 * time.Second, again: 5 * time.Second},
		"busy, too long":      {busy: true, waited: 30 * time.Second},
		"the clock went back": {busy: true, waited: -time.Second},
	} {
		r := &Reconciler{Now: func() time.Time { return now }, Busy: func() bool { return tc.busy }}
		d := rollout.Decision{Interim: rollout.Interim{Since: now.Add(-tc.waited), Calm: 100 * time.Millisecond, Busy: 30 * time.Second}}
		if skips := r.skips(&d); skips != (tc.again > 0) || r.wake(d).RequeueAfter != tc.again {
			t.Errorf("%s: it skips: %t, and decides again in %s", name, skips, r.wake(d).RequeueAfter)
		}
		if r.skips(&rollout.Decision{}) {
			t.Errorf("%s: it skips a decision that is not interim", name)
		}
	}
}
