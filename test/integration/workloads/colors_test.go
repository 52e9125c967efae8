// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// onePerNode is the usual rule of a chart.
var onePerNode = harness.Set("spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution", []any{
	harness.FieldsOf{"topologyKey": "kubernetes.io/hostname", "labelSelector": harness.FieldsOf{"matchLabels": harness.FieldsOf{"app": "shop"}}},
})

// TestRulesOfOneDeployment has as many replicas as nodes. Kubernetes' own scheduler places the Pods.
func TestRulesOfOneDeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	two := harness.Set("spec.replicas", int64(2))
	s.Promote(t, "v1", harness.WithEdits(two, onePerNode))
	s.AwaitStable(t)
	t.Run("each color has one Pod on each node", func(t *testing.T) {
		s.Promote(t, "v2", harness.WithEdits(two, onePerNode))
		s.AwaitStable(t)
		framework.Eventually(t, "the new standby Pods are placed", func() error {
			places := map[string]bool{}
			for _, pod := range s.List(t, "pods") {
				if node, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName"); pod.GetDeletionTimestamp() == nil {
					places[pod.GetLabels()[v1alpha2.ColorLabel]+" on "+node] = true
				}
			}
			hasUnscheduledPod := places["blue on "] || places["green on "]
			if len(places) != 4 || hasUnscheduledPod {
				return fmt.Errorf("the Pods are %v", places)
			}
			return nil
		})
	})
	t.Run("a candidate replaces the idle Pods without a free node", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v3", two, onePerNode))
		s.AwaitTested(t)
	})
	t.Run("the rule of the active Pods does not keep a candidate without it away", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v4", two))
		if !harness.Newest {
			rescheduleAfter(t, s, "v3")
		}
		s.AwaitTested(t)
	})
	for _, limit := range []string{"minAvailable: 1", "maxUnavailable: 50%"} {
		t.Run("a budget of the team with "+limit+" counts only the active Pods", func(t *testing.T) {
			budget := s.Add(t, "policy/v1", "PodDisruptionBudget", "team", "spec: {"+limit+", selector: {matchLabels: {app: shop}}}")
			s.AwaitBudget(t, "team", 2, 2)
			s.Delete(t, budget)
		})
	}
}

// rescheduleAfter waits until the Pods of a version are gone, and then replaces the unscheduled Pods. The scheduler of
// Kubernetes 1.34 takes minutes to retry a Pod that only the anti-affinity of a deleted Pod has blocked.
func rescheduleAfter(t *testing.T, s *harness.Shop, version string) {
	t.Helper()
	framework.Eventually(t, "the Pods of "+version+" are gone", func() error {
		for _, pod := range s.List(t, "pods") {
			if strings.Contains(fmt.Sprint(pod.Object["spec"]), "demoapp:"+version) {
				return fmt.Errorf("Pod %s still exists", pod.GetName())
			}
		}
		return nil
	})
	unscheduled := metav1.ListOptions{FieldSelector: "spec.nodeName="}
	framework.Must(t, s.Admin.Resource("pods", s.Namespace).DeleteCollection(framework.Context(), metav1.DeleteOptions{}, unscheduled))
}

func TestActivePodsGetTheQuota(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	two := harness.Set("spec.replicas", int64(2))
	s.Promote(t, "v1", harness.WithEdits(two))
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", two))
	digest := s.AwaitTested(t)
	s.Add(t, "v1", "ResourceQuota", "pods", "spec: {hard: {pods: '4'}}")
	framework.Eventually(t, "the API server enforces the quota", func() error {
		pod := harness.Object(t, "apiVersion: v1\nkind: Pod\nmetadata: {name: fifth, namespace: "+s.Namespace+"}\nspec: {containers: [{name: a, image: a}]}")
		if _, err := s.Admin.Of(pod).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: harness.DryRun}); !strings.Contains(harness.Text(err), "exceeded quota") {
			return errors.New("a fifth Pod gets the answer: " + harness.Text(err))
		}
		return nil
	})
	if err := scaleRelease(s, framework.Context(), 3); err != nil {
		t.Fatal(err)
	}
	s.AwaitPods(t, "green", 1)
	s.AwaitPods(t, "blue", 3)
	s.Await(t, "the candidate is the same, and waits for the rest of its Pods", func(r *v1alpha2.Release) bool {
		return r.Status.Active.Shortage == nil && r.Status.Candidate.Digest == digest && strings.Contains(r.Status.WaitingFor, "exceeded quota")
	})
}

