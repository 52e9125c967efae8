// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

// TestHelmDemo runs `make demo-helm`.
func TestHelmDemo(t *testing.T) {
	inParallel(t)
	if err := runHelmDemo(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
}
