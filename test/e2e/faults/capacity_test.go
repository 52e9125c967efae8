// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

const (
	// spareMillicores is what a full node has left: enough for a Pod of the test application, and for none of Countersign.
	spareMillicores = 50
	// preemptionTime is far longer than the scheduler needs to delete the victims of a pending Pod.
	preemptionTime = 15 * time.Second
)

// TestFullCluster checks that Countersign takes no capacity from other Pods.
func TestFullCluster(t *testing.T) {
	c := framework.StartCluster(t, framework.ClusterOptions{Name: "full"})
	installPreviousVersion(t, c)
	s := scenario{"full-cluster", "Countersign is upgraded, restarted and installed on a full node", func(t *testing.T, a *app) {
		testUpgradeWithoutCapacity(t, a)
		testRestartWithoutCapacity(t, a)
		testSingleReplicaWithoutCapacity(t, a)
		testInstallationWithoutCapacity(t, a)
	}}
	t.Run(s.name, func(t *testing.T) {
		a := s.prepare(t, c)
		a.Propose(t, "v2")
		s.measure(t, a, nil)
	})
	t.Run("sec/124 tenants cannot preempt Countersign with a class of the cluster", func(t *testing.T) {
		installCurrentVersion(t, c)
		c.Kubectl(t, framework.Admin, "wait", "--for=delete", "namespace/"+s.name, "--timeout=90s")
		testHighestPriority(t, c)
	})
}

func testUpgradeWithoutCapacity(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	filler := fillNode(t, a.Cluster)

	largerRequests := []string{"--set", "operator.resources.requests.cpu=600m,webhook.resources.requests.cpu=600m"}
	a.ApplyChart(t, framework.HelmOptions{Args: largerRequests})
	testapp.Sleep(t, preemptionTime)
	expectRunning(t, a.Cluster, "an upgrade that needs more capacity", filler)
	a.Break(t, "v2")
	a.AwaitRollbackToV1(t)

	installChart(t, a.Cluster, framework.HelmOptions{Args: []string{"--reset-values"}})
	expectRunning(t, a.Cluster, "an upgrade", filler)
}

func testRestartWithoutCapacity(t *testing.T, a *app) {
	filler := fillNode(t, a.Cluster)
	a.Kubectl(t, framework.Admin, "rollout", "restart", "deployment", "-n", framework.SystemNamespace)
	a.AwaitInstallation(t)
	expectRunning(t, a.Cluster, "a restart", filler)
}

// testSingleReplicaWithoutCapacity scales as an overlay does. The only Pod must not stop for a replacement that cannot start.
func testSingleReplicaWithoutCapacity(t *testing.T, a *app) {
	a.Kubectl(t, framework.Admin, "scale", "deployment", "--all", "--replicas=1", "-n", framework.SystemNamespace)
	a.AwaitInstallation(t)
	running := append(systemPods(t, a.Cluster, nil), *fillNode(t, a.Cluster))
	a.Kubectl(t, framework.Admin, "rollout", "restart", "deployment", "-n", framework.SystemNamespace)
	testapp.Sleep(t, preemptionTime)
	for _, pod := range running {
		expectRunning(t, a.Cluster, "the restart of single replicas", &pod)
	}
}

func testInstallationWithoutCapacity(t *testing.T, a *app) {
	uninstallChart(t, a.Cluster)
	filler := fillNode(t, a.Cluster)
	a.ApplyChart(t, framework.HelmOptions{})
	testapp.Sleep(t, preemptionTime)
	expectRunning(t, a.Cluster, "an installation", filler)

	deleteTenantPods(t, a.Cluster)
	a.AwaitInstallation(t)
}

func testHighestPriority(t *testing.T, c *framework.Cluster) {
	own := systemPods(t, c, nil)
	tooMuch := freeMillicores(t, c) + 200
	highest := &schedulingv1.PriorityClass{Name: "highest", Value: 1_000_000_000}
	c.Create(t, highest)
	framework.Eventually(t, "the API server knows the class", func() error {
		return c.Client(t, framework.Admin).Create(framework.Context(), tenantPod(highest.Name, tooMuch))
	})
	testapp.Sleep(t, preemptionTime)
	for _, pod := range own {
		expectRunning(t, c, "a tenant", &pod)
	}

	c.Kubectl(t, framework.Admin, "apply", "-n", metav1.NamespacePublic, "-f", "config/samples/priority-quota.yaml")
	c.Kubectl(t, framework.Admin, "wait", "-n", metav1.NamespacePublic, "--for=jsonpath={.status.used.pods}=0", "quota/no-system-priority")
	for _, class := range []string{"system-node-critical", "system-cluster-critical"} {
		err := c.Client(t, framework.Admin).Create(framework.Context(), tenantPod(class, tooMuch))
		framework.ExpectDenied(t, "a Pod of "+class, err, "no-system-priority")
	}
}

// fillNode starts a Pod of the default priority that leaves only [spareMillicores]. It replaces the Pod of an earlier call.
func fillNode(t *testing.T, c *framework.Cluster) *corev1.Pod {
	t.Helper()
	deleteTenantPods(t, c)
	pod := tenantPod("", freeMillicores(t, c)-spareMillicores)
	c.Create(t, pod)
	c.Kubectl(t, framework.Admin, "wait", "--for=condition=Ready", "pod/"+pod.Name, "-n", pod.Namespace, "--timeout=90s")
	return pod
}

func tenantPod(priorityClass string, millicores int64) *corev1.Pod {
	requests := corev1.ResourceList{corev1.ResourceCPU: *resource.NewMilliQuantity(millicores, resource.DecimalSI)}
	container := corev1.Container{Name: "app", Image: local.DemoImage("v1"), Resources: corev1.ResourceRequirements{Requests: requests}}
	return &corev1.Pod{
		Namespace: metav1.NamespacePublic, GenerateName: "tenant-",
		Spec: corev1.PodSpec{PriorityClassName: priorityClass, Containers: []corev1.Container{container}},
	}
}

func deleteTenantPods(t *testing.T, c *framework.Cluster) {
	t.Helper()
	c.Kubectl(t, framework.Admin, "delete", "pods", "--all", "-n", metav1.NamespacePublic)
}

func expectRunning(t *testing.T, c *framework.Cluster, cause string, pod *corev1.Pod) {
	t.Helper()
	var now corev1.Pod
	err := c.Client(t, framework.Admin).Get(framework.Context(), client.ObjectKeyFromObject(pod), &now)
	framework.Must(t, client.IgnoreNotFound(err))
	if err != nil || now.DeletionTimestamp != nil {
		t.Errorf("%s has stopped Pod %s", cause, pod.Name)
	}
}

// freeMillicores returns the CPU of the only node that no Pod requests, after all terminating Pods are gone.
func freeMillicores(t *testing.T, c *framework.Cluster) int64 {
	t.Helper()
	admin := c.Client(t, framework.Admin)
	var pods corev1.PodList
	framework.Eventually(t, "no Pod is terminating", func() error {
		err := admin.List(framework.Context(), &pods)
		if i := slices.IndexFunc(pods.Items, func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil }); i >= 0 {
			return fmt.Errorf("Pod %s still exists", pods.Items[i].Name)
		}
		return err
	})
	var nodes corev1.NodeList
	framework.Must(t, admin.List(framework.Context(), &nodes))
	free := nodes.Items[0].Status.Allocatable.Cpu().MilliValue()
	for _, pod := range pods.Items {
		for _, container := range pod.Spec.Containers {
			free -= container.Resources.Requests.Cpu().MilliValue()
		}
	}
	return free
}
