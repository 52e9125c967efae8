// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/world"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readCheckTemplates reads the CheckTemplates that the spec and the preconditions name. missing has a message for each one of the
// spec that does not exist. A missing precondition is no fault of the spec, and only keeps the gate closed.
func (o *Observer) readCheckTemplates(ctx context.Context, w *world.World) (missing []string, err error) {
	w.CheckTemplates = map[string]*v1alpha2.CheckTemplate{}
	ofSpec := w.Release.Spec.Checks.Templates()
	for _, name := range slices.Concat(ofSpec, approval.Preconditions(w.Policies)) {
		template := &v1alpha2.CheckTemplate{}
		err := o.Client.Get(ctx, client.ObjectKey{Name: name}, template)
		if client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("get CheckTemplate %s: %w", name, err)
		}
		if err == nil {
			w.CheckTemplates[name] = template
		}
	}

	for _, name := range ofSpec {
		if w.CheckTemplates[name] == nil {
			missing = append(missing, fmt.Sprintf("CheckTemplate %s does not exist, but spec.checks uses it. "+
				"Ask the platform team to create it, or use one of: kubectl get checktemplates", name))
		}
	}
	return missing, nil
}
