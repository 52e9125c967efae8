// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"testing"
	"time"
)

func TestRequestsThatOverlapAreOneRoundTrip(t *testing.T) {
	between := func(start, end int64) interval { return interval{time.Unix(start, 0), time.Unix(end, 0)} }
	for want, requests := range [][]interval{
		nil,
		{between(1, 4), between(2, 3), between(2, 9)},
		{between(5, 6), between(1, 9), between(1, 2)},
		{between(1, 2), between(2, 3), between(3, 4)},
	} {
		if got := roundTrips(requests); got != want {
			t.Errorf("%v: %d round trips, want %d", requests, got, want)
		}
	}
}
