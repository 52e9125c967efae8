// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"sync"
	"testing"

	"github.com/countersign/countersign/hack/cluster/identity"
)

// TestDemo runs `make demo`, with the operator in Pods and a client that counts failed requests.
func TestDemo(t *testing.T) {
	inShop(t)
	if err := runDemo(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
}

var shop sync.Mutex

// inShop is like inParallel, for the demos. They all use namespace shop, so they take turns.
func inShop(t *testing.T) {
	t.Helper()
	inParallel(t)
	shop.Lock()
	t.Cleanup(func() {
		defer shop.Unlock()
		d, err := newDemo(context.WithoutCancel(t.Context()), cluster)
		if err != nil {
			t.Fatal(err)
		}
		d.Do(identity.Admin, "delete", "namespace", "shop", "--wait", "--timeout=120s")
		if err := d.Err(); err != nil {
			t.Error(err)
		}
	})
}
