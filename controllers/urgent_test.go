// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/checks"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// line is a queue of requests such as a1, which is Release 1 of namespace a.
type line struct {
	requestQueue
	urgent
	workers *shares
}

func newLine(workers int) *line {
	l := &line{}
	l.workers = newShares(workers, &l.urgent)
	l.requestQueue = l.workers.newQueue("", workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	return l
}

// join adds requests. Those with an exclamation mark may need a rollback, and those with a plus sign have a new vote.
func (l *line) join(requests string) {
	for name := range strings.FieldsSeq(requests) {
		r := reconcile.Request{NamespacedName: types.NamespacedName{Namespace: name[:1], Name: name[1:2]}}
		if strings.HasSuffix(name, "!") {
			l.addFirst(r)
		}
		if strings.HasSuffix(name, "+") {
			l.addVote(r)
		}
		l.Add(r)
	}
}

func (l *line) expect(t *testing.T, want string) {
	var handled []string
	for range strings.FieldsSeq(want) {
		r, _ := l.Get()
		handled = append(handled, r.Namespace+r.Name)
		l.Done(r)
	}
	if got := strings.Join(handled, " "); got != want {
		t.Errorf("the order is %s, want %s", got, want)
	}
}

// makeOverdue adds an urgent request maxPassed times, and expects that it passes all others each time.
func (l *line) makeOverdue(t *testing.T, request string) {
	for range maxPassed {
		l.join(request)
		l.expect(t, request[:2])
	}
}

func TestUrgentComesFirstInItsNamespace(t *testing.T) {
	l := newLine(1)
	defer l.ShutDown()
	l.join("b1 b2 a1 a2 a3 a3! a4!")
	l.expect(t, "b1 a3 b2 a4 a1 a2")
	l.join("a1 a3")
	l.expect(t, "a1 a3")
}

func TestVotesComeAfterRollbacks(t *testing.T) {
	l := newLine(1)
	defer l.ShutDown()
	l.join("a1 a2! a3+ a4+ a5!")
	l.expect(t, "a2 a5 a3 a4 a1")
}

// Votes cannot keep a Release waiting forever. It may have a rollback that only the clock causes.
func TestVotesStopNobody(t *testing.T) {
	l := newLine(1)
	defer l.ShutDown()
	l.join("a1")
	l.makeOverdue(t, "a2+")
	l.join("a2+ a3!")
	l.expect(t, "a3 a1 a2")
}

// The same holds for signs, which an author can cause with Pods that fail again and again.
func TestSignsStopNobody(t *testing.T) {
	t.Run("sec/238", func(t *testing.T) {
		l := newLine(1)
		defer l.ShutDown()
		l.join("a1")
		l.makeOverdue(t, "a2!")
		l.join("a2!")
		l.expect(t, "a1 a2")
	})
}

// In a mass approval, each switch with later checks is a sign. A rollback must not wait for all Releases that they have passed.
func TestOverdueReleasesTakeTurnsWithSigns(t *testing.T) {
	t.Run("sec/238", func(t *testing.T) {
		l := newLine(1)
		defer l.ShutDown()
		l.join("a1+ a2+ a3+ a4")
		l.makeOverdue(t, "a5!")
		l.join("a5! a6! a5! a6!")
		l.expect(t, "a1 a5 a2 a6 a3 a4")
	})
}

// Releases that change during each reconcile take turns with the others of their namespace.
func TestChangingReleasesKeepNoWorker(t *testing.T) {
	t.Run("sec/238", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			l := newLine(4)
			defer l.ShutDown()
			started := make(chan reconcile.Request, 4)
			for range 4 {
				go func() {
					for r, shutdown := l.Get(); !shutdown; r, shutdown = l.Get() {
						started <- r
					}
				}()
			}
			for name := range strings.FieldsSeq("a1 a2 a3 a4 a5") {
				l.join(name)
				synctest.Wait()
			}
			running := []reconcile.Request{<-started, <-started}
			var order []string
			for range 9 {
				l.Add(running[0])
				l.Done(running[0])
				synctest.Wait()
				running = append(running[1:], <-started)
				order = append(order, running[1].Name)
			}
			if got := strings.Join(order, " "); got != "3 4 5 1 2 3 4 5 1" || len(started) > 0 {
				t.Errorf("the order is %s, and %d more have started", got, len(started))
			}
		})
	})
}

