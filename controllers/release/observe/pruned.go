// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/helmrelease"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// prunedMemory is how long the operator remembers whether an object exists. A Release can have many decisions in a second.
const prunedMemory = 5 * time.Second

// findPrunedObjects looks for the objects that a promoted revision needs, and that the newest spec no longer names. Helm and the
// GitOps tools delete such objects. A watch would cost more with each ServiceAccount of the cluster, and there is usually no such
// object, so the operator asks the API server. While a Pod waits for a volume, it also asks about the claims that the spec still names.
//
//guard:i18
func (o *Observer) findPrunedObjects(ctx context.Context, w *world.World) {
	hasUnschedulablePods := func(instance *world.Instance) bool { return instance.UnschedulablePods() > 0 }
	stillNamed := world.ObjectsThatPodsNeed(w.Spec)
	for _, required := range w.RequiredObjects(&w.Release.Status) {
		name := world.ObjectName{Kind: required.Kind, Name: required.Name}
		mayHoldUpPods := name.Kind == "PersistentVolumeClaim" && world.Find(w.Instances, hasUnschedulablePods) != nil
		wasMissing := slices.ContainsFunc(w.Release.Status.RequiredObjects, func(old v1alpha2.RequiredObject) bool {
			return old.Missing && old.Kind == name.Kind && old.Name == name.Name
		})
		if slices.Contains(stillNamed, name) && !mayHoldUpPods && !wasMissing {
			continue
		}
		if w.PrunedObjects == nil {
			w.PrunedObjects = map[world.ObjectName]bool{}
		}
		w.PrunedObjects[name] = o.isGone(ctx, w, required)
	}
}

// isGone reports whether an object is deleted. The answer is only for a warning, so after an error it stays as the status has it.
func (o *Observer) isGone(ctx context.Context, w *world.World, object v1alpha2.RequiredObject) bool {
	key := client.ObjectKey{Namespace: w.Release.Namespace, Name: object.Name}
	memoryKey := objectKey{key.Namespace, object.Kind, key.Name}
	period := w.Now.Truncate(prunedMemory).String()
	if isGone, has := o.Memory.isGone.get(memoryKey, period); has {
		return isGone
	}

	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(object.Kind))
	err := o.Live.Get(ctx, key, metadata)
	if client.IgnoreNotFound(err) != nil {
		object.Missing = true
		return slices.Contains(w.Release.Status.RequiredObjects, object)
	}

	// A PersistentVolumeClaim stays while Pods use it, but no new Pod can use it after its deletion.
	isGone := apierrors.IsNotFound(err) || metadata.DeletionTimestamp != nil
	o.Memory.isGone.put(memoryKey, period, isGone)
	return isGone
}

// findPrunedServices asks whether the tools still have the marked Services that the Release no longer needs. See package pruning.
func (o *Observer) findPrunedServices(ctx context.Context, w *world.World) {
	active := w.Release.Status.Active
	for i := range w.Services {
		svc := &w.Services[i]
		if !w.MayPrune(active, svc) || len(svc.Marks.Added) == 0 {
			continue
		}
		svc.Presence = pruning.MayRemain
		switch svc.Marks.Tool {
		case application.Helm:
			svc.Presence = o.findInHelmRelease(ctx, w.Release.Namespace, svc)
		case application.Flux: // It forgets an object that it does not prune.
			hasNoPods := w.HasLostItsBackend(active, svc) && svc.UnmanagedWorkload == ""
			if hasNoPods {
				svc.Presence = pruning.Gone
			}
		}
	}
}

// findInHelmRelease looks for a Service in the current version of its Helm release. A rollback must not wait for this read, so an
// error only leaves the question open.
//
//guard:i2
func (o *Observer) findInHelmRelease(ctx context.Context, namespace string, svc *world.Service) pruning.Presence {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	filter := &client.ListOptions{Namespace: namespace, LabelSelector: labels.SelectorFromSet(helmrelease.Labels(svc.Marks.Application))}
	current := &metav1.PartialObjectMetadata{}
	for found, err := range paging.List[*metav1.PartialObjectMetadata](ctx, o.Live, list, paging.Limits{PageSize: 32}, filter) {
		if err != nil {
			return pruning.Unread
		}
		if helmrelease.CurrentVersion(found.Labels) > helmrelease.CurrentVersion(current.Labels) {
			current = found
		}
	}
	if current.Name == "" { // Helm is uninstalling, or stores its data elsewhere.
		return pruning.MayRemain
	}

	secret := &corev1.Secret{}
	if err := o.Live.Get(ctx, client.ObjectKeyFromObject(current), secret); err != nil {
		return pruning.Unread
	}
	if helmrelease.MayHaveService(secret.Data, svc.Name) {
		return pruning.MayRemain
	}
	return pruning.Gone
}
