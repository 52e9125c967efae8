// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package speed measures how long many applications need from their first version to the promotion
// of their second one, and how many resources that uses. It does the same with Argo Rollouts and
// with plain Deployments, each on a new API server.
package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/countersign/countersign/hack/bench/stand"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/test/e2e/story"
	"sigs.k8s.io/controller-runtime/pkg/cache"
)

// oneByOne is the highest number of applications that are promoted one after another.
const oneByOne = 30

// aftermath is how long the work for an application can pause. A Release writes its status again after a second of observation.
const aftermath = 1500 * time.Millisecond

// The phases of a run.
const (
	created        = "created → first revision ready"
	firstPromoted  = "first revision promoted → finished"
	updated        = "second version → all at the gate"
	promotedSingly = "vote → Service changed, one at a time"
	promotedAtOnce = "votes at once → all switched"
	idle           = "idle"
	whole          = "all phases"
)

// trial describes one run of a contender.
type trial struct {
	name          string
	contender     contender
	stand         stand.Options
	n, namespaces int
	// idle is how long to count the requests after all work is done.
	idle time.Duration
}

// meter measures one run.
type meter struct {
	trial
	controller
	s       *stand.Stand
	board   *board
	others  bystander
	figures figures
}

// measure starts a test stand, and creates, updates and promotes the applications.
func (t trial) measure(ctx context.Context) (_ figures, err error) {
	fmt.Fprintf(t.stand.Progress, "%s: %d applications in %d namespaces\n", t.name, t.n, t.namespaces)
	s, err := stand.Start(ctx, t.stand)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	apps, err := spread(ctx, s, t.n, t.namespaces)
	if err != nil {
		return nil, err
	}
	objects, err := startCache(ctx, s)
	if err != nil {
		return nil, err
	}
	m := meter{trial: t, s: s, board: newBoard(), figures: figures{}}
	if m.others, err = newBystander(ctx, s); err != nil {
		return nil, err
	}
	if m.controller, err = t.contender.start(ctx, s, objects, m.board.saw); err != nil {
		return nil, err
	}
	if err := errors.Join(m.board.watchServices(ctx, objects), m.calm(ctx, time.Second)); err != nil {
		return nil, err
	}
	if err := m.phases(ctx, apps); err != nil {
		return nil, err
	}
	beside, elsewhere, err := m.others.compare(ctx, apps[0])
	m.figures[row{whole, endpointsBeside}], m.figures[row{whole, endpointsElsewhere}] = ms(beside.at(50)), ms(elsewhere.at(50))
	return m.figures, err
}

// spread creates the namespaces and distributes the applications among them.
func spread(ctx context.Context, s *stand.Stand, n, namespaces int) ([]app, error) {
	names := make([]string, namespaces)
	for i := range names {
		var err error
		if names[i], err = s.Namespace(ctx, fmt.Sprint(i)); err != nil {
			return nil, err
		}
	}
	apps := make([]app, n)
	for i := range apps {
		apps[i] = app{names[i%namespaces], fmt.Sprintf("app-%d", i)}
	}
	return apps, nil
}

func startCache(ctx context.Context, s *stand.Stand) (cache.Cache, error) {
	config, err := s.Plane.Config(identity.Admin)
	if err != nil {
		return nil, err
	}
	objects, err := cache.New(config, cache.Options{Scheme: s.Scheme()})
	if err != nil {
		return nil, err
	}
	go func() { _ = objects.Start(ctx) }() // returns an error only when ctx ends
	return objects, nil
}

func (m *meter) phases(ctx context.Context, apps []app) error {
	c, some := m.contender, min(oneByOne, (len(apps)+9)/10)
	for _, s := range []step{
		{name: created, apps: apps, ask: c.create, event: ready},
		{name: firstPromoted, apps: apps, ask: c.promote, event: finished},
		{name: updated, apps: apps, ask: c.update, event: ready},
		{name: promotedSingly, apps: apps[:some], ask: c.promote, event: switched, singly: true},
		{name: promotedAtOnce, apps: apps[some:], ask: c.promote, event: switched},
	} {
		if s.name == firstPromoted && !m.gatesFirst {
			continue
		}
		if err := m.phase(ctx, s); err != nil {
			return err
		}
	}
	if m.idle == 0 {
		return nil
	}
	fmt.Fprintf(m.stand.Progress, "  idle for %s\n", m.idle)
	began := time.Now()
	if err := pause(ctx, m.idle); err != nil {
		return err
	}
	return m.eachRequest(began, func(kind string) {
		m.figures[row{idle, idleRequests}] += 1 / m.idle.Minutes()
		m.figures[row{idle, kind}] += 1 / m.idle.Minutes()
	})
}

