// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/server/access"
)

// Indexes find Releases by the Services in their spec, and by the ConfigMaps and Secrets in
// their template.
const (
	serviceIndex = "spec.services.name"
	configIndex  = "spec.template.config"
)

// requestsAtOnce lets a switch of the most Services that a Release can list take two round trips.
const requestsAtOnce = 16

// Options configures SetupWithManager.
type Options struct {
	// ReconcileAll triggers a reconcile of all Releases. It receives an event when the state of
	// the gate or the trusted keys change. Optional.
	ReconcileAll <-chan event.GenericEvent
	// Namespace is the operator's own. It has the logins and CA certificates of CheckTemplates.
	Namespace string
	// Workers is the number of Releases to reconcile at the same time. Defaults to 1.
	Workers int
}

// SetupWithManager adds the controller to a manager. It sets the fields that depend on the manager: Client, Live, Slices,
// Sources, Checks, Authorizer, Memory, Concurrency and Background. The caller sets the other fields. Background work ends with ctx.
func (r *Reconciler) SetupWithManager(ctx context.Context, mgr ctrl.Manager, o Options) error {
	// Checks and background work cause a reconcile of their Release through this channel.
	changed := make(chan event.GenericEvent, 256)
	wake := func(release types.NamespacedName) {
		object := &v1alpha2.Release{Namespace: release.Namespace, Name: release.Name}
		select {
		case changed <- event.GenericEvent{Object: object}:
		case <-ctx.Done():
		}
	}

	live := &caches.Lists{
		Reader:         caches.Live{Reader: mgr.GetAPIReader()},
		API:            mgr.GetAPIReader(),
		EmptyNamespace: v1alpha2.ProbeNamespace,
	}
	runner := checks.NewProber(live, o.Namespace, wake)
	if err := mgr.Add(runner); err != nil {
		return fmt.Errorf("add the checks: %w", err)
	}
	authorizer, err := access.ForManager(mgr)
	if err != nil {
		return err
	}
	foreign, err := caches.NewForeignSliceCache(ctx, mgr, r.Scope)
	if err != nil {
		return err
	}
	sourceCache, sources, err := caches.NewSourceCache(ctx, mgr, r.Scope, live)
	if err != nil {
		return err
	}

	r.Client = caches.NewClient(mgr.GetClient(), live)
	r.Live = live
	r.cache = mgr.GetCache()
	r.Slices = foreign
	r.Sources = sources
	r.Checks = runner
	r.Concurrency = requestsAtOnce
	r.Authorizer = authorizer
	r.Memory = &observe.Memory{}
	r.Background = func(release types.NamespacedName, work func(context.Context) bool) {
		go func() {
			if work(ctx) {
				wake(release)
			}
		}()
	}

	if err := caches.AddIndexes(ctx, mgr.GetFieldIndexer()); err != nil {
		return err
	}
	err = mgr.GetFieldIndexer().IndexField(ctx, &v1alpha2.Release{}, serviceIndex, serviceNames)
	if err != nil {
		return fmt.Errorf("index Releases by Service: %w", err)
	}
	if err := mgr.GetFieldIndexer().IndexField(ctx, &v1alpha2.Release{}, configIndex, configNames); err != nil {
		return fmt.Errorf("index Releases by ConfigMap and Secret: %w", err)
	}

	if err := (trialReconciler{releases: r, namespace: o.Namespace}).setupWithManager(mgr); err != nil {
		return fmt.Errorf("add the trials of CheckTemplates: %w", err)
	}

	// The status of a PodDisruptionBudget changes with each Pod, so the operator ignores it.
	specOrLabels := builder.WithPredicates(predicate.Or[client.Object](
		predicate.GenerationChangedPredicate{},
		predicate.LabelChangedPredicate{},
	))
	onlySpec := builder.WithPredicates(predicate.Funcs{UpdateFunc: specChanged})
	workers := max(1, o.Workers)
	r.turns.limit = workers / 2 // With fewer turns, the chain would wait for the next commit.
	labeled := handler.EnqueueRequestsFromMapFunc(byLabel)
	byEndpoints := handler.EnqueueRequestsFromMapFunc(r.byEndpoints)
	b := ctrl.NewControllerManagedBy(mgr).
		Named("release").
		Watches(&v1alpha2.Release{}, r.enqueue(releaseItself, releasePriority)).
		Watches(&appsv1.Deployment{}, r.enqueue(byLabel, usualPriority), builder.WithPredicates(caches.Changed)).
		Watches(&corev1.Pod{}, r.enqueue(byLabel, podPriority), builder.WithPredicates(caches.Changed)).
		Watches(&batchv1.Job{}, labeled).
		Watches(&batchv1.CronJob{}, labeled, builder.WithPredicates(caches.Changed)).
		Watches(&appsv1.ControllerRevision{}, r.enqueue(byLabel, usualPriority)).
		Watches(&discoveryv1.EndpointSlice{}, r.enqueue(byLabel, usualPriority)).
		Watches(&policyv1.PodDisruptionBudget{}, handler.EnqueueRequestsFromMapFunc(r.byBudget), specOrLabels).
		Watches(&corev1.Service{}, r.enqueue(r.byService, usualPriority)).
		WatchesMetadata(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(r.byConfig(v1alpha2.ConfigMap))).
		WatchesMetadata(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(r.byAttestation)).
		WatchesMetadata(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(r.byConfig(v1alpha2.Secret))).
		WatchesMetadata(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(r.byHook)).
		Watches(&v1alpha2.ApprovalPolicy{}, handler.EnqueueRequestsFromMapFunc(r.byPolicy), onlySpec).
		Watches(&v1alpha2.CheckTemplate{}, handler.EnqueueRequestsFromMapFunc(r.allReleases), onlySpec).
		Watches(&v1alpha2.ReleaseIndex{}, listed).
		WatchesRawSource(source.Kind[client.Object](foreign, caches.BlankEndpointSlice(), byEndpoints)).
		WatchesRawSource(source.Channel(changed, r.enqueue(releaseItself, r.wakePriority))).
		WithOptions(controller.Options{
			EnableWarmup:            new(true), // a new leader does not have to list all objects before a rollback
			MaxConcurrentReconciles: workers,
			NewQueue: func(name string, retries workqueue.TypedRateLimiter[reconcile.Request]) requestQueue {
				return newFairQueue(name, retries, workers)
			},
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](5*time.Millisecond, maxBackoff),
		}).
		WithLogConstructor(releaseLogger(mgr.GetLogger()))
	for _, kind := range caches.SourceKinds() {
		b.WatchesRawSource(source.Kind(sourceCache, kind, labeled, caches.Changed))
	}
	if o.ReconcileAll != nil {
		b.WatchesRawSource(source.Channel(o.ReconcileAll, handler.EnqueueRequestsFromMapFunc(r.allReleases)))
	}
	return b.Complete(keepPriority(r))
}

