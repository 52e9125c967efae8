// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package simulated provides the cluster on which the suites charts and upgrades compare Countersign with plain Kubernetes.
package simulated

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// Cluster is a control plane with Kubernetes' controllers, two simulated nodes, and Countersign.
type Cluster struct {
	*framework.Cluster
	// Cache lets many tests read whole namespaces several times per second, without load on the API server.
	Cache cache.Cache
}

// Start starts a cluster, which stops when t ends. The options can enable additional APIs.
func Start(t framework.T, options local.Options) *Cluster {
	t.Helper()
	framework.SkipIfShort(t)
	framework.OperatorBinary(t) // the compiler would starve a running control plane
	// The control plane, the operator and Helm inherit this variable. They then use more memory and less CPU time.
	framework.Must(t, os.Setenv("GOGC", "300"))
	options.ControllerManager = true
	options.FakeNodes = 2
	cluster := framework.StartControlPlane(t, options)
	cluster.Kubectl(t, framework.Admin, "apply", "--server-side", "-f", "config/manager/flowcontrol.yaml")
	cluster.Install(t, framework.InstallOptions{})
	return &Cluster{Cluster: cluster, Cache: startCache(t, cluster)}
}

func startCache(t framework.T, cluster *framework.Cluster) cache.Cache {
	options := cache.Options{Scheme: framework.Scheme, DefaultTransform: cache.TransformStripManagedFields()}
	informers, err := cache.New(cluster.Config(t, framework.Admin), options)
	framework.Must(t, err)
	ctx, stop := context.WithCancel(framework.Context())
	t.Cleanup(stop)
	go func() { _ = informers.Start(ctx) }() // each read reports its error
	informers.WaitForCacheSync(ctx)
	return informers
}

// GrantEverywhere binds a ClusterRole to groups in all namespaces.
func (c *Cluster) GrantEverywhere(t framework.T, clusterRole string, groups ...string) {
	t.Helper()
	args := []string{"create", "clusterrolebinding", "test:" + clusterRole, "--clusterrole=" + clusterRole}
	for _, group := range groups {
		args = append(args, "--group="+group)
	}
	c.Kubectl(t, framework.Admin, args...)
}

// ListCached fills lists with the objects of a namespace. They share their memory with the cache, so they are read-only.
func (c *Cluster) ListCached(namespace string, lists ...client.ObjectList) error {
	for _, list := range lists {
		if err := c.Cache.List(framework.Context(), list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
			return err
		}
	}
	return nil
}

// Monitor fails t if the operator or the webhook has exited, either now or when t ends. If t fails for any reason, it also
// logs failed webhook calls. They can explain a failure on an overloaded machine, but never excuse it.
func (c *Cluster) Monitor(t framework.T) {
	t.Helper()
	framework.Must(t, c.checkProcesses())
	before := c.countFailedWebhookCalls()
	t.Cleanup(func() {
		if err := c.checkProcesses(); err != nil {
			t.Errorf("%v", err)
		}
		failedCalls := c.countFailedWebhookCalls() - before
		if t.Failed() && failedCalls > 0 {
			t.Logf("%d webhook calls failed during this test; if the machine is overloaded, lower -parallel", failedCalls)
		}
	})
}

func (c *Cluster) checkProcesses() error {
	for _, process := range []*framework.Process{c.Operator, c.Webhook} {
		select {
		case <-process.Done():
			return fmt.Errorf("the %s has crashed; %s", process.Name, process.LogTail())
		default:
		}
	}
	return nil
}

// countFailedWebhookCalls leaves out the webhook for the status of Deployments, which Helm does not call.
func (c *Cluster) countFailedWebhookCalls() int {
	log, _ := os.ReadFile(filepath.Join(c.Plane.Dir(), "logs", "kube-apiserver.log")) // the count is only a hint
	return bytes.Count(log, []byte("Failed calling webhook, ")) - bytes.Count(log, []byte("failing open deployment-status."))
}
