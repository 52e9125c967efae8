// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// add creates an object in the namespace. fields is the rest of its manifest.
func (s *shop) add(t *testing.T, apiVersion, kind, name, fields string) *unstructured.Unstructured {
	t.Helper()
	o := object(t, fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: %s}\n%s", apiVersion, kind, name, s.namespace, fields))
	s.install(t, []*unstructured.Unstructured{o})
	return o
}

// awaitWarning waits for a warning that has all parts.
func (s *shop) awaitWarning(t *testing.T, parts ...string) {
	t.Helper()
	s.await(t, fmt.Sprintf("a warning says %q", parts), func(r *v1alpha1.Release) bool {
		return slices.ContainsFunc(r.Status.Warnings, func(warning string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(warning, part) })
		})
	})
}

// awaitPods waits until a color has this many Pods.
func (s *shop) awaitPods(t *testing.T, color string, want int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s has %d Pods", color, want), func() string {
		if pods := s.pods(t, color); len(pods) != want {
			return fmt.Sprint(pods)
		}
		return ""
	})
}

// onePerNode is the usual rule of a chart.
var onePerNode = set("spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution", []any{
	fieldsOf{"topologyKey": "kubernetes.io/hostname", "labelSelector": fieldsOf{"matchLabels": fieldsOf{"app": "shop"}}},
})

// TestRulesOfOneDeployment has as many replicas as nodes. Kubernetes' own scheduler places the Pods.
func TestRulesOfOneDeployment(t *testing.T) {
	together(t)
	s := openShop(t)
	two := set("spec.replicas", int64(2))
	s.promote(t, "v1", two, onePerNode)
	s.awaitStable(t)
	t.Run("each color has one Pod on each node", func(t *testing.T) {
		s.promote(t, "v2", two, onePerNode)
		s.awaitStable(t)
		places := map[string]bool{}
		for _, pod := range s.list(t, "pods") {
			if node, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName"); pod.GetDeletionTimestamp() == nil {
				places[pod.GetLabels()[v1alpha1.ColorLabel]+" on "+node] = true
			}
		}
		if len(places) != 4 {
			t.Errorf("the Pods are %v", places)
		}
	})
	t.Run("a candidate replaces the idle Pods without a free node", func(t *testing.T) {
		s.mustApply(t, "dev", s.manifest(t, "v3", two, onePerNode))
		s.awaitTested(t)
	})
	t.Run("the rule of the active Pods does not keep a candidate without it away", func(t *testing.T) {
		s.mustApply(t, "dev", s.manifest(t, "v4", two))
		s.awaitTested(t)
	})
	for _, limit := range []string{"minAvailable: 1", "maxUnavailable: 50%"} {
		t.Run("a budget of the team with "+limit+" counts only the active Pods", func(t *testing.T) {
			budget := s.add(t, "policy/v1", "PodDisruptionBudget", "team", "spec: {"+limit+", selector: {matchLabels: {app: shop}}}")
			s.awaitBudget(t, "team", 2, 2)
			s.delete(t, budget)
		})
	}
}

func TestActivePodsGetTheQuota(t *testing.T) {
	together(t)
	s := openShop(t)
	two := set("spec.replicas", int64(2))
	s.promote(t, "v1", two)
	s.awaitStable(t)
	s.mustApply(t, "dev", s.manifest(t, "v2", two))
	digest := s.awaitTested(t)
	s.add(t, "v1", "ResourceQuota", "pods", "spec: {hard: {pods: '4'}}")
	eventually(t, "the API server enforces the quota", func() string {
		pod := object(t, "apiVersion: v1\nkind: Pod\nmetadata: {name: fifth, namespace: "+s.namespace+"}\nspec: {containers: [{name: a, image: a}]}")
		if _, err := s.admin.of(pod).Create(within(t), pod, metav1.CreateOptions{DryRun: dryRun}); !strings.Contains(text(err), "exceeded quota") {
			return "a fifth Pod gets the answer: " + text(err)
		}
		return ""
	})
	if err := s.scale(within(t), 3); err != nil {
		t.Fatal(err)
	}
	s.awaitPods(t, "green", 1)
	s.awaitPods(t, "blue", 3)
	s.await(t, "the candidate is the same, and waits for the rest of its Pods", func(r *v1alpha1.Release) bool {
		return r.Status.Active.Shortage == nil && r.Status.Candidate.Digest == digest && strings.Contains(r.Status.WaitingFor, "exceeded quota")
	})
}

