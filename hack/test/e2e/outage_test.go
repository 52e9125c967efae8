// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

// TestOutage plays a few scenarios that stay in their namespaces. `make outage` plays all of them.
func TestOutage(t *testing.T) {
	inParallel(t)
	chosen, err := choose([]string{"both-colors-fail", "port-moves", "open-connections"})
	if err != nil {
		t.Fatal(err)
	}
	d := &drill{cluster: cluster, dir: t.TempDir(), out: t.Output()}
	if err := d.run(t.Context(), chosen); err != nil {
		t.Fatal(err)
	}
}
