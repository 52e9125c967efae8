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

// inFlight shares the requests fairly among namespaces. A Pod that does not answer keeps its
// request until the timeout. So if a namespace has fewer requests than another, it does not
// wait. Instead, inFlight interrupts the latest request of the namespace with the most requests, and
// repeats it later. Checks of active and previous revisions come first, because they cause rollbacks.
type inFlight struct {
	mu       sync.Mutex
	requests []*request // in order of arrival
}

type request struct {
	namespace string
	candidate bool
	// begun is closed when the request may be sent. interrupt stops it again.
	begun     chan struct{}
	interrupt context.CancelFunc
	sent      bool
}

// limited delays a question until the namespace may send a request.
func (f *inFlight) limited(ask question, release types.NamespacedName, run Run) question {
	return func(ctx context.Context, t Target) error {
		for {
			own, interrupt := context.WithCancel(ctx)
			r := &request{namespace: release.Namespace, candidate: !afterSwitch(run), begun: make(chan struct{}), interrupt: interrupt}
			f.enter(r)
			select {
			case <-r.begun:
			case <-ctx.Done():
			}
			err := ask(own, t)
			interrupted := own.Err() != nil && ctx.Err() == nil
			f.leave(r)
			if err == nil || !interrupted {
				return err
			}
		}
	}
}

func (f *inFlight) enter(r *request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, r)
	f.share()
}

func (f *inFlight) leave(r *request) {
	r.interrupt()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = slices.DeleteFunc(f.requests, func(other *request) bool { return other == r })
	f.share()
}

// share starts the requests whose turn it is.
//
//guard:i18
func (f *inFlight) share() {
	for {
		sent, has := 0, map[string]int{}
		for _, r := range f.requests {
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
		for _, r := range f.requests {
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
			f.requests = slices.DeleteFunc(f.requests, func(r *request) bool { return r == last })
		}
		next.sent = true
		close(next.begun)
	}
}
