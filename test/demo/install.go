// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/spf13/cobra"
)

func installCommand() *cobra.Command {
	return &cobra.Command{
		Use: "install", Short: "Build the operator and install it on the cluster that `hack/cluster up` started", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			d, err := openDemo(ctx)
			if err != nil {
				return err
			}
			if err := install(ctx, d.cluster); err != nil {
				return err
			}
			if _, err := build.WriteBin("release.yaml", d.sample("v1", ""), 0o644); err != nil || d.Err() != nil {
				return errors.Join(err, d.Err())
			}
			fmt.Print(`
Countersign is running, and bin/release.yaml is a sample for this cluster. Continue with docs/quickstart.md, or run:

  export PATH=$PWD/bin:$PATH
  kubectl get releases -A
  kubectl countersign --help
  hack/run cluster down                                # deletes the cluster
`)
			return leavePages(ctx, d.cluster)
		},
	}
}

func breakCommand() *cobra.Command {
	return &cobra.Command{
		Use: "break", Short: "Make the active Pods of the sample Release unhealthy, on a real or a simulated node", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			d, err := openDemo(cmd.Context())
			if err != nil {
				return err
			}
			d.fallSick(cmd.Context())
			return d.Err()
		},
	}
}

// openDemo returns a demo on the cluster of `make cluster`.
func openDemo(ctx context.Context) (*demo, error) {
	c, err := local.Open(ctx, local.MeantName())
	if err != nil {
		return nil, err
	}
	return newDemo(ctx, c)
}

const simulated = `
The node of this cluster is simulated.
  Real:      Kubernetes' control plane, the operator, logins, votes, refusals, switches of Services, and the web pages.
  Simulated: Pods become ready, but run no containers. Nothing answers requests, so the sample has no checks,
             and nobody measures traffic. The operator runs as a process of this machine.

`

// install installs the operator of this checkout, or replaces an earlier one.
func install(ctx context.Context, c *local.Cluster) error {
	if c.Form() == local.Real {
		return framework.Deploy(ctx, c, os.Stderr)
	}
	fmt.Print(simulated)
	fmt.Fprintln(os.Stderr, "building and starting the operator")
	return inBackground(ctx, c, "operate")
}

func operateCommand() *cobra.Command {
	return &cobra.Command{
		Use: "operate CLUSTER", Short: "Run the operator as a process until the cluster stops, because a simulated node cannot run it", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, c, err := attend(cmd, args[0])
			if err != nil {
				return err
			}
			dir, err := os.MkdirTemp(filepath.Dir(c.Kubeconfig()), "operator-")
			if err != nil {
				return err
			}
			binary, err := framework.Build(ctx, dir)
			if err := errors.Join(err, framework.Install(ctx, c, "config/rbac", "config/policy")); err != nil {
				return err
			}
			operator, err := framework.TakeOver(ctx, c, binary)
			if err != nil {
				return err
			}
			if err := operator.Start(); err != nil {
				return err
			}
			defer operator.Stop(0)
			if err := operator.AwaitReady(ctx); err != nil {
				return err
			}
			if err := framework.AwaitWebhook(ctx, c); err != nil {
				return err
			}
			fmt.Println("The operator writes its log to", operator.Log)
			os.Stdout.Close() // inBackground waits for this
			<-ctx.Done()
			return nil
		},
	}
}

// errNotReal is returned on machines that can only simulate nodes.
var errNotReal = errors.New("this command runs containers and needs root on Linux; `make demo` also works without root")
