// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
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

// ownersOfRelease returns the owners of an instance. The Release is its controller, so that tools find it. The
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