func TestScaleToZero(t *testing.T) {
	together(t)
	s := openShop(t)
	first := s.promote(t, "v1").Status.Active
	s.awaitStable(t)
	// KEDA replaces the scale, and leaves out a zero.
	scale := object(t, "apiVersion: autoscaling/v1\nkind: Scale\nmetadata: {name: shop, namespace: "+s.namespace+"}\nspec: {}")
	if _, err := s.admin.resource("releases", s.namespace).Update(within(t), scale, metav1.UpdateOptions{}, "scale"); err != nil {
		t.Fatal(err)
	}
	s.awaitPods(t, "blue", 0)
	s.await(t, "the status says that nothing serves", func(r *v1alpha1.Release) bool {
		available := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionAvailable)
		return r.Status.Candidate == nil && r.Status.Replicas == 0 && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionReady) &&
			available.Status == metav1.ConditionFalse && available.Reason == v1alpha1.ReasonScaledToZero
	})

	s.mustApply(t, "dev", s.manifest(t, "v2", set("spec.replicas", int64(0))))
	s.awaitTested(t)
	s.awaitPods(t, "green", 1)
	s.mustVoteAll(t)
	s.awaitPods(t, "green", 0)
	second := s.await(t, "the observation waits for Pods", func(r *v1alpha1.Release) bool { return strings.Contains(r.Status.WaitingFor, "scaled up") }).Status.Active

	if err := s.annotate(t, "dev", v1alpha1.RollbackAnnotation, second.RollbackRequest()); err != nil {
		t.Fatal(err)
	}
	s.awaitActive(t, first.Digest)
	if err := s.scale(within(t), 2); err != nil {
		t.Fatal(err)
	}
	s.awaitPods(t, "blue", 2)
	s.await(t, "the first revision serves", func(r *v1alpha1.Release) bool {
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionAvailable) && r.Status.Active.Digest == first.Digest
	})
}

func TestObjectsInheritLabels(t *testing.T) {
	together(t)
	s := openShop(t)
	const pruned = "app.kubernetes.io/instance"
	labeled := func(o *unstructured.Unstructured) {
		all(label("original", "yes"), label(pruned, "shop"))(o)
		eventually(t, "dev applies "+o.GetKind(), func() string { return text(s.apply(t, "dev", o)) })
	}
	s.allow(t, s.namespace, "edit", email("dev"))
	labeled(object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+s.namespace+"}\nspec: {ports: [{name: http, port: 80, targetPort: 8080}]}"))
	o := s.manifest(t, "v1", set("spec.replicas", int64(2)), tested(nil), label("team", "shop"), label(pruned, "shop"))
	first("spec.template.spec.containers", "envFrom", []any{fieldsOf{"secretRef": fieldsOf{"name": "settings"}}})(o)
	s.mustApply(t, "dev", o)
	t.Run("a missing Secret may be one that a Pod creates", func(t *testing.T) {
		s.await(t, "the status names spec.config.live", func(r *v1alpha1.Release) bool {
			c := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionStalled)
			return c != nil && c.Reason == v1alpha1.ReasonObjectMissing && strings.Contains(c.Message, "spec.config.live")
		})
	})
	labeled(object(t, "apiVersion: v1\nkind: Secret\nmetadata: {name: settings, namespace: "+s.namespace+"}\nstringData: {a: b}"))
	s.mustVoteAll(t)
	s.awaitStable(t)
	for resource, hasOriginal := range map[string]bool{
		"deployments": false, "jobs": false, "controllerrevisions": false, "secrets": true, "services": true,
	} {
		ours := slices.DeleteFunc(s.list(t, resource), func(o unstructured.Unstructured) bool { return o.GetName() == "shop" || o.GetName() == "settings" })
		if len(ours) != 1 {
			t.Fatalf("the operator has created %d %s", len(ours), resource)
		}
		if l := ours[0].GetLabels(); l["team"] != "shop" || l[pruned] != "" || hasOriginal != (l["original"] != "") {
			t.Errorf("%s/%s has the labels %v", resource, ours[0].GetName(), l)
		}
	}
}

