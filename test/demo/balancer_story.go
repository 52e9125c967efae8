// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/neighbors/balancer"
)

// balancerRate is the number of requests per second that go through the load balancer.
const balancerRate = 50

// runBalancerDemo switches traffic behind a load balancer that uses new Pods late. Without an
// overlap, or with one that is too short, requests must fail. Otherwise the demo proves nothing.
func runBalancerDemo(ctx context.Context, c *local.Cluster) error {
	d, err := newDemo(ctx, c)
	if err != nil {
		return err
	}
	d.observe = 5
	d.firstRelease()
	none := d.behindBalancer(ctx, 20*time.Second, "Without an overlap, requests fail", func() {
		d.overlapping("v2", 0)
		d.AwaitPhase(v1alpha1.PhaseStable)
	})
	short := d.behindBalancer(ctx, 60*time.Second, "An overlap that is shorter than the load balancer needs does not help", func() {
		d.overlapping("v3", 30)
		d.overlapEnds(v1alpha1.SwitchPromote)
		d.AwaitPhase(v1alpha1.PhaseStable)
	})
	enough := d.behindBalancer(ctx, 20*time.Second, "With an overlap of 30 seconds, neither a promotion nor a rollback loses a request", func() {
		d.overlapping("v4", 30)
		d.rollBackNow() // during the overlap
		d.overlapping("v5", 30)
		d.overlapEnds(v1alpha1.SwitchPromote)
		d.rollBackNow()
		d.overlapEnds(v1alpha1.SwitchRollback)
	})
	if d.Err() != nil {
		return d.Err()
	}
	d.history()
	verdict := "ok"
	if lost(enough) > 0 || enough.Sent == 0 || lost(none) == 0 || lost(short) == 0 {
		verdict = "FAILED"
	}
	fmt.Printf("demo-loadbalancer: %s\n", verdict)
	for _, run := range []struct {
		overlap, healthyAfter int
		load.Summary
	}{{0, 20, none}, {30, 60, short}, {30, 20, enough}} {
		fmt.Printf("overlap=%ds healthy_after=%ds sent=%d failed=%d\n", run.overlap, run.healthyAfter, run.Sent, lost(run.Summary))
	}
	if verdict != "ok" {
		return errors.New("the demo failed: see the result lines above")
	}
	return nil
}

func lost(s load.Summary) int { return s.Failed + s.Unexpected + s.Sick }

// behindBalancer calls do while a client sends requests through a load balancer.
func (d *demo) behindBalancer(ctx context.Context, healthyAfter time.Duration, title string, do func()) (sum load.Summary) {
	if d.Err() != nil {
		return sum
	}
	d.Chapter(title)
	d.Say("A load balancer sends %d requests a second to the Pods. It uses a new Pod after %s", balancerRate, healthyAfter)
	b, err := balancer.Start(ctx, d.Client, d.cluster.DialContext, d.Release, healthyAfter)
	if err != nil {
		d.Fail("start the load balancer: %w", err)
		return sum
	}
	defer b.Stop()
	target, err := load.NewTarget(ctx, b.URL, nil, nil)
	if err != nil {
		d.Fail("find the load balancer: %w", err)
		return sum
	}
	sending, stop := context.WithCancel(ctx)
	defer stop()
	result := make(chan load.Summary, 1)
	go func() {
		s, err := load.Run(sending, load.Options{Target: target, Rate: balancerRate, Duration: 10 * time.Minute})
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		result <- s
	}()
	do()
	stop()
	sum = <-result
	fmt.Printf("\n# Requests of the client: %s\n", sum)
	return sum
}

// overlapping releases a version with this overlapSeconds, and returns when traffic moves.
func (d *demo) overlapping(version string, seconds int) {
	before := d.current().Status.RevisionNumber
	manifest := d.sample(version, fmt.Sprintf("  overlapSeconds: %d\n", seconds))
	d.Apply("dev", fmt.Sprintf("%s/release.yaml with demoapp:%s and overlapSeconds: %d", samples, version, seconds), manifest)
	rel := d.AwaitCandidate(before)
	d.approve("alice", rel)
	d.approve("bob", rel)
	d.awaitSwitch(rel)
}

// overlapEnds waits until the Services select one color again, after a switch with this reason.
func (d *demo) overlapEnds(reason v1alpha1.SwitchReason) {
	d.Await("the overlap ends", func(r *v1alpha1.Release) bool {
		h, sw := r.Status.History, r.Status.Switch
		return len(h) > 0 && h[0].Reason == reason && sw.Reason == v1alpha1.SwitchEndOverlap && sw.SettleTime != nil
	})
}

// rollBackNow requests a rollback, and returns when traffic moves.
func (d *demo) rollBackNow() {
	from := d.current().Status.Active
	if d.Err() != nil {
		return
	}
	d.Do("dev", "annotate", "release", "shop", "-n", "shop", "--overwrite", v1alpha1.RollbackAnnotation+"="+from.Digest)
	d.Await("the previous revision is active", func(r *v1alpha1.Release) bool {
		return r.Status.Active.Color != from.Color && r.Status.Switch.SettleTime != nil
	})
}
