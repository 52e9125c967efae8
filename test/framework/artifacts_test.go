// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// TestAFailureNamesThePodsThatAreNotReady uses a fake client for speed.
func TestAFailureNamesThePodsThatAreNotReady(t *testing.T) {
	start := time.Now().Add(-time.Minute)
	meta := func(name string, age time.Duration) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), CreationTimestamp: metav1.NewTime(start.Add(age))}
	}
	ready := []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	cluster := fake.NewClientBuilder().WithObjects(
		&corev1.Pod{ObjectMeta: meta("stuck", 0), Status: corev1.PodStatus{Phase: corev1.PodPending}},
		&corev1.Pod{ObjectMeta: meta("serving", 0), Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: ready}},
		&corev1.Pod{ObjectMeta: meta("done", 0), Status: corev1.PodStatus{Phase: corev1.PodSucceeded}},
		&corev1.Event{ObjectMeta: meta("a", 3*time.Second), InvolvedObject: corev1.ObjectReference{UID: "stuck"}, Reason: "FailedMount"},
		&corev1.Event{ObjectMeta: meta("b", time.Second), InvolvedObject: corev1.ObjectReference{UID: "serving"}, Reason: "Started"},
	).Build()

	lines := strings.Split(unreadyPods(cluster, "shop").Error(), "\n")
	want := []string{"the Pod stuck is Pending and not ready after ", "  3s FailedMount"}
	if len(lines) != len(want) {
		t.Fatalf("the error is %q, want the lines %q", lines, want)
	}
	for i, line := range lines {
		if !strings.HasPrefix(line, want[i]) {
			t.Errorf("line %d is %q, want it to begin with %q", i+1, line, want[i])
		}
	}
}
