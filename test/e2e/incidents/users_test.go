// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package incidents

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/test/framework"
)

// users request several routes, and count slow responses as errors, unlike [framework.Load].
type users struct {
	mu        sync.Mutex
	responses []response
}

type response struct {
	sendTime time.Time
	version  string
	ok       bool
}

// startUsers sends two requests per second until t ends.
func startUsers(t *testing.T, transport *http.Transport, url string) *users {
	u := &users{}
	httpClient := &http.Client{Transport: transport, Timeout: 5 * time.Second}
	paths := []string{"/?user", "/cart?user", "/download?user"}
	var running sync.WaitGroup
	running.Go(func() {
		ticks := time.Tick(500 * time.Millisecond)
		for i := 0; t.Context().Err() == nil; i++ {
			running.Go(func() { u.request(httpClient, url+paths[i%len(paths)]) })
			<-ticks
		}
	})
	t.Cleanup(httpClient.CloseIdleConnections)
	t.Cleanup(running.Wait)
	return u
}

func (u *users) request(httpClient *http.Client, url string) {
	result := response{sendTime: time.Now()}
	received, err := httpClient.Get(url)
	if err == nil {
		defer received.Body.Close()
		body, err := io.ReadAll(received.Body)
		result.version = string(body)
		result.ok = err == nil && received.StatusCode == http.StatusOK && time.Since(result.sendTime) <= 2*time.Second
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.responses = append(u.responses, result)
}

func (u *users) since(start time.Time) []response {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(u.responses), func(r response) bool { return r.sendTime.Before(start) })
}

func (u *users) secondsOfErrors(start time.Time) int {
	seconds := sets.New[int64]()
	for _, r := range u.since(start) {
		if !r.ok {
			seconds.Insert(r.sendTime.Unix())
		}
	}
	return seconds.Len()
}

// awaitVersion waits for consecutive good responses, for longer than an earlier request needs to time out.
func (u *users) awaitVersion(t *testing.T, version string) {
	t.Helper()
	const streak = 12
	start := time.Now()
	framework.Eventually(t, "users get good responses from "+version, func() error {
		responses := u.since(start)
		latest := responses[max(0, len(responses)-streak):]
		good := slices.DeleteFunc(latest, func(r response) bool { return !r.ok || r.version != version })
		if len(good) < streak {
			return fmt.Errorf("only %d of the last %d are", len(good), streak)
		}
		return nil
	})
}
