// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"context"
	"sync"
)

// pagesAtOnce limits the memory of a process, because a page can read many large Releases.
const pagesAtOnce = 6

// turns serves one request of each person at a time. So a person who sends many requests delays only their own pages.
type turns struct {
	mu sync.Mutex
	// busy has the people whose pages are in progress. freed is closed when one of them is done.
	busy  map[string]bool
	freed chan struct{}
}

// take waits for a place. done frees it.
func (t *turns) take(ctx context.Context, user string) (done func(), err error) {
	for {
		freed, taken := t.try(user)
		if taken {
			return func() { t.free(user) }, nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (t *turns) try(user string) (freed <-chan struct{}, taken bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy == nil {
		t.busy, t.freed = map[string]bool{}, make(chan struct{})
	}
	if t.busy[user] || len(t.busy) == pagesAtOnce {
		return t.freed, false
	}
	t.busy[user] = true
	return nil, true
}

func (t *turns) free(user string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.busy, user)
	close(t.freed)
	t.freed = make(chan struct{})
}
