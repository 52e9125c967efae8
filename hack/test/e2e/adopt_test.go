// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

// TestAdopt adopts a running Deployment under load, rolls back to it, and then deletes the Release.
func TestAdopt(t *testing.T) {
	inShop(t)
	if err := runAdoptDemo(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
}
