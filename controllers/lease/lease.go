// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package lease lowers the cost of the leader election. In client-go, one period decides both how often the
// leader writes the Lease and how quickly a standby takes over. Lock keeps the short period, and saves
// most requests:
//
//	leader:  writes the Lease in every second period
//	standby: reads the Lease from a watch while the leader renews it
package lease

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/fields"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const (
	// Period is how often each process calls Lock.
	Period = 2 * time.Second
	// Deadline is how long the leader tries to renew its Lease before it stops.
	Deadline = 10 * time.Second
	// Duration is how long a standby waits after the last renewal. The leader stops before that.
	Duration = 2*Period + Deadline + time.Second
)

// Lock wraps the lock of client-go.
type Lock struct {
	resourcelock.Interface

	mu      sync.Mutex
	written time.Time                          // when this process began its last successful renewal
	seen    time.Time                          // when the watch reported record
	record  *resourcelock.LeaderElectionRecord // of another leader, or nil
}

// New returns the lock of a Lease. It watches the Lease until ctx ends.
func New(ctx context.Context, config *rest.Config, namespace, name, identity string) (*Lock, error) {
	inner, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, namespace, name,
		resourcelock.ResourceLockConfig{Identity: identity}, config, Deadline)
	if err != nil {
		return nil, fmt.Errorf("set up Lease %s: %w", name, err)
	}
	leases, err := coordination.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("watch Lease %s: %w", name, err)
	}
	l := &Lock{Interface: inner}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(leases.RESTClient(), "leases", namespace, fields.OneTermEqualSelector("metadata.name", name)),
		ObjectType:    &coordinationv1.Lease{},
		Handler:       cache.ResourceEventHandlerFuncs{UpdateFunc: func(_, o any) { l.saw(o.(*coordinationv1.Lease)) }},
	})
	go informer.RunWithContext(ctx)
	return l, nil
}

func (l *Lock) saw(lease *coordinationv1.Lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen, l.record = time.Now(), resourcelock.LeaseSpecToLeaderElectionRecord(&lease.Spec)
	if holder := l.record.HolderIdentity; holder == "" || holder == l.Identity() {
		l.record = nil
	}
}

// Get implements resourcelock.Interface. It asks the API server as soon as a renewal is missing, so a
// broken watch cannot make a standby the leader.
func (l *Lock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.mu.Lock()
	record, age, written := l.record, time.Since(l.seen), l.written
	l.mu.Unlock()
	ctx, cancel := inTerm(ctx, written)
	defer cancel()
	if record == nil || age > 3*Period {
		return l.Interface.Get(ctx)
	}
	raw, err := json.Marshal(*record)
	return record, raw, err
}

// Update implements resourcelock.Interface. It skips a renewal that directly follows a successful one.
func (l *Lock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	began, renews := time.Now(), record.HolderIdentity == l.Identity()
	if renews && began.Sub(l.written) < Period+Period/4 {
		return nil
	}
	if !renews {
		var cancel func()
		ctx, cancel = inTerm(ctx, l.written)
		defer cancel()
	}
	err := l.Interface.Update(ctx, record)
	if err == nil && renews {
		l.written = began
	}
	return err
}

// inTerm ends the request of a leader before its Lease expires. client-go tries to release the Lease before
// the leader stops, and that must not delay it.
func inTerm(ctx context.Context, written time.Time) (context.Context, func()) {
	if written.IsZero() {
		return ctx, func() {}
	}
	return context.WithDeadline(ctx, written.Add(2*Period+Deadline))
}
