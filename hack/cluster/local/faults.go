// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Action is what Control does to a program of a real cluster.
type Action string

const (
	// Freeze suspends a program. Its connections stay open, and get no answer.
	Freeze Action = "freeze"
	// Thaw lets a frozen program continue.
	Thaw Action = "thaw"
	// Kill ends a program as a crash would. The rest of the cluster continues.
	Kill Action = "kill"
	// Restart starts a killed program again. It waits until an API server is ready.
	Restart Action = "restart"
)

// Machine stands for a whole node in Control, if the cluster has several. Kill is a loss of power: no program says
// goodbye, and no packet gets an answer. Restart boots the node with the disk that it had.
const Machine = "machine"

// Programs returns the programs of a real cluster, in the order of their start.
func Programs() []string {
	return []string{"etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager", "containerd", "kubelet", "kube-proxy"}
}

// controlSocket is where the process that started the programs accepts an Action. Only root can
// open it.
var controlSocket = filepath.Join(runDir, "control.sock")

// Control applies an action to some of Programs, one after the other.
func (c *Cluster) Control(ctx context.Context, action Action, programs ...string) error {
	if c.state.Form != Real {
		return fmt.Errorf("cannot %s programs of a cluster of form %s", action, c.state.Form)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", c.controlPlaneFile(controlSocket))
	}}}
	for _, program := range programs {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://cluster/%s/%s?node=%s", action, program, c.node), http.NoBody)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		text, _ := io.ReadAll(response.Body) // only an error has a body
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s %s: %s", action, program, text)
		}
	}
	return nil
}

// Peers are the machines from which CutOff separates a node.
type Peers []string

// The values are the hooks of the bridge that packets to and from these machines pass.
var (
	APIServer  = Peers{"input", "output"}
	OtherNodes = Peers{"forward"}
)

// CutOff drops all IP packets between some peers and one of several nodes, with its Pods. A call without peers ends the fault.
func (c *Cluster) CutOff(ctx context.Context, node string, peers ...Peers) error {
	script := fmt.Sprintf("add table bridge %[1]s; delete table bridge %[1]s; table bridge %[1]s {", node)
	for _, hook := range slices.Concat(peers...) {
		script += fmt.Sprintf(" chain %[1]s { type filter hook %[1]s priority 0; ether type arp accept; iifname %[2]q drop; oifname %[2]q drop; };", hook, node)
	}
	return runQuietly(exec.CommandContext(ctx, "nft", script+" }"), c.On("").Run)
}

// BackUp copies the data of etcd into a new directory.
func (c *Cluster) BackUp(ctx context.Context, dir string) error {
	if err := c.Control(ctx, Freeze, "etcd"); err != nil {
		return err
	}
	return errors.Join(os.CopyFS(dir, os.DirFS(c.state.file("etcd"))), c.Control(ctx, Thaw, "etcd"))
}

// Restore replaces the data of a killed etcd with a backup. Resource versions then begin again at
// those of the backup, as after `etcdutl snapshot restore` without --bump-revision.
func (c *Cluster) Restore(dir string) error {
	if err := os.RemoveAll(c.state.file("etcd")); err != nil {
		return err
	}
	return os.CopyFS(c.state.file("etcd"), os.DirFS(dir))
}

// PowerOff kills all programs and containers of a cluster with one node, and deletes what a machine keeps only in memory.
// As after a real loss of power, containerd does not learn how the containers ended. Restart all
// Programs afterwards.
func (c *Cluster) PowerOff(ctx context.Context) error {
	err := c.Control(ctx, Kill, "kubelet", "kube-proxy", "kube-controller-manager", "kube-scheduler", "kube-apiserver", "etcd")
	if err != nil {
		return err
	}
	containers, err := c.containers(ctx)
	if err != nil {
		return err
	}
	if err := c.Control(ctx, Kill, "containerd"); err != nil {
		return err
	}
	// The parent of a container is its shim. The script runs in the cluster's PID namespace.
	const script = `for pid; do shims="$shims $(cut -d' ' -f4 /proc/$pid/stat)"; done; kill -KILL $shims "$@"
		set -e; for dir in /run/containerd ` + runDir + `/containerd; do mount -t tmpfs tmpfs $dir; done; nft flush ruleset`
	return runQuietly(exec.CommandContext(ctx, "sh", slices.AppendSeq([]string{"-c", script, "sh"}, maps.Values(containers))...), c.Run)
}

// SignalContainer sends a signal to the process of a container. id is the container ID in the Pod's
// status, such as containerd://0a1b….
func (c *Cluster) SignalContainer(ctx context.Context, id string, signal syscall.Signal) error {
	if c.state.Form != Real {
		return fmt.Errorf("a cluster of form %s has no containers", c.state.Form)
	}
	return runQuietly(ctr(ctx, c.bin, "tasks", "kill", "--signal", strconv.Itoa(int(signal)), strings.TrimPrefix(id, "containerd://")), c.Run)
}

// Firewall runs an nft command in the network of a container's Pod.
func (c *Cluster) Firewall(ctx context.Context, id, command string) error {
	containers, err := c.containers(ctx)
	if err != nil {
		return err
	}
	pid, found := containers[strings.TrimPrefix(id, "containerd://")]
	if !found {
		return fmt.Errorf("container %s does not run", id)
	}
	return runQuietly(exec.CommandContext(ctx, "nsenter", "--net", "--target", pid, "nft", command), c.Run)
}

// containers returns the process ID of each container, by its ID.
func (c *Cluster) containers(ctx context.Context) (map[string]string, error) {
	var table bytes.Buffer
	cmd := ctr(ctx, c.bin, "tasks", "list")
	cmd.Stdout = &table
	if err := c.Run(cmd); err != nil {
		return nil, fmt.Errorf("list the containers: %w", err)
	}
	pids := map[string]string{}
	for line := range strings.Lines(table.String()) {
		if f := strings.Fields(line); len(f) == 3 && f[2] == "RUNNING" {
			pids[f[0]] = f[1]
		}
	}
	return pids, nil
}
