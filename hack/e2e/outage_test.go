// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"github.com/countersign/countersign/hack/e2e/operator"
)

// TestOutage plays a few scenarios that need no special version of Kubernetes. `make outage` plays
// all of them.
func TestOutage(t *testing.T) {
	real(t)
	if err := operator.Deploy(t.Context(), cluster, t.Output()); err != nil {
		t.Fatal(err)
	}
	chosen, err := choose([]string{"both-colors-fail", "port-moves", "open-connections", "undo-in-freeze"})
	if err != nil {
		t.Fatal(err)
	}
	d := &drill{cluster: cluster, dir: t.TempDir(), out: t.Output()}
	if err := d.run(t.Context(), chosen); err != nil {
		t.Fatal(err)
	}
}
