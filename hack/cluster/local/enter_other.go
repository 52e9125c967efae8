// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package local

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// Start starts a command with KUBECONFIG set. The channel receives its result once.
func (c *Cluster) Start(cmd *exec.Cmd) (<-chan error, error) {
	if err := c.complete(cmd); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	return done, nil
}

// Listen listens on a TCP address. The cluster uses the network of this machine.
func (c *Cluster) Listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

// DialContext connects to an address. The cluster uses the network of this machine.
func (c *Cluster) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, network, address)
}

// Init returns an error, because a real cluster needs Linux.
func Init(string) error { return errors.New("a real cluster needs Linux") }

// InitNode returns an error, as Init does.
func InitNode(string, string) error { return errors.New("a real cluster needs Linux") }

// Become returns an error, as Init does.
func Become(string, []string) error { return errors.New("a real cluster needs Linux") }

func (s *state) bringUpReal(context.Context, Options) (*ControlPlane, error) {
	return nil, errors.New("a real cluster needs Linux")
}

func (s *state) prepare() error      { return s.save() }
func (s *state) cleanMachine() error { return nil }

func firstCommand(Form) string { return "supervise" }

func detached(Form) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// processStarted returns when a process started, or an empty string if the process does not exist.
// The PID alone is not enough, because another program has it after a reboot.
func processStarted(pid int) string {
	ps := exec.Command("ps", "-o", "lstart=", "-p", strconv.Itoa(pid))
	ps.Env = []string{"LC_ALL=C", "TZ=UTC"}
	out, _ := ps.Output()
	return strings.TrimSpace(string(out))
}

func sameProcess(pid int, started string) bool {
	return started != "" && processStarted(pid) == started
}
