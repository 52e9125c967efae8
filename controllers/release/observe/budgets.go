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

// budgets finds a PodDisruptionBudget that does not protect the active Pods while both colors run.
func (o *Observer) budgets(ctx context.Context, w *world.World) error {
	rel := &w.Release
	for _, concerning := range []caches.Concerning{caches.Concerning(rel.Name), caches.AnyRelease} {
		var list policyv1.PodDisruptionBudgetList
		if err := o.Client.List(ctx, &list, client.InNamespace(rel.Namespace), concerning, client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("list PodDisruptionBudgets in namespace %s: %w", rel.Namespace, err)
		}
		for i := range list.Items {
			if b := &list.Items[i]; countsBoth(b, w) && (w.SharedBudget == "" || b.Name < w.SharedBudget) {
				w.SharedBudget = b.Name
			}
		}
	}
	return nil
}

// countsBoth reports whether idle Pods can satisfy a budget in place of active ones. With a number in
// maxUnavailable, they cannot.
func countsBoth(b *policyv1.PodDisruptionBudget, w *world.World) bool {
	most := b.Spec.MaxUnavailable
	if b.DeletionTimestamp != nil || most != nil && most.Type == intstr.Int || most == nil && b.Spec.MinAvailable == nil {
		return false
	}
	for color, workload := range map[v1alpha1.Color]*world.Deployment{v1alpha1.Blue: &w.Blue, v1alpha1.Green: &w.Green} {
		if own := workload.Template.Labels; covers(b, own) && covers(b, labels.Merge(own, labels.Set{v1alpha1.ColorLabel: string(color.Other())})) {
			return true
		}
	}
	return false
}

// covers reports whether a budget selects Pods with these labels. An invalid selector selects
// none.
func covers(b *policyv1.PodDisruptionBudget, of map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	return err == nil && len(of) > 0 && selector.Matches(labels.Set(of))
}
