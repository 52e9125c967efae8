// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/budget"
)

// maxSharedBudgets limits the writes of one decision. Kubernetes evicts no Pod that has more than one budget anyway.
const maxSharedBudgets = 32

// findSharedBudgets finds the PodDisruptionBudgets that people wrote for a workload, and that would also count its idle color
// or the Pods of pre-promotion Jobs. It also finds those that the operator has narrowed earlier.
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
			idle := found.Annotations[budget.AnnotationPrefix+rel.Name]
			if found.DeletionTimestamp != nil || (idle == "" && !selectsIdlePods(found, w)) {
				continue
			}
			byName[found.Name] = world.Budget{
				Name:              found.Name,
				Idle:              idle,
				SelectorIsCurrent: equality.Semantic.DeepEqual(found.Spec.Selector, budget.Selector(found)),
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName))[:min(len(byName), maxSharedBudgets)] {
		w.SharedBudgets = append(w.SharedBudgets, byName[name])
	}
	o.findExclusiveHashes(ctx, w)
	return nil
}

// findExclusiveHashes finds the adopted Pods that a budget can leave out by their pod-template-hash. A user can give her ReplicaSet the
// hash of another team's Pods, which would then lose their budget. So a hash is left out until a read succeeds.
func (o *Observer) findExclusiveHashes(ctx context.Context, w *world.World) {
	if len(w.SharedBudgets) == 0 || w.Release.Status.Adopted == nil {
		return
	}
	namespace := w.Release.Namespace
	for _, adopted := range w.Release.Status.Adopted.Deployments {
		q := question{name: adopted.Name, version: adopted.PodTemplateHash, period: w.Now}
		isExclusive, _ := o.Memory.isExclusive.ask(ctx, o, w, q, func(ctx context.Context) (bool, error) {
			return o.hasExclusiveHash(ctx, namespace, adopted)
		})
		if isExclusive {
			w.ExclusiveHashes = append(w.ExclusiveHashes, adopted.PodTemplateHash)
		}
	}
}

func (o *Observer) hasExclusiveHash(ctx context.Context, namespace string, adopted v1alpha2.AdoptedDeployment) (bool, error) {
	if adopted.PodTemplateHash == "" {
		return false, nil
	}
	sameHash := labels.SelectorFromSet(labels.Set{appsv1.DefaultDeploymentUniqueLabelKey: adopted.PodTemplateHash})
	filter := &client.ListOptions{Namespace: namespace, LabelSelector: sameHash}
	limits := paging.Limits{PageSize: replicaSetsAtOnce}
	for set, err := range paging.List[*appsv1.ReplicaSet](ctx, o.Live, &appsv1.ReplicaSetList{}, limits, filter) {
		if err != nil {
			return false, fmt.Errorf("list the ReplicaSets with the hash of Deployment %s/%s: %w", namespace, adopted.Name, err)
		}
		if owner := metav1.GetControllerOfNoCopy(set); owner == nil || owner.Name != adopted.Name {
			return false, nil
		}
	}
	return true, nil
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
