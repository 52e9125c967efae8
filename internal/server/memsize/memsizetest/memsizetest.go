// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package memsizetest measures allocations in tests.
package memsizetest

import (
	"runtime"
	"testing"
)

// ExpectAtMost fails the test if call allocates more than limit bytes, including garbage. The test must not be parallel.
func ExpectAtMost(t *testing.T, limit uint64, call func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	allocated := after.TotalAlloc - before.TotalAlloc
	t.Logf("allocated %d KiB", allocated>>10)
	if allocated > limit {
		t.Errorf("the allocations exceed %d KiB", limit>>10)
	}
}
