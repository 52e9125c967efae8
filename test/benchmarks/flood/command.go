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

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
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
func Command(t framework.T) *cobra.Command {
	var only []string
	cmd := &cobra.Command{
		Use: "flood", Short: "Measure how fast an unhealthy Release is rolled back while one tenant floods the cluster", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			var chosen []kind
			for _, k := range kinds {
				if len(only) == 0 || slices.Contains(only, k.name) {
					chosen = append(chosen, k)
				}
			}
			if len(chosen) == 0 {
				return fmt.Errorf("there is no flood with a name in %v", only)
			}
			return run(t, chosen, os.Stdout)
		},
	}
	cmd.Flags().StringSliceVar(&only, "only", nil, "names of the floods to run, separated by commas; defaults to all")
	return cmd
}

func run(t framework.T, chosen []kind, out io.Writer) error {
	var missed error
	for _, k := range chosen {
		var r result
		framework.RunNested(t, k.name, func(t framework.T) { r = measure(t, k) })
		fmt.Fprintln(out, r)
		if r.failure != nil {
			t.Logf("  some requests of the flood failed, for example: %.300s", (*r.failure).Error())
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

// measure runs one flood on a new testbed.
func measure(t framework.T, k kind) result {
	ctx := t.Context()
	bed := testbed.Start(t, testbed.Options{Progress: io.Discard})
	v := newVictim(t, bed)
	attacker := newTenant(t, bed, v)
	flooding, stop := context.WithCancel(ctx)
	var sending sync.WaitGroup
	once := make(chan struct{})
	sending.Go(func() { attacker.flood(flooding, k, once) })
	select {
	case <-once:
	case <-time.After(mostLead):
	case <-ctx.Done():
	}
	rolledBack, err := v.rollBack(ctx, givenUp)
	select {
	case <-time.After(tail):
	case <-ctx.Done():
	}
	stop()
	sending.Wait()
	framework.Must(t, err)
	return result{
		kind:       k.name,
		rolledBack: rolledBack,
		restarts:   bed.OperatorSupervisor.Restarts() + bed.WebhookSupervisor.Restarts(),
		sent:       attacker.sent.Load(),
		refused:    attacker.refused.Load(),
		failure:    attacker.failure.Load(),
		operator:   peakMiB(bed.OperatorSupervisor),
		webhook:    peakMiB(bed.WebhookSupervisor),
	}
}

func peakMiB(s *testbed.Supervisor) int64 {
	used, err := testbed.UsageOf(s.Pid())
	if err != nil {
		return 0 // the process is restarting
	}
	return used.Peak >> 20
}
