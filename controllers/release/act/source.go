// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// pauseSource reads the Deployment first, because a JSON patch cannot add a label where there may be none.
//
//guard:i1
func (a *Actor) pauseSource(ctx context.Context, rel *v1alpha1.Release, p effect.PauseSource) error {
	d := &appsv1.Deployment{}
	if err := a.Live.Get(ctx, client.ObjectKey{Namespace: rel.Namespace, Name: p.Name}, d); err != nil {
		return err
	}
	if owner := d.Labels[v1alpha1.TemplateOfLabel]; d.Generation != p.Generation || owner != "" && owner != rel.Name {
		return Changed("Deployment " + p.Name)
	}
	return a.patch(ctx, d, merge{
		"metadata": map[string]any{"resourceVersion": d.ResourceVersion, "labels": map[string]any{v1alpha1.TemplateOfLabel: rel.Name}},
		"spec":     map[string]any{"paused": true},
	})
}

//guard:i17
func (a *Actor) orphanSource(ctx context.Context, rel *v1alpha1.Release, o effect.OrphanSource) error {
	p := Patch{}.Test(rel.Name, "metadata", "labels", v1alpha1.TemplateOfLabel).Drop("metadata", "labels", v1alpha1.TemplateOfLabel)
	if o.Resume {
		p = p.Test(o.Generation, "metadata", "generation").Drop("spec", "paused")
	}
	return client.IgnoreNotFound(a.patch(ctx, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: o.Name}}, p))
}

func (a *Actor) deleteReplicaSet(ctx context.Context, rel *v1alpha1.Release, d effect.DeleteReplicaSet) error {
	return a.remove(ctx, &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: d.Name}},
		client.Preconditions{UID: (*types.UID)(&d.UID)}, client.PropagationPolicy(metav1.DeletePropagationBackground), direct)
}
