// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/propagation"
	"github.com/countersign/countersign/internal/workload/servicespec"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Selecting limits a list of Services to those whose selector has this label first, in alphabetical order. To find
// the Services that can select a Pod, list them once for each label of the Pod.
func Selecting(key, value string) Concerning { return Concerning(key + "=" + value) }

// serviceKeys are the keys of a Service in the index for Concerning and Selecting.
func serviceKeys(o client.Object) []string {
	selector := o.(*corev1.Service).Spec.Selector
	if len(selector) == 0 || selector[v1alpha2.ReleaseLabel] != "" {
		return ConcernedReleases(o)
	}
	first := slices.Min(slices.Collect(maps.Keys(selector)))
	return append(ConcernedReleases(o), string(Selecting(first, selector[first])))
}

// transformService trims a Service. Of metadata.managedFields, it keeps only the position of the operator's entry.
func transformService(o any) (any, error) {
	svc, is := o.(*corev1.Service)
	entry := 0
	if is {
		entry = servicespec.OperatorEntry(svc)
	}
	trimmed, err := newTransform(trimService)(o)
	if entry > 0 && entry <= maxManagers && !isOutline(svc) {
		svc.ManagedFields = make([]metav1.ManagedFieldsEntry, max(2, entry))
		svc.ManagedFields[entry-1].Manager = v1alpha2.FieldManager
	}
	return trimmed, err
}

// maxManagers limits the memory for the managedFields of a cached Service.
const maxManagers = 32

const awsTargetType = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type"

// HasDirectLoadBalancer reports whether a Service has an annotation of a load balancer that sends traffic to the addresses of Pods.
// It is the same for a cached Service.
func HasDirectLoadBalancer(s *corev1.Service) bool {
	onAWS := s.Annotations[awsTargetType] == "ip" || s.Annotations["alb.ingress.kubernetes.io/target-type"] == "ip"
	return onAWS || s.Annotations["cloud.google.com/neg-status"] != ""
}

// inheritedKey is the annotation of a cached Service for which HasInheritedLabels is true. No real annotation can have this key.
const inheritedKey = "has inherited labels"

// HasInheritedLabels reports whether a preview Service or a revision Service may have all labels of the team, as up to version 0.5.0.
func HasInheritedLabels(s *corev1.Service) bool {
	role := s.Labels[v1alpha2.RoleLabel]
	if (role != v1alpha2.RolePreview && role != v1alpha2.RoleRevision) || metav1.HasAnnotation(s.ObjectMeta, propagation.Annotation) {
		return false
	}
	return metav1.HasAnnotation(s.ObjectMeta, inheritedKey) || len(propagation.Filter(s.Labels)) > 0
}
