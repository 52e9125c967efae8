// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"
	"net/http"
	"sync"

	"github.com/countersign/countersign/internal/client/pages"
)

const (
	// maxPages limits the memory of a process, because a page can read many large Releases.
	maxPages = 6
	// maxRequestsOfPerson limits the connections that one person can keep busy.
	maxRequestsOfPerson = 8
)

var errBusy = pages.Problem{Status: http.StatusServiceUnavailable, Title: "The server is busy", Advice: "Try again in a minute."}

// limiter serves one request of each person at a time. So a person who sends many delays only their own pages.
type limiter struct {
	mu sync.Mutex
	// pageSemaphore admits maxPages requests of all people.
	pageSemaphore chan struct{}
	// queues has an entry for each user with open requests.
	queues map[string]*queue
}

// queue has the requests of one person.
type queue struct {
	length int
	// semaphore admits one request of the person.
	semaphore chan struct{}
}

// Limit calls page when it is the turn of the request.
func (l *limiter) Limit(ctx context.Context, user string, page func() error) error {
	q, length := l.joinQueue(user)
	defer l.leaveQueue(user)
	if length > maxRequestsOfPerson {
		return errBusy
	}
	for _, semaphore := range []chan struct{}{q.semaphore, l.pageSemaphore} {
		select {
		case semaphore <- struct{}{}:
			defer func() { <-semaphore }()
		case <-ctx.Done():
			return errBusy
		}
	}
	return page()
}

// joinQueue adds a request to the queue of a user.
func (l *limiter) joinQueue(user string) (_ *queue, length int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queues == nil {
		l.queues = map[string]*queue{}
		l.pageSemaphore = make(chan struct{}, maxPages)
	}
	q := cmp.Or(l.queues[user], &queue{semaphore: make(chan struct{}, 1)})
	l.queues[user] = q
	q.length++
	return q, q.length
}

// leaveQueue removes a request from the queue of a user, and forgets a queue that is empty.
func (l *limiter) leaveQueue(user string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.queues[user]
	q.length--
	if q.length == 0 {
		delete(l.queues, user)
	}
}
