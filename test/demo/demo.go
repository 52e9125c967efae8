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
	"github.com/spf13/cobra"
)

// demoCluster is a separate cluster. The demo always starts with an empty one and does not touch
// the cluster of `make cluster`.
const demoCluster = "demo"

// demoCommand returns the command of a story that needs containers.
func demoCommand(use, short string, run func(context.Context, *local.Cluster) error) *cobra.Command {
	return storyCommand(use, short, local.Real, run)
}

// storyCommand returns the command of a story. Without a form, the story also runs on a simulated node.
func storyCommand(use, short string, form local.Form, run func(context.Context, *local.Cluster) error) *cobra.Command {
	var keep bool
	var name string
	cmd := &cobra.Command{
		Use: use, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if form == local.Real && local.BestForm() != local.Real {
				return errNotReal
			}
			return onNewCluster(cmd.Context(), local.UpOptions{Name: name, Form: form}, keep, afterInstall(func(ctx context.Context, c *local.Cluster) error {
				if !keep {
					fmt.Println("To keep the cluster and open this story in your browser, add FLAGS=--keep to the command.")
				}
				if err := run(ctx, c); err != nil || !keep {
					return err
				}
				fmt.Printf("To delete the cluster: hack/run cluster --name %s down\n", name)
				return leavePages(ctx, c)
			}))
		},
	}
	cmd.Flags().StringVar(&name, "name", demoCluster, "name of the cluster; an existing cluster of this name is deleted first")
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the cluster running at the end")
	return cmd
}

// onCluster starts a cluster, installs the operator and runs a demo. It deletes the cluster
// afterwards unless keep is set.
func onCluster(ctx context.Context, name string, keep bool, do func(context.Context, *local.Cluster) error) error {
	return onEmptyCluster(ctx, name, keep, afterInstall(do))
}

// afterInstall returns a demo that installs the operator first.
func afterInstall(do func(context.Context, *local.Cluster) error) func(context.Context, *local.Cluster) error {
	start := time.Now()
	return func(ctx context.Context, c *local.Cluster) error {
		if err := install(ctx, c); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "Countersign is ready after %.1f s\n", time.Since(start).Seconds())
		return do(ctx, c)
	}
}

// onEmptyCluster does the same as onCluster, without installing the operator.
func onEmptyCluster(ctx context.Context, name string, keep bool, do func(context.Context, *local.Cluster) error) error {
	return onNewCluster(ctx, local.UpOptions{Name: name, Form: local.Real}, keep, do)
}

func onNewCluster(ctx context.Context, opts local.UpOptions, keep bool, do func(context.Context, *local.Cluster) error) (err error) {
	opts.Progress = os.Stderr
	if _, err := local.Down(ctx, opts.Name, os.Stderr); err != nil {
		return err
	}
	start := time.Now()
	c, _, err := local.Up(ctx, opts)
	if err != nil {
		return err
	}
	if !keep {
		defer func() {
			_, downErr := local.Down(context.WithoutCancel(ctx), opts.Name, os.Stderr)
			err = errors.Join(err, downErr)
		}()
	}
	fmt.Fprintf(os.Stderr, "The cluster is ready after %.1f s\n", time.Since(start).Seconds())
	return do(ctx, c)
}