// ShowChanges causes a reconcile of the Releases in a namespace whose approvers read the list of its unapproved changes.
func (r *Reconciler) ShowChanges(ctx context.Context, namespace string) {
	var list v1alpha2.ReleaseList
	if err := r.cache.List(ctx, &list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot list the Releases of a changed namespace")
	}
	for i := range list.Items {
		rel := &list.Items[i]
		// The cache has only the phase of a large Release.
		if rel.Status.Phase != v1alpha2.PhaseStable || rel.Status.HasBrokenRoute() {
			r.Background(client.ObjectKeyFromObject(rel), func(context.Context) bool { return true })
		}
	}
}

// releaseLogger returns the logger of a reconcile. It uses the same keys as Release.LogValues.
func releaseLogger(base logr.Logger) func(*reconcile.Request) logr.Logger {
	return func(req *reconcile.Request) logr.Logger {
		if req == nil {
			return base.WithValues("controller", "release")
		}
		return base.WithValues("controller", "release", "namespace", req.Namespace, "release", req.Name)
	}
}

func serviceNames(o client.Object) []string {
	var names []string
	for _, s := range o.(*v1alpha2.Release).RoutedServices() {
		names = append(names, s.Name, s.PreviewServiceName())
	}
	return names
}

func configNames(o client.Object) []string { return caches.ConfigKeys(o.(*v1alpha2.Release)) }

func releaseItself(_ context.Context, release client.Object) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(release)}}
}

func byLabel(_ context.Context, o client.Object) []reconcile.Request {
	name := cmp.Or(o.GetLabels()[v1alpha2.ReleaseLabel], o.GetLabels()[v1alpha2.TemplateOfLabel])
	if name == "" {
		return nil
	}
	return []reconcile.Request{{Namespace: o.GetNamespace(), Name: name}}
}

// byService finds the Release that owns a Service, and Releases that wait for the Service to
// exist.
func (r *Reconciler) byService(ctx context.Context, o client.Object) []reconcile.Request {
	return append(byLabel(ctx, o), r.releasesNaming(ctx, client.ObjectKeyFromObject(o))...)
}

// byEndpoints finds the Releases that use the Service of an EndpointSlice.
func (r *Reconciler) byEndpoints(ctx context.Context, o client.Object) []reconcile.Request {
	key := types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetLabels()[discoveryv1.LabelServiceName]}
	if svc := (&corev1.Service{}); v1alpha2.IsRevisionServiceName(key.Name) && r.cache.Get(ctx, key, svc) == nil {
		return byLabel(ctx, svc)
	}
	return r.releasesNaming(ctx, key)
}

// releasesNaming finds the Releases that use a Service as their active or preview Service.
func (r *Reconciler) releasesNaming(ctx context.Context, service types.NamespacedName) []reconcile.Request {
	return r.listReleases(ctx, client.InNamespace(service.Namespace), client.MatchingFields{serviceIndex: service.Name})
}

