// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

var (
	// testCluster is the name of the cluster that all tests of this package share.
	testCluster = cmp.Or(os.Getenv(local.NameVariable), "test") + "-e2e"
	cluster     *local.Cluster
	// scratch is a directory that lives as long as the cluster.
	scratch string
)

// TestMain starts a real cluster if COUNTERSIGN_REAL is set, as `make test ONLY=e2e` does.
func TestMain(m *testing.M) {
	if os.Getenv("COUNTERSIGN_REAL") == "" {
		os.Exit(m.Run())
	}
	code, err := withCluster(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func withCluster(m *testing.M) (code int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	down := func() error {
		_, err := local.Down(context.WithoutCancel(ctx), testCluster, os.Stderr)
		return err
	}
	if err := down(); err != nil {
		return 1, err
	}
	if cluster, _, err = local.Up(ctx, local.UpOptions{Name: testCluster, Form: local.Real, Progress: os.Stderr}); err != nil {
		return 1, err
	}
	if scratch, err = os.MkdirTemp("", "countersign-e2e-"); err != nil {
		return 1, errors.Join(err, down())
	}
	defer os.RemoveAll(scratch)
	code = m.Run()
	return code, down()
}

// real skips a test that needs the cluster if none was started.
func real(t *testing.T) {
	t.Helper()
	if cluster == nil {
		t.Skip("starts a real cluster: make test ONLY=e2e")
	}
}

// prepared installs what the operator needs as a process, once for all tests. It returns the binary.
var prepared = sync.OnceValues(func() (string, error) {
	binary, err := framework.Build(context.Background(), scratch)
	return binary, errors.Join(err, framework.Install(context.Background(), cluster, "config/rbac", "config/policy"))
})

var deployed = sync.OnceValue(func() error { return framework.Deploy(context.Background(), cluster, os.Stderr) })

// inParallel runs a test in parallel with others, which share one operator in Pods. Go starts them
// after all other tests have ended. Such a test may only change its own namespace.
func inParallel(t *testing.T) {
	t.Helper()
	real(t)
	t.Parallel()
	if err := deployed(); err != nil {
		t.Fatal(err)
	}
}
