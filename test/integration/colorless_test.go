// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

func TestATemplateWithoutServicesStartsAfterItsApproval(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	runs := func(version string) error {
		if o := s.partObject(t, "deployments", shopName); o == nil || !strings.Contains(fmt.Sprint(o.Object["spec"]), ":"+version) {
			return fmt.Errorf("got %v\n%s", o, framework.Describe(s.Release(t)))
		}
		return nil
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		s.Apply(t, "dev", s.manifest(t, version, withoutServices))
		digest := s.AwaitTested(t)
		deployments, err := s.admin.resource("deployments", s.Namespace).List(framework.Context(), metav1.ListOptions{})
		if err != nil || len(deployments.Items) != len(digests) || runs(version) == nil {
			t.Errorf("%s runs before its approval: %v (%v)", version, deployments, err)
		}
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		framework.Eventually(t, "the worker runs "+version, func() error { return runs(version) })
		s.AwaitStable(t)
		digests = append(digests, digest)
	}
	if st := s.Release(t).Status; st.Replicas == 0 || !strings.Contains(st.Selector, v1alpha2.InPlaceLabel) {
		t.Errorf("an autoscaler would see %d Pods by %q", st.Replicas, st.Selector)
	}
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digests[1])
	framework.Eventually(t, "the worker runs v1 again", func() error { return runs("v1") })
}

// forEachStrategy runs a test on a Release whose only workload is Deployment api.
func forEachStrategy(t *testing.T, test func(t *testing.T, s apiShop, release func(*unstructured.Unstructured))) {
	for strategy, release := range map[v1alpha2.Strategy]func(*unstructured.Unstructured){
		v1alpha2.InPlace:   onlyAPI,
		v1alpha2.BlueGreen: all(onlyAPI, first("spec.workloads", "strategy", nil)),
	} {
		t.Run(string(strategy), func(t *testing.T) {
			s := openAPIShop(t)
			s.applyAPI(t, "dev", "v1")
			test(t, s, release)
		})
	}
}

// denyUpdates imitates a policy engine that is restarting. Delete the returned binding to end that.
func (s apiShop) denyUpdates(t *testing.T, service string) (binding *unstructured.Unstructured) {
	t.Helper()
	objects := documents(t, fmt.Appendf(nil, `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-updates-%[1]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [services], resourceNames: [%[2]s]}]
  validations: [{expression: "false", message: try again later}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-updates-%[1]s}
spec: {policyName: no-updates-%[1]s, validationActions: [Deny]}
`, s.Namespace, service))
	s.install(t, objects...)
	s.asStage().saysSoon(t, attempt{what: "an update", who: "dev", on: "services/" + service, change: label("a", "b")}, "try again later")
	return objects[1]
}

func TestAnInterruptedSwitchContinues(t *testing.T) {
	sharedPool.join(t)
	forEachStrategy(t, func(t *testing.T, s apiShop, release func(*unstructured.Unstructured)) {
		s.Apply(t, "dev", s.service(t, "metrics", "api"))
		old := s.ship(t, "v1", release, listsServices("api", "metrics"))
		s.applyAPI(t, "dev", "v2")
		digest := s.awaitNewDigest(t, old)
		binding := s.denyUpdates(t, "metrics")
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		s.Await(t, "the switch has begun", func(r *v1alpha2.Release) bool { return r.Status.Switch.To.Digest == digest })
		framework.Consistently(t, 15*time.Second, "the operator retries the switch", func() error {
			if sw := s.Release(t).Status.Switch; sw.To.Digest != digest || sw.PatchTime != nil {
				return fmt.Errorf("the switch is %+v", sw)
			}
			return nil
		})

		s.delete(t, binding)
		s.AwaitActive(t, digest)
		s.AwaitStable(t)
		s.awaitEndpoints(t, "api", "api:v2")
		s.awaitEndpoints(t, "metrics", "api:v2")
	})
}

