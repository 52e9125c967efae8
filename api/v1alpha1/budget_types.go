// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// DisruptionBudget limits how many Pods of a color can be evicted at the same time, for
// example when nodes are drained.
// +kubebuilder:validation:XValidation:rule="!has(self.maxUnavailable) || (type(self.maxUnavailable) == int ? self.maxUnavailable >= 1 : self.maxUnavailable.matches('^([1-9][0-9]?|100)%$'))",message="disruptionBudget.maxUnavailable must be at least 1, or from 1% to 100%, so that nodes can be drained"
type DisruptionBudget struct {
	// maxUnavailable is the maximum number of Pods of a color that can be unavailable
	// because of evictions. It is a number or a percentage, which is rounded up. It is
	// at least 1, so that nodes can always be drained, one Pod at a time. Defaults to
	// 25%.
	// +optional
	MaxUnavailable *intstr.IntOrString `json:"maxUnavailable,omitempty"`
}

// BudgetStatus describes the PodDisruptionBudget of a color.
type BudgetStatus struct {
	// color is the color whose Pods the budget covers.
	Color Color `json:"color"`
	// maxUnavailable is the value that the operator last saw in its
	// PodDisruptionBudget. Unset if the operator has none.
	// +optional
	MaxUnavailable string `json:"maxUnavailable,omitempty"`
	// other is the name of a PodDisruptionBudget of another owner that covers the Pods.
	// The operator then creates none, because Kubernetes cannot evict a Pod that two
	// budgets cover.
	// +optional
	Other string `json:"other,omitempty"`
	// repairTimes lists the last times at which the operator restored the
	// PodDisruptionBudget after someone else had changed or deleted it, latest first.
	// +optional
	RepairTimes []metav1.Time `json:"repairTimes,omitempty"`
}
