// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command e2e installs Countersign on a local cluster, and runs the demos and the soak test.
//
// The tests of this package run the same steps on one shared cluster. Start them with `make
// test ONLY=e2e`.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/spf13/cobra"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	root := &cobra.Command{
		Use: "e2e", Short: "Install Countersign on a local cluster, and run demos and the soak test",
		SilenceUsage: true, SilenceErrors: true,
	}
	root.AddCommand(
		installCommand(), breakCommand(), operateCommand(), pagesCommand(),
		storyCommand("demo", "Show three releases and a rollback on a separate cluster", local.Form(os.Getenv(local.FormVariable)), runDemo),
		demoCommand("demo-helm", "Add a Release to an unedited chart, and use Helm 3 and Helm 4, on a separate cluster", runHelmDemo),
		demoCommand("demo-app", "Release a chart with a worker, a CronJob and a migration under the strict policy, on a separate cluster", runAppDemo),
		demoCommand("demo-loadbalancer", "Switch traffic behind a load balancer that uses new Pods late, on a separate cluster", runBalancerDemo),
		demoInstallCommand(), demoRestoreCommand(), demoAuditCommand(), demoChangeCommand(),
		soakCommand(), outageCommand(), neighborsCommand(),
	)
	if err := root.ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		os.Exit(1)
	}
}
