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
		address: controlPlaneAddress, bind: "0.0.0.0", port: apiServerPort, etcd: 2379, peer: 2380,
		manager: 10257, schedule: 10259, services: serviceRange, fixed: true,
	}
}

// setUpMachine sets up the namespaces of this process like a machine, with its own name, /proc, /sys and /run. The
// directory work is its disk.
func setUpMachine(hostname, work string) error {
	if err := unix.Sethostname([]byte(hostname)); err != nil {
		return err
	}
	if err := mountAll(work); err != nil {
		return err
	}
	if err := shieldSysctls(); err != nil {
		return err
	}
	// The sysctls below net belong to the network namespace.
	if err := setSysctl("net.ipv4.ip_forward", "1"); err != nil {
		return err
	}
	// If Pods call each other through a Service, kube-proxy's rules also have to change the responses on the bridge.
	return filterBridges("1")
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

// keepMountsInside comes first in a new mount namespace. Later mounts would otherwise show in the namespace of its parent.
var keepMountsInside = mount{target: "/", flags: unix.MS_REC | unix.MS_PRIVATE}

func mountAll(work string) error {
	steps := []mount{
		keepMountsInside,
		{source: "proc", target: "/proc", kind: "proc"},
		// /sys shows the devices of the current network namespace. The mounts of the cgroup trees
		// below it move through /run.
		{source: "tmpfs", target: "/run", kind: "tmpfs", data: "mode=755"},
		{source: cgroupMount, target: "/run/cgroup", flags: unix.MS_BIND | unix.MS_REC},
		{source: "sysfs", target: "/sys", kind: "sysfs"},
		{source: "/run/cgroup", target: cgroupMount, flags: unix.MS_BIND | unix.MS_REC, keep: true},
		{source: work, target: filepath.Join(runDir, "work"), flags: unix.MS_BIND},
	}
	for _, dir := range lentDirs {
		steps = append(steps, mount{source: "tmpfs", target: dir, kind: "tmpfs", data: "mode=755"})
	}
	// Mounts propagate between the kubelet and containers, but not to this machine.
	steps = append(steps, mount{target: "/", flags: unix.MS_REC | unix.MS_SHARED})
	if err := os.MkdirAll(work, 0o700); err != nil {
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

// disks is the directory with the files of containerd and the kubelet of each node.
func (s *state) disks() string { return s.file("disks") }

// mountDisks keeps the disks of the nodes in memory. On a real disk, containerd waits for the writes of all other programs, such as
// a compiler, each time it starts a container. The mount belongs to the control plane, so a node finds its files again after a reboot.
func (s *state) mountDisks() error {
	if err := keepMountsInside.do(); err != nil {
		return err
	}
	return mount{source: "tmpfs", target: s.disks(), kind: "tmpfs", data: "mode=700"}.do()
}

// setUpControlPlane gives the cluster's first namespaces a bridge, and no route to other networks.
func (s *state) setUpControlPlane() error {
	hostname := s.hosts()[0].name
	if s.hasSeparateNodes() {
		hostname = "control-plane"
	}
	if err := s.mountDisks(); err != nil {
		return err
	}
	if err := setUpMachine(hostname, s.disks()); err != nil {
		return err
	}
	if s.hasSeparateNodes() { // the bridge is only a switch between them
		if err := filterBridges("0"); err != nil {
			return err
		}
	}
	// Dummy devices are not available on every kernel. Without an address, a bridge takes that of one of its ports.
	const addBridge = "link add " + bridge + " address 02:00:00:00:01:00 type bridge\n"
	return runQuietly(ipBatch(addBridge+s.networkOf(controlPlaneAddress, bridge)), (*exec.Cmd).Run)
}

// bridge connects the control plane and the nodes.
const bridge = "node0"

// networkOf returns the commands of ip that give a machine its address, and routes to all Services and to the Pods of other nodes.
func (s *state) networkOf(address, device string) string {
	lines := []string{
		"link set lo up",
		fmt.Sprintf("address add %s/%d dev %s", address, nodeRange.Bits(), device),
		"link set " + device + " up",
		// The kernel needs a route to the Services. Otherwise it refuses packets before
		// kube-proxy's rules see them. There is no default route.
		fmt.Sprintf("route add %s dev %s", serviceRange, device),
	}
	for _, other := range s.hosts() {
		if other.address != address {
			lines = append(lines, fmt.Sprintf("route add %s via %s", other.pods, other.address))
		}
	}
	return strings.Join(lines, "\n")
}

// ipBatch returns a command that runs each line with ip.
func ipBatch(lines string) *exec.Cmd {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(lines + "\n")
	return cmd
}

func filterBridges(value string) error {
	if !bridgeFiltered() {
		return nil
	}
	return setSysctl("net.bridge.bridge-nf-call-iptables", value)
}

// bridgeFiltered reports whether the kernel can apply kube-proxy's rules to traffic on a bridge.
func bridgeFiltered() bool {
	_, err := os.Stat(sysctlFile("net.bridge.bridge-nf-call-iptables"))
	return err == nil
}
