// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"errors"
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
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// prunedMemory is how long the operator remembers whether an object exists. A Release can have many decisions in a second.
const prunedMemory = 5 * time.Second

// findPrunedObjects looks for the objects that a promoted revision needs, and that the newest spec no longer names. Helm and the
// GitOps tools delete such objects. A watch would cost more with each ServiceAccount of the cluster, and there is usually no such
// object, so the operator asks the API server. While a Pod waits for a volume, it also asks about the claims that the spec still names.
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

// isGone reports whether an object is deleted. Until a read succeeds, that stays as the status has it.
func (o *Observer) isGone(ctx context.Context, w *world.World, object v1alpha2.RequiredObject) bool {
	key := client.ObjectKey{Namespace: w.Release.Namespace, Name: object.Name}
	kind := corev1.SchemeGroupVersion.WithKind(object.Kind)
	q := question{kind: object.Kind, name: object.Name, version: w.RevisionHash, period: w.Now.Truncate(prunedMemory)}
	isGone, isKnown := o.Memory.isGone.ask(ctx, o, w, q, func(ctx context.Context) (bool, error) {
		metadata := &metav1.PartialObjectMetadata{}
		metadata.SetGroupVersionKind(kind)
		err := o.Live.Get(ctx, key, metadata)
		// A PersistentVolumeClaim stays while Pods use it, but no new Pod can use it after its deletion.
		return apierrors.IsNotFound(err) || metadata.DeletionTimestamp != nil, client.IgnoreNotFound(err)
	})
	if !isKnown {
		object.Missing = true
		return slices.Contains(w.Release.Status.RequiredObjects, object)
	}
	return isGone
}

// dependencyMemory is how long the operator trusts the marks of a required object. helm upgrade --force can remove them unnoticed.
const dependencyMemory = 10 * time.Minute

// readDependencies reads the required objects that need the marks of package pruning, and those that the status lists as kept.
func (o *Observer) readDependencies(ctx context.Context, w *world.World) {
	status := &w.Release.Status
	names := slices.Clone(status.KeptObjects)
	for _, name := range w.NeededObjects(status) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	for _, name := range names {
		w.Dependencies = append(w.Dependencies, o.askAboutDependency(ctx, w, name))
	}
}

func (o *Observer) askAboutDependency(ctx context.Context, w *world.World, name world.ObjectName) world.Dependency {
	isNeeded := w.NeedsObject(&w.Release.Status, name) && !w.IsDeleting()
	period := prunedMemory
	if isNeeded {
		period = dependencyMemory
	}
	q := question{kind: name.Kind, name: name.Name, version: fmt.Sprint(w.RevisionHash, isNeeded), period: w.Now.Truncate(period)}
	release := client.ObjectKeyFromObject(&w.Release)
	isInSpec := slices.Contains(world.ObjectsThatPodsNeed(w.Spec), name)
	key := q.keyFor(w)
	chartVersion := fmt.Sprint(w.RevisionHash, w.IsDeleting(), w.Now.Truncate(dependencyMemory))

	object, isKnown := o.Memory.dependencies.ask(ctx, o, w, q, func(ctx context.Context) (world.Dependency, error) {
		object, err := o.readDependency(ctx, release.Namespace, name)
		if err != nil || isNeeded {
			return object, err
		}
		isDeletedOrKeptByTeam := len(object.Marks.Wanted) == 0
		if isDeletedOrKeptByTeam || isInSpec {
			object.Presence = pruning.MayRemain
			return object, nil
		}
		inChart, _ := o.Memory.dependenciesInCharts.get(key, object.UID)
		if inChart.version != chartVersion {
			inChart = o.findDependencyInChart(ctx, release, object, inChart, chartVersion)
			o.Memory.dependenciesInCharts.put(key, object.UID, inChart)
		}
		object.Presence = inChart.presence
		object.UsedBy = inChart.usedBy
		return object, nil
	})
	if !isKnown {
		return world.Dependency{ObjectName: name, IsUnread: true}
	}

	awaitsWrite := len(object.Marks.Added) > 0
	if isNeeded {
		awaitsWrite = object.Marks.Addition() != nil
	}
	if awaitsWrite {
		o.Memory.dependencies.forget(w, q)
	}
	return object
}

// chartAnswer is a result of findDependencyInChart. It is valid for one version, which includes a period of time.
type chartAnswer struct {
	presence        pruning.Presence
	usedBy, version string
}

