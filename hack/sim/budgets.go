// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func budgetKey(name string) key {
	return key{kindBudget, types.NamespacedName{Namespace: namespace, Name: name}}
}

// spoilBudgets changes or deletes a PodDisruptionBudget of the operator, or creates one for the
// team.
func (s *sim) spoilBudgets() {
	s.seen.add("budgets changed by others")
	own := budgetKey("team")
	k := budgetKey(releaseName + "-" + pick(s, []string{"blue", "green"}))
	switch n := s.rng.IntN(4); {
	case n == 0 && s.server.get(own) == nil:
		_, err := s.server.create(intruder, &policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: own.Name},
			Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "shop"}}},
		})
		s.must(err)
	case n == 0:
		s.must(s.server.remove(intruder, own, nil))
	case s.server.get(k) == nil:
	case n == 1:
		s.must(s.server.remove(intruder, k, nil))
	default:
		inStorage(s, k, func(b *policyv1.PodDisruptionBudget) {
			none := intstr.FromInt32(0)
			if b.Spec.MaxUnavailable = &none; n == 2 {
				b.Spec.Selector = &metav1.LabelSelector{}
			}
		})
	}
}

// budgetsAtRest checks that each color with several Pods has exactly one PodDisruptionBudget, of the
// operator or of the team. An exception is a budget that somebody keeps changing, if the status
// reports it.
func (s *sim) budgetsAtRest(rel *v1alpha1.Release) {
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		d := s.deployment(c)
		if d == nil || !labelled(d) {
			continue
		}
		ours, others := false, 0
		for _, b := range live[*policyv1.PodDisruptionBudget](s, kindBudget, nil) {
			selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
			s.must(err)
			switch {
			case b.Name == d.Name:
				ours = true
			case selector.Matches(labels.Set(d.Spec.Template.Labels)):
				others++
			}
		}
		if want := *d.Spec.Replicas > 1 && others == 0; ours != want && !s.insists(rel) {
			s.violate("D27", "Deployment %s has %d Pods, its own PodDisruptionBudget: %t, and %d others", d.Name, *d.Spec.Replicas, ours, others)
		}
	}
}

// insists reports whether the status names a budget that somebody keeps changing.
func (s *sim) insists(rel *v1alpha1.Release) bool {
	stalled := conditionOf(&rel.Status, v1alpha1.ConditionStalled)
	for _, b := range rel.Status.Budgets {
		if len(b.RepairTimes) == 3 && stalled != nil {
			return true
		}
	}
	return false
}

// budgetsReleased checks that no PodDisruptionBudget has the operator's labels after the Release
// is deleted.
func (s *sim) budgetsReleased() {
	for _, b := range live[*policyv1.PodDisruptionBudget](s, kindBudget, nil) {
		if labelled(b) && strings.HasPrefix(b.Name, releaseName) {
			s.violate("I17", "PodDisruptionBudget %s still has the operator's labels", b.Name)
		}
	}
}
