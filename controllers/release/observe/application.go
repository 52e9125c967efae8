// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/rulekinds"
)

// The list of the other objects of a chart is only for the summary, so it gets little memory. All Releases of a namespace share it.
const (
	// listingExpiry is the age from which the operator no longer uses a list.
	listingExpiry  = time.Minute
	listingTimeout = 15 * time.Second
	// absentKindMemory is how long the operator does not ask again for a kind that the cluster lacks.
	absentKindMemory = time.Minute
)

// workloadLimits applies to each kind.
var workloadLimits = paging.Limits{PageSize: 32, MaxPages: 4}

// listing has the objects of a namespace that belong to no Release.
type listing struct {
	time    time.Time
	objects []world.UnmanagedWorkload
	// unreadKinds could not be read, or have more objects than workloadLimits allows.
	unreadKinds []string
}

// findWorkloadsOfApplication finds the workloads and rules that come from the same chart or application as the Release, but belong to
// no Release. A cache would keep the objects of all tenants in memory. So the operator lists them, and only while people can vote.
func (o *Observer) findWorkloadsOfApplication(w *world.World) {
	status := &w.Release.Status
	isPromoted := func(promoted *v1alpha2.RevisionStatus) bool { return promoted.RevisionHash == w.RevisionHash }
	isHalted := status.Candidate != nil && status.Candidate.Halted != nil && status.Candidate.RevisionHash == w.RevisionHash
	hasCandidate := !slices.ContainsFunc(status.PromotedRevisions(), isPromoted) && !isHalted
	w.Application.IsLate = promotionLacksList(w)
	awaitsChanges := hasCandidate || slices.ContainsFunc(status.UnmanagedWorkloads, isBrokenRoute)
	needsList := awaitsChanges || w.Application.IsLate
	if !needsList || !approval.AcceptsVotes(w.Policies) || w.IsDeleting() || o.Background == nil {
		return
	}

	key := objectKey{namespace: w.Release.Namespace}
	last, _ := o.Memory.listings.get(key, "")
	if awaitsChanges && w.HasPassed(apply.UnmanagedWorkloadsAreDueAt(status.Candidate, last.time)) {
		waitsLong := status.Candidate != nil && w.HasPassed(status.Candidate.StartTime.Add(watchAfter))
		o.refreshListing(key, w.Now, waitsLong)
	}
	_, w.Application.IsBeingRead = o.Memory.runningListings.Load(key)
	last, _ = o.Memory.listings.get(key, "")
	beganAfterPromotion := w.Application.IsLate && last.time.Truncate(time.Second).After(status.Active.StartTime.Time)
	if beganAfterPromotion || w.HasPassed(last.time.Add(listingExpiry)) {
		return
	}
	w.Application.ReadTime = last.time
	w.Application.UnreadKinds = last.unreadKinds
	for _, object := range last.objects {
		// The operator gives the objects in spec.workloads their label only later.
		isNamed := func(ref v1alpha2.WorkloadSpec) bool {
			return string(ref.Kind) == object.Kind && ref.Source == object.Name
		}
		// A user could remove the mark of the chart together with a change.
		wasListed := func(old v1alpha2.UnmanagedWorkloadStatus) bool {
			return old.Kind == object.Kind && old.Name == object.Name
		}
		isOfApplication := object.Application == w.Application.Name || slices.ContainsFunc(status.UnmanagedWorkloads, wasListed)
		if isOfApplication && !slices.ContainsFunc(w.Release.References(), isNamed) {
			w.Application.Workloads = append(w.Application.Workloads, object)
		}
	}
}

func isBrokenRoute(route v1alpha2.UnmanagedWorkloadStatus) bool { return route.Problem != "" }

// promotionLacksList reports whether the promotion of the spec can have been faster than the first list.
func promotionLacksList(w *world.World) bool {
	active := w.Release.Status.Active
	if active == nil || active.RevisionHash != w.RevisionHash {
		return false
	}
	return len(w.Release.Status.UnmanagedWorkloads) == 0 && !w.HasPassed(active.StartTime.Add(listingTimeout))
}

// refreshListing reads a namespace in the background, so that no vote and no rollback waits for these lists.
func (o *Observer) refreshListing(key objectKey, now time.Time, waitsLong bool) {
	_, isRunning := o.Memory.runningListings.LoadOrStore(key, struct{}{})
	if isRunning {
		return
	}
	o.Background(func(ctx context.Context) {
		defer o.Memory.runningListings.Delete(key)
		o.Memory.listings.put(key, "", o.listOtherObjects(ctx, key.namespace, now, waitsLong))
	})
}

