// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package kstatustest implements the kstatus rules for conditions, which Flux and Helm rely on. Tests
// check every status of the operator against them. The rules follow Flux's own checker,
// github.com/fluxcd/pkg/runtime/conditions/check.
package kstatustest

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Problems returns the rules that a status breaks.
func Problems(st *v1alpha2.ReleaseStatus) (problems []string) {
	is := func(kind string) bool { return meta.IsStatusConditionTrue(st.Conditions, kind) }
	has := func(kind string) bool { return meta.FindStatusCondition(st.Conditions, kind) != nil }
	for rule, broken := range map[string]bool{
		"Ready is missing": !has(v1alpha2.ConditionReady),
		"Ready is True together with Reconciling or Stalled": is(v1alpha2.ConditionReady) && (is(v1alpha2.ConditionReconciling) || is(v1alpha2.ConditionStalled)),
		"Reconciling and Stalled are present together":       has(v1alpha2.ConditionReconciling) && has(v1alpha2.ConditionStalled),
		"Ready is Unknown, but Reconciling is not True":      meta.IsStatusConditionPresentAndEqual(st.Conditions, v1alpha2.ConditionReady, metav1.ConditionUnknown) && !is(v1alpha2.ConditionReconciling),
	} {
		if broken {
			problems = append(problems, rule)
		}
	}
	for _, c := range st.Conditions {
		present := c.Type == v1alpha2.ConditionReconciling || c.Type == v1alpha2.ConditionStalled || c.Type == v1alpha2.ConditionPaused
		if present && c.Status != metav1.ConditionTrue {
			problems = append(problems, fmt.Sprintf("%s is present, but not True", c.Type))
		}
		if c.ObservedGeneration != st.ObservedGeneration {
			problems = append(problems, fmt.Sprintf("%s has observedGeneration %d, want %d", c.Type, c.ObservedGeneration, st.ObservedGeneration))
		}
	}
	slices.Sort(problems)
	return problems
}
