// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// Limits: other applications in the same namespace must not slow an application down.
const (
	timeGoal     = 1.3 // largest ratio of the times with one and with many namespaces
	endpointGoal = 2.0 // largest ratio of the times of an endpoint update, with and without other applications in the namespace
)

// many is the default number of namespaces.
const many = 30

type options struct {
	trial
	runs, rounds                       int
	alone, tags, realistic, ungoverned bool
}

// Command returns the subcommand.
func Command(t framework.T) *cobra.Command {
	var o options
	var memory int64
	cmd := &cobra.Command{
		Use: "speed", Short: "Measure what an update, a promotion and an observation cost, for many Releases at once", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.n < 1 || o.resting < 0 || o.n+o.resting > 10000 || o.namespaces < 0 || o.namespaces > o.n || o.runs < 1 || o.rounds < 1 {
				return errors.New("use 1 to 10000 applications, no more namespaces than applications, and at least one run and round")
			}
			if o.n+o.resting+oneByOne > max(1, o.namespaces)*webhook.MaxReleases {
				return fmt.Errorf("a namespace can have %d Releases, and the single votes need %d more; use more --namespaces", webhook.MaxReleases, oneByOne)
			}
			if o.isEqualWork && (o.realistic || cmd.Flags().Changed("runs")) {
				return errors.New("use --equal-work without --realistic and --runs")
			}
			o.kubernetes = &atomic.Value{}
			o.testbed.Progress = t.Output()
			o.testbed.Memory = memory << 20
			return o.run(t, os.Stdout)
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&o.n, "n", 300, "number of Releases")
	flags.IntVar(&o.namespaces, "namespaces", 0, "number of namespaces; 0 uses 30, and also measures Countersign in one namespace")
	flags.IntVar(&o.resting, "resting", 0, "number of further Releases, which get no second version")
	flags.BoolVar(&o.isEqualWork, "equal-work", false, "let both tools check for 600 seconds and end the old Pods; needs root on Linux")
	flags.IntVar(&o.runs, "runs", minRuns, "number of alternating runs; the table shows their median and their range")
	flags.BoolVar(&o.alone, "alone", false, "measure only Countersign")
	flags.BoolVar(&o.ungoverned, "ungoverned", false, "measure only writes in a namespace without a policy or a Release; takes about two minutes")
	flags.IntVar(&o.rounds, "rounds", 25, "number of rounds of these writes; more rounds narrow the interval of the result")
	flags.BoolVar(&o.tags, "tags", false, "name images by tags instead of digests; Countersign then starts a Job to pin them")
	flags.BoolVar(&o.observe, "observe", true, "measure the observation in the first run, which takes about five minutes")
	flags.BoolVar(&o.realistic, "realistic", false, "give each application three Pods, the template of a real chart, a ConfigMap and two checks; needs root on Linux")
	flags.Int64Var(&memory, "memory", 0, "memory limit of the operator in MiB; 0 uses that of config/manager")
	flags.StringVar(&o.testbed.Binary, "program", "", "path of another build of the operator; empty builds this checkout")
	flags.BoolVar(&o.testbed.Unlimited, "unlimited", os.Getuid() != 0, "run without memory limits, which need root on Linux")
	return cmd
}

func (o options) run(t framework.T, out io.Writer) error {
	framework.OperatorBinary(t) // the network of RunIsolated cannot download modules
	if o.ungoverned {
		return o.measureUngoverned(t, out)
	}
	trials, err := o.trials(t)
	if err != nil {
		return err
	}
	if o.realistic || o.isEqualWork {
		if !framework.IsIsolated() {
			return framework.RunIsolated(t.Context(), out)
		}
		pods, err := servePods()
		if err != nil {
			return err
		}
		defer pods.Close()
	}
	if o.isEqualWork {
		o.compareEqualWork(t, trials, out)
		return nil
	}
	all := results{}
	for i := range o.runs { // the contenders alternate, because the speed of a machine changes
		for _, tr := range trials {
			tr.observe = tr.observe && i == 0
			run := tr.run(t)
			all[tr.name] = append(all[tr.name], run)
			run.sum()
		}
	}
	o.print(out, all, trials[0].namespaces)
	return all.judge(out)
}

func (o options) print(out io.Writer, all results, namespaces int) {
	fmt.Fprintf(out, "\n%d of %d applications in %d namespaces, realistic=%t, observe=%t, Kubernetes %s, %d CPUs\n\n",
		o.n, o.n+o.resting, namespaces, o.realistic, o.observe, o.kubernetes.Load(), runtime.NumCPU())
	all.print(out)
	all.printGoals(out)
	fmt.Fprintf(out, "\nThis setup favors Countersign in two ways. It runs one operator and one webhook, and the default installation has two of each.\n"+
		"The Releases of a namespace share its lists, so one application in each namespace needs more requests: try --namespaces=%d.\n", o.n)
}

// compareEqualWork runs the tools at the same time, each with its own API server. It measures no durations, and a change in the speed
// of the machine hits both.
func (o options) compareEqualWork(t framework.T, trials []trial, out io.Writer) {
	all := results{}
	var running sync.WaitGroup
	for _, tr := range trials {
		if tr.name == ours || tr.name == neighbor {
			runs := make([]figures, 1)
			all[tr.name] = runs
			running.Go(func() { runs[0] = tr.run(t) })
		}
	}
	running.Wait()
	o.print(out, all, trials[0].namespaces)
}

// trials builds Argo Rollouts, and returns a trial for each column.
func (o options) trials(t framework.T) (all []trial, err error) {
	tr := o.trial
	v := newWorkload(o.tags, o.realistic)
	v.equalWork = o.isEqualWork
	add := func(name string, c contender, namespaces int) {
		tr.name = name
		tr.contender = c
		tr.namespaces = namespaces
		all = append(all, tr)
	}
	namespaces := cmp.Or(o.namespaces, min(many, o.n))
	add(ours, &countersign{workload: v}, namespaces)
	if o.namespaces == 0 {
		add(oneNamespace, &countersign{workload: v}, 1)
	}
	if o.alone {
		return all, nil
	}
	other, err := testbed.BuildArgo(t.Context(), t.Output())
	tr.testbed.WithoutCountersign = true
	add(neighbor, &argo{workload: v, Argo: other}, namespaces)
	tr.resting = 0
	add(byHand, &floor{workload: v}, namespaces)
	return all, err
}

// judge checks that Releases do not slow down their namespace.
func (r results) judge(out io.Writer) error {
	crowded, line, met := ours, "", true
	if r[oneNamespace] != nil {
		ratio := r.median(oneNamespace, row{untilSwitch, duration}) / r.median(ours, row{untilSwitch, duration})
		crowded, line, met = oneNamespace, fmt.Sprintf("time=%.2f (goal %.1f) ", ratio, timeGoal), ratio <= timeGoal
	}
	endpoints := r.median(crowded, row{whole, endpointsBeside}) / r.median(crowded, row{whole, endpointsElsewhere})
	fmt.Fprintf(out, "\nbench: %sendpoint_update=%.2f (goal %.1f)\n", line, endpoints, endpointGoal)
	if !met || endpoints > endpointGoal {
		return errors.New("many Releases in one namespace are too slow")
	}
	return nil
}
