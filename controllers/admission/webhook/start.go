// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func withoutPreviews(rel *v1alpha1.Release) bool {
	return rel != nil && rel.Spec.PreviewReplicas != nil && *rel.Spec.PreviewReplicas == 0
}

// checkTagsResolve refuses tags together with previewReplicas 0. That field is no part of the revision.
func checkTagsResolve(r *request) error {
	if !r.revisionChanged && withoutPreviews(r.old) {
		return nil
	}
	if problems := speccheck.UnresolvedTags(r.new.Spec); len(problems) > 0 {
		return refuse("Image", "You cannot use image tags in Release %s, because previewReplicas is 0, so no Pod can resolve them:%s", r.new.Name, items(problems))
	}
	return nil
}

// warnOfPreviews warns if a policy overrides spec.previewReplicas.
func warnOfPreviews(r *request, policies []approval.Policy) {
	if policy := approval.RequiresApprovalBeforeStart(policies); policy != "" && r.new.Spec.PreviewReplicas != nil && !withoutPreviews(r.new) {
		r.warn("spec.previewReplicas has no effect, because policy %s starts no Pod before the approval: remove it", policy)
	}
}

// warnOfTags returns a warning if a tag in the object of a workloadRef will stop the candidate, because a policy requires digests.
func (w *DeploymentWebhook) warnOfTags(ctx context.Context, namespace, release string, source client.Object) ([]string, error) {
	var tagged []corev1.Container
	switch o := source.(type) {
	case *appsv1.Deployment:
		tagged = speccheck.Tagged(o.Spec.Template.Spec)
	case *batchv1.CronJob:
		tagged = speccheck.Tagged(o.Spec.JobTemplate.Spec.Template.Spec)
	}
	if len(tagged) == 0 {
		return nil, nil
	}
	policies, err := policiesOf(ctx, w.Reader, namespace)
	if policy := approval.RequiresImageDigests(policies); policy != "" {
		return []string{fmt.Sprintf("Release %s cannot run image %q, because policy %s requires digests: write NAME@sha256:<64 hex digits>", release, tagged[0].Image, policy)}, nil
	}
	return nil, err
}
