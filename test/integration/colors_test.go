// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// add creates an object in the namespace. fields is the rest of its manifest.
func (s *shop) add(t *testing.T, apiVersion, kind, name, fields string) *unstructured.Unstructured {
	t.Helper()
	o := object(t, fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: %s}\n%s", apiVersion, kind, name, s.Namespace,
		fields))
	s.install(t, o)
	return o
}

// awaitWarning waits for a warning that has all parts.
func (s *shop) awaitWarning(t *testing.T, parts ...string) {
	t.Helper()
	s.Await(t, fmt.Sprintf("a warning says %q", parts), func(r *v1alpha2.Release) bool {
		return slices.ContainsFunc(r.Status.Warnings, func(warning string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(warning, part) })
		})
	})
}

// awaitPods waits until a color has this many Pods.
func (s *shop) awaitPods(t *testing.T, color string, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%s has %d Pods", color, want), func() error {
		if pods := s.pods(t, color); len(pods) != want {
			return fmt.Errorf("got %v", pods)
		}
		return nil
	})
}

// onePerNode is the usual rule of a chart.
var onePerNode = set("spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution", []any{
	fieldsOf{"topologyKey": "kubernetes.io/hostname", "labelSelector": fieldsOf{"matchLabels": fieldsOf{"app": "shop"}}},
})

// TestRulesOfOneDeployment has as many replicas as nodes. Kubernetes' own scheduler places the Pods.
func TestRulesOfOneDeployment(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	two := set("spec.replicas", int64(2))
	s.Promote(t, "v1", withEdits(two, onePerNode))
	s.AwaitStable(t)
	t.Run("each color has one Pod on each node", func(t *testing.T) {
		s.Promote(t, "v2", withEdits(two, onePerNode))
		s.AwaitStable(t)
		framework.Eventually(t, "the new standby Pods are placed", func() error {
			places := map[string]bool{}
			for _, pod := range s.list(t, "pods") {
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
		s.Apply(t, "dev", s.manifest(t, "v3", two, onePerNode))
		s.AwaitTested(t)
	})
	t.Run("the rule of the active Pods does not keep a candidate without it away", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v4", two))
		if !newest {
			s.rescheduleAfter(t, "v3")
		}
		s.AwaitTested(t)
	})
	for _, limit := range []string{"minAvailable: 1", "maxUnavailable: 50%"} {
		t.Run("a budget of the team with "+limit+" counts only the active Pods", func(t *testing.T) {
			budget := s.add(t, "policy/v1", "PodDisruptionBudget", "team", "spec: {"+limit+", selector: {matchLabels: {app: shop}}}")
			s.awaitBudget(t, "team", 2, 2)
			s.delete(t, budget)
		})
	}
}

// rescheduleAfter waits until the Pods of a version are gone, and then replaces the unscheduled Pods. The scheduler of
// Kubernetes 1.34 takes minutes to retry a Pod that only the anti-affinity of a deleted Pod has blocked.
func (s *shop) rescheduleAfter(t *testing.T, version string) {
	t.Helper()
	framework.Eventually(t, "the Pods of "+version+" are gone", func() error {
		for _, pod := range s.list(t, "pods") {
			if strings.Contains(fmt.Sprint(pod.Object["spec"]), "demoapp:"+version) {
				return fmt.Errorf("Pod %s still exists", pod.GetName())
			}
		}
		return nil
	})
	unscheduled := metav1.ListOptions{FieldSelector: "spec.nodeName="}
	framework.Must(t, s.admin.resource("pods", s.Namespace).DeleteCollection(framework.Context(), metav1.DeleteOptions{}, unscheduled))
}

func TestActivePodsGetTheQuota(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	two := set("spec.replicas", int64(2))
	s.Promote(t, "v1", withEdits(two))
	s.AwaitStable(t)
	s.Apply(t, "dev", s.manifest(t, "v2", two))
	digest := s.AwaitTested(t)
	s.add(t, "v1", "ResourceQuota", "pods", "spec: {hard: {pods: '4'}}")
	framework.Eventually(t, "the API server enforces the quota", func() error {
		pod := object(t, "apiVersion: v1\nkind: Pod\nmetadata: {name: fifth, namespace: "+s.Namespace+"}\nspec: {containers: [{name: a, image: a}]}")
		if _, err := s.admin.of(pod).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: dryRun}); !strings.Contains(text(err), "exceeded quota") {
			return errors.New("a fifth Pod gets the answer: " + text(err))
		}
		return nil
	})
	if err := s.scale(framework.Context(), 3); err != nil {
		t.Fatal(err)
	}
	s.awaitPods(t, "green", 1)
	s.awaitPods(t, "blue", 3)
	s.Await(t, "the candidate is the same, and waits for the rest of its Pods", func(r *v1alpha2.Release) bool {
		return r.Status.Active.Shortage == nil && r.Status.Candidate.Digest == digest && strings.Contains(r.Status.WaitingFor, "exceeded quota")
	})
}

