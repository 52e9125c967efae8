// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestOnlyProgressWaitsForTheNextEvent(t *testing.T) {
	pod := func(phase corev1.PodPhase, ready corev1.ConditionStatus, containers ...corev1.ContainerStatus) *corev1.Pod {
		return &corev1.Pod{Status: corev1.PodStatus{Phase: phase, ContainerStatuses: containers, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}}}
	}
	deployment := func(total, ready int32) *appsv1.Deployment {
		status := appsv1.DeploymentStatus{Replicas: total, UpdatedReplicas: total, ReadyReplicas: ready, AvailableReplicas: ready}
		return &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Replicas: new(int32(2))}, Status: status}
	}
	crashed := corev1.ContainerStatus{State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}}
	starting, ready := pod("Running", "False"), pod("Running", "True")
	for name, tc := range map[string]struct {
		before, after client.Object
		waits         bool
	}{
		"a new Pod":                {nil, pod("Pending", "False"), true},
		"it is ready":              {starting, ready, false},
		"it is no longer ready":    {ready, starting, false},
		"it crashes":               {starting, pod("Running", "False", crashed), false},
		"it is evicted":            {starting, pod("Failed", "False"), false},
		"it is gone":               {starting, nil, false},
		"a Deployment counts Pods": {deployment(0, 0), deployment(2, 0), true},
		"it has a ready Pod":       {deployment(2, 0), deployment(2, 1), false},
		"it is complete":           {deployment(3, 2), deployment(2, 2), false},
	} {
		if got := onlyReportsProgress(tc.before, tc.after); got != tc.waits {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
