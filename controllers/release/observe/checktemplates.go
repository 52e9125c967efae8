// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readCheckTemplates reads the CheckTemplates that the spec names. missing has a message for each one that does not exist.
//
//guard:i1
func (o *Observer) readCheckTemplates(ctx context.Context, w *world.World) (missing []string, err error) {
	w.CheckTemplates = map[string]*v1alpha1.CheckTemplate{}
	for _, name := range w.Release.Spec.Checks.Templates() {
		template := &v1alpha1.CheckTemplate{}
		err := o.Client.Get(ctx, client.ObjectKey{Name: name}, template)
		switch {
		case apierrors.IsNotFound(err):
			missing = append(missing, fmt.Sprintf("CheckTemplate %s does not exist, but spec.checks uses it. "+
				"Ask the platform team to create it, or use one of: kubectl get checktemplates", name))
		case err != nil:
			return nil, fmt.Errorf("get CheckTemplate %s: %w", name, err)
		default:
			w.CheckTemplates[name] = template
		}
	}
	return missing, nil
}
