// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package statefulset lets one StatefulSet carry two templates: that of the chart, and the approved one. It cannot have a copy as a
// Deployment does, because its name is part of the names of its Pods and claims.
//
//	spec.template                the chart's newest template, which starts no Pod
//	spec.updateStrategy          has a partition above all ordinals, so Kubernetes replaces no Pod
//	status.currentRevision       names a ControllerRevision of the operator, from which Kubernetes creates each missing Pod
//
// So the operator updates a Pod by deleting it. Kubernetes can move that pointer to the chart's template: at zero replicas, and while
// all Pods have that template. The webhook prevents that. If it is down, the policy statefulsets-run-as-approved denies the Pods of that
// template, so the worst result is a missing Pod.
//
// Kubernetes does not document that others may write the pointer. TestStatefulSetController checks each behavior that this relies on.
// See https://github.com/kubernetes/kubernetes/tree/master/pkg/controller/statefulset.
package statefulset

import (
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
)

// HeldPartition is the partition of a StatefulSet that a Release holds. The admission policies have the same number.
const HeldPartition int32 = 1 << 30

// NewFor is how long a StatefulSet without Pods counts as new. An older one may just have lost its only Pod.
// It is longer than the webhook makes the first Pod wait for a Release.
const NewFor = 3 * time.Minute

// Annotations are those that the operator writes to a StatefulSet together with its current revision.
var Annotations = []string{v1alpha2.EpochAnnotation, v1alpha2.DigestAnnotation, v1alpha2.ContentHashAnnotation, v1alpha2.WrittenAnnotation}

// IsHeld reports whether Kubernetes leaves the update of the Pods to the operator.
func IsHeld(set *appsv1.StatefulSet) bool { return partitionOf(set) == HeldPartition }

func partitionOf(set *appsv1.StatefulSet) int32 {
	if rolling := set.Spec.UpdateStrategy.RollingUpdate; rolling != nil {
		return ptr.Deref(rolling.Partition, 0)
	}
	return 0
}

// WhyUnsupported says why no Release can list a StatefulSet, and what to do. It completes the word "it", and is empty if one can.
func WhyUnsupported(set *appsv1.StatefulSet) string {
	switch owner := metav1.GetControllerOfNoCopy(set); {
	case owner != nil:
		return fmt.Sprintf("belongs to %.63s %.253s, whose controller updates its Pods. Leave it out of the Release",
			owner.Kind, owner.Name)
	case set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType:
		return "has the update strategy OnDelete, so your team decides the order of its updates. " +
			"Write RollingUpdate, or leave it out of the Release"
	case partitionOf(set) != 0 && !IsHeld(set):
		return fmt.Sprintf("has the partition %d, so your team decides the order of its updates. "+
			"Remove the partition, or leave it out of the Release", partitionOf(set))
	}
	return ""
}
