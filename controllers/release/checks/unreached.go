// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/countersign/countersign/internal/rollout/world"
)

// When a node dies, Kubernetes calls its Pods ready for almost another minute. If the node is only cut off from the operator, it
// never notices. To a check, such a Pod looks like an application that hangs, and a rollback would discard a good version.
//
// The kernel shows the difference. It accepts or refuses a connection whatever the application does, unless the queue of that port is
// full. So after a request without an answer, the operator connects to the port of the check, and to a port that has no queue.

const (
	// unusedPort is the port of the discard protocol, on which applications do not listen.
	unusedPort = 9
	// kernelAnswersWithin allows for one lost packet, which Linux sends again after a second.
	kernelAnswersWithin = 1500 * time.Millisecond
)

// unreachedError is the error of a request to a Pod whose kernel does not answer either. It says nothing about the revision.
type unreachedError struct{ noAnswerError }

func (e unreachedError) Unwrap() error { return e.noAnswerError }

func isUnreached(err error) bool {
	_, is := errors.AsType[unreachedError](err)
	return is
}

// withNetworkTest makes a question return an unreachedError if the network is why a Pod does not answer.
//
//guard:i11
func withNetworkTest(ask question, isReachable func(context.Context, Target) bool) question {
	return func(ctx context.Context, t Target) error {
		err := ask(ctx, t)
		if faultOf(err) == world.NoAnswer && !isReachable(ctx, t) {
			return unreachedError{noAnswerError{"Pod " + t.Pod + " cannot be reached", world.NoAnswer}}
		}
		return err
	}
}

// kernelAnswers reports whether a Pod accepts or refuses any connection.
func kernelAnswers(ctx context.Context, t Target) bool {
	ctx, cancel := context.WithTimeout(ctx, kernelAnswersWithin)
	defer cancel()
	var hasAnswered atomic.Bool
	var attempts sync.WaitGroup
	for _, port := range []int32{t.Port, unusedPort} {
		attempts.Go(func() {
			conn, err := dialWithReadLimit(ctx, "tcp", targetAddress(Target{IP: t.IP, Port: port}))
			if err == nil {
				_ = conn.Close()
			}
			if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
				hasAnswered.Store(true)
				cancel()
			}
		})
	}
	attempts.Wait()
	return hasAnswered.Load()
}
