// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
)

func loadCommand(s *settings) *cobra.Command {
	var o load.Options
	var url, report, trace string
	cmd := &cobra.Command{
		Use: "load --url URL", Short: "Send requests at a constant rate and count the results", Args: cobra.NoArgs,
		Long: `Send requests at a constant rate and count the results. Each request uses a
new connection, or one of several open ones with --connections. The URL must
name a Service (shop or shop.NAMESPACE), an address of the cluster, or loopback.
SIGTERM ends the run early. The last line is a summary. With --report -, the
command also prints it as JSON.`,
		Example: "  cluster load --url http://shop/ --rate 200 --duration 60s --report load.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.open(cmd.Context())
			if err != nil {
				return err
			}
			if c.Form() == local.Real && local.Inside() != c.Name() {
				return again(c)
			}
			if o.Target, err = target(cmd.Context(), c, url); err != nil {
				return err
			}
			return runLoad(cmd.Context(), o, report, trace)
		},
	}
	f := cmd.Flags()
	f.StringVar(&url, "url", "", "URL to send requests to")
	f.StringVar(&report, "report", "", "file for a summary as JSON, or - for standard output")
	f.IntVar(&o.Rate, "rate", 200, "requests per second")
	f.DurationVar(&o.Duration, "duration", time.Minute, "duration of the run")
	f.IntVar(&o.Count, "count", 0, "maximum number of requests; 0 means no limit")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Second, "timeout of each request")
	f.IntVar(&o.Connections, "connections", 0, "number of open connections to reuse; 0 means a new connection for each request")
	f.Uint16Var(&o.OtherPort, "other-port", 0, "port to follow to when a new connection is refused, and back")
	f.StringVar(&trace, "trace", "", "file for a trace with one line of JSON for each request")
	_ = cmd.MarkFlagRequired("url") // fails only if the flag does not exist
	return cmd
}

// again runs the same command line in the cluster's network.
func again(c *local.Cluster) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return passThrough(c, exec.Command(self, os.Args[1:]...))
}

// target checks the URL. Addresses of the cluster are only allowed from inside its network.
// Elsewhere, they may belong to another machine.
func target(ctx context.Context, c *local.Cluster, url string) (load.Target, error) {
	if c.Form() == local.Real {
		return load.NewTarget(ctx, url, local.Ranges(), c.ServiceAddress)
	}
	return load.NewTarget(ctx, url, nil, func(_ context.Context, host string) (netip.Addr, error) {
		return netip.Addr{}, fmt.Errorf("cannot reach %s from here; run `kubectl port-forward` and use its loopback address", host)
	})
}

func runLoad(ctx context.Context, o load.Options, report, trace string) error {
	s, err := runTraced(ctx, o, trace)
	if err != nil {
		return err
	}
	if report != "" {
		data, err := json.MarshalIndent(s, "", "  ")
		if err != nil {
			return err
		}
		if err := writeReport(report, append(data, '\n')); err != nil {
			return err
		}
	}
	fmt.Println(s)
	if s.Sent == 0 {
		return errors.New("no request was sent")
	}
	return nil
}

func runTraced(ctx context.Context, o load.Options, trace string) (load.Summary, error) {
	if trace == "" {
		return load.Run(ctx, o)
	}
	f, err := os.Create(trace)
	if err != nil {
		return load.Summary{}, err
	}
	o.Trace = load.NewTrace(f)
	s, err := load.Run(ctx, o)
	return s, errors.Join(err, o.Trace.Close(), f.Close())
}

func writeReport(file string, data []byte) error {
	if file == "-" {
		_, err := os.Stdout.Write(data)
		return err
	}
	return os.WriteFile(file, data, 0o644)
}
