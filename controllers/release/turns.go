// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/types"
)

// turns limits the Releases that wait for an AuditRecord before they act. The chain stores one record at a time, so without a limit,
// a mass approval would keep all workers in its queue, long after their commits. The other Releases wait here instead, before their
// commit and without a worker. They get their turns in the order in which they asked.
//
// As in fairQueue, a namespace can have as many turns as it leaves free. The zero value has one turn.
type turns struct {
	limit int

	mu      sync.Mutex
	holders []types.NamespacedName
	waiting []turnRequest
}

type turnRequest struct {
	release types.NamespacedName
	granted chan struct{}
}

// take returns true if the Release has its turn. Otherwise it joins the queue. It then returns a function that waits for the turn,
// or nil if the Release was already in the queue.
func (t *turns) take(release types.NamespacedName) (hasTurn bool, wait func(context.Context)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.Contains(t.holders, release) {
		return true, nil
	}
	if slices.ContainsFunc(t.waiting, func(other turnRequest) bool { return other.release == release }) {
		return false, nil
	}

	granted := make(chan struct{})
	t.waiting = append(t.waiting, turnRequest{release, granted})
	t.grantFreeTurns()
	if slices.Contains(t.holders, release) {
		return true, nil
	}
	return false, func(ctx context.Context) {
		select {
		case <-granted:
		case <-ctx.Done():
		}
	}
}

func (t *turns) has(release types.NamespacedName) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.holders, release)
}

// end gives the turn of a Release to the next one. It does nothing if the Release has no turn.
func (t *turns) end(release types.NamespacedName) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.holders, release); i >= 0 {
		t.holders = slices.Delete(t.holders, i, i+1)
		t.grantFreeTurns()
	}
}

func (t *turns) grantFreeTurns() {
	t.waiting = slices.DeleteFunc(t.waiting, func(request turnRequest) bool {
		if !t.isFreeFor(request.release.Namespace) {
			return false
		}
		t.holders = append(t.holders, request.release)
		close(request.granted)
		return true
	})
}

func (t *turns) isFreeFor(namespace string) bool {
	free := max(1, t.limit) - len(t.holders)
	for _, holder := range t.holders {
		if holder.Namespace == namespace {
			free--
		}
	}
	return free > 0
}
