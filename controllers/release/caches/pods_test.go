// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestOnlyItsOwnFaultFailsAPod(t *testing.T) {
	type pod = corev1.Pod
	ended := func(code int32, reason string) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Reason: reason}}
	}
	wasReady := func(p *pod) { p.Status.Conditions[0].LastTransitionTime = metav1.Unix(30, 0) }
	with := func(kind corev1.PodConditionType) func(*pod) {
		return func(p *pod) {
			wasReady(p)
			p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: kind, Status: corev1.ConditionTrue})
		}
	}
	for name, tc := range map[string]struct {
		change           func(*pod)
		failed, starting bool
	}{
		"it starts":                  {func(*pod) {}, false, true},
		"its readiness probe fails":  {wasReady, true, false},
		"it crashed":                 {func(p *pod) { p.Status.ContainerStatuses[0].LastTerminationState = ended(1, "Error") }, true, false},
		"it exited":                  {func(p *pod) { p.Status.ContainerStatuses[0].State = ended(0, "Completed") }, true, false},
		"its init container crashed": {func(p *pod) { p.Status.InitContainerStatuses = []corev1.ContainerStatus{{State: ended(1, "Error")}} }, true, false},
		"its init container finished": {func(p *pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{{State: ended(0, "Completed")}}
		}, false, true},
		"its node rebooted":      {func(p *pod) { p.Status.ContainerStatuses[0].LastTerminationState = ended(255, "Unknown") }, false, true},
		"its node is lost":       {with(corev1.ContainersReady), false, false},
		"it is preempted":        {with(corev1.DisruptionTarget), false, false},
		"the kubelet evicted it": {func(p *pod) { wasReady(p); p.Status.Phase = corev1.PodFailed }, false, false},
		"it waits for a node":    {func(p *pod) { p.Status.ContainerStatuses = nil }, false, false},
	} {
		p := &pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}}, Status: corev1.PodStatus{
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.Unix(10, 0)}},
			ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Unix(20, 0)}}}},
		}}
		tc.change(p)
		for _, form := range []string{"from the API server", "from the cache"} {
			failed := hasFailed(p)
			if started := StartTime(p, Faults(p)); failed != tc.failed || (started != nil) != tc.starting {
				t.Errorf("%s, %s: failed is %t, and it started at %v", name, form, failed, started)
			}
			TrimPod(p)
		}
	}
}

func TestPodsOfALostNode(t *testing.T) {
	containersReady := corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}
	unready := func(reason string) corev1.PodCondition {
		return corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, Reason: reason}
	}
	evicted := corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager"}
	for name, c := range map[string]struct {
		conditions        []corev1.PodCondition
		isLost, namesNode bool
	}{
		"the node is silent":       {[]corev1.PodCondition{containersReady, unready("")}, true, true},
		"a readiness gate is open": {[]corev1.PodCondition{containersReady, unready("ReadinessGatesNotReady")}, false, false},
		"a probe fails":            {[]corev1.PodCondition{unready("ContainersNotReady")}, false, false},
		"a step was evicted":       {[]corev1.PodCondition{containersReady, unready("ReadinessGatesNotReady"), evicted}, false, true},
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "node-2", Containers: []corev1.Container{{}}}, Status: corev1.PodStatus{Conditions: c.conditions}}
		pod.Labels = map[string]string{v1alpha2.PrePromotionJobLabel: "migrate"}
		TrimPod(pod)
		if IsOnLostNode(pod) != c.isLost || strings.Contains(Trouble(pod), "node-2") != c.namesNode {
			t.Errorf("%s: lost is %t, with the trouble %q", name, IsOnLostNode(pod), Trouble(pod))
		}
	}
}
