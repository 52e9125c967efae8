// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// checkRequiredTemplates denies a spec that omits or weakens a test that a policy requires by name.
func (w *Webhook) checkRequiredTemplates(ctx context.Context, r *request, policies []approval.Policy) error {
	templates := map[string]*v1alpha2.CheckTemplate{}
	for _, name := range approval.RequiredTemplates(policies) {
		template := &v1alpha2.CheckTemplate{}
		err := w.Reader.Get(ctx, client.ObjectKey{Name: name}, template)
		switch {
		case apierrors.IsNotFound(err):
			r.warn("A policy requires CheckTemplate %s, which does not exist: ask the platform team to create it", name)
		case err != nil:
			return fmt.Errorf("get CheckTemplate %s: %w", name, err)
		default:
			templates[name] = template
		}
	}
	if policy, problems := approval.LacksTemplates(policies, inlineSpec(r.new), nil, templates); len(problems) > 0 {
		return deny("Checks", "Policy %s requires more tests of Release %s:%s", policy, r.new.Name, bulletList(problems))
	}
	return nil
}
