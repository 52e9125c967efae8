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
// The answer is only for a warning, so after an error it is false until the next decision.
func (o *Observer) isOfApplication(ctx context.Context, w *world.World, ref v1alpha2.ConfigRef) bool {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	key := client.ObjectKey{Namespace: w.Release.Namespace, Name: ref.Name}
	kind := corev1.SchemeGroupVersion.WithKind(string(ref.Kind))
	cached := &metav1.PartialObjectMetadata{}
	cached.SetGroupVersionKind(kind)
	if err := o.Client.Get(ctx, key, cached); err != nil {
		return false
	}

	memoryKey := objectKey{key.Namespace, kind.Kind, key.Name}
	version := versionOf(cached) + "/" + w.Application.Name
	if isOf, has := o.Memory.isOfApplication.get(memoryKey, version); has {
		return isOf
	}
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(kind)
	if err := o.Live.Get(ctx, key, metadata); err != nil {
		return false
	}
	isOf := application.Of(metadata) == w.Application.Name && !application.IsOfPlatform(metadata)
	o.Memory.isOfApplication.put(memoryKey, version, isOf)
	return isOf
}
