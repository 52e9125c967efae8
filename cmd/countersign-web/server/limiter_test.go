// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestOnePersonDelaysOnlyTheirOwnPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all limiter
		var served, refused atomic.Int32
		finish := make(chan error)
		request := func(user string) {
			if all.Limit(t.Context(), user, func() error { served.Add(1); return <-finish }) != nil {
				refused.Add(1)
			}
		}
		want := func(n int32) {
			t.Helper()
			if synctest.Wait(); served.Load() != n || refused.Load() != 20-maxRequestsOfPerson {
				t.Errorf("%d served and %d refused, want %d served", served.Load(), refused.Load(), n)
			}
		}
		for range 20 {
			go request("mallory")
		}
		want(1)
		for i := range 10 {
			go request(fmt.Sprint(i))
		}
		want(maxPages)
		close(finish)
		want(maxRequestsOfPerson + 10)
	})
}