// findDependencyInChart asks whether Helm has left behind an object that no revision needs, and who else uses it. If a read fails, the
// last answer stays, so that the warning does not come and go.
func (o *Observer) findDependencyInChart(
	ctx context.Context, release client.ObjectKey, object world.Dependency, last chartAnswer, version string,
) chartAnswer {
	presence, err := o.findInHelmRelease(ctx, release.Namespace, object.ObjectName, object.Marks)
	var usedBy string
	if presence == pruning.Gone || presence == pruning.Uninstalled {
		usedBy, err = o.findOtherUser(ctx, release, object.ObjectName)
	}
	if err != nil {
		return last
	}
	return chartAnswer{presence: presence, usedBy: usedBy, version: version}
}

// findOtherUser names a workload outside the Release whose Pods use an object, or returns an empty string. It looks at the first 500 Pods
// only, so the warning also asks its reader to check.
func (o *Observer) findOtherUser(ctx context.Context, rel client.ObjectKey, name world.ObjectName) (string, error) {
	limits := paging.Limits{PageSize: podsAtOnce, MaxPages: 10}
	for pod, err := range paging.List[*corev1.Pod](ctx, o.Live, &corev1.PodList{}, limits, client.InNamespace(rel.Namespace)) {
		if errors.Is(err, paging.ErrIncomplete) {
			break
		}
		if err != nil {
			return "", err
		}
		if pod.Labels[v1alpha2.ReleaseLabel] != rel.Name && pod.DeletionTimestamp == nil && world.PodUses(&pod.Spec, name) {
			return unmanaged.Name(pod), nil
		}
	}
	return "", nil
}

// readDependency returns no marks for an object that is deleted.
func (o *Observer) readDependency(ctx context.Context, namespace string, name world.ObjectName) (world.Dependency, error) {
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(name.Kind))
	err := o.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name.Name}, metadata)
	if err != nil || metadata.DeletionTimestamp != nil {
		return world.Dependency{ObjectName: name}, client.IgnoreNotFound(err)
	}
	return world.Dependency{ObjectName: name, UID: string(metadata.UID), Marks: pruning.MarksOf(metadata)}, nil
}

// findPrunedServices asks whether the tools still have the marked Services that the Release no longer needs. See package pruning.
func (o *Observer) findPrunedServices(ctx context.Context, w *world.World) {
	active := w.Release.Status.Active
	for i := range w.Services {
		svc := &w.Services[i]
		isLeaving := w.MayPrune(active, svc) || w.HasPodsOfTeam(active, svc) || w.FormerWorkloadBehind(svc) != nil
		if !isLeaving || len(svc.Marks.Added) == 0 {
			continue
		}
		svc.Presence = pruning.MayRemain
		switch svc.Marks.Tool {
		case application.Helm:
			namespace := w.Release.Namespace
			name := world.ObjectName{Kind: effect.Service, Name: svc.Name}
			marks := svc.Marks
			q := question{kind: name.Kind, name: name.Name, version: svc.UID + w.RevisionHash, period: w.Now}
			svc.Presence, _ = o.Memory.leavingServices.ask(ctx, o, w, q, func(ctx context.Context) (pruning.Presence, error) {
				return o.findInHelmRelease(ctx, namespace, name, marks)
			})
		case application.Flux: // It forgets an object that it does not prune.
			hasNoPods := w.HasLostItsBackend(active, svc) && svc.UnmanagedWorkload == ""
			if hasNoPods {
				svc.Presence = pruning.Gone
			}
		}
	}
}

// findInHelmRelease looks for an object in the current version of its Helm release.
func (o *Observer) findInHelmRelease(
	ctx context.Context, namespace string, object world.ObjectName, marks pruning.Marks,
) (pruning.Presence, error) {
	if marks.Tool != application.Helm {
		return pruning.MayRemain, nil
	}
	all, err := o.listHelmVersions(ctx, namespace, marks.Application)
	if err != nil {
		return pruning.Unread, err
	}
	if helmrelease.IsUninstalled(all) {
		return pruning.Uninstalled, nil
	}
	current := helmrelease.Current(all)
	if current == nil {
		return pruning.MayRemain, nil
	}
	return o.findInHelmVersion(ctx, current, object)
}

func (o *Observer) findInHelmVersion(ctx context.Context, version client.Object, object world.ObjectName) (pruning.Presence, error) {
	secret := &corev1.Secret{}
	if err := o.Live.Get(ctx, client.ObjectKeyFromObject(version), secret); err != nil {
		return pruning.Unread, err
	}
	if helmrelease.MayHave(secret.Data, object.Kind, object.Name) {
		return pruning.MayRemain, nil
	}
	return pruning.Gone, nil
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

		name := world.ObjectName{Kind: effect.Service, Name: svc.Name}
		q := question{kind: name.Kind, name: name.Name, version: versionOf(current)}
		presence, _ := o.Memory.servicesInCharts.ask(ctx, o, w, q, func(ctx context.Context) (pruning.Presence, error) {
			return o.findInHelmVersion(ctx, current, name)
		})
		svc.IsDroppedByChart = presence == pruning.Gone
	}
}
