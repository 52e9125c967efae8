// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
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

// dependencyMemory is how long the operator trusts the marks of a required object. helm upgrade --force can remove them unnoticed.
const dependencyMemory = 10 * time.Minute

// readDependencies reads the required objects that need the marks of package pruning, or still have them.
//
//guard:i18
func (o *Observer) readDependencies(ctx context.Context, w *world.World) {
	status := &w.Release.Status
	names := slices.Clone(status.KeptObjects)
	for _, required := range w.RequiredObjects(status) {
		name := world.ObjectName{Kind: required.Kind, Name: required.Name}
		if !slices.Contains(names, name) && w.NeedsObject(status, name) {
			names = append(names, name)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout) // A rollback must not wait for these reads.
	defer cancel()
	version := fmt.Sprint(w.RevisionHash, w.Now.Truncate(dependencyMemory))
	for _, name := range names {
		key := objectKey{w.Release.Namespace, name.Kind, w.Release.Name + "/" + name.Name}
		isNeeded := w.NeedsObject(status, name) && !w.IsDeleting()
		object, isKnown := o.Memory.dependencies.get(key, version)
		if !isKnown || !isNeeded {
			object = o.readDependency(ctx, w.Release.Namespace, name)
			object.Presence = o.findDependencyInChart(ctx, w, object)
		}
		if isNeeded && !object.IsUnread && object.Marks.Addition() == nil {
			o.Memory.dependencies.put(key, version, object)
		} else {
			o.Memory.dependencies.put(key, "", world.Dependency{})
		}
		w.Dependencies = append(w.Dependencies, object)
	}
}

// findDependencyInChart asks whether Helm still has a marked object. helm uninstall neither deletes what an earlier upgrade has dropped,
// nor leaves its data, so the last answer counts then. If a restart of the operator has lost that answer, the object stays.
func (o *Observer) findDependencyInChart(ctx context.Context, w *world.World, object world.Dependency) pruning.Presence {
	if len(object.Marks.Added) == 0 {
		return pruning.Unread
	}
	presence := pruning.MayRemain
	if !slices.Contains(world.ObjectsThatPodsNeed(w.Spec), object.ObjectName) {
		presence = o.findInHelmRelease(ctx, w.Release.Namespace, object.ObjectName, object.Marks)
	}

	key := objectKey{w.Release.Namespace, object.Kind, object.Name}
	if presence == pruning.Uninstalled {
		last, _ := o.Memory.dependenciesInCharts.get(key, object.UID)
		return cmp.Or(last, pruning.MayRemain)
	}
	o.Memory.dependenciesInCharts.put(key, object.UID, presence)
	return presence
}

// readDependency returns no marks for an object that is deleted, or that must not get any.
func (o *Observer) readDependency(ctx context.Context, namespace string, name world.ObjectName) world.Dependency {
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(name.Kind))
	err := o.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name.Name}, metadata)
	if err != nil || metadata.DeletionTimestamp != nil {
		return world.Dependency{ObjectName: name, IsUnread: client.IgnoreNotFound(err) != nil}
	}
	marks := pruning.MarksOf(metadata)
	if marks.Tool == application.Flux {
		marks.Wanted = nil
	}
	return world.Dependency{ObjectName: name, UID: string(metadata.UID), Marks: marks}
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
			svc.Presence = o.findInHelmRelease(ctx, w.Release.Namespace, world.ObjectName{Kind: effect.Service, Name: svc.Name}, svc.Marks)
		case application.Flux: // It forgets an object that it does not prune.
			hasNoPods := w.HasLostItsBackend(active, svc) && svc.UnmanagedWorkload == ""
			if hasNoPods {
				svc.Presence = pruning.Gone
			}
		}
	}
}

// findInHelmRelease looks for an object in the current version of its Helm release. A rollback must not wait for this read, so an
// error only leaves the question open.
//
//guard:i2
func (o *Observer) findInHelmRelease(ctx context.Context, namespace string, object world.ObjectName, marks pruning.Marks) pruning.Presence {
	if marks.Tool != application.Helm {
		return pruning.MayRemain
	}
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	all, err := o.listHelmVersions(ctx, namespace, marks.Application)
	if err != nil {
		return pruning.Unread
	}
	if helmrelease.IsUninstalled(all) {
		return pruning.Uninstalled
	}
	current := helmrelease.Current(all)
	if current == nil {
		return pruning.MayRemain
	}

	presence := o.findInHelmVersion(ctx, current, object)
	if presence != pruning.Gone || object.Kind == effect.Service {
		return presence
	}
	// A cloned or restored claim or Secret has Helm's annotations too. Its data stays unless Helm has really had it.
	for _, earlier := range slices.Backward(all) {
		switch o.findInHelmVersion(ctx, &earlier, object) {
		case pruning.MayRemain:
			return pruning.Gone
		case pruning.Unread:
			return pruning.Unread
		}
	}
	return pruning.MayRemain
}

func (o *Observer) findInHelmVersion(ctx context.Context, version client.Object, object world.ObjectName) pruning.Presence {
	secret := &corev1.Secret{}
	if err := o.Live.Get(ctx, client.ObjectKeyFromObject(version), secret); err != nil {
		return pruning.Unread
	}
	if helmrelease.MayHave(secret.Data, object.Kind, object.Name) {
		return pruning.MayRemain
	}
	return pruning.Gone
}

// listHelmVersions lists the metadata of a Helm release's Secrets.
func (o *Observer) listHelmVersions(ctx context.Context, namespace, name string) (all []metav1.PartialObjectMetadata, _ error) {
	filter := &client.ListOptions{Namespace: namespace, LabelSelector: labels.SelectorFromSet(helmrelease.Labels(name))}
	for found, err := range paging.List[*metav1.PartialObjectMetadata](ctx, o.Live, secretMetadata(), paging.Limits{PageSize: 32}, filter) {
		if err != nil {
			return nil, err
		}
		all = append(all, metav1.PartialObjectMetadata{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: found.Name, Labels: helmrelease.OwnLabels(found.Labels)},
		})
	}
	return all, nil
}

func secretMetadata() *metav1.PartialObjectMetadataList {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	return list
}

// findDroppedServices finds the listed Services that an upgrade has removed from their chart. It reads each finished upgrade once.
func (o *Observer) findDroppedServices(ctx context.Context, w *world.World) {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	for i := range w.Services {
		svc := &w.Services[i]
		isKeptFromHelm := svc.Marks.Tool == application.Helm && len(svc.Marks.Added) > 0
		if !isKeptFromHelm || !v1alpha2.HasService(w.Spec.Written.Services, svc.Name) {
			continue
		}
		versions := secretMetadata()
		ofRelease := client.MatchingLabels(helmrelease.Labels(svc.Marks.Application))
		_ = o.Client.List(ctx, versions, client.InNamespace(w.Release.Namespace), ofRelease) // an error costs only the warning
		current := helmrelease.Current(versions.Items)
		if current == nil || !helmrelease.IsDeployed(current.Labels) {
			continue
		}

		key := objectKey{w.Release.Namespace, effect.Service, svc.Name}
		presence, isKnown := o.Memory.servicesInCharts.get(key, versionOf(current))
		if !isKnown || presence == pruning.Unread {
			presence = o.findInHelmVersion(ctx, current, world.ObjectName{Kind: effect.Service, Name: svc.Name})
			o.Memory.servicesInCharts.put(key, versionOf(current), presence)
		}
		svc.IsDroppedByChart = presence == pruning.Gone
	}
}
