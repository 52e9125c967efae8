// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package process runs child processes that end together with their parent.
package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Spec describes a child.
type Spec struct {
	Name  string   // for error messages
	Path  string   // path of the program
	Argv0 string   // the program's own name, defaults to Path
	Args  []string // without the program's name
	Env   []string // additions to the environment of this process
	Log   string   // file for standard output and standard error
	// Start starts the command elsewhere, such as in the network of a cluster. Optional.
	Start func(*exec.Cmd) (done <-chan error, err error)
}

// Process is a running child.
type Process struct {
	spec Spec
	cmd  *exec.Cmd
	done chan struct{}
	err  error
	// killed is true if its Group killed it on purpose. The lock of the Group guards it.
	killed bool
}

// Start starts a child. On Linux, the kernel kills it when this process dies for any reason.
func Start(spec Spec) (*Process, error) {
	if err := os.MkdirAll(filepath.Dir(spec.Log), 0o755); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(spec.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(spec.Path, spec.Args...)
	if spec.Argv0 != "" {
		cmd.Args[0] = spec.Argv0
	}
	cmd.Stdout, cmd.Stderr = log, log
	p := &Process{spec: spec, cmd: cmd, done: make(chan struct{})}
	started := make(chan error)
	go p.run(log, started)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	return p, nil
}

// run starts the child and waits for it on one OS thread. The kernel kills the child when the
// thread that started it ends.
func (p *Process) run(log *os.File, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer log.Close()
	wait, err := p.start()
	started <- err
	if err != nil {
		return
	}
	p.err = wait()
	close(p.done)
}

func (p *Process) start() (wait func() error, err error) {
	if p.spec.Start != nil {
		p.cmd.Env = p.spec.Env
		done, err := p.spec.Start(p.cmd)
		return func() error { return <-done }, err
	}
	p.cmd.Env, p.cmd.SysProcAttr = append(os.Environ(), p.spec.Env...), dieWithParent()
	return p.cmd.Wait, p.cmd.Start()
}

// Done returns a channel that is closed when the child has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Pid returns the child's process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Err describes how the child ended, with the end of its log. Call it after Done is closed.
func (p *Process) Err() error {
	state := "exit status 0"
	if p.err != nil {
		state = p.err.Error()
	}
	return fmt.Errorf("%s ended (%s); the last lines of %s:\n%s", p.spec.Name, state, p.spec.Log, tail(p.spec.Log, 12))
}

// Stop asks the child to end, and kills it after the grace period.
func (p *Process) Stop(grace time.Duration) {
	if grace > 0 {
		_ = p.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-p.done:
			return
		case <-time.After(grace):
		}
	}
	_ = p.cmd.Process.Kill()
	<-p.done
}

func tail(file string, lines int) string {
	data, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(data), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