// TestActivePodsSurviveTheirOwner stops the operator, so that only Kubernetes' garbage collector acts.
func TestActivePodsSurviveTheirOwner(t *testing.T) {
	s := openShop(t)
	rel := s.promote(t, "v1")
	pods := s.pods(t, "blue")
	if d := s.list(t, "deployments"); len(d) != 1 || !metav1.IsControlledBy(&d[0], rel) {
		t.Fatalf("tools do not find the Release as the owner of %v", d)
	}
	s.operator.controller.stop()
	t.Cleanup(func() {
		s.operator.controller.start(t)
		s.operator.controller.awaitReady(t)
	})
	foreground := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}
	if err := s.admin.resource("releases", s.namespace).Delete(within(t), shopName, foreground); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the garbage collector removes the Release from the owners", func() string {
		d := s.list(t, "deployments")
		if len(d) != 1 || d[0].GetDeletionTimestamp() != nil {
			t.Fatal("I17: the garbage collector deletes the active Deployment")
		}
		if metav1.IsControlledBy(&d[0], rel) {
			return "it is still the controller"
		}
		return ""
	})
	if now := s.pods(t, "blue"); !slices.Equal(now, pods) {
		t.Errorf("I17: the Pods are %v, want %v", now, pods)
	}
}

// TestRulesOfAReferencedDeployment adopts a chart that has one Pod on each node, and an autoscaler.
func TestRulesOfAReferencedDeployment(t *testing.T) {
	together(t)
	s := openShop(t)
	s.allow(t, s.namespace, "edit", email("dev"))
	s.add(t, "v1", "Service", shopName, "spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}")
	s.add(t, "autoscaling/v2", "HorizontalPodAutoscaler", "chart", "spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}}")
	rel := s.manifest(t, "v1", onePerNode)
	d := object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop, namespace: "+s.namespace+", labels: {team: shop}}\n"+
		"spec: {replicas: 2, selector: {matchLabels: {app: shop}}}")
	template, _, _ := unstructured.NestedMap(rel.Object, "spec", "template")
	set("spec.template", template)(d)
	eventually(t, "dev applies the Deployment", func() string { return text(s.apply(t, "dev", d)) })
	all(drop("spec.template"), drop("spec.replicas"), set("spec.workloadRef.name", shopName))(rel)
	eventually(t, "its Pods are ready", func() string {
		if n, _, _ := unstructured.NestedInt64(s.list(t, "deployments")[0].Object, "status", "readyReplicas"); n != 2 {
			return fmt.Sprint(n, " are ready")
		}
		return ""
	})
	s.mustApply(t, "dev", rel)
	s.awaitWarning(t, "HorizontalPodAutoscaler chart", "scaleTargetRef")
	s.await(t, "the candidate finds no node", func(r *v1alpha1.Release) bool { return strings.Contains(r.Status.WaitingFor, "cannot be scheduled") })
	s.awaitWarning(t, "podAntiAffinity of Deployment shop ", "until the first promotion")

	scale := func(n int64) {
		set("spec.replicas", n)(d)
		s.mustApply(t, "dev", d)
	}
	scale(0)
	s.mustVoteAll(t)
	s.awaitPods(t, "blue", 0)
	scale(1)
	s.awaitPods(t, "blue", 1)
	for _, o := range s.list(t, "deployments") {
		if o.GetLabels()["team"] != "shop" || o.GetName() != shopName && o.GetLabels()[v1alpha1.TemplateOfLabel] != "" {
			t.Errorf("Deployment %s has the labels %v", o.GetName(), o.GetLabels())
		}
	}
}
