// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package flood measures how fast a Release is rolled back while a developer of another namespace
// floods the cluster with requests.
package flood

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
	"github.com/spf13/cobra"
)

const (
	// goal is the time limit for a rollback.
	goal = 5 * time.Second
	// givenUp is when a measurement stops waiting for the rollback.
	givenUp = 30 * time.Second
	// A flood runs for at least leastLead before the Release becomes unhealthy, and for at most
	// mostLead. It continues for tail after the rollback.
	leastLead, mostLead, tail = 5 * time.Second, time.Minute, 5 * time.Second
)

// Command returns the subcommand.
func Command() *cobra.Command {
	var only []string
	cmd := &cobra.Command{
		Use: "flood", Short: "Measure how fast an unhealthy Release is rolled back while one tenant floods the cluster", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var chosen []kind
			for _, k := range kinds {
				if len(only) == 0 || slices.Contains(only, k.name) {
					chosen = append(chosen, k)
				}
			}
			if len(chosen) == 0 {
				return fmt.Errorf("there is no flood with a name in %v", only)
			}
			return run(cmd.Context(), chosen, os.Stdout, os.Stderr)
		},
	}
	cmd.Flags().StringSliceVar(&only, "only", nil, "names of the floods to run, separated by commas; defaults to all")
	return cmd
}

func run(ctx context.Context, chosen []kind, out, progress io.Writer) error {
	dir, err := os.MkdirTemp("", "countersign-flood-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, err := framework.Build(ctx, dir)
	if err != nil {
		return err
	}
	var missed error
	for _, k := range chosen {
		r, err := play(ctx, stand.Options{Program: program, Progress: io.Discard}, k)
		if err != nil {
			return fmt.Errorf("flood %s: %w", k.name, err)
		}
		fmt.Fprintln(out, r)
		if r.failure != nil {
			fmt.Fprintf(progress, "  some requests of the flood failed, for example: %.300s\n", (*r.failure).Error())
		}
		if r.rolledBack > goal || r.restarts > 0 {
			missed = errors.New("a flood of one tenant delays rollbacks of another")
		}
	}
	return missed
}

// result is the result of one flood.
type result struct {
	kind          string
	rolledBack    time.Duration
	restarts      int
	sent, refused int64
	failure       *error // first unexpected error of the flood's requests, or nil
	// operator and webhook are the highest memory usage of each process, in MiB.
	operator, webhook int64
}

func (r result) String() string {
	return fmt.Sprintf("flood=%s rolled_back_ms=%d restarts=%d sent=%d refused=%d operator_mib=%d webhook_mib=%d",
		r.kind, r.rolledBack.Milliseconds(), r.restarts, r.sent, r.refused, r.operator, r.webhook)
}

// play measures one flood on a new test stand.
func play(ctx context.Context, o stand.Options, k kind) (r result, err error) {
	s, err := stand.Start(ctx, o)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	v, err := newVictim(ctx, s)
	if err != nil {
		return r, err
	}
	t, err := newTenant(ctx, s, v)
	if err != nil {
		return r, err
	}
	flooding, stop := context.WithCancel(ctx)
	var playing sync.WaitGroup
	once := make(chan struct{})
	playing.Go(func() { t.play(flooding, k, once) })
	select {
	case <-once:
	case <-time.After(mostLead):
	case <-ctx.Done():
	}
	r.kind = k.name
	r.rolledBack, err = v.rollBack(ctx, givenUp)
	select {
	case <-time.After(tail):
	case <-ctx.Done():
	}
	stop()
	playing.Wait()
	r.restarts = s.Operator.Restarts() + s.Webhook.Restarts()
	for part, peak := range map[*stand.Part]*int64{s.Operator: &r.operator, s.Webhook: &r.webhook} {
		if used, err := stand.UsageOf(part.Pid()); err == nil { // the process may be restarting
			*peak = used.Peak >> 20
		}
	}
	r.sent, r.refused, r.failure = t.sent.Load(), t.refused.Load(), t.failure.Load()
	return r, err
}
