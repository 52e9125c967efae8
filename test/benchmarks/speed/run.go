// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package speed measures what one version of a running application costs: its update, its promotion
// and its observation. It does the same with Argo Rollouts and with plain Deployments, each on a
// new API server.
//
// The Services and the first version are only the setup. Countersign needs a promotion of the first
// version and Argo Rollouts does not, so their costs would not be comparable.
package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// oneByOne is the highest number of additional applications, which are promoted one after another.
const oneByOne = 10

// aftermath is how long the work for an application can pause. After a switch, the operator postpones its status by up to two seconds.
const aftermath = 2500 * time.Millisecond

// The phases of a run. untilSwitch is the sum of updated and promoted, and version adds observed. The goals are for untilSwitch,
// because Argo Rollouts has no analysis here, and never ends its old Pods.
const (
	untilSwitch = "one version, until the switch"
	version     = "one version: update, promotion and observation"
	updated     = "update → all at the gate"
	promoted    = "votes at once → all switched"
	observed    = "observation, scaled to 600 s"
)

// These do not count for a version.
const (
	setup = "setup"
	idle  = "idle, during the observation"
	whole = "whole run"
	// equalWork has runs of its own.
	equalWork = "one version, with a check every 5 s for 600 s"
)

// trial describes one run of a contender.
type trial struct {
	name          string
	contender     contender
	testbed       testbed.Options
	n, namespaces int
	// observe is true if the run waits for a part of the observation.
	observe bool
	// resting is the number of further applications, which get no second version.
	resting int
	// isEqualWork is true if the run measures one whole version with checks.
	isEqualWork bool
	// kubernetes gets the version of the API server.
	kubernetes *atomic.Value
}

// meter measures one run.
type meter struct {
	trial
	controller
	bed     *testbed.Testbed
	admin   client.Client
	board   *board
	others  bystander
	figures figures
}

// run measures the trial on a new testbed, which it stops before it returns.
func (tr trial) run(t framework.T) (measured figures) {
	t.Logf("%s: %d applications in %d namespaces", tr.name, tr.n, tr.namespaces)
	framework.RunNested(t, tr.name, func(t framework.T) { measured = tr.measure(t, testbed.Start(t, tr.testbed)) })
	return measured
}

// measure creates, updates and promotes the applications.
func (tr trial) measure(t framework.T, bed *testbed.Testbed) figures {
	ctx := t.Context()
	tr.kubernetes.Store(testbed.ServerVersion(t, bed.Cluster))
	apps := spread(t, bed, tr.n+tr.resting+min(oneByOne, tr.n), tr.namespaces)
	m := tr.startMeter(t, bed)
	if tr.isEqualWork {
		framework.Must(t, m.wholeVersion(ctx, apps[:tr.n]))
		return m.figures
	}
	singles := apps[tr.n+tr.resting:]
	framework.Must(t, m.setUp(ctx, apps, singles))
	framework.Must(t, m.phases(ctx, apps[:tr.n], singles))
	beside, elsewhere, err := m.others.compare(ctx, apps[0])
	framework.Must(t, err)
	m.figures[row{whole, endpointsBeside}] = ms(beside.at(50))
	m.figures[row{whole, endpointsElsewhere}] = ms(elsewhere.at(50))
	if m.restart != nil {
		framework.Must(t, m.coldStart(ctx, singles[len(singles)-1]))
	}
	return m.figures
}

// startMeter starts the contender, and waits until it is idle. All applications share one watch for each kind, because a
// framework.App.Await for each of them would add to the API server's costs.
func (tr trial) startMeter(t framework.T, bed *testbed.Testbed) *meter {
	objects := startCache(t, bed)
	m := &meter{trial: tr, bed: bed, admin: bed.Client(t, framework.Admin), board: newBoard(), figures: figures{}}
	m.others = newBystander(t, bed)
	var err error
	m.controller, err = tr.contender.start(t, bed, objects, m.board.saw)
	framework.Must(t, err)
	framework.Must(t, m.board.watchServices(t.Context(), objects))
	framework.Must(t, m.calm(t.Context(), time.Second))
	return m
}

