// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package stand

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/framework"
)

// The kubelet's defaults, and the values of the probes in config/manager.
const (
	probeEvery    = 10 * time.Second
	probeTimeout  = time.Second
	probeFailures = 3
	firstBackOff  = 10 * time.Second
)

// Part is the operator or the webhook. Like the kubelet, it limits the memory of the process, and
// restarts the process when it ends or fails its liveness probe.
type Part struct {
	group  string // cgroup, or empty without a limit
	cancel context.CancelFunc
	ended  chan struct{}

	mu       sync.Mutex
	process  *framework.Process
	restarts int
}

func (s *Stand) startParts(ctx context.Context) error {
	s.say("starting the operator and the webhook")
	clean()
	controller, webhook, err := framework.Prepare(ctx, s.Plane, s.options.Program)
	if err != nil {
		return err
	}
	if s.options.Memory > 0 {
		controller.Memory, controller.Args = s.options.Memory, append(controller.Args, fmt.Sprint("--memory-limit=", s.options.Memory))
	}
	if s.Operator, err = s.start(controller); err != nil {
		return err
	}
	if s.Webhook, err = s.start(webhook); err != nil {
		return err
	}
	for _, p := range []*framework.Process{controller, webhook} {
		if err := framework.Until(ctx, patience, func(ctx context.Context) error { return p.Probe(ctx, "/readyz") }); err != nil {
			return fmt.Errorf("wait for the %s, which may lack memory: %w\n%s", p.Name, err, p.LogTail())
		}
	}
	return nil
}

func (s *Stand) start(program *framework.Process) (*Part, error) {
	profiles, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	s.say("profiles of the %s: http://127.0.0.1:%d/debug/pprof/", program.Name, profiles)
	program.Args = append(append(program.Args, s.options.Args...), fmt.Sprint("--pprof-bind-address=127.0.0.1:", profiles))
	p := &Part{process: program, ended: make(chan struct{})}
	if !s.options.Unlimited {
		if p.group, err = limitMemory(program.Name, program.Memory); err != nil {
			return nil, err
		}
		// The shell moves itself into the cgroup before it executes the program.
		enter := `echo $$ > ` + filepath.Join(p.group, "cgroup.procs") + ` && exec "$0" "$@"`
		program.Path, program.Args = "/bin/sh", append([]string{"-c", enter, program.Path}, program.Args...)
	}
	if err := program.Start(); err != nil {
		return nil, err
	}
	var watching context.Context
	watching, p.cancel = context.WithCancel(context.Background())
	go p.keep(watching)
	return p, nil
}

// keep restarts the process each time it ends.
func (p *Part) keep(ctx context.Context) {
	defer close(p.ended)
	for wait := time.Duration(0); ; wait = max(firstBackOff, 2*wait) {
		p.await(ctx)
		if ctx.Err() != nil {
			return
		}
		p.mu.Lock()
		p.restarts++
		p.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		p.mu.Lock()
		err := p.process.Start()
		p.mu.Unlock()
		if err != nil {
			return // the restart is already counted
		}
	}
}

// await returns when the process has ended. It stops the process after three failed liveness
// probes.
func (p *Part) await(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for failures := 0; failures < probeFailures; {
		select {
		case <-ctx.Done():
			return
		case <-p.process.Done():
			return
		case <-tick.C:
			asking, cancel := context.WithTimeout(ctx, probeTimeout)
			if p.process.Probe(asking, "/healthz") == nil {
				failures = 0
			} else {
				failures++
			}
			cancel()
		}
	}
	p.process.Stop(0)
}

// Restarts returns how often the process was restarted.
func (p *Part) Restarts() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.restarts
}

// Pid returns the current process ID.
func (p *Part) Pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.process.Pid()
}

// Stop ends the process with a grace period, as the kubelet does.
func (p *Part) Stop() error {
	p.cancel()
	<-p.ended
	p.process.Stop(5 * time.Second)
	if p.group == "" {
		return nil
	}
	return framework.Until(context.Background(), 5*time.Second, func(context.Context) error { return os.Remove(p.group) })
}

// Restart kills the process, calls meanwhile, and lets the process start again.
func (p *Part) Restart(meanwhile func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.process.Stop(0)
	return meanwhile()
}
