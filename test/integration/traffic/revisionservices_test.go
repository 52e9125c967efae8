// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func awaitRevisionServices(t *testing.T, s harness.WholeChart, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("there are %d revision Services", want), func() error {
		if names := s.RevisionServices(t); len(names) != want {
			return fmt.Errorf("got %v", names)
		}
		return nil
	})
}

func TestEachRevisionCallsItsOwnBackend(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))

	t.Log("the candidate has its own backend, with its own port")
	s.DeployChart(t, "v2", harness.PairOf("port: 9090", harness.OwnServices))
	s.AwaitCalls(t, "v1>api:v1 v2>api:v2")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitCalls(t, "v1>api:v1 v2>api:v2")
	s.RollBack(t)
	s.AwaitCalls(t, "v1>api:v1 v2>api:v2")

	t.Log("each revision keeps its own setting")
	s.DeployChart(t, "v3", harness.PairOf("", "keepPreviousPods: true"))
	s.AwaitCalls(t, "v1>api:v1 v3>api:v1")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitCalls(t, "v1>api:v1 v3>api:v3")
	awaitRevisionServices(t, s, 2)
	s.AwaitStable(t)
	s.Ship(t, "v4", harness.PairOf("", "keepPreviousPods: true"))
	awaitRevisionServices(t, s, 0)
}

func TestANewAddressNeedsNoApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	s.DeployChart(t, "v2", harness.PairOf("", harness.OwnServices))
	digest := s.AwaitGate(t).Digest
	s.Approve(t, "alice", digest)

	collector := s.AsAccount(t, "kube-system", "generic-garbage-collector")
	for _, name := range s.RevisionServices(t) {
		framework.Must(t, collector.Resource("services", s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
	}
	s.AwaitCalls(t, "v1>api:v1 v2>api:v2")
	s.Approve(t, "bob", digest)
	s.AwaitActive(t, digest)
	s.RollBack(t)
	s.AwaitReached(t, "shop", "shop:v1")
}

func TestAQuotaForServicesBlocksOnlyTheCandidate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	s.Ship(t, "v2", harness.PairOf("", harness.OwnServices))
	quota := harness.Object(t, "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: no-more-services, namespace: "+s.Namespace+"}\nspec: {hard: {services: 1}}")
	s.InstallObjects(t, quota)
	framework.Eventually(t, "the quota applies", func() error {
		stored, err := s.Admin.Of(quota).Get(framework.Context(), quota.GetName(), metav1.GetOptions{})
		if err == nil && !strings.Contains(string(harness.Raw(t, stored.Object["status"])), "used") {
			return fmt.Errorf("its status is %v", stored.Object["status"])
		}
		return err
	})

	s.DeployChart(t, "v3", harness.PairOf("", harness.OwnServices))
	harness.WantsOutput(t, framework.Describe(s.AwaitStalled(t, v1alpha2.ReasonWriteDenied)), true, []string{"exceeded quota"})
	s.AwaitCalls(t, "v1>api:v1 v2>api:v2")
	s.RollBack(t)
	s.AwaitReached(t, "api", "api:v1")
}

func TestRevisionServicesEndWithTheApplication(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	s.DeployChart(t, "v2", harness.PairOf("", harness.OwnServices))
	s.AwaitGate(t)

	t.Log("the active revision keeps its Services without its Release, and when that returns")
	framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), "shop", metav1.DeleteOptions{}))
	s.AwaitNothing(t, "releases")
	awaitRevisionServices(t, s, 2)
	s.AwaitCalls(t, "v1>api:v1")
	before := s.Frontends(t)[0].UID
	s.DeployChart(t, "v1", harness.PairOf("", harness.OwnServices))
	s.AwaitStable(t)
	s.AwaitCalls(t, "v1>api:v1")
	if after := s.Frontends(t)[0].UID; after != before {
		t.Errorf("the return has replaced the frontend's Pod")
	}

	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	s.Helm.Run(t, "uninstall", "shop", "--timeout=1m")
	s.AwaitNothing(t, "releases", "services", "deployments", "pods")
}

