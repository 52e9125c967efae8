// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// inheritedLabels returns the labels of a new object: those of the Release, then those of its original, then ours.
//
//guard:i2
func inheritedLabels(rel *v1alpha1.Release, original, ours map[string]string) map[string]string {
	return labels.Merge(labels.Merge(propagation.Filter(rel.Labels), propagation.Filter(original)), ours)
}

// labelsOf returns the labels of a Service. The cache has only ours.
func (a *Actor) labelsOf(ctx context.Context, namespace, service string) (map[string]string, error) {
	svc := &corev1.Service{}
	key := client.ObjectKey{Namespace: namespace, Name: service}
	if err := a.Live.Get(ctx, key, svc); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get Service %s: %w", key, err)
	}
	return svc.Labels, nil
}

// ownersOfRelease returns the owners of a color's Deployment. The Release is its controller, so that tools find it. The
// namespace is a second owner, because Kubernetes keeps an object while one of its owners exists. So the active Pods
// survive a foreground deletion of the Release, and the removal of its CustomResourceDefinition.
//
//guard:i17
func (a *Actor) ownersOfRelease(ctx context.Context, rel *v1alpha1.Release) ([]metav1.OwnerReference, error) {
	namespace := &corev1.Namespace{}
	if err := a.Client.Get(ctx, client.ObjectKey{Name: rel.Namespace}, namespace); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get namespace %s: %w", rel.Namespace, err)
	}
	if namespace.UID == "" {
		return nil, nil
	}
	return []metav1.OwnerReference{
		{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Release", Name: rel.Name, UID: rel.UID, Controller: new(true)},
		{APIVersion: "v1", Kind: "Namespace", Name: namespace.Name, UID: namespace.UID},
	}, nil
}

// withMetadata adds the current metadata and owners to the patch of a candidate's Deployment. One from a backup has no owners.
// Other writes of the spec leave the metadata alone, because it can make admission controllers change an approved template.
//
//guard:i1
func (a *Actor) withMetadata(ctx context.Context, rel *v1alpha1.Release, m effect.ApplyDeployment, p Patch) (Patch, error) {
	inherited := inheritedLabels(rel, m.Metadata.Labels, nil)
	for _, key := range slices.Sorted(maps.Keys(inherited)) {
		p = p.Set(inherited[key], "metadata", "labels", key)
	}
	if m.ChangesMetadata {
		changes, err := a.metadataPatch(ctx, blankDeployment(rel, m.Color), m.Metadata)
		if err != nil {
			return nil, err
		}
		p = append(p, changes...)
	}
	owners, err := a.ownersOfRelease(ctx, rel)
	if len(owners) > 0 {
		p = p.Set(owners, "metadata", "ownerReferences")
	}
	return p, err
}

// metadataPatch reads an object, because the cache has only our keys. It returns the patch that gives it the inherited metadata.
func (a *Actor) metadataPatch(ctx context.Context, object client.Object, inherited propagation.Metadata) (Patch, error) {
	if err := a.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return nil, fmt.Errorf("get the metadata of %s/%s: %w", object.GetNamespace(), object.GetName(), err)
	}
	wanted := &metav1.ObjectMeta{Labels: object.GetLabels(), Annotations: object.GetAnnotations()}
	inherited.WriteTo(wanted)
	return Patch{}.Test(object.GetUID(), "metadata", "uid").Test(object.GetGeneration(), "metadata", "generation").
		changeKeys("labels", object.GetLabels(), wanted.Labels).
		changeKeys("annotations", object.GetAnnotations(), wanted.Annotations), nil
}

// changeKeys writes only the labels or annotations that differ.
func (p Patch) changeKeys(field string, have, want map[string]string) Patch {
	if len(have) == 0 {
		return p.Set(want, "metadata", field)
	}
	for _, key := range slices.Sorted(maps.Keys(labels.Merge(have, want))) {
		old, exists := have[key]
		switch value, isWanted := want[key]; {
		case !isWanted:
			p = p.Drop("metadata", field, key)
		case !exists || old != value:
			p = p.Set(value, "metadata", field, key)
		}
	}
	return p
}

// inheritMetadata changes the metadata of an object that runs approved content. A label can make another admission controller change
// the Pod template, for example to add a sidecar. If a dry run shows that, the metadata has to wait for the next revision.
//
//guard:i1
func (a *Actor) inheritMetadata(ctx context.Context, rel *v1alpha1.Release, m effect.InheritMetadata) error {
	stored := blankObject(rel, m.Ref)
	p, err := a.metadataPatch(ctx, stored, m.Metadata)
	if err != nil {
		return client.IgnoreNotFound(err)
	}
	p = p.Test(rel.Name, "metadata", "labels", v1alpha1.ReleaseLabel)
	tried := blankObject(rel, m.Ref)
	if err := a.patch(ctx, tried, p, client.DryRunAll, direct); err != nil {
		return err
	}
	if world.StoredHash(tried) != world.StoredHash(stored) {
		log.FromContext(ctx).Info("New labels or annotations would change an approved template, so they wait", "object", m.Name)
		return nil
	}
	return a.patch(ctx, stored, p)
}