func (o *Observer) listOtherObjects(ctx context.Context, namespace string, now time.Time, waitsLong bool) listing {
	o.Memory.listingTurn.Lock()
	defer o.Memory.listingTurn.Unlock()
	// The wait for other namespaces does not count. Otherwise, approvers in a busy cluster would read that the list has failed.
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()

	result := listing{time: now}
	period := now.Truncate(absentKindMemory).String()
	addKind := func(kind string, list client.ObjectList, selector labels.Selector) {
		if _, isAbsent := o.Memory.absentKinds.get(objectKey{kind: kind}, period); isAbsent {
			return
		}
		key := objectKey{namespace: namespace, kind: kind}
		if objects, isUnchanged := o.Memory.unchanged.Load(key); isUnchanged {
			result.objects = append(result.objects, objects.([]world.UnmanagedWorkload)...)
			return
		}

		filter := &client.ListOptions{Namespace: namespace, LabelSelector: selector}
		objects, err := o.listKind(ctx, kind, list, filter)
		result.objects = append(result.objects, objects...)
		switch {
		case meta.IsNoMatchError(err) || apierrors.IsNotFound(err):
			o.Memory.absentKinds.put(objectKey{kind: kind}, period, struct{}{})
		case err != nil:
			result.unreadKinds = append(result.unreadKinds, kind)
		case waitsLong && o.Watch != nil:
			go o.keepUntilChanged(key, objects, list, filter)
		}
	}

	outsideReleases, _ := labels.Parse("!" + v1alpha2.ReleaseLabel + ",!" + v1alpha2.TemplateOfLabel) // these are valid keys
	addKind("StatefulSet", &appsv1.StatefulSetList{}, outsideReleases)
	addKind("DaemonSet", &appsv1.DaemonSetList{}, outsideReleases)
	addKind("Deployment", &appsv1.DeploymentList{}, outsideReleases)
	addKind("CronJob", &batchv1.CronJobList{}, outsideReleases)
	for _, kind := range rulekinds.All {
		addKind(kind.Name, kind.NewList(), labels.Everything())
	}
	return result
}

// listKind also returns the objects that it has read before an error.
func (o *Observer) listKind(
	ctx context.Context, kind string, list client.ObjectList, filter *client.ListOptions,
) (objects []world.UnmanagedWorkload, err error) {
	for object, err := range paging.List[client.Object](ctx, o.Live, list, workloadLimits, filter, paging.AnyVersion()) {
		if err != nil {
			return objects, err
		}
		if application.Of(object) != "" || metav1.GetControllerOf(object) == nil {
			objects = append(objects, describeOtherObject(kind, object))
		}
	}
	return objects, nil
}

// A candidate can wait for days, and its namespace rarely changes. So a watch for each kind replaces the repeated lists.
const (
	// watchAfter spares these watches for a version that is approved immediately.
	watchAfter = 30 * time.Second
	// watchSeconds also ends a watch that no candidate needs any more.
	watchSeconds int64 = 1800
	// maxWatches is enough for about 50 namespaces. The operator keeps listing the others.
	maxWatches = 512
)

// WatchFunc watches the kind of a list.
type WatchFunc func(client.ObjectList, *client.ListOptions) (watch.Interface, error)

// keepUntilChanged remembers the objects of a list until its first change, or until the watch fails or ends. So a busy namespace
// costs one event for each list.
func (o *Observer) keepUntilChanged(key objectKey, objects []world.UnmanagedWorkload, list client.ObjectList, filter *client.ListOptions) {
	count := o.Memory.watches.Add(1)
	defer o.Memory.watches.Add(-1)
	if count > maxWatches {
		return
	}
	filter.Raw = &metav1.ListOptions{ResourceVersion: list.GetResourceVersion(), TimeoutSeconds: new(watchSeconds)}
	changes, err := o.Watch(list, filter)
	if err != nil {
		return // The next list finds the changes.
	}
	defer changes.Stop()

	o.Memory.unchanged.Store(key, objects)
	<-changes.ResultChan()
	o.Memory.unchanged.Delete(key)
}

func describeOtherObject(kind string, object client.Object) world.UnmanagedWorkload {
	var hash string
	var backends []string
	var err error
	switch object := object.(type) {
	case *appsv1.StatefulSet:
		hash, err = boundedHash(object.Spec.Template)
	case *appsv1.DaemonSet:
		hash, err = boundedHash(object.Spec.Template)
	case *appsv1.Deployment:
		hash, err = boundedHash(object.Spec.Template)
	case *batchv1.CronJob:
		hash, err = boundedHash(object.Spec.JobTemplate.Spec.Template)
	case *unstructured.Unstructured:
		hash = rulekinds.Hash(object)
		backends = rulekinds.Backends(object)
	}
	if err != nil { // each change of such a template has to count
		hash = fmt.Sprint(object.GetUID(), object.GetGeneration())
	}
	return world.UnmanagedWorkload{
		Kind:         kind,
		Name:         object.GetName(),
		Application:  application.Of(object),
		Hash:         hash[max(0, len(hash)-shortHashLength):],
		Backends:     backends,
		CreationTime: object.GetCreationTimestamp().Time,
	}
}

// shortHashLength is long enough that an attacker cannot find a changed template with the same hash.
const shortHashLength = 32
