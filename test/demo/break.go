// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

func runBreak(t framework.T) {
	cluster := framework.OpenCluster(t, local.MeantName())
	newDemo(t, cluster).breakActivePods(t)
}

// breakActivePods makes every Pod of the active revision unhealthy, and returns when that began.
func (d *demo) breakActivePods(t framework.T) time.Time {
	pods := d.ActivePods(t)
	start := time.Now()
	for _, pod := range pods {
		if d.RunsContainers() {
			t.Logf("# POST http://%s:%d/sick", pod.Status.PodIP, framework.AppPort)
			d.Post(t, "/sick", pod)
		} else {
			t.Logf("# Simulated failure: Pod %s is marked as crashed", pod.Name)
			d.simulateCrash(t, &pod)
		}
	}
	return start
}

// simulateCrash gives a Pod the status that a kubelet reports after a crash.
func (d *demo) simulateCrash(t framework.T, pod *corev1.Pod) {
	patch := client.MergeFrom(pod.DeepCopy())
	for i, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady || condition.Type == corev1.ContainersReady {
			pod.Status.Conditions[i].Status = corev1.ConditionFalse
		}
	}
	for i := range pod.Status.ContainerStatuses {
		container := &pod.Status.ContainerStatuses[i]
		container.Ready = false
		container.State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error"}}
	}
	// The admission policies allow only nodes to change these conditions.
	config := d.Config(t, framework.Admin)
	config.Impersonate = rest.ImpersonationConfig{UserName: "simulated-node", Groups: []string{"system:nodes", "system:masters"}}
	node := d.AddUser(t, config.Impersonate.UserName, config)
	framework.Must(t, node.Status().Patch(framework.Context(), pod, patch))
}