func TestScaleToZero(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	first := s.Promote(t, "v1").Status.Active
	s.AwaitStable(t)
	// KEDA replaces the scale, and leaves out a zero.
	scale := harness.Object(t, "apiVersion: autoscaling/v1\nkind: Scale\nmetadata: {name: shop, namespace: "+s.Namespace+"}\nspec: {}")
	if _, err := s.Admin.Resource("releases", s.Namespace).Update(framework.Context(), scale, metav1.UpdateOptions{}, "scale"); err != nil {
		t.Fatal(err)
	}
	s.AwaitPods(t, "blue", 0)
	s.Await(t, "the status says that nothing serves", func(r *v1alpha2.Release) bool {
		available := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionAvailable)
		return r.Status.Candidate == nil && r.Status.Replicas == 0 && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionReady) &&
			available.Status == metav1.ConditionFalse && available.Reason == v1alpha2.ReasonScaledToZero
	})

	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.Set("spec.replicas", int64(0))))
	s.AwaitTested(t)
	s.AwaitPods(t, "green", 1)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitPods(t, "green", 0)
	second := s.Await(t, "the observation waits for Pods", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "scaled up")
	}).Status.Active

	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, second.RollbackRequest())
	s.AwaitActive(t, first.Digest)
	if err := scaleRelease(s, framework.Context(), 2); err != nil {
		t.Fatal(err)
	}
	s.AwaitPods(t, "blue", 2)
	s.Await(t, "the first revision serves", func(r *v1alpha2.Release) bool {
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionAvailable) && r.Status.Active.Digest == first.Digest
	})
}

func TestObjectsInheritLabels(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	const pruned = "app.kubernetes.io/instance"
	labeled := func(o *unstructured.Unstructured) {
		harness.All(harness.Label("original", "yes"), harness.Label(pruned, "shop"))(o)
		framework.Eventually(t, "dev applies "+o.GetKind(), func() error { return s.TryApply(t, "dev", o) })
	}
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	labeled(harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+s.Namespace+"}\nspec: {ports: [{name: http, port: 80, targetPort: 8080}]}"))
	o := s.ManifestInGit(t, "v1", harness.Set("spec.replicas", int64(2)), harness.Tested(nil), harness.Label("team", "shop"), harness.Label(pruned, "shop"))
	harness.First("spec.template.spec.containers", "envFrom", []any{harness.FieldsOf{"secretRef": harness.FieldsOf{"name": "settings"}}})(o)
	s.Apply(t, "dev", o)
	t.Run("a missing Secret may be one that a Pod creates", func(t *testing.T) {
		s.Await(t, "the status names spec.config.live", func(r *v1alpha2.Release) bool {
			c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionStalled)
			return c != nil && c.Reason == v1alpha2.ReasonObjectMissing && strings.Contains(c.Message, "spec.config.live")
		})
	})
	labeled(harness.Object(t, "apiVersion: v1\nkind: Secret\nmetadata: {name: settings, namespace: "+s.Namespace+"}\nstringData: {a: b}"))
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	for resource, hasOriginal := range map[string]bool{
		"deployments": false, "jobs": false, "controllerrevisions": false, "secrets": true,
	} {
		ours := slices.DeleteFunc(s.List(t, resource), func(o unstructured.Unstructured) bool { return o.GetName() == "shop" || o.GetName() == "settings" })
		if len(ours) != 1 {
			t.Fatalf("the operator has created %d %s", len(ours), resource)
		}
		if l := ours[0].GetLabels(); l["team"] != "shop" || l[pruned] != "" || hasOriginal != (l["original"] != "") {
			t.Errorf("%s/%s has the labels %v", resource, ours[0].GetName(), l)
		}
	}
	if l := s.ServiceNamed(t, "shop-preview").Labels; l["team"] != "" || l["original"] != "" {
		t.Errorf("the preview Service has the labels %v", l)
	}
}

