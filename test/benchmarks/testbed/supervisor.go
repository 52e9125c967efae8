// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testbed

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/countersign/countersign/test/framework"
)

// The kubelet's defaults, and the values of the probes in config/manager.
const (
	probeEvery    = 10 * time.Second
	probeTimeout  = time.Second
	probeFailures = 3
	firstBackOff  = 10 * time.Second
)

// Supervisor does for the operator or the webhook what the kubelet does for a container. It limits the memory of the process,
// and restarts the process when it exits or fails its liveness probe.
type Supervisor struct {
	mu       sync.Mutex
	process  *framework.Process
	restarts int
}

// supervise starts a process, and keeps it running until t ends.
func supervise(t framework.T, process *framework.Process, options Options) *Supervisor {
	pprofAddress := fmt.Sprint("127.0.0.1:", framework.FreePort(t))
	fmt.Fprintf(options.Progress, "profiles of the %s: http://%s/debug/pprof/\n", process.Name, pprofAddress)
	process.Args = append(process.Args, "--pprof-bind-address="+pprofAddress)
	process.Path = cmp.Or(options.Binary, process.Path)
	if !options.Unlimited {
		wrapInCgroup(t, process)
	}
	framework.Must(t, process.Start())

	s := &Supervisor{process: process}
	ctx, cancel := context.WithCancel(t.Context())
	var supervising sync.WaitGroup
	supervising.Go(func() { s.keepRunning(ctx) })
	t.Cleanup(func() {
		cancel()
		supervising.Wait()
		process.Stop(framework.ShutdownGracePeriod) // only an empty cgroup can be removed
	})
	return s
}

// wrapInCgroup makes a process start in a cgroup with its memory limit.
func wrapInCgroup(t framework.T, process *framework.Process) {
	cgroup, err := limitMemory(process.Name, process.Memory)
	framework.Must(t, err)
	t.Cleanup(func() {
		framework.Must(t, framework.Poll(context.Background(), 5*time.Second, func(context.Context) error { return os.Remove(cgroup) }))
	})
	// The shell moves itself into the cgroup before it executes the binary.
	enter := `echo $$ > ` + filepath.Join(cgroup, "cgroup.procs") + ` && exec "$0" "$@"`
	process.Args = append([]string{"-c", enter, process.Path}, process.Args...)
	process.Path = "/bin/sh"
}

// keepRunning restarts the process each time it ends.
func (s *Supervisor) keepRunning(ctx context.Context) {
	for wait := time.Duration(0); ; wait = max(firstBackOff, 2*wait) {
		s.awaitExit(ctx)
		if ctx.Err() != nil {
			return
		}
		s.mu.Lock()
		s.restarts++
		s.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		s.mu.Lock()
		err := s.process.Start()
		s.mu.Unlock()
		if err != nil {
			return // the restart is already counted
		}
	}
}

// awaitExit returns when the process has ended. It stops the process after three failed liveness
// probes.
func (s *Supervisor) awaitExit(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for failures := 0; failures < probeFailures; {
		select {
		case <-ctx.Done():
			return
		case <-s.process.Done():
			return
		case <-tick.C:
			asking, cancel := context.WithTimeout(ctx, probeTimeout)
			if s.process.Probe(asking, "/healthz") == nil {
				failures = 0
			} else {
				failures++
			}
			cancel()
		}
	}
	s.process.Stop(0)
}

// Restarts returns how often the process was restarted.
func (s *Supervisor) Restarts() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.restarts
}

// Pid returns the current process ID.
func (s *Supervisor) Pid() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.process.Pid()
}

// Restart kills the process, calls meanwhile, and lets the process start again.
func (s *Supervisor) Restart(meanwhile func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.process.Stop(0)
	return meanwhile()
}
