// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"fmt"
	"net/netip"
	"path/filepath"
)

const (
	controlPlaneAddress = "10.89.0.1"
	dnsAddress          = "10.96.0.10"       // of Service kube-dns in addons.yaml
	runDir              = "/run/countersign" // short, because paths of sockets have a length limit
	pauseImage          = "countersign.local/pause:1"
)

// MaxNodes is the largest number of nodes.
const MaxNodes = 9

// Address ranges of a real cluster. It has its own network, so they cannot collide with others.
var (
	nodeRange = netip.MustParsePrefix("10.89.0.0/24")
	podRange  = netip.MustParsePrefix("10.244.0.0/16")

	containerdSocket = filepath.Join(runDir, "containerd.sock")
)

// Ranges returns the address ranges of a real cluster: those of nodes, Pods and Services.
func Ranges() []netip.Prefix { return []netip.Prefix{nodeRange, podRange, serviceRange} }

// host has the names and addresses of one node.
type host struct {
	name, address string
	// pods is the range of its Pods' addresses.
	pods string
	// cgroup is the root of its kubelet. Two kubelets must not share one.
	cgroup string
	// mac stays the same after a reboot, as that of a real machine does.
	mac string
}

// hasSeparateNodes reports whether each node has Linux namespaces of its own. A single node shares those of the control plane.
func (s *state) hasSeparateNodes() bool { return s.Form == Real && s.Nodes > 1 }

func (s *state) hosts() (hosts []host) {
	cgroup := "countersign-" + s.Name
	if !s.hasSeparateNodes() {
		return []host{{name: "node-1", address: controlPlaneAddress, pods: podRange.String(), cgroup: cgroup}}
	}
	for number := 1; number <= s.Nodes; number++ {
		hosts = append(hosts, host{
			name:    fmt.Sprint("node-", number),
			address: fmt.Sprint("10.89.0.", 10+number),
			pods:    fmt.Sprintf("10.244.%d.0/24", number),
			cgroup:  fmt.Sprint(cgroup, ".", number),
			mac:     fmt.Sprint("02:00:00:00:00:0", number),
		})
	}
	return hosts
}

// nodeLink is a symbolic link in the control plane's /run. It points to the directory in /proc of a node's first process.
func nodeLink(node string) string { return filepath.Join(runDir, node) }
