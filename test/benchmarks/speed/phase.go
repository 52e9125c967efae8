// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
)

// writers is the number of parallel requests of people.
const writers = 8

// phase has the times of one step of all applications.
type phase struct {
	total time.Duration
	each  []time.Duration // time of each application from the start of the step, sorted
}

// at returns a percentile of the times.
func (p phase) at(percent int) time.Duration {
	if len(p.each) == 0 {
		return 0
	}
	return p.each[min(len(p.each)-1, len(p.each)*percent/100)]
}

// step sends a request for each application and waits until all of them have reached an event.
type step struct {
	name  string
	apps  []app
	ask   func(context.Context, app) error
	event event
	// lasts is how long each application waits on purpose.
	lasts time.Duration
}

// limit is the time limit of a step, which is about ten times the expected duration.
func (s step) limit() time.Duration {
	return time.Minute + 2*s.lasts + time.Duration(len(s.apps))*500*time.Millisecond
}

func (s step) run(ctx context.Context, b *board, progress io.Writer) (phase, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.limit(), fmt.Errorf("not finished within %s", s.limit()))
	defer cancel()
	b.expect(s.event, s.apps)
	began := time.Now()
	errs := make([]error, len(s.apps))
	waiting, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()
	var asking sync.WaitGroup
	asking.Go(func() { // the requests can take minutes, and await shows the progress meanwhile
		workqueue.ParallelizeUntil(ctx, writers, len(s.apps), func(i int) {
			if errs[i] = s.ask(ctx, s.apps[i]); errs[i] != nil {
				stopWaiting()
			}
		})
	})
	seen, err := s.await(waiting, b, progress)
	asking.Wait()
	if err := errors.Join(errs...); err != nil && ctx.Err() == nil {
		return phase{}, fmt.Errorf("%s: %w", s.name, err)
	}
	if err != nil {
		return phase{}, err
	}
	var p phase
	for _, a := range s.apps {
		p.each = append(p.each, seen[a].Sub(began))
		p.total = max(p.total, seen[a].Sub(began))
	}
	slices.Sort(p.each)
	return p, nil
}

// await waits for the events and prints the progress every few seconds.
func (s step) await(ctx context.Context, b *board, progress io.Writer) (map[app]time.Time, error) {
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	for {
		seen, left := b.seen()
		if left == 0 {
			return seen, nil
		}
		select {
		case <-b.changed:
		case <-tick.C:
			fmt.Fprintf(progress, "  %s: %d of %d\n", s.name, len(s.apps)-left, len(s.apps))
		case <-ctx.Done():
			return nil, fmt.Errorf("%s: %d of %d: %w", s.name, len(s.apps)-left, len(s.apps), context.Cause(ctx))
		}
	}
}

// runEach runs the step for one application after another. It waits in between, until the work for
// the last one is done.
func (s step) runEach(ctx context.Context, b *board, calm func() error) (phase, error) {
	var all phase
	for _, a := range s.apps {
		if err := calm(); err != nil {
			return all, err
		}
		one := s
		one.apps = []app{a}
		p, err := one.run(ctx, b, io.Discard)
		if err != nil {
			return all, err
		}
		all.total += p.total
		all.each = append(all.each, p.each...)
	}
	slices.Sort(all.each)
	return all, nil
}
