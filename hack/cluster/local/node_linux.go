// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/hack/cluster/process"
)

// bringUpNode starts the control plane, containerd, the kubelet and kube-proxy in the cluster's
// namespaces.
func (s *state) bringUpNode(ctx context.Context, opts Options) (_ *ControlPlane, err error) {
	apiServerPort, err := forwardFromHost()
	if err != nil {
		return nil, err
	}
	if err := s.enterOwnWorld(); err != nil {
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
	n := &node{ControlPlane: c, state: s}
	for _, step := range []func(context.Context) error{n.startContainerd, n.importImages, n.startKubelet, n.startProxy, n.serveFaults} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	if err := c.waitNodes(ctx, 1); err != nil {
		return nil, err
	}
	return c, n.tryPod(ctx)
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
			pod, err = pods.Create(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PodSpec{
				NodeName: nodeName, AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: name, Image: pauseImage}},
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

// node is the part of a real cluster that runs Pods.
type node struct {
	*ControlPlane
	state *state
}

func (n *node) startContainerd(ctx context.Context) error {
	if err := n.writeContainerdFiles(); err != nil {
		return err
	}
	n.say("starting containerd")
	_, err := n.group.Start(process.Spec{
		Name: "containerd",
		Path: n.bin.Path("containerd"),
		Args: []string{"--config", n.file("containerd.toml")},
		Env:  []string{"PATH=" + n.bin.Dir + ":" + os.Getenv("PATH")}, // for its shim
		Log:  n.file("logs/containerd.log"),
	})
	if err != nil {
		return err
	}
	return n.await(ctx, "containerd serves", func(ctx context.Context) error {
		return ctr(ctx, n.bin, "version").Run()
	})
}

func (n *node) importImages(ctx context.Context) error {
	archives, err := filepath.Glob(n.file("images/*.tar"))
	if err != nil {
		return err
	}
	for _, archive := range archives {
		n.say("importing %s", filepath.Base(archive))
		if err := importArchive(ctx, n.bin, archive); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) startKubelet(context.Context) error {
	config, err := n.programConfig("kubelet", "system:node:"+nodeName, "system:nodes")
	if err != nil {
		return err
	}
	serving, err := n.ca.Server("kubelet", nodeName, nodeAddress)
	if err != nil {
		return err
	}
	if err := n.ca.Write("kubelet", serving); err != nil {
		return err
	}
	if err := writeJSON(n.file("kubelet.json"), n.kubeletConfig()); err != nil {
		return err
	}
	return n.run("kubelet",
		"--config="+n.file("kubelet.json"),
		"--kubeconfig="+config,
		"--root-dir="+filepath.Join(runDir, "work", "kubelet"),
		"--cert-dir="+n.file("pki"),
		"--hostname-override="+nodeName,
		"--node-ip="+nodeAddress,
	)
}

func (n *node) startProxy(context.Context) error {
	config, err := n.programConfig("kube-proxy", "system:kube-proxy")
	if err != nil {
		return err
	}
	if err := writeJSON(n.file("kube-proxy.json"), n.proxyConfig(config)); err != nil {
		return err
	}
	return n.run("kube-proxy", "--config="+n.file("kube-proxy.json"))
}

func (n *node) writeContainerdFiles() error {
	if err := os.MkdirAll(n.file("cni"), 0o755); err != nil {
		return err
	}
	if err := writeJSON(n.file("cni/10-pods.conflist"), podNetwork()); err != nil {
		return err
	}
	return os.WriteFile(n.file("containerd.toml"), []byte(containerdConfig(n.bin.Dir, n.file("cni"))), 0o600)
}