// A Pod can outlive its Deployment and its Services. Any user can then give the address of its backend to other Pods.
func TestARollbackSelectsNoPodWithALostAddress(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	backend := s.ServiceBehind(t, &s.Frontends(t)[0].Spec, "api")
	leftover := s.Frontends(t)[0]
	s.Ship(t, "v2", harness.PairOf("", harness.OwnServices))

	const finalizer = `{"metadata":{"finalizers":["example.com/keep"]}}`
	replicaSet := leftover.OwnerReferences[0].Name
	s.Server.Kubectl(t, "dev", "patch", "replicaset", replicaSet, "-n", s.Namespace, "--type=merge", "-p", finalizer)
	s.Server.Kubectl(t, "dev", "patch", "service", backend, "-n", s.Namespace, "--type=merge", "-p", finalizer)
	framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), "shop", metav1.DeleteOptions{}))
	s.AwaitNothing(t, "releases")
	collector := s.AsAccount(t, "kube-system", "generic-garbage-collector")
	framework.Must(t, client.IgnoreNotFound(collector.Resource("services", s.Namespace).Delete(framework.Context(), backend, metav1.DeleteOptions{})))

	s.DeployChart(t, "v2", harness.PairOf("", harness.OwnServices))
	s.AwaitStable(t)
	s.RollBack(t)
	t.Run("sec/1013 the Pod has ended before the switch", func(t *testing.T) {
		if slices.ContainsFunc(s.Frontends(t), func(pod corev1.Pod) bool { return pod.UID == leftover.UID }) {
			t.Errorf("Pod %s still runs", leftover.Name)
		}
		s.AwaitCalls(t, "v1>api:v1 v2>api:v2")
	})
	s.Server.Kubectl(t, "dev", "patch", "replicaset", replicaSet, "-n", s.Namespace, "--type=merge", "-p", `{"metadata":{"finalizers":null}}`)
}

func TestARestoreGivesThePodsTheNewAddresses(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	backup := s.BackUp(t)

	restored := harness.WholeChart{HelmShop: &harness.HelmShop{Shop: harness.EmptyShop(t)}}
	restored.Restore(t, backup, false)
	digest := restored.AwaitRestored(t)
	harness.WantsOutput(t, framework.Describe(restored.Release(t)), true, []string{"calls between the workloads fail"})
	restored.Annotate(t, "velero", v1alpha2.RestoreAnnotation, digest)
	restored.AwaitActive(t, digest)
	restored.AwaitCalls(t, "v1>api:v1")
	awaitRevisionServices(t, restored, 2)
	if rel := restored.AwaitStable(t); rel.Status.Candidate != nil {
		t.Errorf("the new addresses make a candidate: %s", framework.Describe(rel))
	}
}

func TestOnlyBlueGreenPodsAndChecksGetAliases(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	const job = `job: {template: {spec: {containers: [{name: app, image: "countersign.local/demoapp:v1"}]}}}`
	s.Ship(t, "v1", `apps: {shop: {}, api: {}, cache: {}}, release: {revisionServices: true,
		workloads: [{name: shop}, {name: api}, {name: cache, strategy: InPlace}], services: [{name: shop}, {name: api}, {name: cache}],
		prePromotionJobs: [{name: migrate, command: [migrate]}], checks: {prePromotion: [{name: smoke, `+job+`}]}}`)

	reaches := map[string]string{}
	for _, pod := range s.Pods(t, client.MatchingLabels{}) {
		name := pod.Labels[v1alpha2.CheckLabel] + pod.Labels[v1alpha2.PrePromotionJobLabel]
		if pod.Labels[v1alpha2.JobLabel] == "" {
			name = pod.Labels["app"]
		}
		for _, service := range []string{"api", "cache"} {
			if v1alpha2.IsRevisionServiceName(s.ServiceBehind(t, &pod.Spec, service)) {
				reaches[name] = service
			}
		}
	}
	if got := fmt.Sprint(reaches); got != "map[api:api shop:api smoke:api]" {
		t.Errorf("the Pods with aliases are %s", got)
	}
}

func TestARevisionServiceFollowsTheSessionAffinity(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	s.Server.Kubectl(t, framework.Admin, "patch", "service", "api", "-n", s.Namespace, "-p", `{"spec":{"sessionAffinity":"ClientIP"}}`)
	name := s.ServiceBehind(t, &s.Frontends(t)[0].Spec, "api")
	harness.ChartParts{Shop: s.Shop}.AwaitField(t, "services", name, "spec.sessionAffinity", "ClientIP")
}

func TestTheWaitNamesTheEmptyService(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	values := strings.Replace(harness.PairOf("", "paused: false"), "shop: {}", "shop: {"+harness.NeverReady+"}", 1)
	s.DeployChart(t, "v1", values)
	s.AwaitDeployment(t, "api-blue", "is ready", func(d *appsv1.Deployment) bool { return d.Status.ReadyReplicas == 1 })
	s.AwaitBlocker(t, "Service api has no Pods until the promotion", "If workload shop calls it, add revisionServices: true")
}
