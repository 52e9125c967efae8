// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"testing"
)

// TestOutage plays a few scenarios that stay in their namespaces. `make outage` plays all of them.
func TestOutage(t *testing.T) {
	inParallel(t)
	chosen, err := choose([]string{"both-colors-fail", "port-moves", "open-connections"})
	if err != nil {
		t.Fatal(err)
	}
	d := &drill{cluster: cluster, dir: t.TempDir(), out: t.Output()}
	if err := errors.Join(d.run(t.Context(), chosen), d.failure()); err != nil {
		t.Fatal(err)
	}
}