// phase runs a step. Its costs include the work that follows the last event.
func (m *meter) phase(ctx context.Context, s step) error {
	began := time.Now()
	before, err := m.usage()
	if err != nil {
		return err
	}
	p, err := m.time(ctx, s)
	if err != nil {
		return err
	}
	fmt.Fprintf(m.stand.Progress, "  %s: %s\n", s.name, p.total.Round(10*time.Millisecond))
	if err := errors.Join(m.samplePss(), m.calm(ctx, aftermath), m.samplePss()); err != nil {
		return err
	}
	after, err := m.usage()
	if err != nil {
		return err
	}
	m.figures[row{s.name, p50}], m.figures[row{s.name, p99}] = ms(p.at(50)), ms(p.at(99))
	for i, what := range []struct{ cpu, memory string }{{serverCPU, serverMemory}, {ownCPU, ownMemory}, {ownCPU, webhookMemory}}[:len(after)] {
		m.charge(s, what.cpu, ms(after[i].CPU-before[i].CPU))
		m.figures[row{whole, what.memory}] = max(m.figures[row{whole, what.memory}], float64(after[i].Peak>>20))
	}
	if len(m.pids) > 0 {
		m.figures[row{whole, bothMemory}] = m.figures[row{whole, ownMemory}] + m.figures[row{whole, webhookMemory}]
	}
	return m.eachRequest(began, func(kind string) {
		m.charge(s, requests, 1)
		m.charge(s, kind, 1)
	})
}

// samplePss keeps the highest memory of the contender. Linux has no peak of this figure.
func (m *meter) samplePss() error {
	var sum int64
	for _, pid := range m.pids {
		pss, err := stand.Pss(pid)
		if err != nil {
			return err
		}
		sum += pss
		m.figures[row{whole, sharedOnce}] = max(m.figures[row{whole, sharedOnce}], float64(sum>>20))
	}
	return nil
}

// time runs a step, and measures the bystander while all applications work at once.
func (m *meter) time(ctx context.Context, s step) (p phase, err error) {
	if s.singly {
		return s.runEach(ctx, m.board, func() error { return m.calm(ctx, aftermath) })
	}
	others, failed := m.others.during(ctx, func() { p, err = s.run(ctx, m.board, m.stand.Progress) })
	m.figures.add(s.name, duration, p.total.Seconds())
	m.figures[row{s.name, othersP50}], m.figures[row{s.name, othersP90}] = ms(others.at(50)), ms(others.at(90))
	return p, cmp.Or(err, failed)
}

// charge divides a cost among the applications of a phase and, for the sum, among all of them.
func (m *meter) charge(s step, what string, cost float64) {
	m.figures[row{s.name, what}] += cost / float64(max(1, len(s.apps)))
	m.figures[row{whole, what}] += cost / float64(m.n)
}

// usage returns the usage of the API server, and then that of each process of the contender.
func (m *meter) usage() (all []stand.Usage, err error) {
	for _, pid := range append([]int{m.s.Plane.Pid("kube-apiserver")}, m.pids...) {
		used, err := stand.UsageOf(pid)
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

// eachRequest calls count for each request that the contender has sent since a time, according to the audit log.
func (m *meter) eachRequest(since time.Time, count func(kind string)) error {
	until := time.Now()
	all, err := story.Requests(m.s.Plane.AuditLog())
	for _, account := range m.accounts {
		for _, r := range story.Between(all, account, since, until) {
			count(ofKind + r.Verb + " " + path.Join(r.Resource, r.Subresource))
		}
	}
	return err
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
