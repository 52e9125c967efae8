// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Start starts a command in the cluster's network, with KUBECONFIG set. The command sees the files
// of this machine, and ends together with this process. The channel receives its result once.
func (c *Cluster) Start(cmd *exec.Cmd) (<-chan error, error) {
	if err := c.complete(cmd); err != nil {
		return nil, err
	}
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	if c.separate() {
		c.wrap(cmd)
	} else {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
	started, done := make(chan error), make(chan error, 1)
	go func() {
		// The thread stays locked, because it must end with this goroutine after it changed
		// namespaces. The goroutine waits for the command, because the kernel kills the command
		// when the thread that started it ends.
		runtime.LockOSThread()
		err := c.enter("ipc", "uts", "net", "pid", "mnt")
		if err == nil {
			err = cmd.Start()
		}
		started <- err
		if err == nil {
			done <- cmd.Wait()
		}
	}()
	return done, <-started
}

// wrap starts the command through Become. Go's own Pdeathsig does not work from inside another PID
// namespace: the parent is outside and has no PID there, so Go considers it dead.
func (c *Cluster) wrap(cmd *exec.Cmd) {
	args := append([]string{c.Program(), "become", cmd.Path}, cmd.Args...)
	cmd.Path, cmd.Args = c.Program(), args
}

// Become asks the kernel to kill this process when its parent dies, and then executes another
// program. Only the cluster itself uses it.
func Become(path string, args []string) error {
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(syscall.SIGKILL), 0, 0, 0); err != nil {
		return err
	}
	return fmt.Errorf("run %s: %w", path, syscall.Exec(path, args, os.Environ()))
}

// enter moves the calling thread into namespaces of the cluster.
func (c *Cluster) enter(kinds ...string) error {
	if !c.separate() {
		return nil
	}
	if Inside() != c.state.Name && !c.state.alive() {
		return fmt.Errorf("cluster %s is not running; start it with `hack/run cluster --name %s up`", c.state.Name, c.state.Name)
	}
	// Threads share the root of the file system until one of them asks for its own.
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return err
	}
	firstProcess := fmt.Sprint("/proc/", c.state.Pid)
	if c.node != "" {
		firstProcess = c.controlPlaneFile(nodeLink(c.node))
		if _, err := os.Stat(firstProcess); err != nil {
			return fmt.Errorf("cluster %s has no running node %s", c.state.Name, c.node)
		}
	}
	var files []*os.File
	for _, kind := range kinds { // open all files first, because /proc changes with namespace "mnt"
		f, err := os.Open(firstProcess + "/ns/" + kind)
		if err != nil {
			return err
		}
		defer f.Close()
		files = append(files, f)
	}
	for i, f := range files {
		if err := unix.Setns(int(f.Fd()), 0); err != nil {
			return fmt.Errorf("enter the %s namespace of cluster %s (needs root): %w", kinds[i], c.state.Name, err)
		}
	}
	return nil
}

// DialContext connects to an IP address in the cluster's network.
func (c *Cluster) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) == nil {
		return nil, errors.New("only Pods can use the cluster's DNS; use an IP address")
	}
	type result struct {
		conn net.Conn
		err  error
	}
	out := make(chan result, 1)
	go func() {
		runtime.LockOSThread() // stays locked, as in Start
		if err := c.enter("net"); err != nil {
			out <- result{err: err}
			return
		}
		var d net.Dialer
		conn, err := d.DialContext(ctx, network, address)
		out <- result{conn, err}
	}()
	r := <-out
	return r.conn, r.err
}

// Listen listens on a TCP address in the cluster's network.
func (c *Cluster) Listen(address string) (listener net.Listener, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // stays locked, as in Start
		if err = c.enter("net"); err == nil {
			listener, err = net.Listen("tcp", address)
		}
	}()
	<-done
	return listener, err
}
