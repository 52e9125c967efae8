// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/countersign/countersign/internal/text/jsonsize"
)

const (
	// smallRequest is the largest size of a small request. It is enough for an ordinary Release
	// with all of its votes, before and after the change.
	smallRequest = 128 << 10
	// smallDecodedRequest is the largest estimated size of a small request after decoding.
	smallDecodedRequest = 2 << 20
	// maxRequest and maxDecodedRequest fit the old and the new object. A ConfigMap has up to 1.25 MiB of data and annotations, and the
	// API server writes a character such as < with six bytes.
	maxRequest        = 16 << 20
	maxDecodedRequest = 2 * jsonsize.ObjectLimit
	// maxSmallRequests and maxLargeRequests are how many requests the webhook reviews at the same time. More would
	// not be faster. The memory limit in config/manager/webhook.yaml depends on them.
	maxSmallRequests = 8
	maxLargeRequests = 2
	// minHoldTime is how long a large request can take to arrive while others wait.
	minHoldTime = 50 * time.Millisecond
	// timeout is the timeoutSeconds in config/webhook. The API server ignores later answers.
	timeout = 5 * time.Second
)

// limiter limits the memory of the webhook, regardless of how many requests arrive. Small requests
// never wait for large ones. So a flood of large Releases does not delay votes.
//
// The limiter admits a small request when it is complete. That would take too much memory for a large one, so it is
// admitted after the first smallRequest bytes. The limiter interrupts it if it arrives slowly while others wait.
type limiter struct {
	// small and large hold one element for each request of that size that runs.
	small, large chan struct{}
	// yield interrupts a slow sender, so that a waiting request is admitted.
	yield chan struct{}
}

func newLimiter(small, large int) limiter {
	return limiter{small: make(chan struct{}, small), large: make(chan struct{}, large), yield: make(chan struct{})}
}

// withOwnSmall returns a limiter that has its own capacity for small requests, and shares the capacity for large ones with l.
func (l limiter) withOwnSmall(small int) limiter {
	l.small = make(chan struct{}, small)
	return l
}

// limit wraps a handler.
func (l limiter) limit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = withDeadlines(r)
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		deadline, _ := ctx.Deadline()
		sender := http.NewResponseController(w)
		_ = sender.SetReadDeadline(deadline)

		// The first bytes show whether the request is small or large.
		start, err := io.ReadAll(io.LimitReader(r.Body, smallRequest+1))
		if err != nil {
			http.Error(w, "the request is incomplete", http.StatusBadRequest)
			return
		}
		isLarge := len(start) > smallRequest || jsonsize.Of(start) > smallDecodedRequest

		running := l.small
		if isLarge {
			running = l.large
		}
		waiting, stopWaiting := context.WithDeadline(ctx, deadlinesOf(ctx).response)
		defer stopWaiting()
		if !l.waitForTurn(waiting, running) {
			turnAway(w, r, start, "too many concurrent reviews", http.StatusServiceUnavailable)
			return
		}
		defer func() { <-running }()

		// The handler reads the remaining bytes. If they arrive slowly while another large request waits, that read fails.
		arriving, arrived := context.WithCancel(ctx)
		defer arrived()
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), &remainingBody{r.Body, arrived}))
		if isLarge {
			interruptTimer := time.AfterFunc(minHoldTime, func() {
				select {
				case l.yield <- struct{}{}:
					_ = sender.SetReadDeadline(time.Now())
				case <-arriving.Done():
				}
			})
			defer interruptTimer.Stop()
		}
		next.ServeHTTP(w, r)
	})
}

// waitForTurn waits until fewer requests of this size run than the limit, and reports whether that happened in time.
func (l limiter) waitForTurn(ctx context.Context, running chan<- struct{}) bool {
	var yield <-chan struct{}
	if running == l.large {
		yield = l.yield
	}
	for {
		select {
		case running <- struct{}{}:
			return true
		case <-yield: // the slow sender has not ended yet
		case <-ctx.Done():
			return false
		}
	}
}

// remainingBody is the part of a request after its first bytes. It reports when it is complete.
type remainingBody struct {
	io.Reader
	arrived func()
}

func (r *remainingBody) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil {
		r.arrived()
	}
	return n, err
}
