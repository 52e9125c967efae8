// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/types"
)

// maxRequests is the maximum number of requests at the same time, for all Releases together. A
// malicious Pod can make each of them use 1 MiB of memory.
const maxRequests = 64

// limiter shares the requests fairly among namespaces. A Pod that does not answer keeps its request until the
// timeout, so one namespace could delay the checks of all others. Instead, limiter interrupts the latest request of
// the namespace with the most requests, and repeats that request later. Checks of active and previous revisions come
// first, because they cause rollbacks.
//
// For example, namespace a uses all 64 requests for its candidates, and then namespace b needs 40 for its own. limiter
// interrupts 32 requests of a, so that each namespace has 32. The other 8 requests of b wait.
type limiter struct {
	mu       sync.Mutex
	requests []*request // in order of arrival
}

type request struct {
	namespace string
	// forCandidate is true if the request checks a candidate, and so cannot cause a rollback.
	forCandidate bool
	// admitted is closed when the request may be sent.
	admitted chan struct{}
	// interrupt cancels the request.
	interrupt context.CancelFunc
	// sent is true once the request is admitted.
	sent bool
}

// withLimit delays a question until its request is admitted.
func (l *limiter) withLimit(ask question, release types.NamespacedName, run Run) question {
	return func(ctx context.Context, t Target) error {
		for {
			requestCtx, interrupt := context.WithCancel(ctx)
			r := &request{
				namespace:    release.Namespace,
				forCandidate: !isPostPromotion(run),
				admitted:     make(chan struct{}),
				interrupt:    interrupt,
			}
			l.addRequest(r)
			select {
			case <-r.admitted:
			case <-ctx.Done():
			}
			err := ask(requestCtx, t)
			interrupted := requestCtx.Err() != nil && ctx.Err() == nil
			l.removeRequest(r)
			if err == nil || !interrupted {
				return err
			}
		}
	}
}

func (l *limiter) addRequest(r *request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = append(l.requests, r)
	l.admitWaitingRequests()
}

func (l *limiter) removeRequest(r *request) {
	r.interrupt()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = slices.DeleteFunc(l.requests, func(other *request) bool { return other == r })
	l.admitWaitingRequests()
}

// admitWaitingRequests starts waiting requests, first those of the namespace with the fewest.
func (l *limiter) admitWaitingRequests() {
	for {
		sent := 0
		sentByNamespace := map[string]int{}
		for _, r := range l.requests {
			if r.sent {
				sent++
				sentByNamespace[r.namespace]++
			}
		}

		// Requests with a lower rank come first.
		rank := func(r *request) int {
			if r.forCandidate {
				return sentByNamespace[r.namespace] + 2*maxRequests
			}
			return sentByNamespace[r.namespace]
		}

		// next is the waiting request with the lowest rank, and last is the sent request with the highest rank.
		var next, last *request
		for _, r := range l.requests {
			switch {
			case !r.sent && (next == nil || rank(r) < rank(next)):
				next = r
			case r.sent && (last == nil || rank(r) >= rank(last)):
				last = r
			}
		}
		if next == nil {
			return
		}

		if sent >= maxRequests {
			if rank(last) <= rank(next)+1 {
				return // an exchange would not make the shares more equal
			}
			last.interrupt()
			l.requests = slices.DeleteFunc(l.requests, func(r *request) bool { return r == last })
		}
		next.sent = true
		close(next.admitted)
	}
}
