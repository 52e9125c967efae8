// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestABudgetThatCountsBothColors(t *testing.T) {
	blue := deployment("blue")
	blue.Spec.Template.Labels = map[string]string{"app": "shop", v1alpha2.ReleaseLabel: "shop", v1alpha2.WorkloadLabel: "shop", v1alpha2.ColorLabel: "blue"}
	one, half := intstr.FromInt32(1), intstr.FromString("50%")
	app := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "shop"}}
	for name, tc := range map[string]struct {
		spec policyv1.PodDisruptionBudgetSpec
		want string
	}{
		"minAvailable": {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: app}, "team"},
		"a percentage": {policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &half, Selector: app}, "team"},
		"a number":     {policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one, Selector: app}, "team"},
		"one color":    {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha2.ReleaseLabel: "shop", v1alpha2.WorkloadLabel: "shop", v1alpha2.ColorLabel: "blue"}}}, ""},
		"narrowed before": {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
			{Key: v1alpha2.EnvironmentLabel, Operator: metav1.LabelSelectorOpNotIn, Values: []string{"shop-green"}},
		}}}, "team"},
		"all Pods":            {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{}}, "team"},
		"no selector":         {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one}, ""},
		"an invalid selector": {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: "?"}}}}, ""},
		"the Pods of others":  {policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}}, ""},
	} {
		team := &policyv1.PodDisruptionBudget{ObjectMeta: meta("team"), Spec: tc.spec}
		got := ""
		for _, shared := range see(t, team, blue.DeepCopy()).SharedBudgets {
			got += shared.Name
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestTheBudgetOfAnInPlaceWorkloadWouldCountSteps(t *testing.T) {
	rel := release()
	rel.Spec.Services = nil
	rel.Spec.Template.Labels = map[string]string{"app": "shop"}
	budgetFor := func(app string) *policyv1.PodDisruptionBudget {
		selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
		return &policyv1.PodDisruptionBudget{ObjectMeta: meta(app), Spec: policyv1.PodDisruptionBudgetSpec{Selector: selector}}
	}
	r := newReader(t, budgetFor("shop"), budgetFor("db"))
	if found := look(t, observer(r, r, nil, key), rel).SharedBudgets; len(found) > 0 {
		t.Errorf("without steps, it finds %v", found)
	}
	rel.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "migrate", Args: []string{"migrate"}}}
	if found := look(t, observer(r, r, nil, key), rel).SharedBudgets; len(found) != 1 || found[0].Name != "shop" {
		t.Errorf("with a step, it finds %v", found)
	}
}

func TestABudgetLeavesOutOnlyAHashThatNoOtherDeploymentHas(t *testing.T) {
	withHash := func(deployment string) client.Object {
		set := &appsv1.ReplicaSet{ObjectMeta: meta(deployment + "-abc")}
		set.Labels = map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: "abc"}
		set.OwnerReferences = []metav1.OwnerReference{{Kind: "Deployment", Name: deployment, Controller: new(true)}}
		return set
	}
	// This budget no longer selects a Pod of the Release, but still leaves some out.
	narrowed := &policyv1.PodDisruptionBudget{ObjectMeta: meta("db")}
	narrowed.Annotations = map[string]string{"idle.countersign.dev/shop": "pod-template-hash=abc"}
	narrowed.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	rel := release()
	rel.Status.Adopted = &v1alpha2.AdoptedStatus{Deployments: []v1alpha2.AdoptedDeployment{{Name: "shop", PodTemplateHash: "abc"}}}

	for want, objects := range map[string][]client.Object{
		"[abc]": {narrowed.DeepCopy(), withHash("shop")},
		"[]":    {narrowed.DeepCopy(), withHash("shop"), withHash("db")},
	} {
		r := newReader(t, objects...)
		if w := look(t, observer(r, r, nil, key), rel); fmt.Sprint(w.ExclusiveHashes) != want || len(w.SharedBudgets) != 1 {
			t.Errorf("got the hashes %v for %v, want %s for one budget", w.ExclusiveHashes, w.SharedBudgets, want)
		}
	}
}
