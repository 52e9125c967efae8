// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package propagation

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha2"
)

// nameLabels conventionally name an application, so people and tools select its Pods by them.
var nameLabels = []string{"app", "app.kubernetes.io/name"}

// Unselected returns the labels of a Pod template for a Pod that must not count as one of the application. Policies can require the
// labels that identify the application, so those keep their keys and get another value. For example, if a Service selects tier=web:
//
//	{app: shop, tier: web, team: sales} becomes {app: countersign, tier: countersign, team: sales}
func Unselected(template map[string]string, selectors []*metav1.LabelSelector) map[string]string {
	inherited := labels.Set(Filter(template))
	mask := func(key string) {
		if inherited.Has(key) {
			inherited[key] = v1alpha2.FieldManager
		}
	}
	for _, key := range nameLabels {
		mask(key)
	}
	for _, written := range selectors {
		selector, err := metav1.LabelSelectorAsSelector(written)
		if err != nil || !selector.Matches(inherited) {
			continue
		}
		requirements, _ := selector.Requirements()
		for _, requirement := range requirements {
			mask(requirement.Key())
		}
	}
	return inherited
}