func TestUrgentComesFirstWhileItsNamespaceIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLine(2)
		defer l.ShutDown()
		l.join("a1 a2 a3 a4 a5 b1")
		slow, _ := l.Get()
		l.expect(t, "b1")
		go l.expect(t, "b2") // it defers all others first
		synctest.Wait()
		l.join("b2 a5! a6! b3")
		synctest.Wait()
		l.expect(t, "b3")
		l.Done(slow)
		l.expect(t, "a5 a6 a2 a3 a4")
		if len(l.workers.lines)+len(l.workers.asleep) > 0 {
			t.Errorf("it still remembers %v and %v", l.workers.lines, l.workers.asleep)
		}
	})
}

type oneResult struct {
	checks.Runner
	state v1alpha1.CheckState
}

func (o oneResult) Results(types.NamespacedName) []checks.Result {
	return []checks.Result{{State: o.state}}
}

func TestSignsOfARollback(t *testing.T) {
	pod := func(ready corev1.ConditionStatus, deleted *metav1.Time) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: "pod", Labels: map[string]string{v1alpha1.ReleaseLabel: "shop"}, DeletionTimestamp: deleted},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		}
	}
	release := func(annotation string) *v1alpha1.Release {
		return &v1alpha1.Release{ObjectMeta: metav1.ObjectMeta{Name: "shop", Annotations: map[string]string{annotation: "x"}}}
	}
	switching := func(patched *metav1.MicroTime, checks ...v1alpha1.Check) *v1alpha1.Release {
		rel := release("note")
		rel.Status.Switch = &v1alpha1.SwitchStatus{PatchTime: patched, To: v1alpha1.Content{AfterSwitch: checks}}
		return rel
	}
	ready, unready := pod(corev1.ConditionTrue, nil), pod(corev1.ConditionFalse, nil)
	for name, c := range map[string]struct {
		before, after client.Object
		check         v1alpha1.CheckState
		want          bool
	}{
		"a Pod fails":             {before: ready, after: unready, want: true},
		"a Pod terminates":        {before: ready, after: pod(corev1.ConditionTrue, &metav1.Time{}), want: true},
		"a ready Pod is gone":     {before: ready, want: true},
		"an unready Pod is gone":  {before: unready},
		"a Pod becomes ready":     {before: unready, after: ready},
		"a request":               {before: release("note"), after: release(v1alpha1.RollbackAnnotation), want: true},
		"a request at the start":  {after: release(v1alpha1.RollbackAnnotation), want: true},
		"a vote":                  {before: release("note"), after: release(v1alpha1.VotePrefix + "bob")},
		"checks have to start":    {before: release("note"), after: switching(nil, v1alpha1.Check{}), want: true},
		"checks have started":     {before: release("note"), after: switching(&metav1.MicroTime{}, v1alpha1.Check{})},
		"a switch without checks": {before: release("note"), after: switching(nil)},
		"a check fails":           {check: v1alpha1.CheckFailed, want: true},
		"a check passes":          {check: v1alpha1.CheckPassed},
	} {
		var first urgent
		var accepted bool
		switch signs := first.signs(oneResult{state: c.check}); {
		case c.before == nil && c.after != nil:
			accepted = signs.Create(event.CreateEvent{Object: c.after})
		case c.before == nil:
			accepted = signs.Generic(event.GenericEvent{Object: release("note")})
		case c.after == nil:
			accepted = signs.Delete(event.DeleteEvent{Object: c.before})
		default:
			accepted = signs.Update(event.UpdateEvent{ObjectOld: c.before, ObjectNew: c.after})
		}
		if got := first.isFirst(reconcile.Request{NamespacedName: types.NamespacedName{Name: "shop"}}); got != c.want || !accepted {
			t.Errorf("%s: urgent is %t, and accepted is %t", name, got, accepted)
		}
	}
}
