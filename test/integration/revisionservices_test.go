// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/test/framework"
)

const revisionServiceName = "api-countersign-0123456789abcdef"

// revisionServiceRule uses the Services of serviceStage.
func revisionServiceRule() rule {
	const on = "services/" + revisionServiceName
	return rule{
		row:  "sec/1010",
		says: " call each other through it",
		refused: []attempt{
			{what: "deleted by somebody who may delete the Release", who: "dev", on: on},
			{what: "deleted by an administrator", who: "admin", on: on},
			{what: "another type", who: "dev", on: on, change: set("spec.type", "NodePort")},
			{what: "Pods that are not ready", who: "dev", on: on, change: set("spec.publishNotReadyAddresses", true)},
			{what: "owners removed", who: "dev", on: on, change: drop("metadata.ownerReferences"), not: []string{"server-side apply"}},
		},
		admitted: []attempt{
			{what: "another label", who: "dev", on: on, change: label("team", "till")},
			{what: "repaired by the operator", who: "operator", on: on, change: routeTo("green")},
			{what: "deleted by the operator", who: "operator", on: on},
			{what: "deleted with its namespace", who: "namespace-controller", on: on},
			{what: "other owners from the garbage collector", who: "garbage-collector", on: on, change: first("metadata.ownerReferences", "name", "y")},
		},
	}
}

// pairOf returns the values for a frontend and a backend, which are both blue/green.
func pairOf(api, release string) string {
	return fmt.Sprintf(`apps: {shop: {}, api: {%s}},
		release: {workloads: [{name: shop}, {name: api}], services: [{name: shop}, {name: api}], %s}`, api, release)
}

const ownServices = "revisionServices: true, abortScaleDownDelaySeconds: 600, keepPreviousPods: true"

// serviceBehind returns the Service that a Pod resolves a name to, as the kubelet and the cluster's DNS would.
func (s wholeChart) serviceBehind(t *testing.T, pod *corev1.PodSpec, hostname string) string {
	t.Helper()
	i := slices.IndexFunc(pod.HostAliases, func(alias corev1.HostAlias) bool { return slices.Contains(alias.Hostnames, hostname) })
	if i < 0 {
		return strings.Split(hostname, ".")[0]
	}
	for _, item := range s.list(t, "services") {
		var svc corev1.Service
		into(t, item.Object, &svc)
		if svc.Spec.ClusterIP == pod.HostAliases[i].IP {
			return svc.Name
		}
	}
	return "none"
}

// frontends returns the Pods of workload shop that are not terminating.
func (s wholeChart) frontends(t *testing.T) []corev1.Pod {
	t.Helper()
	return slices.DeleteFunc(s.Pods(t, client.MatchingLabels{"app": "shop"}), func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil })
}

// awaitCalls waits until the frontends reach these backends by the name of the Service, such as "v1>api:v1 v2>api:v2".
func (s wholeChart) awaitCalls(t *testing.T, want string) {
	t.Helper()
	framework.Eventually(t, "the calls are "+want, func() error {
		var calls []string
		for _, pod := range s.frontends(t) {
			service := s.serviceBehind(t, &pod.Spec, "api")
			if byFullName := s.serviceBehind(t, &pod.Spec, "api."+s.Namespace+".svc.cluster.local"); byFullName != service {
				return fmt.Errorf("Pod %s reaches %s and %s", pod.Name, service, byFullName)
			}
			calls = append(calls, imageref.Parse(pod.Spec.Containers[0].Image).Tag+">"+s.reached(t, service))
		}
		slices.Sort(calls)
		if got := strings.Join(calls, " "); got != want {
			return fmt.Errorf("they are %s: %s", got, framework.Describe(s.Release(t)))
		}
		return nil
	})
}

func (s wholeChart) revisionServices(t *testing.T) (names []string) {
	t.Helper()
	for _, svc := range s.list(t, "services") {
		if svc.GetLabels()[v1alpha2.RoleLabel] == v1alpha2.RoleRevision {
			names = append(names, svc.GetName())
		}
	}
	return names
}

func (s wholeChart) awaitRevisionServices(t *testing.T, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("there are %d revision Services", want), func() error {
		if names := s.revisionServices(t); len(names) != want {
			return fmt.Errorf("got %v", names)
		}
		return nil
	})
}

