// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// budget returns the PodDisruptionBudget of a color. It always allows evictions of Pods that are
// not ready, because they must not prevent people from draining a node.
//
//guard:i2
func budget(rel *v1alpha1.Release, k effect.ApplyBudget) *policyv1.PodDisruptionBudget {
	labels := selectorOf(rel.Name, string(k.Color))
	always := policyv1.AlwaysAllow
	return &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: world.WorkloadName(rel.Name, k.Color), Labels: inherit(rel, nil, labels)},
		Spec: policyv1.PodDisruptionBudgetSpec{
			MaxUnavailable: &k.MaxUnavailable, Selector: &metav1.LabelSelector{MatchLabels: labels},
			UnhealthyPodEvictionPolicy: &always,
		},
	}
}

func (a *Actor) applyBudget(ctx context.Context, rel *v1alpha1.Release, k effect.ApplyBudget) error {
	want := budget(rel, k)
	if k.ResourceVersion == "" {
		if err := a.Client.Create(ctx, want); err != nil {
			return fmt.Errorf("create PodDisruptionBudget %s/%s: %w", want.Namespace, want.Name, err)
		}
		return nil
	}
	have, err := a.budget(ctx, want, k.ResourceVersion)
	if err != nil {
		return err
	}
	next := have.DeepCopy()
	next.Spec = want.Spec
	return a.patch(ctx, next, client.MergeFromWithOptions(have, client.MergeFromWithOptimisticLock{}))
}

//guard:i2
func (a *Actor) deleteBudget(ctx context.Context, rel *v1alpha1.Release, d effect.DeleteBudget) error {
	b := budget(rel, effect.ApplyBudget{Color: d.Color})
	return a.remove(ctx, b, client.Preconditions{ResourceVersion: &d.ResourceVersion})
}

// orphanBudget makes the Deployment the owner of its PodDisruptionBudget, so Kubernetes
// deletes both together.
func (a *Actor) orphanBudget(ctx context.Context, rel *v1alpha1.Release, s effect.OrphanBudget) error {
	have, err := a.budget(ctx, budget(rel, effect.ApplyBudget{Color: s.Color}), s.ResourceVersion)
	if err != nil {
		return client.IgnoreNotFound(err)
	}
	d := workload(rel, s.Color)
	if err := a.Client.Get(ctx, client.ObjectKeyFromObject(d), d); err != nil {
		return client.IgnoreNotFound(err)
	}
	next := have.DeepCopy()
	delete(next.Labels, v1alpha1.ReleaseLabel)
	delete(next.Labels, v1alpha1.ColorLabel)
	next.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: d.Name, UID: d.UID}}
	return a.patch(ctx, next, client.MergeFromWithOptions(have, client.MergeFromWithOptimisticLock{}))
}

// budget reads a PodDisruptionBudget, and returns a conflict if it has changed since the
// decision.
//
//guard:i2
func (a *Actor) budget(ctx context.Context, of *policyv1.PodDisruptionBudget, version string) (*policyv1.PodDisruptionBudget, error) {
	var b policyv1.PodDisruptionBudget
	key := client.ObjectKeyFromObject(of)
	if err := a.Client.Get(ctx, key, &b); err != nil {
		return nil, fmt.Errorf("get PodDisruptionBudget %s: %w", key, err)
	}
	if b.ResourceVersion != version {
		return nil, Changed("PodDisruptionBudget " + b.Name)
	}
	return &b, nil
}
