// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestTheAPIServerRecordsWhatFaultsNeed checks the field managers of a resize, and of a kubelet with another name.
func TestTheAPIServerRecordsWhatFaultsNeed(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := harness.PlaneOf(t)
	const namespace = "resize"
	s.InstallObjects(t,
		harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+namespace+"}"),
		harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default, namespace: "+namespace+"}"),
		harness.Object(t, `apiVersion: v1
kind: Pod
metadata: {name: web, namespace: `+namespace+`}
spec:
  containers:
  - name: app
    image: web:1
    resources: {requests: {memory: 64Mi}}
    resizePolicy: [{resourceName: memory, restartPolicy: RestartContainer}]`),
	)
	admin := s.Server.Client(t, framework.Admin)
	pod := &corev1.Pod{}
	framework.Must(t, admin.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web"}, pod))

	status := corev1.ContainerStatus{Name: "app", Ready: true, RestartCount: 1, Resources: &pod.Spec.Containers[0].Resources}
	restart := metav1.NewTime(time.Now().Add(-10 * time.Second))
	status.State.Running = &corev1.ContainerStateRunning{StartedAt: restart}
	status.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 143, StartedAt: restart, FinishedAt: restart}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{status}
	framework.Must(t, admin.Status().Update(t.Context(), pod, client.FieldOwner("k3s")))
	if faults := caches.Faults(pod); len(faults) != 1 || faults[0].ReportDelay == 0 {
		t.Errorf("a late report of a crash gives the faults %+v", faults)
	}

	pod.Spec.Containers[0].Resources.Requests[corev1.ResourceMemory] = resource.MustParse("128Mi")
	framework.Must(t, admin.SubResource("resize").Update(t.Context(), pod))
	pod.Status.ContainerStatuses[0].LastTerminationState.Terminated.FinishedAt = metav1.Now()
	if faults := caches.Faults(pod); len(faults) > 0 {
		t.Errorf("the restart for a resize gives the faults %+v, with the managers %v", faults, pod.ManagedFields)
	}
}
