// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func withoutPreviews(rel *v1alpha2.Release) bool {
	return rel != nil && rel.Spec.PreviewReplicas != nil && *rel.Spec.PreviewReplicas == 0
}

// warnOfPreviews warns if a policy overrides spec.previewReplicas or startBeforeApproval.
func warnOfPreviews(r *request, policies []approval.Policy) {
	policy := approval.RequiresApprovalBeforeStart(policies)
	if policy == "" {
		return
	}
	const noEffect = "%s has no effect, because policy %s starts no Pod before the approval: remove it"
	if r.new.Spec.PreviewReplicas != nil && !withoutPreviews(r.new) {
		r.warn(noEffect, "spec.previewReplicas", policy)
	}
	for _, workload := range r.new.Workloads() {
		if workload.StartBeforeApproval {
			r.warn(noEffect, workload.Field+".startBeforeApproval", policy)
		}
	}
}