// spread creates the namespaces and distributes the applications among them.
func spread(t framework.T, bed *testbed.Testbed, n, namespaces int) []app {
	names := make([]string, namespaces)
	for i := range names {
		names[i] = bed.CreateNamespace(t, fmt.Sprint(i))
	}
	apps := make([]app, n)
	for i := range apps {
		apps[i] = app{names[i%namespaces], fmt.Sprintf("app-%d", i)}
	}
	return apps
}

func startCache(t framework.T, bed *testbed.Testbed) cache.Cache {
	objects, err := cache.New(bed.Config(t, framework.Admin), cache.Options{Scheme: framework.Scheme})
	framework.Must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() { _ = objects.Start(ctx) }() // returns an error only when ctx ends
	return objects
}

// phases measures the costs with apps, and the time of a single vote with singles. So the pauses between
// the single votes add nothing to the costs.
func (m *meter) phases(ctx context.Context, apps, singles []app) error {
	c := m.contender
	if err := m.phase(ctx, step{name: updated, apps: apps, ask: c.update, event: ready}); err != nil {
		return err
	}
	promotion := time.Now()
	if err := m.phase(ctx, step{name: promoted, apps: apps, ask: c.promote, event: switched}); err != nil {
		return err
	}
	// The observation follows without a gap, so that all work for the applications counts in one of the phases.
	if m.observe && len(m.pids) > 0 {
		if err := m.observation(ctx, apps, promotion); err != nil {
			return err
		}
	}
	single := step{name: oneVote, apps: singles, ask: c.promote, event: switched}
	p, err := single.runEach(ctx, m.board, func() error { return m.calm(ctx, time.Second) })
	m.figures[row{untilSwitch, oneVote}] = ms(p.at(50))
	return err
}

// coldStart requests a rollback while no controller runs, and measures the time from the start of the process. That includes the wait
// for the Lease of the killed process, unless the new process takes that Lease over.
func (m *meter) coldStart(ctx context.Context, a app) error {
	ask := func(ctx context.Context, a app) error { return m.restart(func() error { return m.rollBack(ctx, a) }) }
	p, err := step{name: afterColdStart, apps: []app{a}, ask: ask, event: switched, lasts: time.Minute}.run(ctx, m.board, m.testbed.Progress)
	m.figures[row{whole, afterColdStart}] = p.total.Seconds()
	return err
}

// wholeVersion counts all costs from the update until the old Pods have ended. It scales nothing and subtracts nothing.
func (m *meter) wholeVersion(ctx context.Context, apps []app) error {
	if err := m.setUp(ctx, apps, nil); err != nil {
		return err
	}
	return m.countCosts(ctx, equalWork, len(apps), func() error {
		for _, s := range []step{
			{name: m.name + " at the gate", apps: apps, ask: m.contender.update, event: ready},
			{name: m.name + " observed", apps: apps, ask: m.contender.promote, event: finished, lasts: observation},
		} {
			if _, err := s.run(ctx, m.board, m.testbed.Progress); err != nil {
				return err
			}
		}
		return wait.PollUntilContextTimeout(ctx, 5*time.Second, 3*time.Minute, true, func(ctx context.Context) (bool, error) {
			var pods corev1.PodList
			err := m.admin.List(ctx, &pods, client.HasLabels{"app"})
			return len(pods.Items) == len(apps), err
		})
	})
}

// setUp gives all applications an active first version, and leaves the second version of singles at the gate.
func (m *meter) setUp(ctx context.Context, all, singles []app) error {
	steps := []step{{name: setup, apps: all, ask: m.contender.create, event: ready}}
	if m.gatesFirst {
		steps = append(steps, step{name: setup, apps: all, ask: m.contender.promote, event: finished})
	}
	began := time.Now()
	for _, s := range append(steps, step{name: setup, apps: singles, ask: m.contender.update, event: ready}) {
		if _, err := s.run(ctx, m.board, m.testbed.Progress); err != nil {
			return err
		}
	}
	fmt.Fprintf(m.testbed.Progress, "  %s: %s\n", setup, time.Since(began).Round(10*time.Millisecond))
	return m.calm(ctx, aftermath)
}

