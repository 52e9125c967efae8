// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"slices"
	"sync"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/checks"
	"github.com/countersign/countersign/controllers/observe"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// urgent orders the waiting Releases of a namespace. Those with one of the signs come first, and then those
// with a new vote. They gain nothing against other namespaces, because tenants can cause these events at will.
type urgent struct {
	mu    sync.Mutex
	marks map[reconcile.Request]mark
}

type rank int

const (
	withVote rank = iota + 1 // other Releases have rank 0
	withSign
)

type mark struct {
	rank rank
	// passedBy counts the Releases of each rank that have passed this one.
	passedBy [withSign + 1]int
}

// maxPassed is how often one rank can pass a waiting Release. After that, the Release is overdue, and takes turns with
// that rank. So no flood can stop it, and a rollback never waits for all overdue Releases.
const maxPassed = 256

func (u *urgent) addFirst(r reconcile.Request) { u.raise(r, withSign) }
func (u *urgent) addVote(r reconcile.Request)  { u.raise(r, withVote) }

func (u *urgent) raise(r reconcile.Request, to rank) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.marks == nil {
		u.marks = map[reconcile.Request]mark{}
	}
	m := u.marks[r]
	m.rank = max(m.rank, to)
	u.marks[r] = m
}

func (u *urgent) remove(r reconcile.Request) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.marks, r)
}

func (u *urgent) isFirst(r reconcile.Request) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.marks[r].rank == withSign
}

// advance moves a request ahead of the less urgent ones in a line. It stays behind the first of them that is overdue.
//
//guard:i14
func (u *urgent) advance(line []reconcile.Request, r reconcile.Request) {
	u.mu.Lock()
	defer u.mu.Unlock()
	own, from := u.marks[r].rank, slices.Index(line, r)
	to, overdue := from, 0
	for ; to > 0 && u.marks[line[to-1]].rank < own; to-- {
		if u.marks[line[to-1]].passedBy[own] >= maxPassed {
			overdue = to
		}
	}
	for i := from; i > max(to, overdue); i-- {
		other := u.marks[line[i-1]]
		other.passedBy[own]++
		u.marks[line[i-1]] = other
		line[i-1], line[i] = r, line[i-1]
	}
}

// signs returns a predicate that accepts all events. It adds a Release if somebody requests a rollback,
// one of its Pods is no longer ready, or one of its checks has failed. It also does so while the checks after
// a switch have not started.
func (u *urgent) signs(runner checks.Runner) predicate.Predicate {
	note := func(o client.Object, sign bool) bool {
		if _, isRelease := o.(*v1alpha1.Release); sign && isRelease {
			u.addFirst(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(o)})
		} else if sign {
			for _, r := range byLabel(context.Background(), o) {
				u.addFirst(r)
			}
		}
		return true
	}
	ready := func(o client.Object) bool {
		pod, isPod := o.(*corev1.Pod)
		return isPod && pod.DeletionTimestamp == nil && observe.IsReady(pod)
	}
	request := func(o client.Object) string { return o.GetAnnotations()[v1alpha1.RollbackAnnotation] }
	unchecked := func(o client.Object) bool {
		rel, isRelease := o.(*v1alpha1.Release)
		return isRelease && rel.Status.Switch.Moving() && len(rel.Status.Switch.To.AfterSwitch) > 0
	}
	failed := func(r checks.Result) bool { return r.State == v1alpha1.CheckFailed }
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return note(e.Object, request(e.Object) != "") },
		UpdateFunc: func(e event.UpdateEvent) bool {
			was, now := e.ObjectOld, e.ObjectNew
			return note(now, ready(was) && !ready(now) || request(was) != request(now) || unchecked(now))
		},
		DeleteFunc: func(e event.DeleteEvent) bool { return note(e.Object, ready(e.Object)) },
		GenericFunc: func(e event.GenericEvent) bool {
			return note(e.Object, slices.ContainsFunc(runner.Results(client.ObjectKeyFromObject(e.Object)), failed))
		},
	}
}
