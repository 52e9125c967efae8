// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"fmt"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

// These scenarios end their faults in deferred calls, so that a failure does not break the scenarios after them.

// leaseDuration is how long a standby operator waits after the leader's last renewal.
const leaseDuration = 15 * time.Second

func testOperatorAway(t *testing.T, a *app) {
	const observation = 30 * time.Second
	a.Propose(t, "v2", framework.WithObservation(int32(observation.Seconds())))
	a.PromoteAndReconnect(t)
	var observed time.Duration
	a.withoutComponent(t, "operator", func() {
		observed = time.Since(a.Release(t).Status.Active.StartTime.Time)
		a.BreakPods(t, a.RequirePods(t, "v2"), 10*time.Second)
		testapp.Sleep(t, observation+time.Second-observed)
		a.AwaitTraffic(t, "v2")
	})
	returned := time.Now()
	a.AwaitStable(t)
	observed += time.Since(returned)
	if observed < observation {
		a.isCheckingStatus = true
		t.Fatalf("v2 is verified, but an operator ran for only %.0f s of its observation of %s", observed.Seconds(), observation)
	}
	a.notef("verified %.0f s after the operator's return", time.Since(returned).Seconds())
}

func testWebhookDown(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	a.withoutComponent(t, "webhook", func() {
		a.RollBackV2(t)
		a.AwaitRollbackToV1(t)
		a.StopWitness(t)

		admin := a.Client(t, framework.Admin)
		namespace := &corev1.Namespace{Name: a.Namespace}
		framework.Must(t, admin.Delete(framework.Context(), namespace))
		framework.Eventually(t, "the namespace is deleted", func() error {
			if err := admin.Get(framework.Context(), client.ObjectKeyFromObject(namespace), namespace); err != nil {
				return client.IgnoreNotFound(err)
			}
			return fmt.Errorf("it still exists: %v", namespace.Status.Conditions)
		})
	})
}

// withoutComponent scales a Deployment of Countersign to zero while it calls during.
func (a *app) withoutComponent(t *testing.T, component string, during func()) {
	t.Helper()
	scale := func(replicas string) {
		a.Kubectl(t, framework.Admin, "scale", "deployment/countersign-"+component, "-n", framework.SystemNamespace, "--replicas="+replicas)
	}
	scale("0")
	defer scale("2")
	awaitSystemDeletion(t, a.Cluster, "pods", "-l", componentLabel+"="+component)
	during()
}

func testLeaderKilled(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	a.Break(t, "v2")
	testapp.Sleep(t, 2*time.Second) // too early for a rollback
	a.signal(t, leaderPod(t, a.Cluster), syscall.SIGKILL)
	a.AwaitRollbackToV1(t)
}

func testLeaderFrozen(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	a.withFrozenLeader(t, func() {
		a.Break(t, "v2")
		a.AwaitActiveVersion(t, "v1")
	})
	// The old leader still believes that v2 is active, and leads until its next renewals have failed.
	resumed := time.Now()
	a.AwaitRollbackToV1(t)
	testapp.Sleep(t, leaseDuration-time.Since(resumed))
	a.AwaitTraffic(t, "v1")
}

func (a *app) withFrozenLeader(t *testing.T, during func()) {
	t.Helper()
	leader := leaderPod(t, a.Cluster)
	a.signal(t, leader, syscall.SIGSTOP)
	defer a.signal(t, leader, syscall.SIGCONT)
	during()
}

func (a *app) signal(t *testing.T, pod corev1.Pod, signal syscall.Signal) {
	t.Helper()
	a.Logf(t, "Pod %s is %s", pod.Name, signal)
	framework.Must(t, a.Local.SignalContainer(framework.Context(), pod.Status.ContainerStatuses[0].ContainerID, signal))
}

func testAPIRestarted(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	a.Break(t, "v2")
	control(t, a.Local, local.Restart, "kube-apiserver")
	a.AwaitRollbackToV1(t)
}

func testAPIFrozen(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	v2 := a.RequirePods(t, "v2")
	withFrozenAPIServer(t, a.Local, func() {
		a.BreakPods(t, v2, testapp.Indefinitely)
		testapp.Sleep(t, leaseDuration+5*time.Second)
	})
	a.AwaitRollbackToV1(t)
}

