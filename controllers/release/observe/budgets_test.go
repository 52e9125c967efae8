// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe_test

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// budget returns a PodDisruptionBudget like those of the operator.
func budget(name string, change func(*policyv1.PodDisruptionBudget)) *policyv1.PodDisruptionBudget {
	quarter, always := intstr.FromString("25%"), policyv1.AlwaysAllow
	b := &policyv1.PodDisruptionBudget{ObjectMeta: meta(name, v1alpha1.ReleaseLabel, "shop", v1alpha1.ColorLabel, "blue")}
	b.Spec = policyv1.PodDisruptionBudgetSpec{
		MaxUnavailable: &quarter, UnhealthyPodEvictionPolicy: &always,
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.ReleaseLabel: "shop", v1alpha1.ColorLabel: "blue"}},
	}
	if change != nil {
		change(b)
	}
	return b
}

func covering(name string, selector *metav1.LabelSelector) *policyv1.PodDisruptionBudget {
	b := budget(name, nil)
	b.Labels, b.Spec.Selector = nil, selector
	return b
}

func TestBudgets(t *testing.T) {
	blue := deployment("blue")
	blue.Spec.Template.Labels = map[string]string{"app": "shop", v1alpha1.ReleaseLabel: "shop", v1alpha1.ColorLabel: "blue"}
	two := intstr.FromInt32(2)
	app := func(name string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}
	}
	ours := world.Budget{Exists: true, ResourceVersion: "999", MaxUnavailable: "25%", Intact: true}
	spoilt := ours
	spoilt.Intact = false
	for name, tc := range map[string]struct {
		there []client.Object
		want  world.Budget
	}{
		"none":     {nil, world.Budget{}},
		"ours":     {[]client.Object{budget("shop-blue", nil)}, ours},
		"elsewise": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) { b.Spec.MaxUnavailable = &two })}, world.Budget{Exists: true, ResourceVersion: "999", MaxUnavailable: "2", Intact: true}},
		"minAvailable": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) { b.Spec.MaxUnavailable, b.Spec.MinAvailable = nil, &two })},
			world.Budget{Exists: true, ResourceVersion: "999"}},
		"another selector": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector = app("x") })}, spoilt},
		"no selector":      {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector = nil })}, spoilt},
		"an expression more": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) {
			b.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: "x", Operator: metav1.LabelSelectorOpExists}}
		})}, spoilt},
		"unready Pods": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) { b.Spec.UnhealthyPodEvictionPolicy = nil })}, spoilt},
		"of our name": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) {
			b.Labels[v1alpha1.ReleaseLabel], b.Spec.Selector = "other", app("x")
		})}, world.Budget{Other: "shop-blue"}},
		"being deleted": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) {
			b.DeletionTimestamp, b.Finalizers = new(metav1.Now()), []string{"a/b"}
		})}, world.Budget{}},
		"of our name, for the other color": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) { b.Labels[v1alpha1.ColorLabel] = "green" })}, world.Budget{Other: "shop-blue"}},
		"like ours, with another name":     {[]client.Object{budget("shop", nil)}, world.Budget{Other: "shop"}},
		"unready Pods stay": {[]client.Object{budget("shop-blue", func(b *policyv1.PodDisruptionBudget) {
			b.Spec.UnhealthyPodEvictionPolicy = new(policyv1.IfHealthyBudget)
		})}, spoilt},
		"a foreign budget":     {[]client.Object{covering("a", app("shop")), covering("b", app("shop")), covering("c", app("shop"))}, world.Budget{Other: "a"}},
		"of all Pods":          {[]client.Object{covering("a", &metav1.LabelSelector{})}, world.Budget{Other: "a"}},
		"of others":            {[]client.Object{covering("a", app("x")), covering("b", nil)}, world.Budget{}},
		"an invalid selector":  {[]client.Object{covering("a", &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: "?"}}})}, world.Budget{}},
		"in another namespace": {[]client.Object{elsewhere(covering("a", app("shop")))}, world.Budget{}},
		"beside ours":          {[]client.Object{budget("shop-blue", nil), covering("z", app("shop"))}, world.Budget{Exists: true, ResourceVersion: "999", MaxUnavailable: "25%", Intact: true, Other: "z"}},
		"the other color's": {[]client.Object{budget("shop-green", func(b *policyv1.PodDisruptionBudget) {
			b.Labels[v1alpha1.ColorLabel], b.Spec.Selector = "green", app("x")
		})}, world.Budget{}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := see(t, append(tc.there, blue.DeepCopy())...).Blue.Budget; got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func elsewhere(b *policyv1.PodDisruptionBudget) *policyv1.PodDisruptionBudget {
	b.Namespace = "stage"
	return b
}

func TestABudgetThatCountsBothColors(t *testing.T) {
	blue := deployment("blue")
	blue.Spec.Template.Labels = map[string]string{"app": "shop", v1alpha1.ReleaseLabel: "shop", v1alpha1.ColorLabel: "blue"}
	one, half := intstr.FromInt32(1), intstr.FromString("50%")
	app := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "shop"}}
	for name, tc := range map[string]struct {
		spec policyv1.PodDisruptionBudgetSpec
		want string
	}{
		"minAvailable":       {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: app}, "team"},
		"a percentage":       {policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &half, Selector: app}, "team"},
		"a number":           {policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one, Selector: app}, ""},
		"one color":          {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: budget("", nil).Spec.Selector}, ""},
		"the Pods of others": {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}}, ""},
	} {
		team := &policyv1.PodDisruptionBudget{ObjectMeta: meta("team"), Spec: tc.spec}
		if got := see(t, team, budget("shop-blue", nil), blue.DeepCopy()).SharedBudget; got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
