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

// warnOfPreviews warns if a policy overrides spec.previewReplicas.
func warnOfPreviews(r *request, policies []approval.Policy) {
	asksForPreviews := r.new.Spec.PreviewReplicas != nil && !withoutPreviews(r.new)
	if policy := approval.RequiresApprovalBeforeStart(policies); policy != "" && asksForPreviews {
		r.warn("spec.previewReplicas has no effect, because policy %s starts no Pod before the approval: remove it", policy)
	}
}
