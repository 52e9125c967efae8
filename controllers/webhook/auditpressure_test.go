// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestWhoeverDeploysHearsOfAuditPressure(t *testing.T) {
	rel := manifest()
	rel.Status.Conditions = []metav1.Condition{{Type: v1alpha2.ConditionAuditPressure, Status: metav1.ConditionTrue, Message: "Nearly full"}}
	got := warnIfNotServing(rel, nil, "Deployment shop", func(*v1alpha2.RevisionStatus) bool { return false })
	if !slices.Contains(got, "Nearly full") {
		t.Errorf("the warnings are %q", got)
	}
}
