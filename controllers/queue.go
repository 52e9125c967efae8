// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"slices"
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

	mu   sync.Mutex
	free int
	busy map[string]int // running reconciles by namespace
	// lines has the requests that had no room when their turn came. Those that are not asleep are in the queue again.
	lines  map[string][]reconcile.Request
	asleep map[reconcile.Request]bool
}

func newShares(workers int, first *urgent) *shares {
	return &shares{
		urgent: first, free: workers, busy: map[string]int{}, lines: map[string][]reconcile.Request{}, asleep: map[reconcile.Request]bool{},
	}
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
	s.urgent.advance(s.lines[r.Namespace], r)
}

// Get implements workqueue.TypedInterface.
func (s *shares) Get() (r reconcile.Request, shutdown bool) {
	for {
		if r, shutdown = s.TypedInterface.Get(); shutdown {
			return r, true
		}
		taken := s.take(r)
		if s.wake(); taken {
			return r, false
		}
	}
}

// room is how many more reconciles can start in a namespace. Each one is a busy worker more, and a free worker less.
func (s *shares) room(namespace string) int { return max(0, s.free-s.busy[namespace]+1) / 2 }

// take starts a request if there is room for it and for all that are ahead of it. Otherwise it keeps its place in
// the line. So a Release that changes all the time cannot keep its worker.
//
//guard:i18
func (s *shares) take(r reconcile.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := s.lines[r.Namespace]
	if !slices.Contains(line, r) {
		line = append(line, r)
		s.urgent.advance(line, r)
	}
	place := slices.Index(line, r)
	if place >= s.room(r.Namespace) {
		s.lines[r.Namespace], s.asleep[r] = line, true
		return false
	}
	if s.lines[r.Namespace] = slices.Delete(line, place, place+1); len(line) == 1 {
		delete(s.lines, r.Namespace)
	}
	s.urgent.remove(r)
	s.busy[r.Namespace]++
	s.free--
	return true
}

// Done implements workqueue.TypedInterface.
func (s *shares) Done(r reconcile.Request) {
	s.mu.Lock()
	s.free++
	if s.busy[r.Namespace]--; s.busy[r.Namespace] == 0 {
		delete(s.busy, r.Namespace)
	}
	s.mu.Unlock()
	s.TypedInterface.Done(r)
	s.wake()
}

// wake puts the requests that have room now back into the queue.
func (s *shares) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for namespace, line := range s.lines {
		for _, r := range line[:min(len(line), s.room(namespace))] {
			if s.asleep[r] {
				delete(s.asleep, r)
				s.TypedInterface.Add(r) // marks it as changed while a worker has it, so Done queues it again
				s.TypedInterface.Done(r)
			}
		}
	}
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
