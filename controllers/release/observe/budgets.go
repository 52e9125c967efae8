// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/budget"
)

// maxSharedBudgets limits the writes of one decision. Kubernetes evicts no Pod that has more than one budget anyway.
const maxSharedBudgets = 32

// findSharedBudgets finds the PodDisruptionBudgets that people wrote for a workload, and that would also count its idle color
// or the Pods of pre-promotion Jobs.
func (o *Observer) findSharedBudgets(ctx context.Context, w *world.World) error {
	rel := &w.Release
	byName := map[string]world.Budget{}
	for _, concerning := range []caches.Concerning{caches.Concerning(rel.Name), caches.AnyRelease} {
		var list policyv1.PodDisruptionBudgetList
		if err := o.Client.List(ctx, &list, client.InNamespace(rel.Namespace), concerning, client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("list PodDisruptionBudgets in namespace %s: %w", rel.Namespace, err)
		}
		for i := range list.Items {
			found := &list.Items[i]
			if found.DeletionTimestamp != nil || !selectsIdlePods(found, w) {
				continue
			}
			byName[found.Name] = world.Budget{
				Name:              found.Name,
				Idle:              found.Annotations[budget.AnnotationPrefix+rel.Name],
				SelectorIsCurrent: equality.Semantic.DeepEqual(found.Spec.Selector, budget.Selector(found)),
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName))[:min(len(byName), maxSharedBudgets)] {
		w.SharedBudgets = append(w.SharedBudgets, byName[name])
	}
	return nil
}

// selectsIdlePods reports whether the selector that people wrote matches the Pods of a color without asking for that color, or the
// labels that a pre-promotion Job can share with any Deployment.
func selectsIdlePods(found *policyv1.PodDisruptionBudget, w *world.World) bool {
	selector, err := metav1.LabelSelectorAsSelector(budget.WrittenSelector(found.Spec.Selector))
	if err != nil {
		return false
	}
	sharesLabelsWithJob := func(workload resolved.Workload) bool {
		return workload.Kind == v1alpha2.Deployment && selector.Matches(labels.Set(workload.Template.Labels))
	}
	if len(w.Spec.PrePromotionJobs()) > 0 && slices.ContainsFunc(w.Spec.Workloads, sharesLabelsWithJob) {
		return true
	}
	for _, deployment := range w.InColors(v1alpha2.Blue, v1alpha2.Green) {
		color := deployment.Slot.Color
		own := labels.Set(deployment.Template.Labels)
		ofOtherColor := labels.Merge(own, labels.Set{
			v1alpha2.ColorLabel:       string(color.Other()),
			v1alpha2.EnvironmentLabel: budget.IdleValue(w.Release.Name, []v1alpha2.Color{color.Other()}),
		})
		if len(own) > 0 && selector.Matches(own) && selector.Matches(ofOtherColor) {
			return true
		}
	}
	return false
}
