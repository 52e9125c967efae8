// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package lease

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// server is a Lease in memory, so that the election of client-go can run in simulated time.
type server struct {
	sync.Mutex
	record   resourcelock.LeaderElectionRecord
	requests int
	// cutOff is the process whose requests fail. watcher gets all changes, unless it is nil.
	cutOff  string
	watcher *Lock
}

type connection struct {
	resourcelock.LeaseLock
	*server
}

// reach counts a request. One of the process that is cut off gets no answer.
func (c *connection) reach(ctx context.Context) error {
	c.Lock()
	c.requests++
	cutOff := c.cutOff == c.Identity()
	c.Unlock()
	if cutOff {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (c *connection) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	if err := c.reach(ctx); err != nil {
		return nil, nil, err
	}
	c.Lock()
	defer c.Unlock()
	raw, err := json.Marshal(c.record)
	return new(c.record), raw, err
}

func (c *connection) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	if err := c.reach(ctx); err != nil {
		return err
	}
	c.Lock()
	defer c.Unlock()
	if c.record = record; c.watcher != nil && c.watcher.Identity() != c.Identity() {
		c.watcher.saw(&coordinationv1.Lease{Spec: resourcelock.LeaderElectionRecordToLeaseSpec(&record)})
	}
	return nil
}

func TestElection(t *testing.T) {
	for name, c := range map[string]struct {
		event  func(s *server, stopFirst func())
		wait   time.Duration
		leader string
	}{
		"the watch breaks":      {func(s *server, _ func()) { s.watcher = nil }, time.Minute, "first"},
		"the leader is cut off": {func(s *server, _ func()) { s.cutOff = "first" }, Duration + 5*Period, "second"},
		"the leader resigns":    {func(_ *server, stop func()) { stop() }, Period * 5 / 2, "second"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &server{}
			var leaders atomic.Int32
			run := func(ctx context.Context, identity string) *Lock {
				l := &Lock{Interface: &connection{resourcelock.LeaseLock{LockConfig: resourcelock.ResourceLockConfig{Identity: identity}}, s}}
				go leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
					Lock: l, LeaseDuration: Duration, RenewDeadline: Deadline, RetryPeriod: Period, ReleaseOnCancel: true,
					Callbacks: leaderelection.LeaderCallbacks{
						OnStartedLeading: func(context.Context) {
							if leaders.Add(1) > 1 {
								t.Errorf("%s: two leaders", name)
							}
						},
						OnStoppedLeading: func() { leaders.Add(-1) },
					},
				})
				synctest.Wait()
				return l
			}
			after := func(d time.Duration, do func()) {
				time.Sleep(d)
				s.Lock()
				defer s.Unlock()
				do()
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			run(ctx, "first")
			second := run(t.Context(), "second")
			after(0, func() { s.watcher = second })
			after(9*time.Second, func() { s.requests = 0 })
			after(time.Minute, func() {
				if s.requests != 15 {
					t.Errorf("%d requests in a minute", s.requests)
				}
				c.event(s, stop)
			})
			after(c.wait, func() {
				if s.record.HolderIdentity != c.leader {
					t.Errorf("%s: the leader is %q", name, s.record.HolderIdentity)
				}
			})
		})
	}
}
