// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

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
	"github.com/countersign/countersign/test/integration/harness"
)

func TestATemplateWithoutServicesStartsAfterItsApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	runs := func(version string) error {
		if o := s.PartObject(t, "deployments", harness.ShopName); o == nil || !strings.Contains(fmt.Sprint(o.Object["spec"]), ":"+version) {
			return fmt.Errorf("got %v\n%s", o, framework.Describe(s.Release(t)))
		}
		return nil
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		s.Apply(t, "dev", s.ManifestInGit(t, version, harness.WithoutServices))
		digest := s.AwaitTested(t)
		deployments, err := s.Admin.Resource("deployments", s.Namespace).List(framework.Context(), metav1.ListOptions{})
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
func forEachStrategy(t *testing.T, test func(t *testing.T, s harness.ApiShop, release func(*unstructured.Unstructured))) {
	for strategy, release := range map[v1alpha2.Strategy]func(*unstructured.Unstructured){
		v1alpha2.InPlace:   harness.OnlyAPI,
		v1alpha2.BlueGreen: harness.All(harness.OnlyAPI, harness.First("spec.workloads", "strategy", nil)),
	} {
		t.Run(string(strategy), func(t *testing.T) {
			s := harness.OpenAPIShop(t)
			s.ApplyAPI(t, "dev", "v1")
			test(t, s, release)
		})
	}
}

// denyUpdates imitates a policy engine that is restarting. Delete the returned binding to end that.
func denyUpdates(t *testing.T, s harness.ApiShop, service string) (binding *unstructured.Unstructured) {
	t.Helper()
	objects := harness.Documents(t, fmt.Appendf(nil, `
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
	s.InstallObjects(t, objects...)
	asStage(s.Shop).SaysSoon(t, harness.Attempt{What: "an update", Who: "dev", On: "services/" + service, Change: harness.Label("a", "b")}, "try again later")
	return objects[1]
}

func TestAnInterruptedSwitchContinues(t *testing.T) {
	harness.SharedPool.Join(t)
	forEachStrategy(t, func(t *testing.T, s harness.ApiShop, release func(*unstructured.Unstructured)) {
		s.Apply(t, "dev", s.Service(t, "metrics", "api"))
		old := s.Ship(t, "v1", release, harness.ListsServices("api", "metrics"))
		s.ApplyAPI(t, "dev", "v2")
		digest := s.AwaitNewDigest(t, old)
		binding := denyUpdates(t, s, "metrics")
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		s.Await(t, "the switch has begun", func(r *v1alpha2.Release) bool { return r.Status.Switch.To.Digest == digest })
		framework.Consistently(t, 15*time.Second, "the operator retries the switch", func() error {
			if sw := s.Release(t).Status.Switch; sw.To.Digest != digest || sw.PatchTime != nil {
				return fmt.Errorf("the switch is %+v", sw)
			}
			return nil
		})

		s.Delete(t, binding)
		s.AwaitActive(t, digest)
		s.AwaitStable(t)
		s.AwaitEndpoints(t, "api", "api:v2")
		s.AwaitEndpoints(t, "metrics", "api:v2")
	})
}

func TestAServiceStaysProtectedUntilAPersonLeaves(t *testing.T) {
	harness.SharedPool.Join(t)
	forEachStrategy(t, func(t *testing.T, s harness.ApiShop, release func(*unstructured.Unstructured)) {
		s.Ship(t, "v1", release)
		pod := s.OneOf(t, "pods", ",pod-template-hash")
		s.TrustPipeline(t)
		s.Remove(t, "bot", "releases", harness.ShopName)

		t.Run("sec/984 a pipeline cannot redirect it", func(t *testing.T) {
			s.StartOwnPod(t, "bot", "other")
			replacement := s.ServiceNamed(t, "api")
			replacement.Spec.Selector = map[string]string{"app": "other"}
			framework.Must(t, s.Client(t, "bot").Update(framework.Context(), replacement))
			if stored := s.ServiceNamed(t, "api").Spec.Selector; stored[v1alpha2.ReleaseLabel] != harness.ShopName {
				t.Errorf("the Service selects %v", stored)
			}
			s.AwaitEndpoints(t, "api", "api:v1")
			framework.ExpectDenied(t, "a pause", s.Patch("bot", s.OneOf(t, "deployments", ""), `{"spec":{"paused":true}}`),
				"belongs to Release")
			slice := s.Object("discovery.k8s.io/v1", "EndpointSlice", "own",
				harness.FieldsOf{"labels": harness.FieldsOf{"kubernetes.io/service-name": "api"}}, harness.FieldsOf{"addressType": "IPv4"})
			framework.ExpectDenied(t, "an EndpointSlice", s.TryApply(t, "admin", slice), "You cannot add endpoints to Service api")
		})
		t.Run("the Release returns without approvals or new Pods", func(t *testing.T) {
			s.Apply(t, "bot", s.Service(t, "api", "api"), s.ManifestInGit(t, "v1", release))
			s.AwaitReturn(t)
			s.AwaitEndpoints(t, "api", "api:v1")
			if now := s.OneOf(t, "pods", ",pod-template-hash"); now != pod {
				t.Errorf("%s has replaced %s", now, pod)
			}
		})
		t.Run("a person leaves", func(t *testing.T) {
			s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
			harness.NewPlugin(t, s.Shop).Says(t, "dev", true, harness.Words("leave shop"), "runs without Countersign")
			harness.ChartParts(s).AwaitPods(t, v1alpha2.ReleaseLabel, 0)
			s.AwaitEndpoints(t, "api", "api:v1")
			framework.Eventually(t, "the Service is unprotected", func() error {
				return s.TryApply(t, "bot", s.Service(t, "api", "other"))
			})
			s.AwaitEndpoints(t, "api", "other:unapproved")
		})
	})
}

func TestRestoreWithoutColors(t *testing.T) {
	harness.SharedPool.Join(t)
	old := harness.OpenAPIShop(t)
	old.ApplyAPI(t, "dev", "v1")
	active := old.Ship(t, "v1", harness.OnlyAPI)
	old.ApplyAPI(t, "dev", "v2")
	old.AwaitNewDigest(t, active)

	s := harness.ApiShop{Shop: harness.EmptyShop(t)}
	s.AddThirdApprover(t)
	s.Restore(t, old.BackUp(t), false)
	pending := s.Await(t, "the restore is pending", func(r *v1alpha2.Release) bool { return r.Status.Restore != nil })
	restored := pending.Status.Restore.Digest
	deployed := s.PartObject(t, "deployments", "api")
	s.Annotate(t, "admin", v1alpha2.RestoreAnnotation, restored)
	s.AwaitActive(t, restored)
	candidate := s.AwaitCandidate(t)
	s.AwaitEndpoints(t, "api", "api:v1")
	if now := s.PartObject(t, "deployments", "api"); !reflect.DeepEqual(now.Object["spec"], deployed.Object["spec"]) {
		t.Errorf("the restored Deployment has changed from %v to %v", deployed.Object["spec"], now.Object["spec"])
	}

	s.Approve(t, "carol", candidate)
	s.PromoteCandidate(t, candidate)
	s.AwaitEndpoints(t, "api", "api:v2")
	s.RequestRollback(t, "dev")
	s.AwaitActive(t, restored)
	s.AwaitEndpoints(t, "api", "api:v1")
}
