// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/countersign/countersign/hack/cluster/process"
)

// With several nodes, each one has namespaces of its own, inside those of the cluster. The control plane runs no Pods, as at a
// cloud provider, so a test can end any node.
//
//	control plane 10.89.0.1 ── bridge ─┬─ node-1 10.89.0.11, Pods in 10.244.1.0/24
//	                                   ├─ node-2 10.89.0.12, Pods in 10.244.2.0/24
//	                                   └─ node-3 10.89.0.13, Pods in 10.244.3.0/24

// bootedFile exists on a node when programs can start there.
const bootedFile = runDir + "/booted"

// InitNode runs as process 1 of a node. It reaps orphaned processes. When it ends, the kernel ends the whole node.
func InitNode(cluster, node string) error {
	if os.Getpid() != 1 {
		return errors.New("only the cluster itself may start a node")
	}
	s, err := load(cluster)
	if err != nil {
		return err
	}
	if err := setUpMachine(node, filepath.Join(s.disks(), node)); err != nil {
		return err
	}
	signal.Ignore(syscall.SIGCHLD) // the kernel then reaps the children
	if err := os.WriteFile(bootedFile, nil, 0o600); err != nil {
		return err
	}
	for {
		_ = syscall.Pause() // returns after each signal
	}
}

// boot creates the namespaces of a node, and connects them to the bridge. A single node needs neither.
func (n *node) boot(ctx context.Context) error {
	if n.view.node == "" {
		return nil
	}
	first, err := n.group.Start(process.Spec{
		Name:  n.own(Machine),
		Path:  n.view.Program(),
		Args:  []string{"--name", n.view.Name(), "init-node", n.name},
		Log:   n.logOf(Machine),
		Start: startAsMachine,
	})
	if err != nil {
		return err
	}
	// The link is relative, so that it also works from outside the control plane's mount namespace.
	if err := os.Symlink(fmt.Sprint("../../proc/", first.Pid()), nodeLink(n.name)); err != nil {
		return err
	}
	err = n.await(ctx, n.name+" has booted", func(context.Context) error {
		_, err := os.Stat(nodeLink(n.name) + "/root" + bootedFile)
		return err
	})
	if err != nil {
		return err
	}
	cable := fmt.Sprintf("link add %s up master %s type veth peer name eth0 address %s netns %d", n.name, bridge, n.mac, first.Pid())
	if err := runQuietly(ipBatch(cable), (*exec.Cmd).Run); err != nil {
		return err
	}
	if err := runQuietly(ipBatch(n.view.state.networkOf(n.address, "eth0")), n.view.Run); err != nil {
		return err
	}
	return n.queueNewConnections(ctx)
}

func startAsMachine(cmd *exec.Cmd) (<-chan error, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: newMachine}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	return done, nil
}

// queueNewConnections lets kube-network-policies judge the connections of Pods. That program has rules of its own for this, but
// they need the kernel option NFT_QUEUE. Kernels without it get the same effect from iptables.
func (n *node) queueNewConnections(ctx context.Context) error {
	if n.view.Run(exec.CommandContext(ctx, "nft", "--check", "table inet probe { chain probe { queue; }; }")) == nil {
		return nil
	}
	const rule = "--append FORWARD --match conntrack --ctstate NEW --jump NFQUEUE --queue-num 100 --queue-bypass"
	return runQuietly(exec.CommandContext(ctx, "iptables", strings.Fields(rule)...), n.view.Run)
}

// powerOff ends a node, if it runs. It removes the cable first, because the kernel would close the connections of killed programs.
func (n *node) powerOff(context.Context) error {
	if err := os.Remove(nodeLink(n.name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	all := []error{runQuietly(ipBatch("link delete "+n.name), (*exec.Cmd).Run)}
	for _, program := range []string{"kubelet", "kube-proxy", "containerd", Machine} {
		all = append(all, n.group.Kill(n.own(program)))
	}
	return errors.Join(all...)
}

//go:embed addons.yaml
var addons string

// installAddons starts CoreDNS and kube-network-policies.
func (n *node) installAddons(ctx context.Context) error {
	n.say("starting CoreDNS and kube-network-policies")
	apply := exec.CommandContext(ctx, n.Kubectl(), "apply", "--namespace=kube-system", "--filename=-")
	apply.Stdin = strings.NewReader(addons)
	if err := runQuietly(apply, n.view.Run); err != nil {
		return err
	}
	status := exec.CommandContext(ctx, n.Kubectl(), "rollout", "status", "--namespace=kube-system", "--timeout="+startTimeout.String(),
		"deployment/coredns", "daemonset/kube-network-policies")
	return runQuietly(status, n.view.Run)
}