// byConfig finds the Releases whose template uses a ConfigMap or Secret. For a copy, it also
// finds the Release that the copy belongs to.
func (r *Reconciler) byConfig(kind v1alpha2.ConfigKind) handler.MapFunc {
	return func(ctx context.Context, o client.Object) []reconcile.Request {
		usesObject := client.MatchingFields{configIndex: caches.ConfigKey(kind, o.GetName())}
		users := r.listReleases(ctx, client.InNamespace(o.GetNamespace()), usesObject)
		return append(byLabel(ctx, o), users...)
	}
}

// byHook finds the Releases that can name a stored hook.
func (r *Reconciler) byHook(ctx context.Context, o client.Object) []reconcile.Request {
	if o.GetLabels()[v1alpha2.HookLabel] == "" {
		return nil
	}
	return r.listReleases(ctx, client.InNamespace(o.GetNamespace()), client.MatchingFields{configIndex: caches.AnyHookKey})
}

// byAttestation finds the Releases that an attestation can be about, if a policy of its namespace requires any.
func (r *Reconciler) byAttestation(ctx context.Context, o client.Object) []reconcile.Request {
	if o.GetLabels()[v1alpha2.AttestationLabel] == "" {
		return nil
	}
	var policies v1alpha2.ApprovalPolicyList
	err := r.Client.List(ctx, &policies, client.UnsafeDisableDeepCopy)
	if err == nil && !slices.ContainsFunc(policies.Items, func(p v1alpha2.ApprovalPolicy) bool {
		return p.Spec.Requirements.Attestations != nil && approval.Covers(&p, o.GetNamespace())
	}) {
		return nil
	}
	return r.listReleases(ctx, client.InNamespace(o.GetNamespace()))
}

// byBudget finds the Releases whose Pods a PodDisruptionBudget can cover.
func (r *Reconciler) byBudget(ctx context.Context, o client.Object) (requests []reconcile.Request) {
	for _, name := range caches.ConcernedReleases(o) {
		if name == caches.AnyRelease {
			return r.listReleases(ctx, client.InNamespace(o.GetNamespace()))
		}
		requests = append(requests, reconcile.Request{Namespace: o.GetNamespace(), Name: name})
	}
	return requests
}

// specChanged ignores a write of the status. After a break in the watch, an object that was recreated arrives
// as an update, and can have the same generation.
func specChanged(e event.UpdateEvent) bool {
	return e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() || e.ObjectOld.GetUID() != e.ObjectNew.GetUID()
}

// byPolicy finds the Releases in the namespaces of an ApprovalPolicy.
func (r *Reconciler) byPolicy(ctx context.Context, o client.Object) []reconcile.Request {
	return slices.DeleteFunc(r.listReleases(ctx), func(release reconcile.Request) bool {
		return !approval.Covers(o.(*v1alpha2.ApprovalPolicy), release.Namespace)
	})
}

// listed finds Releases that are new, or whose Services are new, in the ReleaseIndex. These Releases wait for
// that.
var listed = handler.Funcs{
	CreateFunc: func(_ context.Context, e event.CreateEvent, queue requestQueue) {
		addListed(queue, &v1alpha2.ReleaseIndex{}, e.Object.(*v1alpha2.ReleaseIndex))
	},
	UpdateFunc: func(_ context.Context, e event.UpdateEvent, queue requestQueue) {
		addListed(queue, e.ObjectOld.(*v1alpha2.ReleaseIndex), e.ObjectNew.(*v1alpha2.ReleaseIndex))
	},
}

// addListed adds the Releases that are, or whose Services are, in the newer index only.
func addListed(queue requestQueue, before, after *v1alpha2.ReleaseIndex) {
	add := func(isNew bool, release string) {
		if isNew {
			queue.Add(reconcile.Request{Namespace: after.Namespace, Name: release})
		}
	}
	for release := range after.Releases {
		add(!before.Releases[release], release)
	}
	for release, left := range after.Left { // its deletion waits for this
		add(before.Left[release].Digest != left.Digest, release)
	}
	for service, release := range after.Services {
		add(before.Services[service] != release, release)
	}
	for name, held := range after.StatefulSets {
		add(before.StatefulSets[name].Release != held.Release, held.Release)
	}
	for name, held := range before.StatefulSets { // it returns to its team only afterward
		add(after.StatefulSets[name].Release != held.Release, held.Release)
	}
	for service, release := range after.Promoted { // a promotion, or a rollback that takes a Service back, can wait for this
		add(before.Promoted[service] != release, release)
	}
}

// allReleases finds all Releases. It is for objects that many of them use and that rarely change.
func (r *Reconciler) allReleases(ctx context.Context, _ client.Object) []reconcile.Request {
	return r.listReleases(ctx)
}

// listReleases lists the names of Releases in the cache.
func (r *Reconciler) listReleases(ctx context.Context, options ...client.ListOption) []reconcile.Request {
	var list v1alpha2.ReleaseList
	if err := r.Client.List(ctx, &list, append(options, client.UnsafeDisableDeepCopy)...); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot list the Releases that use a changed object")
	}
	requests := make([]reconcile.Request, len(list.Items))
	for i := range list.Items {
		requests[i].NamespacedName = client.ObjectKeyFromObject(&list.Items[i])
	}
	return requests
}
