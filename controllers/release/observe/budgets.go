// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// findSharedBudget finds a PodDisruptionBudget that does not protect the active Pods while both colors run. Of several, it
// takes the first by name.
func (o *Observer) findSharedBudget(ctx context.Context, w *world.World) error {
	rel := &w.Release
	for _, concerning := range []caches.Concerning{caches.Concerning(rel.Name), caches.AnyRelease} {
		var list policyv1.PodDisruptionBudgetList
		if err := o.Client.List(ctx, &list, client.InNamespace(rel.Namespace), concerning, client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("list PodDisruptionBudgets in namespace %s: %w", rel.Namespace, err)
		}
		for i := range list.Items {
			budget := &list.Items[i]
			isFirst := w.SharedBudget == "" || budget.Name < w.SharedBudget
			if countsBothColors(budget, w) && isFirst {
				w.SharedBudget = budget.Name
			}
		}
	}
	return nil
}

// countsBothColors reports whether idle Pods can satisfy a budget in place of active ones. With a number in
// maxUnavailable, they cannot.
func countsBothColors(budget *policyv1.PodDisruptionBudget, w *world.World) bool {
	maxUnavailable := budget.Spec.MaxUnavailable
	hasAbsoluteMax := maxUnavailable != nil && maxUnavailable.Type == intstr.Int
	hasNoLimit := maxUnavailable == nil && budget.Spec.MinAvailable == nil
	if budget.DeletionTimestamp != nil || hasAbsoluteMax || hasNoLimit {
		return false
	}
	for color, deployment := range deploymentsByColor(w) {
		podLabels := deployment.Template.Labels
		otherColor := labels.Set{v1alpha1.ColorLabel: string(color.Other())}
		if budgetSelects(budget, podLabels) && budgetSelects(budget, labels.Merge(podLabels, otherColor)) {
			return true
		}
	}
	return false
}

// budgetSelects reports whether a budget selects Pods with these labels. An invalid selector selects no Pods.
func budgetSelects(budget *policyv1.PodDisruptionBudget, podLabels map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	return err == nil && len(podLabels) > 0 && selector.Matches(labels.Set(podLabels))
}
