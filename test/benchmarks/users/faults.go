// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/demo/story"
)

// openConnections starts a client that keeps its connections. finish waits until it gets good answers from v1, and ends it.
func (t *trial) openConnections() (finish func(broken time.Time) error, err error) {
	address, err := t.Address("shop")
	if err != nil {
		return nil, err
	}
	name := t.Namespace + "-open"
	file, err := os.Create(filepath.Join(t.dir, name+".jsonl"))
	if err != nil {
		return nil, err
	}
	traffic, err := story.Send(t.cluster, t.dir, story.Traffic{
		Name: name, URL: fmt.Sprintf("http://%s/", address), Rate: rate / 5, Connections: 4, Limit: load.MaxDuration, Trace: file.Name(),
	})
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func(broken time.Time) error {
		open := &trial{ctx: t.ctx, trace: load.NewTraceReader(file)}
		t.onOpen = never
		if open.serves("v1", broken, time.Until(broken.Add(givenUp))) == nil {
			recovered, _ := open.answers.since(broken).steadyFrom("v1")
			t.onOpen = recovered.Sub(broken).Seconds()
		}
		_, err := traffic.Stop(context.WithoutCancel(t.ctx))
		return errors.Join(err, file.Close())
	}, nil
}

// killLeader kills the leader, so that it cannot release its Lease. It also deletes the Pod, because the kubelet would delay a
// restart for the crashes of earlier rounds.
func (t *trial) killLeader() error {
	admin, err := t.client(identity.Admin)
	if err != nil {
		return err
	}
	var lease coordinationv1.Lease
	if err := admin.Get(t.ctx, t.lease, &lease); err != nil {
		return err
	}
	name, _, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_")
	var pod corev1.Pod
	if err := admin.Get(t.ctx, client.ObjectKey{Namespace: lease.Namespace, Name: name}, &pod); err != nil {
		return err
	}
	return errors.Join(t.cluster.SignalContainer(t.ctx, pod.Status.ContainerStatuses[0].ContainerID, syscall.SIGKILL), admin.Delete(t.ctx, &pod))
}

// analysisWasRepeated reports whether Argo Rollouts had to repeat a request before the gate. If its first request is faster than
// kube-proxy, the connection is refused, and it waits for 10 seconds. That race says nothing about the tools.
func (t *trial) analysisWasRepeated() (bool, error) {
	runs := &unstructured.UnstructuredList{}
	runs.SetAPIVersion("argoproj.io/v1alpha1")
	runs.SetKind("AnalysisRunList")
	err := t.dev.List(t.ctx, runs, client.InNamespace(t.Namespace))
	for _, run := range runs.Items {
		metrics, _, _ := unstructured.NestedSlice(run.Object, "status", "metricResults")
		if slices.ContainsFunc(metrics, func(metric any) bool { return metric.(map[string]any)["error"] != nil }) {
			return true, nil
		}
	}
	return false, err
}
