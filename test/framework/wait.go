// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Timeout is the default limit of every wait. It only ends a test that would hang, so it is far longer than a busy machine needs.
const Timeout = 2 * time.Minute

const maxPollInterval = 250 * time.Millisecond

// Poll calls check until it returns nil. After the timeout, it returns the last error of check.
func Poll(ctx context.Context, timeout time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %s", timeout))
	defer cancel()
	start := time.Now()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		// Polls take CPU from what they wait for, so they slow down.
		interval := min(20*time.Millisecond+time.Since(start)/10, maxPollInterval)
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(interval):
		}
	}
}

// Eventually waits until check returns nil. what completes the sentence "waiting until …".
func Eventually(t T, what string, check func() error) {
	t.Helper()
	EventuallyWithin(t, Timeout, what, check)
}

// EventuallyWithin is [Eventually] with another timeout, for example to outlast a default of Kubernetes.
func EventuallyWithin(t T, timeout time.Duration, what string, check func() error) {
	t.Helper()
	if err := Poll(Context(), timeout, func(context.Context) error { return check() }); err != nil {
		t.Fatalf("waiting until %s: %v", what, err)
	}
}

// Consistently fails the test if check returns an error at any time within the duration.
func Consistently(t T, duration time.Duration, what string, check func() error) {
	t.Helper()
	start := time.Now()
	EventuallyWithin(t, duration+Timeout, what, func() error {
		t.Helper()
		if err := check(); err != nil {
			t.Fatalf("expected that %s, but after %s: %v", what, time.Since(start).Round(time.Millisecond), err)
		}
		if time.Since(start) < duration {
			return errors.New("the duration has not passed")
		}
		return nil
	})
}
