// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"

	"github.com/countersign/countersign/internal/workload/application"
)

// warnOfSync warns of two things that a GitOps tool does silently. The Release does not show them later, so they are no
// findings. The tools print the warning in the result of the sync.
func (w *Webhook) warnOfSync(_ context.Context, r *request) error {
	if r.isCreate() && r.new.Annotations[application.ArgoAnnotation] != "" {
		r.warn("Later sync waves and PostSync hooks of this application wait for the approval of Release %s, "+
			"and Argo CD applies no revert in that time. Put the Release into the last wave", r.new.Name)
	}
	endsPause := r.old != nil && r.old.Spec.Paused && !r.new.Spec.Paused
	if endsPause && !w.People.IsPerson(r.user) {
		r.warn("This write resumes Release %s. If a user has paused it, remove spec.paused from the manifest, "+
			"and do not sync with Replace", r.new.Name)
	}
	return nil
}
