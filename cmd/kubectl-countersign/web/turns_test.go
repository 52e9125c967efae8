// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all turns
		var served, refused atomic.Int32
		finish := make(chan error)
		request := func(user string) {
			if all.do(t.Context(), user, func() error { served.Add(1); return <-finish }) != nil {
				refused.Add(1)
			}
		}
		want := func(n int32) {
			t.Helper()
			if synctest.Wait(); served.Load() != n || refused.Load() != 20-requestsOfPerson {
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
		want(pagesAtOnce)
		close(finish)
		want(requestsOfPerson + 10)
	})
}