func withFrozenAPIServer(t *testing.T, c *local.Cluster, during func()) {
	t.Helper()
	control(t, c, local.Freeze, "kube-apiserver")
	defer control(t, c, local.Thaw, "kube-apiserver")
	during()
}

// testEtcdRestored restores etcd as the Kubernetes documentation says, but does not restart Countersign. Its caches then hold
// objects that no longer exist, with resource versions from the future.
func testEtcdRestored(t *testing.T, a *app) {
	backup := filepath.Join(t.TempDir(), "etcd")
	framework.Must(t, a.Local.BackUp(framework.Context(), backup))
	a.advanceResourceVersion(t, 1000) // so that the restored cluster does not catch up during the scenario
	a.PromoteAndReconnect(t)
	restoreEtcd(t, a.Cluster, backup)
	a.Reconnect(t, "v1")
	a.PromoteAndReconnect(t)
	a.Break(t, "v2")
	a.AwaitRollbackToV1(t)
}

func (a *app) advanceResourceVersion(t *testing.T, writes int) {
	t.Helper()
	admin := a.Client(t, framework.Admin)
	lease := &coordinationv1.Lease{Namespace: a.Namespace, Name: "busy"}
	framework.Must(t, admin.Create(framework.Context(), lease))
	for i := range writes {
		patch := fmt.Appendf(nil, `{"spec":{"leaseTransitions":%d}}`, i)
		framework.Must(t, admin.Patch(framework.Context(), lease, client.RawPatch(types.MergePatchType, patch)))
	}
}

// readinessReturnsIn is how long a restarted kubelet gets to probe its Pods. Until then, it can report that healthy Pods are not ready.
const readinessReturnsIn = 10 * time.Second

// restoreEtcd starts the controllers after readinessReturnsIn, so that they remove no healthy Pod from its Service.
func restoreEtcd(t *testing.T, c *framework.Cluster, backup string) {
	t.Helper()
	const controllers = "kube-controller-manager"
	others := []string{"etcd", "kube-apiserver", "kube-scheduler", "kubelet", "kube-proxy"}
	defer func() {
		control(t, c.Local, local.Restart, others...)
		testapp.Sleep(t, readinessReturnsIn)
		control(t, c.Local, local.Restart, controllers)
	}()
	control(t, c.Local, local.Kill, append(others, controllers)...)
	framework.Must(t, c.Local.Restore(backup))
	deleteEmptyEndpointChains(t, c)
}

var emptyEndpointChain = regexp.MustCompile(`chain (endpoint-\S+) \{\s*\}`)

// deleteEmptyEndpointChains works around a bug of kube-proxy 1.34, which empties the chain of a removed endpoint, and deletes it
// at a later sync. If it restarts in between and the endpoint has returned, it keeps the empty chain, and the Service refuses
// connections. See epChainSkipUpdate in https://github.com/kubernetes/kubernetes/blob/v1.34.3/pkg/proxy/nftables/proxier.go
func deleteEmptyEndpointChains(t *testing.T, c *framework.Cluster) {
	t.Helper()
	table := c.Exec(t, framework.Command{Path: "nft", Args: []string{"list", "table", "ip", "kube-proxy"}, Quiet: true})
	for _, match := range emptyEndpointChain.FindAllStringSubmatch(table, -1) {
		c.Exec(t, framework.Command{Path: "nft", Args: []string{"delete", "chain", "ip", "kube-proxy", match[1]}})
	}
}

func testColdStart(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	a.AllowDowntime()
	if err := a.Local.PowerOff(framework.Context()); err != nil {
		t.Errorf("power off: %v", err)
	}
	poweredOff := time.Now() // the bystander can resume first, and its next checkpoint is minutes away
	control(t, a.Local, local.Restart, local.Programs()...)
	awaitObservation(t, a.App, "v2", poweredOff)
	awaitObservation(t, a.bystander, "v2", poweredOff)
}

func control(t *testing.T, c *local.Cluster, action local.Action, components ...string) {
	t.Helper()
	t.Log(time.Now().UTC().Format(time.TimeOnly), action, components)
	framework.Must(t, c.Control(framework.Context(), action, components...))
}
