// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command bench measures Countersign. Command client measures one application on a real cluster,
// as its users feel it. The other two use simulated nodes: speed measures many Releases at once, and
// flood measures whether one tenant can delay the rollback of another.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/countersign/countersign/test/benchmarks/flood"
	"github.com/countersign/countersign/test/benchmarks/speed"
	"github.com/countersign/countersign/test/benchmarks/users"
	"github.com/spf13/cobra"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	root := &cobra.Command{
		Use: "bench", Short: "Measure the speed of Countersign, also during attacks", SilenceUsage: true, SilenceErrors: true,
	}
	root.AddCommand(users.Command(), speed.Command(), flood.Command())
	if err := root.ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}
