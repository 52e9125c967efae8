// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/soak"
	"github.com/spf13/cobra"
)

// soakCluster is a separate cluster, as demoCluster is.
const soakCluster = "soak"

// soakOptions are the options of command soak.
type soakOptions struct {
	promotions, rollbacks int
	// timed fails a run with a slow rollback. Tests leave it off, because they share their machine.
	timed bool
	// dir gets a trace file with one line for each request.
	dir string
}

func (o soakOptions) check() error {
	if o.promotions < 1 || o.promotions > 1000 || o.rollbacks < 0 || o.rollbacks > o.promotions {
		return fmt.Errorf("%d promotions and %d rollbacks: want 1 to 1000 promotions, and no more rollbacks than promotions", o.promotions, o.rollbacks)
	}
	return nil
}

// fallsSick reports whether the release of a promotion becomes unhealthy. It distributes the
// rollbacks evenly. Promotions count from 1.
func (o soakOptions) fallsSick(promotion int) bool {
	return promotion*o.rollbacks/o.promotions > (promotion-1)*o.rollbacks/o.promotions
}

// limit is the longest time that a run may take.
func (o soakOptions) limit() time.Duration {
	return 2*time.Minute + time.Duration(o.promotions)*20*time.Second + time.Duration(o.rollbacks)*soak.ReconnectWithin
}

func soakCommand() *cobra.Command {
	o := soakOptions{timed: true}
	var keep bool
	var name string
	cmd := &cobra.Command{
		Use: "soak", Short: "Promote and roll back many times under three kinds of traffic, and count failed requests", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(); err != nil {
				return err
			}
			if local.BestForm() != local.Real {
				return errNotReal
			}
			return onCluster(cmd.Context(), name, keep, func(ctx context.Context, c *local.Cluster) error {
				return runSoak(ctx, c, o, os.Stdout)
			})
		},
	}
	cmd.Flags().IntVar(&o.promotions, "promotions", 100, "number of promotions")
	cmd.Flags().IntVar(&o.rollbacks, "rollbacks", 20, "number of promotions that become unhealthy and are rolled back")
	cmd.Flags().StringVar(&o.dir, "traces", "", "directory for a trace of all requests; deleted after the run if empty")
	cmd.Flags().StringVar(&name, "name", soakCluster, "name of the cluster; an existing cluster of this name is deleted first")
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the cluster running at the end")
	return cmd
}

// runSoak promotes and rolls back under traffic and prints the results. It also prints them if it
// had to stop early.
func runSoak(ctx context.Context, c *local.Cluster, o soakOptions, out io.Writer) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.limit(), fmt.Errorf("not finished within %s", o.limit()))
	defer cancel()
	if o.dir == "" {
		if o.dir, err = os.MkdirTemp("", "countersign-soak-"); err != nil {
			return err
		}
		defer os.RemoveAll(o.dir)
	} else if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return err
	}
	s, err := newSoaker(ctx, c, o, out)
	if err != nil {
		return err
	}
	s.firstRelease()
	if s.Err() != nil {
		return s.Err()
	}
	if s.endpoints, err = watchEndpoints(ctx, s.Client, s.Release.Namespace, s.Release.Name); err != nil {
		return err
	}
	traffic, err := startTraffic(c, s.Release, o, out)
	if err != nil {
		return err
	}
	traffic.report(s.progress)
	s.switchAll(ctx, traffic)
	stopErr := traffic.stop(context.WithoutCancel(ctx))
	return errors.Join(s.Err(), stopErr, s.conclude(ctx, traffic.records))
}
