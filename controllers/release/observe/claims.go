// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hazard"
)

// readAccessModes reads the claims that decide whether a workload of the candidate needs an explicit strategy.
func (o *Observer) readAccessModes(ctx context.Context, w *world.World) {
	if active := w.Release.Status.Active; w.IsDeleting() || (active != nil && active.RevisionHash == w.RevisionHash) {
		return
	}
	for _, workload := range w.DefaultBlueGreen() {
		for _, name := range hazard.Claims(&workload.Template.Spec) {
			key := client.ObjectKey{Namespace: w.Release.Namespace, Name: name}
			q := question{kind: "PersistentVolumeClaim", name: name, version: w.RevisionHash, period: w.Now.Truncate(prunedMemory)}
			modes, isKnown := o.Memory.accessModes.ask(ctx, o, w, q,
				func(ctx context.Context) ([]corev1.PersistentVolumeAccessMode, error) {
					return o.getAccessModes(ctx, key)
				})
			if !isKnown {
				continue
			}
			if w.AccessModes == nil {
				w.AccessModes = map[string][]corev1.PersistentVolumeAccessMode{}
			}
			w.AccessModes[name] = modes
		}
	}
}

// getAccessModes returns nil for a claim that does not exist. Kubernetes accepts any text as the name of a claim in a Pod template.
func (o *Observer) getAccessModes(ctx context.Context, key client.ObjectKey) ([]corev1.PersistentVolumeAccessMode, error) {
	if len(validation.IsDNS1123Subdomain(key.Name)) > 0 {
		return nil, nil
	}
	var claim corev1.PersistentVolumeClaim
	err := o.Live.Get(ctx, key, &claim)
	return claim.Spec.AccessModes, client.IgnoreNotFound(err)
}
