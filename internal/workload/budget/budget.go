// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package budget makes the PodDisruptionBudget of a chart count only the Pods that serve. The chart wrote it for one Deployment,
// but both colors have the same labels. So a healthy candidate would let a drain evict all active Pods, and a broken
// candidate would block the drain.
//
// Kubernetes treats a PDB's selector as an atomic field. If the operator wrote it, the next server-side apply of the chart
// would report a conflict. So the operator leaves the selector to the webhook:
//
//	operator   writes the annotation idle.countersign.dev/shop: shop-green
//	webhook    adds {key: countersign.dev/environment, operator: NotIn, values: [shop-green]} to the selector of each write
//
// After the first promotion, the adopted Pods are idle too. They have no label of ours, so the annotation names
// them by the label of their ReplicaSet: shop-green pod-template-hash=5d8f7c9b6.
//
// Kubernetes rejects every eviction if a PDB with maxUnavailable selects a Job's Pod. A hook often has the labels of the web Pods, and
// its Pod is kept for its logs. So the selector also excludes the Pods of pre-promotion Jobs and checks. See
// https://kubernetes.io/docs/tasks/run-application/configure-pdb/#arbitrary-controllers-and-selectors.
//
// The selector still matches the Pods of other applications, and those of a Deployment that has left Countersign.
package budget

import (
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AnnotationPrefix begins the key of an annotation, and the name of a Release completes it. One budget can cover several Releases.
const AnnotationPrefix = "idle.countersign.dev/"

// hashPrefix begins a word of the annotation that names the Pods of a ReplicaSet.
const hashPrefix = appsv1.DefaultDeploymentUniqueLabelKey + "="

// IdleValue returns the value of the annotation for the idle Pods of a Release: those of some colors, and those with some values
// of the label pod-template-hash. It is empty without both.
func IdleValue(release string, idle []v1alpha2.Color, podTemplateHashes ...string) string {
	var words []string
	for _, color := range idle {
		words = append(words, v1alpha2.ShortName(release, release, "-"+string(color), v1alpha2.MaxName))
	}
	for _, hash := range podTemplateHashes {
		words = append(words, hashPrefix+hash)
	}
	return strings.Join(words, " ")
}

// labelsOfIdlePods are the keys of the expressions that Selector adds.
var labelsOfIdlePods = []string{v1alpha2.EnvironmentLabel, appsv1.DefaultDeploymentUniqueLabelKey}

// WrittenSelector returns a copy of a selector without the expressions that Selector adds. It is nil for nil.
func WrittenSelector(selector *metav1.LabelSelector) *metav1.LabelSelector {
	if selector == nil {
		return nil
	}
	written := selector.DeepCopy()
	written.MatchExpressions = slices.DeleteFunc(written.MatchExpressions, func(expression metav1.LabelSelectorRequirement) bool {
		if expression.Key == v1alpha2.JobLabel {
			return expression.Operator == metav1.LabelSelectorOpDoesNotExist
		}
		return slices.Contains(labelsOfIdlePods, expression.Key) && expression.Operator == metav1.LabelSelectorOpNotIn
	})
	return written
}

// Selector returns the selector that follows from the annotations of a budget. A budget without a selector keeps none.
func Selector(b *policyv1.PodDisruptionBudget) *metav1.LabelSelector {
	selector := WrittenSelector(b.Spec.Selector)
	if selector == nil {
		return nil
	}
	idle := idlePodsOf(b)
	for _, label := range labelsOfIdlePods {
		if len(idle[label]) == 0 {
			continue
		}
		slices.Sort(idle[label])
		selector.MatchExpressions = append(selector.MatchExpressions, metav1.LabelSelectorRequirement{
			Key:      label,
			Operator: metav1.LabelSelectorOpNotIn,
			Values:   idle[label],
		})
	}
	if len(idle) > 0 {
		noJob := metav1.LabelSelectorRequirement{Key: v1alpha2.JobLabel, Operator: metav1.LabelSelectorOpDoesNotExist}
		selector.MatchExpressions = append(selector.MatchExpressions, noJob)
	}
	return selector
}

// idlePodsOf returns the values of each label that the annotations of a budget exclude.
func idlePodsOf(b *policyv1.PodDisruptionBudget) map[string][]string {
	idle := map[string][]string{}
	for key, value := range b.Annotations {
		if !strings.HasPrefix(key, AnnotationPrefix) {
			continue
		}
		for word := range strings.FieldsSeq(value) {
			label := v1alpha2.EnvironmentLabel
			if strings.HasPrefix(word, hashPrefix) {
				label = appsv1.DefaultDeploymentUniqueLabelKey
			}
			idle[label] = append(idle[label], strings.TrimPrefix(word, hashPrefix))
		}
	}
	return idle
}