func TestEachRevisionCallsItsOwnBackend(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))

	t.Log("the candidate has its own backend, with its own port")
	s.deploy(t, "v2", pairOf("port: 9090", ownServices))
	s.awaitCalls(t, "v1>api:v1 v2>api:v2")
	s.AwaitActive(t, s.voteAtGate(t))
	s.awaitCalls(t, "v1>api:v1 v2>api:v2")
	s.rollBack(t)
	s.awaitCalls(t, "v1>api:v1 v2>api:v2")

	t.Log("each revision keeps its own setting")
	s.deploy(t, "v3", pairOf("", "keepPreviousPods: true"))
	s.awaitCalls(t, "v1>api:v1 v3>api:v1")
	s.AwaitActive(t, s.voteAtGate(t))
	s.awaitCalls(t, "v1>api:v1 v3>api:v3")
	s.awaitRevisionServices(t, 2)
	s.AwaitStable(t)
	s.ship(t, "v4", pairOf("", "keepPreviousPods: true"))
	s.awaitRevisionServices(t, 0)
}

func TestANewAddressNeedsNoApproval(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	s.deploy(t, "v2", pairOf("", ownServices))
	digest := s.awaitGate(t).Digest
	s.Approve(t, "alice", digest)

	collector := s.asAccount(t, "kube-system", "generic-garbage-collector")
	for _, name := range s.revisionServices(t) {
		framework.Must(t, collector.resource("services", s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
	}
	s.awaitCalls(t, "v1>api:v1 v2>api:v2")
	s.Approve(t, "bob", digest)
	s.AwaitActive(t, digest)
	s.rollBack(t)
	s.awaitReached(t, "shop", "shop:v1")
}

func TestAQuotaForServicesBlocksOnlyTheCandidate(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	s.ship(t, "v2", pairOf("", ownServices))
	quota := object(t, "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: no-more-services, namespace: "+s.Namespace+"}\nspec: {hard: {services: 1}}")
	s.install(t, quota)
	framework.Eventually(t, "the quota applies", func() error {
		stored, err := s.admin.of(quota).Get(framework.Context(), quota.GetName(), metav1.GetOptions{})
		if err == nil && !strings.Contains(string(raw(t, stored.Object["status"])), "used") {
			return fmt.Errorf("its status is %v", stored.Object["status"])
		}
		return err
	})

	s.deploy(t, "v3", pairOf("", ownServices))
	wantsOutput(t, framework.Describe(s.awaitStalled(t, v1alpha2.ReasonWriteDenied)), true, []string{"exceeded quota"})
	s.awaitCalls(t, "v1>api:v1 v2>api:v2")
	s.rollBack(t)
	s.awaitReached(t, "api", "api:v1")
}

func TestRevisionServicesEndWithTheApplication(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	s.deploy(t, "v2", pairOf("", ownServices))
	s.awaitGate(t)

	t.Log("the active revision keeps its Services without its Release, and when that returns")
	framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), "shop", metav1.DeleteOptions{}))
	s.awaitNothing(t, "releases")
	s.awaitRevisionServices(t, 2)
	s.awaitCalls(t, "v1>api:v1")
	before := s.frontends(t)[0].UID
	s.deploy(t, "v1", pairOf("", ownServices))
	s.AwaitStable(t)
	s.awaitCalls(t, "v1>api:v1")
	if after := s.frontends(t)[0].UID; after != before {
		t.Errorf("the return has replaced the frontend's Pod")
	}

	s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
	s.helm.run(t, "uninstall", "shop", "--timeout=1m")
	s.awaitNothing(t, "releases", "services", "deployments", "pods")
}

