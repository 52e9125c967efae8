// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
)

// TestDemo runs `make demo`, with the operator in Pods and a client that counts failed requests.
func TestDemo(t *testing.T) {
	inShop(t)
	if err := runDemo(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
}

// TestDemoOnSimulatedNode runs `make demo` as people without root see it. It starts a cluster of its own.
func TestDemoOnSimulatedNode(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a control plane")
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "../../hack/run", "test/e2e", "demo", "--name", "test-simulated")
	cmd.Env = append(os.Environ(), local.FormVariable+"="+string(local.Fake))
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("demo: ok node=simulated")) || bytes.Contains(out, []byte("failed=")) {
		t.Fatalf("want a result without a count of failed requests, got %v:\n%s", err, out)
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
