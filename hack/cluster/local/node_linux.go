// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/hack/cluster/process"
)

// bringUpReal starts the control plane and the nodes. It runs in the cluster's namespaces.
func (s *state) bringUpReal(ctx context.Context, opts Options) (_ *ControlPlane, err error) {
	apiServerPort, err := forwardFromHost()
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.setUpControlPlane(), os.Setenv(inside, s.Name)); err != nil {
		return nil, err
	}
	opts.endpoint = realEndpoint(apiServerPort)
	c, err := StartControlPlane(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = c.Stop()
		}
	}()
	cluster := &Cluster{state: s, bin: c.bin, kube: c.Kubeconfig()}
	var nodes []*node
	for _, h := range s.hosts() {
		n := &node{ControlPlane: c, host: h, view: cluster.On(h.name)}
		if err := inOrder(ctx, n.boot, n.startContainerd, n.importImages, n.startKubelet, n.startProxy); err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	if err := c.waitNodes(ctx, len(nodes)); err != nil {
		return nil, err
	}
	// The control plane is no node of its own, so its kube-proxy uses the name of the first node.
	plane := &node{ControlPlane: c, host: nodes[0].host, view: cluster}
	if err := plane.tryPod(ctx); err != nil {
		return nil, err
	}
	if s.hasSeparateNodes() {
		if err := inOrder(ctx, plane.startProxy, plane.installAddons); err != nil {
			return nil, err
		}
	}
	return c, serveFaults(append(nodes, plane))
}

func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// tryPod runs one Pod, because a node also becomes ready on a machine where no container can start.
func (n *node) tryPod(ctx context.Context) error {
	client, err := n.client()
	if err != nil {
		return err
	}
	const name = "first"
	pods := client.CoreV1().Pods(metav1.NamespaceSystem)
	err = n.await(ctx, "a container runs", func(ctx context.Context) error {
		pod, err := pods.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			pod, err = pods.Create(ctx, &corev1.Pod{Name: name, Spec: corev1.PodSpec{
				NodeName: n.name, AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: name, Image: pauseImage}},
			}}, metav1.CreateOptions{})
		}
		if err == nil && pod.Status.Phase != corev1.PodRunning {
			err = fmt.Errorf("its Pod is %s", pod.Status.Phase)
		}
		return err
	})
	if err != nil {
		events, _ := client.CoreV1().Events(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.name=" + name})
		if events != nil && len(events.Items) > 0 {
			return fmt.Errorf("no container starts: %s", events.Items[len(events.Items)-1].Message)
		}
		return err
	}
	return pods.Delete(ctx, name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))})
}

// node is a machine of a real cluster that runs Pods.
type node struct {
	*ControlPlane
	host
	// view runs commands on this machine.
	view *Cluster
}

// own returns the name of a program or file of this machine, such as node-2-kubelet.
func (n *node) own(name string) string { return strings.TrimPrefix(n.view.node+"-"+name, "-") }

func (n *node) ownFile(name string) string { return n.file(n.own(name)) }

// start starts a program on this machine.
func (n *node) start(program string, args ...string) error {
	n.say("starting %s", n.own(program))
	spec := process.Spec{Name: n.own(program), Path: n.bin.Path(program), Args: args, Log: n.logOf(program), Start: n.view.Start}
	if program == "containerd" {
		spec.Env = []string{"PATH=" + filepath.Dir(spec.Path) + ":" + os.Getenv("PATH")} // for its shim
	}
	_, err := n.group.Start(spec)
	return err
}

func (n *node) logOf(program string) string { return n.file("logs/" + n.own(program) + ".log") }

func (n *node) startContainerd(ctx context.Context) error {
	if err := n.writeContainerdFiles(); err != nil {
		return err
	}
	if err := n.start("containerd", "--config", n.ownFile("containerd.toml")); err != nil {
		return err
	}
	return n.awaitContainerd(ctx)
}

func (n *node) awaitContainerd(ctx context.Context) error {
	return n.await(ctx, "containerd serves", func(ctx context.Context) error { return n.view.Run(ctr(ctx, n.bin, "version")) })
}

func (n *node) importImages(ctx context.Context) error {
	archives, err := filepath.Glob(n.file("images/*.tar"))
	if err != nil {
		return err
	}
	for _, archive := range archives {
		n.say("importing %s", filepath.Base(archive))
		if err := n.view.importIntoNode(ctx, archive); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) startKubelet(context.Context) error {
	config, err := n.programConfig(n.own("kubelet"), "system:node:"+n.name, "system:nodes")
	if err != nil {
		return err
	}
	serving, err := n.ca.Server("kubelet", n.name, n.address)
	if err != nil {
		return err
	}
	if err := n.ca.Write(n.own("kubelet"), serving); err != nil {
		return err
	}
	if err := writeJSON(n.ownFile("kubelet.json"), n.kubeletConfig()); err != nil {
		return err
	}
	return n.start("kubelet",
		"--config="+n.ownFile("kubelet.json"),
		"--kubeconfig="+config,
		"--root-dir="+filepath.Join(runDir, "work", "kubelet"),
		"--cert-dir="+n.file("pki"),
		"--hostname-override="+n.name,
		"--node-ip="+n.address,
	)
}

func (n *node) startProxy(context.Context) error {
	config, err := n.programConfig(n.own("kube-proxy"), "system:kube-proxy")
	if err != nil {
		return err
	}
	if err := writeJSON(n.ownFile("kube-proxy.json"), n.proxyConfig(config)); err != nil {
		return err
	}
	return n.start("kube-proxy", "--config="+n.ownFile("kube-proxy.json"))
}

func (n *node) writeContainerdFiles() error {
	if err := os.MkdirAll(n.ownFile("cni"), 0o755); err != nil {
		return err
	}
	if err := writeJSON(n.ownFile("cni/10-pods.conflist"), n.podNetwork()); err != nil {
		return err
	}
	return os.WriteFile(n.ownFile("containerd.toml"), []byte(containerdConfig(n.bin, n.ownFile("cni"))), 0o600)
}
