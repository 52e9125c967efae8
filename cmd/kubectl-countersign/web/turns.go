// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"cmp"
	"context"
	"sync"
)

const (
	// pagesAtOnce limits the memory of a process, because a page can read many large Releases.
	pagesAtOnce = 6
	// requestsOfPerson limits the connections that one person can keep busy.
	requestsOfPerson = 8
)

// turns serves one request of each person at a time. So a person who sends many delays only their own pages.
type turns struct {
	mu     sync.Mutex
	pages  chan struct{}
	people map[string]*queue
}

// queue has the requests of one person.
type queue struct {
	length int
	first  chan struct{}
}

// do calls page when it is the turn of the request.
func (t *turns) do(ctx context.Context, user string, page func() error) error {
	q, length := t.count(user, +1)
	defer t.count(user, -1)
	if length > requestsOfPerson {
		return errBusy
	}
	for _, places := range []chan struct{}{q.first, t.pages} {
		select {
		case places <- struct{}{}:
			defer func() { <-places }()
		case <-ctx.Done():
			return errBusy
		}
	}
	return page()
}

func (t *turns) count(user string, change int) (_ *queue, length int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.people == nil {
		t.people, t.pages = map[string]*queue{}, make(chan struct{}, pagesAtOnce)
	}
	q := cmp.Or(t.people[user], &queue{first: make(chan struct{}, 1)})
	t.people[user] = q
	if q.length += change; q.length == 0 {
		delete(t.people, user)
	}
	return q, q.length
}
