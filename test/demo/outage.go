// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// scenario is one line of make outage. Its name is also its namespace, where v1 is Stable when play
// begins.
type scenario struct {
	name, title string
	turn        turn
	play        func(*app)
}

// turn is when a scenario plays.
type turn int

const (
	// first plays on the previous version of Countersign, and upgrades it.
	first turn = iota
	// together plays side by side with others, because it disturbs only its own namespace.
	together
	// alone disturbs the whole cluster. Its v2 already waits for approval when play begins.
	alone
)

// choose returns the scenarios of one node that have these names, or all.
func choose(names []string) ([]scenario, error) {
	var known []string
	for _, s := range scenarios() {
		known = append(known, s.name)
	}
	for _, f := range nodeFaults() {
		for _, s := range f.scenarios {
			known = append(known, s.name)
		}
	}
	known = append(known, allNodeScenarios)
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("there is no scenario %q; choose from %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(scenarios(), func(s scenario) bool { return len(names) > 0 && !slices.Contains(names, s.name) }), nil
}

func outageCommand() *cobra.Command {
	var keep bool
	var name string
	var only []string
	cmd := &cobra.Command{
		Use: "outage", Short: "Cause outages under traffic, and check that Countersign makes none of them worse", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			chosen, err := choose(only)
			if err != nil {
				return err
			}
			if local.BestForm() != local.Real {
				return errNotReal
			}
			if err := findNeighbors(cmd.Context(), chosen); err != nil {
				return err
			}
			dir, err := os.MkdirTemp("", "countersign-outage-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)
			d := &drill{dir: dir, out: os.Stdout, name: name, keep: keep}
			return d.playAll(cmd.Context(), chosen, chooseNodeFaults(only))
		},
	}
	cmd.Flags().StringSliceVar(&only, "only", nil, "names of the scenarios to play, such as eviction,cold-start, or nodes for all faults of nodes; all by default")
	cmd.Flags().StringVar(&name, "name", "outage", "name of the cluster; an existing cluster of this name is deleted first")
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the cluster running at the end, with the namespaces of failed scenarios")
	return cmd
}

// drill plays scenarios on a cluster and counts their results.
type drill struct {
	cluster *local.Cluster
	// name is that of the cluster, and keep leaves it running.
	name string
	keep bool
	// dir gets the traces of the witnesses.
	dir         string
	out         io.Writer
	helm, chart string
	// bystander is a healthy Release that is observed during all scenarios.
	bystander *app

	mu                     sync.Mutex
	played, harmed, untrue int
}

// playAll plays the scenarios on a cluster with one node, and then the faults on a cluster with three.
func (d *drill) playAll(ctx context.Context, chosen []scenario, faults []nodeFault) (err error) {
	start := time.Now()
	if len(chosen) > 0 {
		err = d.onNodes(ctx, 1, chosen[0].turn == first, func() error { return d.run(ctx, chosen) })
	}
	if len(faults) > 0 && err == nil {
		err = d.onNodes(ctx, 3, false, func() error { return d.runNodeFaults(ctx, faults) })
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(d.out, "# %.0f s; %s\noutage: scenarios=%d harmed=%d untrue=%d\n", time.Since(start).Seconds(), machine(), d.played, d.harmed, d.untrue)
	return d.failure()
}

// onNodes calls do while a new cluster runs. It has the Countersign of this checkout, or the previous version if old is true.
func (d *drill) onNodes(ctx context.Context, nodes int, old bool, do func() error) error {
	return onNewCluster(ctx, local.UpOptions{Name: d.name, Form: local.Real, Nodes: nodes}, d.keep, func(ctx context.Context, c *local.Cluster) error {
		d.cluster = c
		if err := d.install(ctx, old); err != nil {
			return err
		}
		return do()
	})
}

func (d *drill) failure() error {
	if d.harmed+d.untrue > 0 {
		return errors.New("a scenario failed: see the lines above")
	}
	return nil
}

// install installs the chart of this checkout, or that of the previous version.
func (d *drill) install(ctx context.Context, old bool) error {
	platform, err := newDemo(ctx, d.cluster)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "building Helm and the operator's image")
	if d.helm, err = framework.BuildHelm(ctx, platform.root, d.dir); err != nil {
		return err
	}
	tree, tag := platform.root, currentTag
	d.chart = chartOf(tree)
	if err := importOperator(ctx, d.cluster, tree, d.dir, tag); err != nil {
		return err
	}
	if old {
		tree, tag = filepath.Join(d.dir, previousTag), previousTag
		if err := framework.Export(ctx, platform.root, previous, tree); err != nil {
			return fmt.Errorf("%w; fetch the full git history", err)
		}
		if err := importOperator(ctx, d.cluster, tree, d.dir, tag); err != nil {
			return err
		}
	}
	i := &installation{demo: platform, helm: d.helm}
	i.runHelm("install", "countersign", chartOf(tree), "--create-namespace", "--set", "image.tag="+tag)
	i.rolledOut(ctx)
	return i.Err()
}

func chartOf(tree string) string { return filepath.Join(tree, "charts", "countersign") }

// importOperator builds the image of Countersign from a tree of sources, for this machine only, and imports it into all nodes.
func importOperator(ctx context.Context, c *local.Cluster, tree, dir, tag string) error {
	var programs []image.Program
	for name, pkg := range map[string]string{"app": ".", "web": "./cmd/countersign-web"} {
		program := image.Program{Arch: runtime.GOARCH, Name: name, File: filepath.Join(dir, tag+"-"+name)}
		if err := image.Compile(ctx, tree, pkg, program.File); err != nil {
			return err
		}
		programs = append(programs, program)
	}
	archive, err := os.Create(filepath.Join(dir, tag+".tar"))
	if err != nil {
		return err
	}
	_, err = image.WriteIndex(archive, image.Image{Ref: tagged(tag)}, programs...)
	if err := errors.Join(err, archive.Close()); err != nil {
		return err
	}
	return c.Import(ctx, archive.Name())
}

// run plays the scenarios and prints a line for each.
func (d *drill) run(ctx context.Context, chosen []scenario) (err error) {
	if d.bystander, err = d.newApp(ctx, "bystander"); err != nil {
		return err
	}
	defer d.bystander.leave()
	apps := make([]*app, len(chosen))
	for i, s := range chosen {
		if apps[i], err = d.newApp(ctx, s.name); err != nil {
			return err
		}
	}
	// each calls do for the scenarios of some turns, side by side. The kubelet writes the status of one Pod after the other.
	// With 10 scenarios on two cores, it reported a ready Pod 26 seconds late, so their number has a limit.
	each := func(do func(scenario, *app), turns ...turn) {
		var all errgroup.Group
		all.SetLimit(3 * runtime.NumCPU())
		for i, s := range chosen {
			if slices.Contains(turns, s.turn) {
				all.Go(func() error {
					do(s, apps[i])
					return nil
				})
			}
		}
		_ = all.Wait() // each app keeps its own error
	}
	var begun sync.WaitGroup
	begun.Go(func() {
		d.bystander.begin()
		d.bystander.release("v2", observeFor(3600))
		d.bystander.witness()
		d.bystander.promote()
	})
	prepare := func(s scenario, a *app) {
		a.begin()
		if s.turn != together {
			a.release("v2")
		}
	}
	each(prepare, first)
	if begun.Wait(); d.bystander.Err() != nil {
		return fmt.Errorf("prepare the bystander: %w", d.bystander.Err())
	}
	each(d.play, first)
	each(prepare, together, alone)
	each(d.play, together)
	for i, s := range chosen {
		if s.turn == alone && ctx.Err() == nil {
			apps[i].renewOperator()
			d.play(s, apps[i])
		}
	}
	return ctx.Err()
}

// play plays a scenario before a witness, judges it, and prints its line.
func (d *drill) play(s scenario, a *app) {
	start := time.Now()
	a.witness()
	if a.Err() == nil {
		s.play(a)
	}
	a.dismiss()
	other := d.bystander.testimony().Since(start)
	other.Dark = a.testimony().Dark
	d.judge(a, s.title, time.Since(start), ofBystander(other.Harm()), ofBystander(other.Untruth()))
}

// judge prints the line of a scenario that has ended. harm and untruth are what others than its own witness have found.
func (d *drill) judge(a *app, title string, took time.Duration, harm, untruth error) {
	name, seen := a.Release.Namespace, a.testimony()
	harm, untruth = errors.Join(harm, seen.Harm()), errors.Join(untruth, seen.Untruth())
	if a.misstated {
		untruth = errors.Join(untruth, a.Err())
	} else {
		harm = errors.Join(harm, a.Err())
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.played++
	verdict := "ok"
	if untruth != nil {
		verdict = "UNTRUE"
		d.untrue++
	}
	if harm != nil {
		verdict = "HARMED"
		d.harmed++
	}
	fmt.Fprintf(d.out, "%-6s %-17s errors for %2d s of %3.0f  %s\n", verdict, name, seen.ErrorTime(), took.Seconds(),
		strings.Join(append([]string{title}, a.notes...), "; "))
	if err := errors.Join(harm, untruth); err != nil {
		events := framework.Output(a.ctx, d.cluster, ".", "events", "-n", name, "--for", "release/shop")
		fmt.Fprintf(d.out, "    %s\n", strings.ReplaceAll(fmt.Sprintf("%v\n%s%s", err, &a.log, events), "\n", "\n    "))
		return
	}
	a.leave()
}

func ofBystander(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the bystander: %w", err)
}

// helmWith runs Helm with the chart and the image of this checkout.
func (a *app) helmWith(command string, flags ...string) {
	a.runHelm(append([]string{command, "countersign", a.drill.chart, "--set", "image.tag=" + currentTag}, flags...)...)
	a.rolledOut(a.ctx)
}

// renewOperator replaces the Pods of Countersign that have restarted. Otherwise, the kubelet would
// delay their next start for the crashes of earlier scenarios.
func (a *app) renewOperator() {
	for _, pod := range a.podsOf(framework.Namespace, nil) {
		if slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 }) {
			a.try("delete Pod "+pod.Name, func() error { return client.IgnoreNotFound(a.Client.Delete(a.ctx, &pod)) })
			a.Do(identity.Admin, "wait", "--for=delete", "pod/"+pod.Name, "-n", framework.Namespace, "--timeout=60s")
		}
	}
	a.rolledOut(a.ctx)
}