func TestScaleToZero(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	first := s.Promote(t, "v1").Status.Active
	s.AwaitStable(t)
	// KEDA replaces the scale, and leaves out a zero.
	scale := object(t, "apiVersion: autoscaling/v1\nkind: Scale\nmetadata: {name: shop, namespace: "+s.Namespace+"}\nspec: {}")
	if _, err := s.admin.resource("releases", s.Namespace).Update(framework.Context(), scale, metav1.UpdateOptions{}, "scale"); err != nil {
		t.Fatal(err)
	}
	s.awaitPods(t, "blue", 0)
	s.Await(t, "the status says that nothing serves", func(r *v1alpha2.Release) bool {
		available := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionAvailable)
		return r.Status.Candidate == nil && r.Status.Replicas == 0 && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionReady) &&
			available.Status == metav1.ConditionFalse && available.Reason == v1alpha2.ReasonScaledToZero
	})

	s.Apply(t, "dev", s.manifest(t, "v2", set("spec.replicas", int64(0))))
	s.AwaitTested(t)
	s.awaitPods(t, "green", 1)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.awaitPods(t, "green", 0)
	second := s.Await(t, "the observation waits for Pods", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "scaled up")
	}).Status.Active

	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, second.RollbackRequest())
	s.AwaitActive(t, first.Digest)
	if err := s.scale(framework.Context(), 2); err != nil {
		t.Fatal(err)
	}
	s.awaitPods(t, "blue", 2)
	s.Await(t, "the first revision serves", func(r *v1alpha2.Release) bool {
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionAvailable) && r.Status.Active.Digest == first.Digest
	})
}

func TestObjectsInheritLabels(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	const pruned = "app.kubernetes.io/instance"
	labeled := func(o *unstructured.Unstructured) {
		all(label("original", "yes"), label(pruned, "shop"))(o)
		framework.Eventually(t, "dev applies "+o.GetKind(), func() error { return s.TryApply(t, "dev", o) })
	}
	s.allow(t, s.Namespace, "edit", email("dev"))
	labeled(object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+s.Namespace+"}\nspec: {ports: [{name: http, port: 80, targetPort: 8080}]}"))
	o := s.manifest(t, "v1", set("spec.replicas", int64(2)), tested(nil), label("team", "shop"), label(pruned, "shop"))
	first("spec.template.spec.containers", "envFrom", []any{fieldsOf{"secretRef": fieldsOf{"name": "settings"}}})(o)
	s.Apply(t, "dev", o)
	t.Run("a missing Secret may be one that a Pod creates", func(t *testing.T) {
		s.Await(t, "the status names spec.config.live", func(r *v1alpha2.Release) bool {
			c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionStalled)
			return c != nil && c.Reason == v1alpha2.ReasonObjectMissing && strings.Contains(c.Message, "spec.config.live")
		})
	})
	labeled(object(t, "apiVersion: v1\nkind: Secret\nmetadata: {name: settings, namespace: "+s.Namespace+"}\nstringData: {a: b}"))
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	for resource, hasOriginal := range map[string]bool{
		"deployments": false, "jobs": false, "controllerrevisions": false, "secrets": true,
	} {
		ours := slices.DeleteFunc(s.list(t, resource), func(o unstructured.Unstructured) bool { return o.GetName() == "shop" || o.GetName() == "settings" })
		if len(ours) != 1 {
			t.Fatalf("the operator has created %d %s", len(ours), resource)
		}
		if l := ours[0].GetLabels(); l["team"] != "shop" || l[pruned] != "" || hasOriginal != (l["original"] != "") {
			t.Errorf("%s/%s has the labels %v", resource, ours[0].GetName(), l)
		}
	}
	if l := s.serviceNamed(t, "shop-preview").Labels; l["team"] != "" || l["original"] != "" {
		t.Errorf("the preview Service has the labels %v", l)
	}
}

