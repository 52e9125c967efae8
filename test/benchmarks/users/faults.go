// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"slices"
	"strings"
	"syscall"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
)

// killLeader kills the leader, so that it cannot release its Lease. It also deletes the Pod, because the kubelet would delay a
// restart for the crashes of earlier rounds.
func (tr *trial) killLeader(t framework.T) {
	admin := tr.app.Client(t, framework.Admin)
	var lease coordinationv1.Lease
	framework.Must(t, admin.Get(t.Context(), tr.lease, &lease))
	name, _, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_")
	var pod corev1.Pod
	framework.Must(t, admin.Get(t.Context(), client.ObjectKey{Namespace: lease.Namespace, Name: name}, &pod))
	framework.Must(t, tr.app.Local.SignalContainer(t.Context(), pod.Status.ContainerStatuses[0].ContainerID, syscall.SIGKILL))
	framework.Must(t, admin.Delete(t.Context(), &pod))
}

// analysisWasRepeated reports whether Argo Rollouts had to repeat a request before the gate. If its first request is faster than
// kube-proxy, the connection is refused, and it waits for 10 seconds. That race says nothing about the tools.
func (tr *trial) analysisWasRepeated(t framework.T) bool {
	runs := &unstructured.UnstructuredList{}
	runs.SetAPIVersion("argoproj.io/v1alpha1")
	runs.SetKind("AnalysisRunList")
	framework.Must(t, tr.app.Client(t, framework.Developer).List(t.Context(), runs, client.InNamespace(tr.app.Namespace)))
	for _, run := range runs.Items {
		metrics, _, _ := unstructured.NestedSlice(run.Object, "status", "metricResults")
		if slices.ContainsFunc(metrics, func(metric any) bool { return metric.(map[string]any)["error"] != nil }) {
			return true
		}
	}
	return false
}