// phase runs a step for all applications at once, and measures the bystander meanwhile. Its costs include the work that
// follows the last event.
func (m *meter) phase(ctx context.Context, s step) error {
	return m.countCosts(ctx, s.name, len(s.apps), func() (err error) {
		var p phase
		others, failed := m.others.during(ctx, func() { p, err = s.run(ctx, m.board, m.testbed.Progress) })
		fmt.Fprintf(m.testbed.Progress, "  %s: %s\n", s.name, p.total.Round(10*time.Millisecond))
		m.figures[row{s.name, duration}] = p.total.Seconds()
		m.figures[row{s.name, othersP50}], m.figures[row{s.name, othersP90}] = ms(others.at(50)), ms(others.at(90))
		return cmp.Or(err, failed)
	})
}

// countCosts divides the CPU time and the requests of some work among a number of applications.
func (m *meter) countCosts(ctx context.Context, name string, apps int, work func() error) error {
	each := 1 / float64(apps)
	if err := m.addCounters(name, -each); err != nil {
		return err
	}
	began := time.Now()
	before, err := m.usage()
	if err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	if err := errors.Join(m.samplePss(), m.calm(ctx, aftermath), m.samplePss()); err != nil {
		return err
	}
	after, err := m.usage()
	if err != nil {
		return err
	}
	for i, used := range after {
		m.figures[row{name, cpuRows[i]}] += each * ms(used.CPU-before[i].CPU)
		m.figures[row{whole, memoryRows[i]}] = float64(used.Peak >> 20)
	}
	sent, err := m.requests(began)
	for _, r := range sent {
		m.figures.count(name, r, each)
	}
	return errors.Join(err, m.addCounters(name, each))
}

// addCounters adds the weighted values of the contender's counters to the rows of a phase.
func (m *meter) addCounters(phase string, weight float64) error {
	for what, read := range m.counters {
		value, err := read()
		if err != nil {
			return err
		}
		m.figures[row{phase, what}] += weight * value
	}
	return nil
}

// samplePss keeps the highest memory of the contender. Linux has no peak of this figure.
func (m *meter) samplePss() error {
	var sum int64
	for _, pid := range m.pids {
		pss, err := testbed.Pss(pid)
		if err != nil {
			return err
		}
		sum += pss
		m.figures[row{whole, sharedOnce}] = max(m.figures[row{whole, sharedOnce}], float64(sum>>20))
	}
	return nil
}

// The rows for the results of usage.
var (
	cpuRows    = []string{serverCPU, ownCPU, ownCPU}
	memoryRows = []string{serverMemory, ownMemory, webhookMemory}
)

// usage returns the usage of the API server, and then that of each process of the contender.
func (m *meter) usage() (all []testbed.Usage, err error) {
	for _, pid := range append([]int{m.bed.Plane.Pid("kube-apiserver")}, m.pids...) {
		used, err := testbed.UsageOf(pid)
		if err != nil {
			return nil, fmt.Errorf("a process has ended, maybe for lack of memory: %w", err)
		}
		all = append(all, used)
	}
	return all, nil
}

// calm waits for a period in which the API server and the contender use less than a tenth of a CPU.
// It gives up after 200 periods.
func (m *meter) calm(ctx context.Context, period time.Duration) error {
	var last time.Duration
	for range 200 {
		all, err := m.usage()
		var now time.Duration
		for _, used := range all {
			now += used.CPU
		}
		if err != nil || now-last <= period/10 {
			return err
		}
		last = now
		if err := pause(ctx, period); err != nil {
			return err
		}
	}
	return errors.New("the processes stay busy although all work is done")
}

// requests returns the requests that the contender has sent since a time, according to the audit log.
func (m *meter) requests(since time.Time) (sent []framework.Request, err error) {
	until := time.Now()
	all, err := framework.Requests(m.bed.Plane.AuditLog())
	for _, account := range m.accounts {
		sent = append(sent, framework.Between(all, account, since, until)...)
	}
	return sent, err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }
