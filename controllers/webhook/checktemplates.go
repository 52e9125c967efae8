// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// readRequiredTemplates returns the CheckTemplates that the policies require, and warns of those that do not exist.
func (w *Webhook) readRequiredTemplates(
	ctx context.Context, r *request, policies []approval.Policy,
) (map[string]*v1alpha2.CheckTemplate, error) {
	templates := map[string]*v1alpha2.CheckTemplate{}
	for _, name := range approval.RequiredTemplates(policies) {
		template := &v1alpha2.CheckTemplate{}
		err := w.Reader.Get(ctx, client.ObjectKey{Name: name}, template)
		switch {
		case apierrors.IsNotFound(err):
			r.warn("A policy requires CheckTemplate %s, which does not exist: ask the platform team to create it", name)
		case err != nil:
			return nil, fmt.Errorf("get CheckTemplate %s: %w", name, err)
		default:
			templates[name] = template
		}
	}
	return templates, nil
}

// checkRequiredTests has a denial for each policy whose observation period or CheckTemplates the spec omits or weakens.
func checkRequiredTests(r *request, policies []approval.Policy, templates map[string]*v1alpha2.CheckTemplate) (unmet []denial) {
	for _, policy := range policies {
		only := []approval.Policy{policy}
		_, ofObservation := approval.LacksObservation(only, r.new.Spec)
		_, ofTemplates := approval.LacksTemplates(only, inlineSpec(r.new), nil, templates)
		if problems := slices.Concat(ofObservation, ofTemplates); len(problems) > 0 {
			message := fmt.Sprintf("Policy %s requires more tests of Release %s:", policy.Name, r.new.Name)
			unmet = append(unmet, denial{reason: "Checks", message: message + bulletList(problems)})
		}
	}
	return unmet
}
