// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/speccheck"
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

// warnOfEarlyStart warns of init containers that run before the approval. It reads the Deployment of a workloadRef only
// when the Release begins to name it. Afterwards, each change of that Deployment gets the warning.
func (w *Webhook) warnOfEarlyStart(ctx context.Context, r *request, policies []approval.Policy) {
	spec := r.new.Spec
	if refs := r.newReferences(); len(refs) > 0 && refs[0].Part == "" && w.Live != nil {
		ctx, cancel := context.WithTimeout(ctx, templateWait)
		defer cancel()
		d := &appsv1.Deployment{}
		_ = w.Live.Get(ctx, client.ObjectKey{Namespace: r.new.Namespace, Name: refs[0].Name}, d) // the status has the warning too
		spec.Template = d.Spec.Template
	}
	if warning := speccheck.EarlyStart(spec); warning != "" && approval.StartsEarly(policies) {
		r.warn("%s", warning)
	}
}

// warnOfSource returns the warnings about a changed object of a workloadRef: a tag that a policy does not allow, or an init
// container that runs before the approval.
func (w *DeploymentWebhook) warnOfSource(ctx context.Context, namespace, release string, source client.Object) ([]string, error) {
	content := digest.SourceContent(source)
	policies, err := policiesOf(ctx, w.Reader, namespace)
	if tagged, policy := speccheck.Tagged(content.Pod().Spec), approval.RequiresImageDigests(policies); len(tagged) > 0 && policy != "" {
		return []string{fmt.Sprintf("Release %s cannot run image %q, because policy %s requires digests: write NAME@sha256:<64 hex digits>", release, tagged[0].Image, policy)}, nil
	}
	if len(content.Template.Spec.InitContainers) == 0 || !approval.StartsEarly(policies) {
		return nil, err
	}
	var naming v1alpha1.ReleaseList
	err = w.Live.List(ctx, &naming, client.InNamespace(namespace), client.MatchingFields{"spec.workloadRef.name": source.GetName()})
	for _, rel := range naming.Items {
		if rel.Spec.Template = content.Template; speccheck.EarlyStart(rel.Spec) != "" {
			return []string{speccheck.EarlyStart(rel.Spec)}, nil
		}
	}
	return nil, err
}