func TestAServiceStaysProtectedUntilAPersonLeaves(t *testing.T) {
	sharedPool.join(t)
	forEachStrategy(t, func(t *testing.T, s apiShop, release func(*unstructured.Unstructured)) {
		s.ship(t, "v1", release)
		pod := s.oneOf(t, "pods", ",pod-template-hash")
		s.trustPipeline(t)
		s.remove(t, "bot", "releases", shopName)

		t.Run("sec/984 a pipeline cannot redirect it", func(t *testing.T) {
			s.startOwnPod(t, "bot", "other")
			replacement := s.serviceNamed(t, "api")
			replacement.Spec.Selector = map[string]string{"app": "other"}
			framework.Must(t, s.Client(t, "bot").Update(framework.Context(), replacement))
			if stored := s.serviceNamed(t, "api").Spec.Selector; stored[v1alpha2.ReleaseLabel] != shopName {
				t.Errorf("the Service selects %v", stored)
			}
			s.awaitEndpoints(t, "api", "api:v1")
			framework.ExpectDenied(t, "a pause", s.patch("bot", s.oneOf(t, "deployments", ""), `{"spec":{"paused":true}}`),
				"belongs to Release")
			slice := s.object("discovery.k8s.io/v1", "EndpointSlice", "own",
				fieldsOf{"labels": fieldsOf{"kubernetes.io/service-name": "api"}}, fieldsOf{"addressType": "IPv4"})
			framework.ExpectDenied(t, "an EndpointSlice", s.TryApply(t, "admin", slice), "You cannot add endpoints to Service api")
		})
		t.Run("the Release returns without approvals or new Pods", func(t *testing.T) {
			s.Apply(t, "bot", s.service(t, "api", "api"), s.manifest(t, "v1", release))
			s.awaitReturn(t)
			s.awaitEndpoints(t, "api", "api:v1")
			if now := s.oneOf(t, "pods", ",pod-template-hash"); now != pod {
				t.Errorf("%s has replaced %s", now, pod)
			}
		})
		t.Run("a person leaves", func(t *testing.T) {
			s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
			newPlugin(t, s.shop).says(t, "dev", true, words("leave shop"), "runs without Countersign")
			chartParts(s).awaitPods(t, v1alpha2.ReleaseLabel, 0)
			s.awaitEndpoints(t, "api", "api:v1")
			framework.Eventually(t, "the Service is unprotected", func() error {
				return s.TryApply(t, "bot", s.service(t, "api", "other"))
			})
			s.awaitEndpoints(t, "api", "other:unapproved")
		})
	})
}

func TestRestoreWithoutColors(t *testing.T) {
	sharedPool.join(t)
	old := openAPIShop(t)
	old.applyAPI(t, "dev", "v1")
	active := old.ship(t, "v1", onlyAPI)
	old.applyAPI(t, "dev", "v2")
	old.awaitNewDigest(t, active)

	s := apiShop{emptyShop(t)}
	s.addThirdApprover(t)
	s.restore(t, old.backUp(t), false)
	pending := s.Await(t, "the restore is pending", func(r *v1alpha2.Release) bool { return r.Status.Restore != nil })
	restored := pending.Status.Restore.Digest
	deployed := s.partObject(t, "deployments", "api")
	s.Annotate(t, "admin", v1alpha2.RestoreAnnotation, restored)
	s.AwaitActive(t, restored)
	candidate := s.AwaitCandidate(t)
	s.awaitEndpoints(t, "api", "api:v1")
	if now := s.partObject(t, "deployments", "api"); !reflect.DeepEqual(now.Object["spec"], deployed.Object["spec"]) {
		t.Errorf("the restored Deployment has changed from %v to %v", deployed.Object["spec"], now.Object["spec"])
	}

	s.Approve(t, "carol", candidate)
	s.PromoteCandidate(t, candidate)
	s.awaitEndpoints(t, "api", "api:v2")
	s.RequestRollback(t, "dev")
	s.AwaitActive(t, restored)
	s.awaitEndpoints(t, "api", "api:v1")
}
