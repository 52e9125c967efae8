// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Charts plays unedited Helm charts with Countersign, and compares each result with plain Kubernetes:
//
//	hack/run test/charts --dir ~/charts
//	hack/run test/charts --dir ~/charts --charts shop,wiki --changes ports,next
//
// Each chart gets two namespaces on a real API server with simulated nodes. One namespace has a policy, and the Release that
// kubectl countersign init writes. Its twin has no Countersign. Real Helm makes each change in both namespaces.
//
// chart.go reads and renders a chart, and plan.go finds its changes. lab.go and pair.go prepare the cluster and the namespaces.
// play.go goes through the changes, and turn.go makes one change and votes. facts.go says what users get from a namespace,
// judge.go compares, and report.go counts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
)

var (
	chartsDir   = flag.String("dir", "test/e2e/charts/testdata", "directory with a folder for each chart")
	onlyCharts  = flag.String("charts", "", "play only these charts, separated by commas")
	onlyChanges = flag.String("changes", "", "play only the changes whose names have one of these texts, separated by commas")
	mode        = flag.String("mode", "", "play each chart in this way, such as regulated,adopted or light,installed")
	valueCount  = flag.Int("values", 2, "number of values of each chart to switch on or off")
	everything  = flag.Bool("all", false, "change the ports, the replicas and the names of each chart, and not just one of the three")
	parallel    = flag.Int("parallel", 4*runtime.NumCPU(), "number of charts that play at once")
	onlyPlan    = flag.Bool("plan", false, "only print the changes, which needs no cluster")
	dumpDir     = flag.String("dump", "", "directory that gets the objects of both namespaces at each difference")
)

// programsVariable tells the isolated process in which directory the operator and Helm are.
const programsVariable = "COUNTERSIGN_CHARTS_PROGRAMS"

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err == nil {
		return
	}
	if _, isOfChild := err.(*exec.ExitError); !isOfChild { //nolint:errorlint // only the isolated process prints its own error
		fmt.Println(err)
	}
	os.Exit(1)
}

// run builds the programs, and then starts again in a network of its own, because the operator connects to the simulated Pods.
func run(ctx context.Context) error {
	if stand.IsIsolated() {
		return playAll(ctx, os.Getenv(programsVariable))
	}
	root, err := framework.Root()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "countersign-charts-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Println("building the programs")
	helm, err := framework.BuildHelm(ctx, root, dir)
	if err != nil {
		return err
	}
	if *onlyPlan {
		return printPlans(ctx, helm)
	}
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return errors.New("the simulated Pods need a network of their own: run this command as root on Linux")
	}
	if _, err := framework.Build(ctx, dir); err != nil {
		return err
	}
	if err := os.Setenv(programsVariable, dir); err != nil {
		return err
	}
	return stand.RunIsolated(ctx, os.Stdout)
}

func printPlans(ctx context.Context, helm string) error {
	charts, err := readCharts(*chartsDir, helm)
	if err != nil {
		return err
	}
	for _, c := range charts {
		changes, err := c.planChanges(ctx)
		fmt.Println(c)
		if err != nil {
			fmt.Println("  ERROR:", err)
		}
		for _, change := range changes {
			fmt.Println(" ", change.name)
		}
	}
	return nil
}

func playAll(ctx context.Context, programs string) error {
	charts, err := readCharts(*chartsDir, filepath.Join(programs, "helm"))
	if err != nil {
		return err
	}
	// The programs of the cluster inherit this variable. They then use more memory, and less CPU time.
	if err := os.Setenv("GOGC", "300"); err != nil {
		return err
	}
	s, err := stand.Start(ctx, stand.Options{Program: filepath.Join(programs, "countersign"), Unlimited: true, Progress: os.Stdout})
	if err != nil {
		return err
	}
	defer func() { _ = s.Stop() }() // a failure would hide the result
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	l, err := newLab(ctx, s, programs)
	if err != nil {
		return err
	}
	fmt.Println("files and logs of the cluster:", s.Plane.Dir())

	r := newReport(os.Stdout, len(charts))
	var group errgroup.Group
	group.SetLimit(*parallel)
	for _, c := range charts {
		group.Go(func() error {
			r.finishChart(c, l.playChart(ctx, c, r))
			return nil
		})
	}
	_ = group.Wait() // the report has the errors
	return r.printTotals()
}