// TestActivePodsSurviveTheirOwner stops the operator, so that only Kubernetes' garbage collector acts.
func TestActivePodsSurviveTheirOwner(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	rel := s.Promote(t, "v1")
	pods := s.PodNames(t, "blue")
	if d := s.List(t, "deployments"); len(d) != 1 || !metav1.IsControlledBy(&d[0], rel) {
		t.Fatalf("tools do not find the Release as the owner of %v", d)
	}
	s.WithoutProcesses(t, s.Operator)
	foreground := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}
	if err := s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, foreground); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the garbage collector removes the Release from the owners", func() error {
		d := s.List(t, "deployments")
		if len(d) != 1 || d[0].GetDeletionTimestamp() != nil {
			t.Fatal("I17: the garbage collector deletes the active Deployment")
		}
		if metav1.IsControlledBy(&d[0], rel) {
			return errors.New("it is still the controller")
		}
		return nil
	})
	if now := s.PodNames(t, "blue"); !slices.Equal(now, pods) {
		t.Errorf("I17: the Pods are %v, want %v", now, pods)
	}
}

// TestRulesOfAReferencedDeployment adopts a chart that has one Pod on each node, and an autoscaler.
func TestRulesOfAReferencedDeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	s.Apply(t, "dev", s.ServiceWith(t, "shop"))
	s.Add(t, "autoscaling/v2", "HorizontalPodAutoscaler", "chart", "spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}}")
	rel := s.ManifestInGit(t, "v1", onePerNode)
	d := harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop, namespace: "+s.Namespace+", labels: {team: shop}}\n"+
		"spec: {replicas: 2, selector: {matchLabels: {app: shop}}}")
	template, _, _ := unstructured.NestedMap(rel.Object, "spec", "template")
	harness.Set("spec.template", template)(d)
	framework.Eventually(t, "dev applies the Deployment", func() error { return s.TryApply(t, "dev", d) })
	harness.All(harness.Drop("spec.template"), harness.Drop("spec.replicas"), harness.ListsBlueGreen(harness.ShopName))(rel)
	framework.Eventually(t, "its Pods are ready", func() error {
		if n, _, _ := unstructured.NestedInt64(s.List(t, "deployments")[0].Object, "status", "readyReplicas"); n != 2 {
			return fmt.Errorf("got %v are ready", n)
		}
		return nil
	})
	s.Apply(t, "dev", rel)
	s.AwaitWarning(t, "HorizontalPodAutoscaler chart", "scaleTargetRef")
	s.Await(t, "the candidate finds no node", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "cannot be scheduled")
	})
	s.AwaitWarning(t, "podAntiAffinity of Deployment shop ", "until the first promotion")

	scale := func(n int64) {
		harness.Set("spec.replicas", n)(d)
		s.Apply(t, "dev", d)
	}
	scale(0)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitPods(t, "blue", 0)
	scale(1)
	s.AwaitPods(t, "blue", 1)
	for _, o := range s.List(t, "deployments") {
		if o.GetLabels()["team"] != "shop" || o.GetName() != harness.ShopName && o.GetLabels()[v1alpha2.TemplateOfLabel] != "" {
			t.Errorf("Deployment %s has the labels %v", o.GetName(), o.GetLabels())
		}
	}
}
