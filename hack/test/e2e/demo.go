// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/test/harness"
	"github.com/spf13/cobra"
)

// demoCluster is a separate cluster. The demo always starts with an empty one and does not touch
// the cluster of `make cluster`.
const demoCluster = "demo"

func demoCommand(use, short string, run func(context.Context, *local.Cluster) error) *cobra.Command {
	var keep bool
	var name string
	cmd := &cobra.Command{
		Use: use, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if local.BestForm() != local.Real {
				fmt.Fprintln(os.Stderr, notReal)
				return onFakeNodes(cmd.Context(), name, run)
			}
			return onCluster(cmd.Context(), name, keep, func(ctx context.Context, c *local.Cluster) error {
				if !keep {
					fmt.Println("To keep the cluster and open this story in your browser, add FLAGS=--keep to the command.")
				}
				if err := run(ctx, c); err != nil || !keep {
					return err
				}
				fmt.Printf("To delete the cluster: hack/run cluster --name %s down\n", name)
				return leavePages(c)
			})
		},
	}
	cmd.Flags().StringVar(&name, "name", demoCluster, "name of the cluster; an existing cluster of this name is deleted first")
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the cluster running at the end")
	return cmd
}

const notReal = "Running containers needs root on Linux. This demo uses a real control plane with simulated nodes: " +
	"approvals and switches are real, but no requests are sent, and unhealthy Pods are only marked as not ready."

// onFakeNodes runs a demo on a cluster with simulated nodes. The operator runs as a process of this
// machine, because containers do not run there.
func onFakeNodes(ctx context.Context, name string, do func(context.Context, *local.Cluster) error) (err error) {
	if _, err := local.Down(ctx, name, os.Stderr); err != nil {
		return err
	}
	c, _, err := local.Up(ctx, local.UpOptions{Name: name, Form: local.Fake, Progress: os.Stderr})
	if err != nil {
		return err
	}
	defer func() {
		_, downErr := local.Down(context.WithoutCancel(ctx), name, os.Stderr)
		err = errors.Join(err, downErr)
	}()
	dir, err := os.MkdirTemp("", "countersign-operator-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := harness.Build(ctx, dir)
	if err := errors.Join(err, harness.Install(ctx, c, "config/rbac", "config/policy")); err != nil {
		return err
	}
	process, err := harness.TakeOver(ctx, c, binary)
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	defer process.Stop(0)
	if err := process.AwaitReady(ctx); err != nil {
		return err
	}
	return do(ctx, c)
}

// onCluster starts a cluster, installs the operator and runs a demo. It deletes the cluster
// afterwards unless keep is set.
func onCluster(ctx context.Context, name string, keep bool, do func(context.Context, *local.Cluster) error) error {
	start := time.Now()
	return onEmptyCluster(ctx, name, keep, func(ctx context.Context, c *local.Cluster) error {
		if err := harness.Deploy(ctx, c, os.Stderr); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "Countersign is ready after %.1f s\n", time.Since(start).Seconds())
		return do(ctx, c)
	})
}

// onEmptyCluster does the same as onCluster, without installing the operator.
func onEmptyCluster(ctx context.Context, name string, keep bool, do func(context.Context, *local.Cluster) error) (err error) {
	if _, err := local.Down(ctx, name, os.Stderr); err != nil {
		return err
	}
	start := time.Now()
	c, _, err := local.Up(ctx, local.UpOptions{Name: name, Form: local.Real, Progress: os.Stderr})
	if err != nil {
		return err
	}
	if !keep {
		defer func() {
			_, downErr := local.Down(context.WithoutCancel(ctx), name, os.Stderr)
			err = errors.Join(err, downErr)
		}()
	}
	fmt.Fprintf(os.Stderr, "The cluster is ready after %.1f s\n", time.Since(start).Seconds())
	return do(ctx, c)
}
