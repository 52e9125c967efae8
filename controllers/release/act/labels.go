// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// inheritedLabels returns the labels of a new object: those of the Release, then those of its original, then ours.
func inheritedLabels(rel *v1alpha2.Release, original, ours map[string]string) map[string]string {
	return labels.Merge(labels.Merge(propagation.Filter(rel.Labels), propagation.Filter(original)), ours)
}

// selectorsOf returns the selectors that could mistake an auxiliary Pod for an application Pod. They come from Services,
// PodDisruptionBudgets and the template's anti-affinity.
func (a *Actor) selectorsOf(ctx context.Context, namespace string, template *corev1.PodTemplateSpec) ([]*metav1.LabelSelector, error) {
	var services corev1.ServiceList
	var budgets policyv1.PodDisruptionBudgetList
	for _, list := range []client.ObjectList{&services, &budgets} {
		if err := a.Client.List(ctx, list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list Services and PodDisruptionBudgets in namespace %s: %w", namespace, err)
		}
	}
	var selectors []*metav1.LabelSelector
	for i := range services.Items {
		selectors = append(selectors, &metav1.LabelSelector{MatchLabels: services.Items[i].Spec.Selector})
	}
	for i := range budgets.Items {
		selectors = append(selectors, budgets.Items[i].Spec.Selector)
	}
	if affinity := template.Spec.Affinity; affinity != nil && affinity.PodAntiAffinity != nil {
		for _, term := range affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			selectors = append(selectors, term.LabelSelector)
		}
	}
	return selectors, nil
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
func (a *Actor) ownersOfRelease(ctx context.Context, rel *v1alpha2.Release) ([]metav1.OwnerReference, error) {
	namespace := &corev1.Namespace{}
	if err := a.Client.Get(ctx, client.ObjectKey{Name: rel.Namespace}, namespace); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get namespace %s: %w", rel.Namespace, err)
	}
	if namespace.UID == "" {
		return nil, nil
	}
	return []metav1.OwnerReference{
		{APIVersion: v1alpha2.GroupVersion.String(), Kind: "Release", Name: rel.Name, UID: rel.UID, Controller: new(true)},
		{APIVersion: "v1", Kind: "Namespace", Name: namespace.Name, UID: namespace.UID},
	}, nil
}
