// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

func withoutPreviews(rel *v1alpha1.Release) bool {
	return rel != nil && rel.Spec.PreviewReplicas != nil && *rel.Spec.PreviewReplicas == 0
}

// checkTagsResolve refuses tags together with previewReplicas 0. Approvals do not cover that field, so a request
// can set it without a change of the revision.
func checkTagsResolve(r *request) error {
	if !r.revisionChanged && withoutPreviews(r.old) {
		return nil
	}
	if problems := speccheck.UnresolvedTags(inlineSpec(r.new)); len(problems) > 0 {
		return refuse("Image", "You cannot use image tags in Release %s, because previewReplicas is 0, so no Pod can resolve them:%s",
			r.new.Name, bulletList(problems))
	}
	return nil
}

// warnOfPreviews warns if a policy overrides spec.previewReplicas.
func warnOfPreviews(r *request, policies []approval.Policy) {
	asksForPreviews := r.new.Spec.PreviewReplicas != nil && !withoutPreviews(r.new)
	if policy := approval.RequiresApprovalBeforeStart(policies); policy != "" && asksForPreviews {
		r.warn("spec.previewReplicas has no effect, because policy %s starts no Pod before the approval: remove it", policy)
	}
}
