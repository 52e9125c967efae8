// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"slices"
	"sync"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// fairQueue is the priority queue of controller-runtime with a limit for each namespace: it can use as many workers as
// it leaves free. The first busy namespace gets half of them, the next one a quarter, and so on.
//
// Priorities alone would not be enough, because a tenant can cause urgent events at will, and can make writes slow.
type fairQueue struct {
	priorityqueue.PriorityQueue[reconcile.Request]

	mu      sync.Mutex
	free    int
	running map[string]int // by namespace
	// waiting has the requests for which their namespace had no worker, by priority and then by age.
	waiting map[string][]waiter
}

type waiter struct {
	request  reconcile.Request
	priority int
	// queued is true while it is in the priority queue again.
	queued bool
}

func newFairQueue(name string, retries workqueue.TypedRateLimiter[reconcile.Request], workers int) *fairQueue {
	return &fairQueue{
		PriorityQueue: priorityqueue.New(name, func(o *priorityqueue.Opts[reconcile.Request]) { o.RateLimiter = retries }),
		free:          workers, running: map[string]int{}, waiting: map[string][]waiter{},
	}
}

// GetWithPriority implements priorityqueue.PriorityQueue. The controller calls only this method, and never Get.
func (q *fairQueue) GetWithPriority() (reconcile.Request, int, bool) {
	for {
		r, priority, shutdown := q.PriorityQueue.GetWithPriority()
		if shutdown {
			return r, priority, true
		}
		if priority, started := q.tryToStart(r, priority); started {
			return r, priority, false
		}
		q.PriorityQueue.Done(r)
	}
}

// Done implements priorityqueue.PriorityQueue.
func (q *fairQueue) Done(r reconcile.Request) {
	q.mu.Lock()
	q.free++
	q.running[r.Namespace]--
	if q.running[r.Namespace] == 0 {
		delete(q.running, r.Namespace)
	}
	q.requeue(r.Namespace)
	q.mu.Unlock()
	q.PriorityQueue.Done(r)
}

// freeWorkersFor is how many more reconciles can start in a namespace. Each one is a busy worker more, and a free worker less.
func (q *fairQueue) freeWorkersFor(namespace string) int {
	return max(0, q.free-q.running[namespace]+1) / 2
}

// tryToStart gives a request a worker if there is capacity for it and for all that are ahead of it. Otherwise the request
// waits. So a Release that changes all the time cannot keep its worker.
func (q *fairQueue) tryToStart(r reconcile.Request, priority int) (highest int, started bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.requeue(r.Namespace)
	line := q.waiting[r.Namespace]
	place := slices.IndexFunc(line, func(w waiter) bool { return w.request == r })
	if place >= 0 && line[place].priority < priority {
		line = slices.Delete(line, place, place+1) // it gets a new place for its higher priority
		place = -1
	}
	if place < 0 {
		for place = len(line); place > 0 && line[place-1].priority < priority; {
			place--
		}
		line = slices.Insert(line, place, waiter{request: r, priority: priority})
	}
	line[place].queued = false
	highest = line[place].priority
	started = place < q.freeWorkersFor(r.Namespace)
	if started {
		line = slices.Delete(line, place, place+1)
		q.running[r.Namespace]++
		q.free--
	}
	q.waiting[r.Namespace] = line
	if len(line) == 0 {
		delete(q.waiting, r.Namespace)
	}
	return highest, started
}

// requeue returns the requests of a namespace to the priority queue that can start now.
func (q *fairQueue) requeue(namespace string) {
	line := q.waiting[namespace]
	for i := range min(len(line), q.freeWorkersFor(namespace)) {
		if w := &line[i]; !w.queued {
			w.queued = true
			q.AddWithOpts(priorityqueue.AddOpts{Priority: new(w.priority)}, w.request)
		}
	}
}