// A Pod can outlive its Deployment and its Services. Any user can then give the address of its backend to other Pods.
func TestARollbackSelectsNoPodWithALostAddress(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	backend := s.serviceBehind(t, &s.frontends(t)[0].Spec, "api")
	leftover := s.frontends(t)[0]
	s.ship(t, "v2", pairOf("", ownServices))

	const finalizer = `{"metadata":{"finalizers":["example.com/keep"]}}`
	replicaSet := leftover.OwnerReferences[0].Name
	s.cluster.Kubectl(t, "dev", "patch", "replicaset", replicaSet, "-n", s.Namespace, "--type=merge", "-p", finalizer)
	s.cluster.Kubectl(t, "dev", "patch", "service", backend, "-n", s.Namespace, "--type=merge", "-p", finalizer)
	framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), "shop", metav1.DeleteOptions{}))
	s.awaitNothing(t, "releases")
	collector := s.asAccount(t, "kube-system", "generic-garbage-collector")
	framework.Must(t, client.IgnoreNotFound(collector.resource("services", s.Namespace).Delete(framework.Context(), backend, metav1.DeleteOptions{})))

	s.deploy(t, "v2", pairOf("", ownServices))
	s.AwaitStable(t)
	s.rollBack(t)
	t.Run("sec/1013 the Pod has ended before the switch", func(t *testing.T) {
		if slices.ContainsFunc(s.frontends(t), func(pod corev1.Pod) bool { return pod.UID == leftover.UID }) {
			t.Errorf("Pod %s still runs", leftover.Name)
		}
		s.awaitCalls(t, "v1>api:v1 v2>api:v2")
	})
	s.cluster.Kubectl(t, "dev", "patch", "replicaset", replicaSet, "-n", s.Namespace, "--type=merge", "-p", `{"metadata":{"finalizers":null}}`)
}

func TestARestoreGivesThePodsTheNewAddresses(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	backup := s.backUp(t)

	restored := wholeChart{&helmShop{shop: emptyShop(t)}}
	restored.restore(t, backup, false)
	digest := restored.awaitRestored(t)
	wantsOutput(t, framework.Describe(restored.Release(t)), true, []string{"calls between the workloads fail"})
	restored.Annotate(t, "velero", v1alpha2.RestoreAnnotation, digest)
	restored.AwaitActive(t, digest)
	restored.awaitCalls(t, "v1>api:v1")
	restored.awaitRevisionServices(t, 2)
	if rel := restored.AwaitStable(t); rel.Status.Candidate != nil {
		t.Errorf("the new addresses make a candidate: %s", framework.Describe(rel))
	}
}

func TestOnlyBlueGreenPodsAndChecksGetAliases(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	const job = `job: {template: {spec: {containers: [{name: app, image: "countersign.local/demoapp:v1"}]}}}`
	s.ship(t, "v1", `apps: {shop: {}, api: {}, cache: {}}, release: {revisionServices: true,
		workloads: [{name: shop}, {name: api}, {name: cache, strategy: InPlace}], services: [{name: shop}, {name: api}, {name: cache}],
		prePromotionJobs: [{name: migrate, command: [migrate]}], checks: {prePromotion: [{name: smoke, `+job+`}]}}`)

	reaches := map[string]string{}
	for _, pod := range s.Pods(t, client.MatchingLabels{}) {
		name := pod.Labels[v1alpha2.CheckLabel] + pod.Labels[v1alpha2.PrePromotionJobLabel]
		if pod.Labels[v1alpha2.JobLabel] == "" {
			name = pod.Labels["app"]
		}
		for _, service := range []string{"api", "cache"} {
			if v1alpha2.IsRevisionServiceName(s.serviceBehind(t, &pod.Spec, service)) {
				reaches[name] = service
			}
		}
	}
	if got := fmt.Sprint(reaches); got != "map[api:api shop:api smoke:api]" {
		t.Errorf("the Pods with aliases are %s", got)
	}
}

func TestARevisionServiceFollowsTheSessionAffinity(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	s.cluster.Kubectl(t, framework.Admin, "patch", "service", "api", "-n", s.Namespace, "-p", `{"spec":{"sessionAffinity":"ClientIP"}}`)
	name := s.serviceBehind(t, &s.frontends(t)[0].Spec, "api")
	chartParts{shop: s.shop}.awaitField(t, "services", name, "spec.sessionAffinity", "ClientIP")
}

func TestTheWaitNamesTheEmptyService(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	values := strings.Replace(pairOf("", "paused: false"), "shop: {}", "shop: {"+neverReady+"}", 1)
	s.deploy(t, "v1", values)
	s.awaitDeployment(t, "api-blue", "is ready", func(d *appsv1.Deployment) bool { return d.Status.ReadyReplicas == 1 })
	s.awaitBlocker(t, "Service api has no Pods until the promotion", "If workload shop calls it, add revisionServices: true")
}
