// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
)

func installChart(t framework.T, c *framework.Cluster, options framework.HelmOptions) {
	t.Helper()
	options.Args = append(options.Args, "--wait", "--timeout=3m")
	c.Install(t, framework.InstallOptions{Helm: &options})
}

func installCurrentVersion(t framework.T, c *framework.Cluster) {
	t.Helper()
	installChart(t, c, framework.HelmOptions{})
}

func installPreviousVersion(t framework.T, c *framework.Cluster) {
	t.Helper()
	c.LoadOperatorImage(t, framework.HelmOptions{}) // otherwise the upgrade would compile it under traffic
	installChart(t, c, framework.HelmOptions{Source: framework.Checkout(t, framework.PreviousVersion), ImageTag: "previous"})
}

func uninstallChart(t *testing.T, c *framework.Cluster) {
	t.Helper()
	c.Exec(t, framework.Command{
		Path: framework.HelmBinary(t),
		Args: []string{"uninstall", "countersign", "--namespace", framework.SystemNamespace, "--wait", "--timeout=3m"},
	})
	awaitSystemDeletion(t, c, "pods", "--all")
}

// testUpgrade has a second application, with all kinds of workloads, whose candidate has one of two approvals.
func testUpgrade(t *testing.T, a *app) {
	previousPod := a.RequirePods(t, "v1")[0]
	a.PromoteAndReconnect(t)
	waiting := testapp.New(t, a.Cluster, "upgrade-vote")
	waiting.BootstrapChart(t)
	digest := waiting.SetImage(t, "v2")
	waiting.ApproveAs(t, framework.QA)
	framework.EventuallyWithin(t, 3*time.Minute, "the previous Pod is replaced, as after each promotion", func() error {
		pods := a.RequirePods(t, "v1")
		if len(pods) != 1 || pods[0].Name == previousPod.Name {
			return fmt.Errorf("v1 has %d Pods, including %s", len(pods), pods[0].Name)
		}
		return nil
	})
	observedContainers := a.Containers(t)
	waitingContainers := waiting.Containers(t)

	since := time.Now()
	installChart(t, a.Cluster, framework.HelmOptions{Args: []string{"--reset-then-reuse-values"}})
	for _, each := range []*testapp.App{a.App, waiting} {
		each.Await(t, "the new operator has taken over", func(r *v1alpha2.Release) bool {
			return r.Status.OperatorVersion == v1alpha2.Version
		})
	}
	awaitObservation(t, a.App, "v2", since)
	testapp.Sleep(t, witness.Grace) // a restart would begin in this time
	a.ExpectSameContainers(t, observedContainers)
	waiting.ExpectSameContainers(t, waitingContainers)
	waiting.ExpectApprovalKept(t, digest)
	a.notef("no approval is lost, and no Pod restarts")
	a.Break(t, "v2")
	a.AwaitRollbackToV1(t)
}

func testUninstall(t *testing.T, a *app) {
	a.PromoteAndReconnect(t)
	uninstallChart(t, a.Cluster)
	// If the keys remained, withdrawn approvals could be restored until the next installation.
	awaitSystemDeletion(t, a.Cluster, "configmap/"+receipt.KeysConfigMap)
	a.AwaitTraffic(t, "v2")
	installCurrentVersion(t, a.Cluster)
	a.Break(t, "v2")
	a.AwaitRollbackToV1(t)
}

// awaitSystemDeletion waits until objects in Countersign's namespace are gone. selection has the arguments for kubectl.
func awaitSystemDeletion(t *testing.T, c *framework.Cluster, selection ...string) {
	t.Helper()
	args := []string{"wait", "--for=delete", "-n", framework.SystemNamespace, "--timeout=90s"}
	c.Kubectl(t, framework.Admin, append(args, selection...)...)
}

const componentLabel = "app.kubernetes.io/component"

// systemPods returns the Pods of Countersign that are not terminating.
func systemPods(t *testing.T, c *framework.Cluster, labels client.MatchingLabels) []corev1.Pod {
	t.Helper()
	system := framework.App{Cluster: c, Namespace: framework.SystemNamespace}
	return system.Pods(t, labels)
}

func leaderPod(t *testing.T, c *framework.Cluster) (leader corev1.Pod) {
	t.Helper()
	admin := c.Client(t, framework.Admin)
	framework.Eventually(t, "a Pod holds the Lease", func() error {
		var lease coordinationv1.Lease
		key := client.ObjectKey{Namespace: framework.SystemNamespace, Name: framework.OperatorName}
		if err := admin.Get(framework.Context(), key, &lease); err != nil {
			return err
		}
		key.Name, _, _ = strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_")
		return admin.Get(framework.Context(), key, &leader)
	})
	return leader
}

// resetCrashBackoff replaces the Pods of Countersign that have restarted. Otherwise, the kubelet would delay their next start
// because of the crashes in earlier scenarios.
func resetCrashBackoff(t *testing.T, c *framework.Cluster) {
	t.Helper()
	for _, pod := range systemPods(t, c, nil) {
		if slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.RestartCount > 0 }) {
			framework.Eventually(t, "Pod "+pod.Name+" is deleted", func() error {
				return client.IgnoreNotFound(c.Client(t, framework.Admin).Delete(framework.Context(), &pod))
			})
			awaitSystemDeletion(t, c, "pod/"+pod.Name)
		}
	}
	c.AwaitInstallation(t)
}
