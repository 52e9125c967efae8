// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command prepare fills the caches for hack/demo.sh. It compiles Countersign while it installs the cluster's components.
// It must stay small enough to compile in seconds, so it imports no Kubernetes library.
//
// Progress goes to standard error. Standard output gets the value of $COUNTERSIGN_CLUSTER for the demo.
package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/countersign/countersign/hack/cluster/build"
)

// These repeat constants of hack/cluster/local, which imports client-go.
const (
	formVariable = "COUNTERSIGN_CLUSTER"
	formReal     = "real"
	formFake     = "fake"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run() error {
	signaled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()

	var out console
	var compiler compiler
	stopHeartbeat := build.Heartbeat(os.Stderr, func() string {
		if out.awaitsAnswer.Load() {
			return ""
		}
		return compiler.status()
	})
	defer stopHeartbeat()

	tasks, ctx := errgroup.WithContext(signaled)
	tasks.Go(func() error { return compiler.run(ctx) })
	tasks.Go(func() error {
		form, err := installCluster(ctx, os.Getenv(formVariable), &out)
		fmt.Println(form)
		return err
	})
	err := tasks.Wait()
	if signaled.Err() != nil {
		return context.Cause(signaled)
	}
	return err
}

// installCluster installs the components of a cluster, and returns its form. Like local.Up, it falls back to a simulated
// node unless a real one is requested. The demo then does not repeat a question that the user has declined.
func installCluster(ctx context.Context, form string, out io.Writer) (string, error) {
	if form != formFake && build.CanRunContainers() {
		err := installRealNode(ctx, out)
		if err == nil || form == formReal || ctx.Err() != nil {
			return form, err
		}
		fmt.Fprintf(out, "The real node cannot start: %v\nContinuing with a simulated node.\n", err)
		form = formFake
	}
	_, err := build.Ensure(ctx, build.Fake, build.DemoKubernetes(), out)
	return form, err
}

func installRealNode(ctx context.Context, out io.Writer) error {
	if err := build.EnsurePrograms(ctx, out, build.WithNode()...); err != nil {
		return err
	}
	_, err := build.Ensure(ctx, build.Real, build.DemoKubernetes(), out)
	return err
}

// console writes to standard error. Text without a final newline is a question, which progress messages must not bury.
type console struct{ awaitsAnswer atomic.Bool }

func (c *console) Write(text []byte) (int, error) {
	c.awaitsAnswer.Store(!bytes.HasSuffix(text, []byte("\n")))
	return os.Stderr.Write(text)
}
