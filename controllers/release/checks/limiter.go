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

// limiter shares the requests fairly among namespaces. A Pod that does not answer keeps its
// request until the timeout. So if a namespace has fewer requests than another, it does not
// wait. Instead, limiter interrupts the latest request of the namespace with the most requests, and
// repeats it later. Checks of active and previous revisions come first, because they cause rollbacks.
type limiter struct {
	mu       sync.Mutex
	requests []*request // in order of arrival
}

type request struct {
	namespace string
	candidate bool
	// admitted is closed when the request may be sent. interrupt stops it again.
	admitted  chan struct{}
	interrupt context.CancelFunc
	sent      bool
}

// limit delays a question until its request is admitted.
func (l *limiter) limit(ask question, release types.NamespacedName, run Run) question {
	return func(ctx context.Context, t Target) error {
		for {
			own, interrupt := context.WithCancel(ctx)
			r := &request{namespace: release.Namespace, candidate: !afterSwitch(run), admitted: make(chan struct{}), interrupt: interrupt}
			l.enter(r)
			select {
			case <-r.admitted:
			case <-ctx.Done():
			}
			err := ask(own, t)
			interrupted := own.Err() != nil && ctx.Err() == nil
			l.leave(r)
			if err == nil || !interrupted {
				return err
			}
		}
	}
}

func (l *limiter) enter(r *request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = append(l.requests, r)
	l.admit()
}

func (l *limiter) leave(r *request) {
	r.interrupt()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = slices.DeleteFunc(l.requests, func(other *request) bool { return other == r })
	l.admit()
}

// admit starts waiting requests, first those of the namespace with the fewest.
//
//guard:i18
func (l *limiter) admit() {
	for {
		sent, has := 0, map[string]int{}
		for _, r := range l.requests {
			if r.sent {
				sent++
				has[r.namespace]++
			}
		}
		// Requests with a lower rank come first.
		rank := func(r *request) int {
			if r.candidate {
				return has[r.namespace] + 2*maxRequests
			}
			return has[r.namespace]
		}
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
				return
			}
			last.interrupt()
			l.requests = slices.DeleteFunc(l.requests, func(r *request) bool { return r == last })
		}
		next.sent = true
		close(next.admitted)
	}
}
