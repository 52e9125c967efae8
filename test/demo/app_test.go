// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

// TestAppDemo runs `make demo-app`.
func TestAppDemo(t *testing.T) {
	inParallel(t)
	if err := runAppDemo(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
}
