// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rollout"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// start takes one worker for each namespace in a list.
func (l *line) start(namespaces string) (running []reconcile.Request) {
	for i, namespace := range strings.Fields(namespaces) {
		l.join(namespace + strconv.Itoa(i))
		r, _ := l.Get()
		running = append(running, r)
	}
	return running
}

// Only progress waits, and only while the operator is busy.
func TestPace(t *testing.T) {
	shop := reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "a", Name: "shop"}}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Labels: map[string]string{v1alpha1.ReleaseLabel: "shop"}}}
	written := func(rel *v1alpha1.Release) { rel.Status.Writes++ }
	switching := func(reason v1alpha1.SwitchReason) func(*v1alpha1.Release) {
		return func(rel *v1alpha1.Release) { rel.Status.Switch = &v1alpha1.SwitchStatus{Reason: reason} }
	}
	annotated := func(key string) func(*v1alpha1.Release) {
		return func(rel *v1alpha1.Release) { rel.Annotations = map[string]string{key: "x"} }
	}
	for name, tc := range map[string]struct {
		running      string // the namespace of each reconcile. The Release is in a
		urgent       bool
		unreadable   error
		state        func(*v1alpha1.Release)
		change       func(*v1alpha1.Release) // nil changes the Pod
		waits, voted bool
	}{
		"calm":                      {running: "a a b b"},
		"its namespace is busy":     {running: "a a a", waits: true},
		"another namespace is busy": {running: "b b b b"},
		"many namespaces are busy":  {running: "b c d", waits: true},
		"a Pod that fails":          {running: "a a a", urgent: true},
		"during a promotion":        {running: "a a a", state: switching(v1alpha1.SwitchPromote), waits: true},
		"during a rollback":         {running: "a a a", state: switching(v1alpha1.SwitchRollback)},
		"a rollback is requested":   {running: "a a a", state: annotated(v1alpha1.RollbackAnnotation)},
		"a healthy active revision": {running: "a a a", state: func(rel *v1alpha1.Release) { rel.Status.Active = &v1alpha1.ActiveStatus{} }, waits: true},
		"the cache fails":           {running: "a a a", unreadable: context.Canceled},
		"a large Release":           {running: "a a a", state: func(rel *v1alpha1.Release) { rel.Status.Writes = 0 }},
		"a write of the status":     {running: "a a a", change: written, waits: true},
		"another change":            {running: "a a a", change: func(*v1alpha1.Release) {}},
		"an earlier vote":           {running: "a a a", state: annotated(v1alpha1.ReceiptPrefix + "bob"), change: written, waits: true},
		"another annotation":        {running: "a a a", change: func(rel *v1alpha1.Release) { written(rel); annotated("note")(rel) }},
		"a rollback waits for its target": {running: "a a a", state: func(rel *v1alpha1.Release) {
			rel.Status.Active = &v1alpha1.ActiveStatus{FailureTime: &metav1.Time{}}
		}},
		"a new spec": {running: "a a a", change: func(rel *v1alpha1.Release) { written(rel); rel.Generation++ }},
		"a vote":     {running: "a a a", voted: true, change: func(rel *v1alpha1.Release) { written(rel); annotated(v1alpha1.ReceiptPrefix + "bob")(rel) }},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLine(16)
			defer l.ShutDown()
			was := &v1alpha1.Release{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "shop"}, Status: v1alpha1.ReleaseStatus{Writes: 1}}
			if tc.state != nil {
				tc.state(was)
			}
			p := &pace{workers: l.workers, cache: interceptor.NewClient(nil, interceptor.Funcs{
				Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
					was.DeepCopyInto(o.(*v1alpha1.Release))
					return tc.unreadable
				},
			})}
			for _, r := range l.start("a a a x y z") { // those that have ended do not count
				l.Done(r)
			}
			l.start(tc.running)
			if tc.urgent {
				l.addFirst(shop)
			}
			if tc.change == nil {
				p.progress(byLabel).Update(t.Context(), event.UpdateEvent{ObjectOld: pod, ObjectNew: &corev1.Pod{}}, l)
			} else {
				now := was.DeepCopy()
				tc.change(now)
				p.releases().Update(t.Context(), event.UpdateEvent{ObjectOld: was, ObjectNew: now}, l)
			}
			began, voted := time.Now(), l.marks[shop].rank == withVote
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
		r := &Reconciler{Now: func() time.Time { return now }, Busy: func(string) bool { return tc.busy }}
		d := rollout.Decision{Interim: rollout.Interim{Since: now.Add(-tc.waited), Calm: 100 * time.Millisecond, Busy: 30 * time.Second}}
		if skips := r.skips("a", &d); skips != (tc.again > 0) || r.wake(d).RequeueAfter != tc.again {
			t.Errorf("%s: it skips: %t, and decides again in %s", name, skips, r.wake(d).RequeueAfter)
		}
		if r.skips("a", &rollout.Decision{}) {
			t.Errorf("%s: it skips a decision that is not interim", name)
		}
	}
}
