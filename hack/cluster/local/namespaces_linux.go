// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

func realEndpoint(apiServerPort int) endpoint {
	return endpoint{
		address: nodeAddress, bind: "0.0.0.0", port: apiServerPort, etcd: 2379, peer: 2380,
		manager: 10257, schedule: 10259, services: serviceRange, fixed: true,
	}
}

// enterOwnWorld sets up the cluster's namespaces like a machine: with its own /proc, /sys and /run,
// a bridge with the node's address, and no route to other networks.
func (s *state) enterOwnWorld() error {
	if err := unix.Sethostname([]byte(nodeName)); err != nil {
		return err
	}
	if err := s.mounts(); err != nil {
		return err
	}
	if err := shieldSysctls(); err != nil {
		return err
	}
	return network()
}

// shieldSysctls mounts an ordinary file over each of the machine's sysctls that the kubelet writes.
// Otherwise, the kubelet would make a developer's machine reboot after a kernel error, for example.
func shieldSysctls() error {
	for _, name := range machineSysctls {
		value, err := os.ReadFile(sysctlFile(name))
		if err != nil {
			continue // the kernel does not have this setting
		}
		file := filepath.Join(runDir, name)
		if err := os.WriteFile(file, value, 0o644); err != nil {
			return err
		}
		if err := (mount{source: file, target: sysctlFile(name), flags: unix.MS_BIND, keep: true}).do(); err != nil {
			return err
		}
	}
	return nil
}

func (s *state) mounts() error {
	work := filepath.Join(runDir, "work")
	steps := []mount{
		{target: "/", flags: unix.MS_REC | unix.MS_PRIVATE}, // keeps all mounts inside
		{source: "proc", target: "/proc", kind: "proc"},
		// /sys shows the devices of the current network namespace. The mounts of the cgroup trees
		// below it move through /run.
		{source: "tmpfs", target: "/run", kind: "tmpfs", data: "mode=755"},
		{source: cgroupMount, target: "/run/cgroup", flags: unix.MS_BIND | unix.MS_REC},
		{source: "sysfs", target: "/sys", kind: "sysfs"},
		{source: "/run/cgroup", target: cgroupMount, flags: unix.MS_BIND | unix.MS_REC, keep: true},
		{source: s.Work, target: work, flags: unix.MS_BIND},
	}
	for _, dir := range lentDirs {
		steps = append(steps, mount{source: "tmpfs", target: dir, kind: "tmpfs", data: "mode=755"})
	}
	// Mounts propagate between the kubelet and containers, but not to this machine.
	steps = append(steps, mount{target: "/", flags: unix.MS_REC | unix.MS_SHARED})
	if err := os.MkdirAll(s.Work, 0o700); err != nil {
		return err
	}
	for _, m := range steps {
		if err := m.do(); err != nil {
			return err
		}
	}
	return unix.Unmount("/run/cgroup", unix.MNT_DETACH)
}

type mount struct {
	source, target, kind, data string
	flags                      uintptr
	keep                       bool // the target exists and cannot be created
}

func (m mount) do() error {
	if !m.keep {
		if err := os.MkdirAll(m.target, 0o755); err != nil {
			return err
		}
	}
	if err := unix.Mount(m.source, m.target, m.kind, m.flags, m.data); err != nil {
		return fmt.Errorf("mount %s on %s: %w", m.source, m.target, err)
	}
	return nil
}

func network() error {
	for _, line := range []string{
		"link set lo up",
		"link add node0 type bridge", // dummy devices are not available on every kernel
		fmt.Sprintf("address add %s/%d dev node0", nodeAddress, nodeRange.Bits()),
		"link set node0 up",
		// The kernel needs a route to the Services. Otherwise it refuses packets before
		// kube-proxy's rules see them. There is no default route.
		fmt.Sprintf("route add %s dev node0", serviceRange),
	} {
		if out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", line, err, out)
		}
	}
	// The sysctls below net belong to the cluster's network namespace.
	if err := setSysctl("net.ipv4.ip_forward", "1"); err != nil {
		return err
	}
	// If Pods call each other through a Service, kube-proxy's rules also have to change the
	// responses on the bridge.
	if bridgeFiltered() {
		return setSysctl("net.bridge.bridge-nf-call-iptables", "1")
	}
	return nil
}

// bridgeFiltered reports whether the kernel can apply kube-proxy's rules to traffic on a bridge.
func bridgeFiltered() bool {
	_, err := os.Stat(sysctlFile("net.bridge.bridge-nf-call-iptables"))
	return err == nil
}
