// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package parallel_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/countersign/countersign/internal/server/parallel"
)

func TestMapKeepsTheOrderAndTheLimit(t *testing.T) {
	for limit, want := range map[int]time.Duration{0: 6, 1: 6, 2: 3, 9: 3} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			doubled, err := parallel.Map(limit, []time.Duration{3, 2, 1}, func(d time.Duration) (time.Duration, error) {
				time.Sleep(d)
				return 2 * d, nil
			})
			if took := time.Since(start); err != nil || took != want || !slices.Equal(doubled, []time.Duration{6, 4, 2}) {
				t.Errorf("with a limit of %d: %v and %v after %v", limit, doubled, err, took)
			}
		})
	}
}

func TestAnErrorEndsTheCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow, fast := errors.New("slow"), errors.New("fast")
		err := parallel.Each(2, []error{slow, fast, nil}, func(err error) error {
			switch {
			case err == nil:
				t.Error("a call began after an error")
			case errors.Is(err, slow):
				time.Sleep(time.Second)
			}
			time.Sleep(time.Second)
			return err
		})
		if !errors.Is(err, slow) {
			t.Errorf("got %v, want the error of the first item", err)
		}
	})
}
