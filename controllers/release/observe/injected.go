// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/application"
)

// findInjectedConfig finds the injected ConfigMaps and Secrets that come from the same chart or application as the Release. A listed
// object stays listed, because a user could remove the chart's mark together with a change.
func (o *Observer) findInjectedConfig(ctx context.Context, w *world.World) {
	for _, ref := range w.InjectedConfig() {
		if slices.Contains(w.Release.Status.InjectedConfig, ref) || o.isOfApplication(ctx, w, ref) {
			w.Application.InjectedConfig = append(w.Application.InjectedConfig, ref)
		}
	}
}

// isOfApplication reads each version of an object's metadata once from the API server, because the cache drops labels and annotations.
// The result is only for a warning, so it is false until that read succeeds.
func (o *Observer) isOfApplication(ctx context.Context, w *world.World, ref v1alpha2.ConfigRef) bool {
	key := client.ObjectKey{Namespace: w.Release.Namespace, Name: ref.Name}
	kind := corev1.SchemeGroupVersion.WithKind(string(ref.Kind))
	cached := &metav1.PartialObjectMetadata{}
	cached.SetGroupVersionKind(kind)
	if err := o.Client.Get(ctx, key, cached); err != nil {
		return false
	}

	name := w.Application.Name
	q := question{kind: kind.Kind, name: ref.Name, version: versionOf(cached) + "/" + name}
	isOf, _ := o.Memory.isOfApplication.ask(ctx, o, w, q, func(ctx context.Context) (bool, error) {
		metadata := &metav1.PartialObjectMetadata{}
		metadata.SetGroupVersionKind(kind)
		err := o.Live.Get(ctx, key, metadata)
		return application.Of(metadata) == name && !application.IsOfPlatform(metadata), err
	})
	return isOf
}