// TestActivePodsSurviveTheirOwner stops the operator, so that only Kubernetes' garbage collector acts.
func TestActivePodsSurviveTheirOwner(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	rel := s.Promote(t, "v1")
	pods := s.pods(t, "blue")
	if d := s.list(t, "deployments"); len(d) != 1 || !metav1.IsControlledBy(&d[0], rel) {
		t.Fatalf("tools do not find the Release as the owner of %v", d)
	}
	s.withoutProcesses(t, s.Operator)
	foreground := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}
	if err := s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, foreground); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the garbage collector removes the Release from the owners", func() error {
		d := s.list(t, "deployments")
		if len(d) != 1 || d[0].GetDeletionTimestamp() != nil {
			t.Fatal("I17: the garbage collector deletes the active Deployment")
		}
		if metav1.IsControlledBy(&d[0], rel) {
			return errors.New("it is still the controller")
		}
		return nil
	})
	if now := s.pods(t, "blue"); !slices.Equal(now, pods) {
		t.Errorf("I17: the Pods are %v, want %v", now, pods)
	}
}

// TestRulesOfAReferencedDeployment adopts a chart that has one Pod on each node, and an autoscaler.
func TestRulesOfAReferencedDeployment(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	s.Apply(t, "dev", s.serviceWith(t, "shop"))
	s.add(t, "autoscaling/v2", "HorizontalPodAutoscaler", "chart", "spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}}")
	rel := s.manifest(t, "v1", onePerNode)
	d := object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop, namespace: "+s.Namespace+", labels: {team: shop}}\n"+
		"spec: {replicas: 2, selector: {matchLabels: {app: shop}}}")
	template, _, _ := unstructured.NestedMap(rel.Object, "spec", "template")
	set("spec.template", template)(d)
	framework.Eventually(t, "dev applies the Deployment", func() error { return s.TryApply(t, "dev", d) })
	all(drop("spec.template"), drop("spec.replicas"), listsBlueGreen(shopName))(rel)
	framework.Eventually(t, "its Pods are ready", func() error {
		if n, _, _ := unstructured.NestedInt64(s.list(t, "deployments")[0].Object, "status", "readyReplicas"); n != 2 {
			return fmt.Errorf("got %v are ready", n)
		}
		return nil
	})
	s.Apply(t, "dev", rel)
	s.awaitWarning(t, "HorizontalPodAutoscaler chart", "scaleTargetRef")
	s.Await(t, "the candidate finds no node", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "cannot be scheduled")
	})
	s.awaitWarning(t, "podAntiAffinity of Deployment shop ", "until the first promotion")

	scale := func(n int64) {
		set("spec.replicas", n)(d)
		s.Apply(t, "dev", d)
	}
	scale(0)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.awaitPods(t, "blue", 0)
	scale(1)
	s.awaitPods(t, "blue", 1)
	for _, o := range s.list(t, "deployments") {
		if o.GetLabels()["team"] != "shop" || o.GetName() != shopName && o.GetLabels()[v1alpha2.TemplateOfLabel] != "" {
			t.Errorf("Deployment %s has the labels %v", o.GetName(), o.GetLabels())
		}
	}
}
