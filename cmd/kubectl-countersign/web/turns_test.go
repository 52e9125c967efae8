// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"context"
	"fmt"
	"testing"
)

func TestTurns(t *testing.T) {
	var all turns
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	var last func()
	for i := range pagesAtOnce {
		var err error
		if last, err = all.take(ended, fmt.Sprint(i)); err != nil {
			t.Fatalf("person %d waits for others", i)
		}
		if _, err := all.take(ended, fmt.Sprint(i)); err == nil {
			t.Fatal("one person has two places")
		}
	}
	if _, err := all.take(ended, "late"); err == nil {
		t.Fatal("there is no limit")
	}
	go last()
	if _, err := all.take(t.Context(), "late"); err != nil {
		t.Fatal(err)
	}
}
