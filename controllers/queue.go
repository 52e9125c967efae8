// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"sync"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// turns is a queue of Releases in which namespaces take turns. So a tenant who changes hundreds
// of Releases does not delay the rollback of another tenant.
type turns struct {
	namespaces []string // those with waiting Releases, in the order of their turns
	waiting    map[string][]reconcile.Request
	length     int
	urgent     *urgent
}

var _ workqueue.Queue[reconcile.Request] = &turns{}

// shares limits the workers of each namespace: it can use as many workers as it leaves free. The
// first busy namespace gets half of them, the next one a quarter, and so on. So slow writes to
// the Releases of one tenant never block all workers.
type shares struct {
	workqueue.TypedInterface[reconcile.Request]
	urgent *urgent

	mu       sync.Mutex
	free     int
	busy     map[string]int                 // running reconciles by namespace
	deferred map[string][]reconcile.Request // taken from the queue, but without a worker yet
}

func newShares(workers int, first *urgent) *shares {
	return &shares{urgent: first, free: workers, busy: map[string]int{}, deferred: map[string][]reconcile.Request{}}
}

// newQueue returns the standard queue of a controller, but namespaces take turns and share the
// workers. The controller calls it once.
func (s *shares) newQueue(name string, limiter workqueue.TypedRateLimiter[reconcile.Request]) requestQueue {
	s.TypedInterface = workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[reconcile.Request]{
		Name: name, Queue: &turns{urgent: s.urgent, waiting: map[string][]reconcile.Request{}},
	})
	delaying := workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[reconcile.Request]{Name: name, Queue: s})
	return workqueue.NewTypedRateLimitingQueueWithConfig(limiter, workqueue.TypedRateLimitingQueueConfig[reconcile.Request]{Name: name, DelayingQueue: delaying})
}

// calmWorkers is how many reconciles can run at once before the operator counts as busy. Most of them take a
// millisecond, so more only overlap while they wait for the API server.
const calmWorkers = 2

// isBusy reports whether many reconciles run in a namespace, or in many namespaces. So one busy namespace does not slow
// down the others.
//
//guard:i18
func (s *shares) isBusy(namespace string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.busy[namespace] > calmWorkers || len(s.busy) > calmWorkers
}

// Add implements workqueue.TypedInterface.
func (s *shares) Add(r reconcile.Request) {
	s.TypedInterface.Add(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.urgent.advance(s.deferred[r.Namespace], r)
}

// Get implements workqueue.TypedInterface.
func (s *shares) Get() (r reconcile.Request, shutdown bool) {
	for {
		if r, shutdown = s.TypedInterface.Get(); shutdown || s.take(r) {
			return r, shutdown
		}
	}
}

//guard:i18
func (s *shares) take(r reconcile.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy[r.Namespace] >= s.free {
		s.deferred[r.Namespace] = append(s.deferred[r.Namespace], r)
		s.urgent.advance(s.deferred[r.Namespace], r)
		return false
	}
	s.urgent.remove(r)
	s.busy[r.Namespace]++
	s.free--
	return true
}

// Done implements workqueue.TypedInterface. It also puts deferred Releases back into the queue
// when there are workers for them.
func (s *shares) Done(r reconcile.Request) {
	next := s.release(r.Namespace)
	s.TypedInterface.Done(r)
	for _, r := range next {
		s.Add(r) // marks it as changed while a worker has it, so Done queues it again
		s.TypedInterface.Done(r)
	}
}

func (s *shares) release(namespace string) (next []reconcile.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free++
	if s.busy[namespace]--; s.busy[namespace] == 0 {
		delete(s.busy, namespace)
	}
	for namespace, deferred := range s.deferred {
		n := min(len(deferred), max(0, s.free-s.busy[namespace]))
		next = append(next, deferred[:n]...)
		if s.deferred[namespace] = deferred[n:]; n == len(deferred) {
			delete(s.deferred, namespace)
		}
	}
	return next
}

// Touch implements workqueue.Queue.
func (t *turns) Touch(r reconcile.Request) { t.urgent.advance(t.waiting[r.Namespace], r) }

// Len implements workqueue.Queue.
func (t *turns) Len() int { return t.length }

// Push implements workqueue.Queue.
func (t *turns) Push(r reconcile.Request) {
	if len(t.waiting[r.Namespace]) == 0 {
		t.namespaces = append(t.namespaces, r.Namespace)
	}
	t.waiting[r.Namespace] = append(t.waiting[r.Namespace], r)
	t.Touch(r)
	t.length++
}

// Pop implements workqueue.Queue.
//
//guard:i18
func (t *turns) Pop() reconcile.Request {
	namespace := t.namespaces[0]
	first, others := t.waiting[namespace][0], t.waiting[namespace][1:]
	t.namespaces = t.namespaces[1:]
	if len(others) == 0 {
		delete(t.waiting, namespace)
	} else {
		t.waiting[namespace], t.namespaces = others, append(t.namespaces, namespace)
	}
	t.length--
	return first
}
