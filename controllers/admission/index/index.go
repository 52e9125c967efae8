// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package index maintains a ReleaseIndex in each namespace with Releases. It maps each Service to
// the Release that routes it:
//
//	services:
//	  shop: shop
//	  shop-preview: shop
//
// The ValidatingAdmissionPolicies need it to protect the Services. They cannot search the Releases
// for the one that routes a Service. Without the index, the API server would have to evaluate a
// policy once for each Release.
//
// The index in the namespace of the self-test is permanent. It has the Pod networks of the cluster,
// and one Service that the self-test tries to add endpoints to.
package index

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// batchDelay is how long the controller waits for further changes before it writes the index.
const batchDelay = 20 * time.Millisecond

// Setup adds the Reconciler to a manager. c reads and writes the objects.
func Setup(mgr ctrl.Manager, c client.Client) error {
	later := func(o client.Object, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) {
		namespace := cmp.Or(o.GetNamespace(), v1alpha1.ProbeNamespace) // a Node has no namespace
		queue.AddAfter(reconcile.Request{NamespacedName: client.ObjectKey{Namespace: namespace, Name: v1alpha1.IndexName}}, batchDelay)
	}
	type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]
	changed := handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, q queue) { later(e.Object, q) },
		UpdateFunc: func(_ context.Context, e event.UpdateEvent, q queue) { later(e.ObjectNew, q) },
		DeleteFunc: func(_ context.Context, e event.DeleteEvent, q queue) { later(e.Object, q) },
	}
	return ctrl.NewControllerManagedBy(mgr).
		Named("releaseindex").
		Watches(&v1alpha1.Release{}, changed, builder.WithPredicates(predicate.Funcs{UpdateFunc: servicesChanged})).
		Watches(&v1alpha1.ReleaseIndex{}, changed).
		Watches(&corev1.Node{}, changed, builder.WithPredicates(predicate.Funcs{UpdateFunc: podRangesChanged})).
		Complete(&Reconciler{Client: c})
}

// servicesChanged reports whether a Release routes other Services than before. Most updates change only
// the status.
func servicesChanged(e event.UpdateEvent) bool {
	before, after := e.ObjectOld.(*v1alpha1.Release), e.ObjectNew.(*v1alpha1.Release)
	return !equality.Semantic.DeepEqual(before.RoutedServices(), after.RoutedServices())
}

// Reconciler writes the index of a namespace.
type Reconciler struct {
	// Client reads from caches and writes to the API server.
	Client client.Client
}

// Reconcile updates the index of one namespace.
func (r *Reconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	err := r.write(ctx, req.NamespacedName)
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return reconcile.Result{}, nil // the newer object triggers another call
	}
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("write ReleaseIndex %s: %w", req, err)
	}
	return reconcile.Result{}, nil
}

//guard:i3
func (r *Reconciler) write(ctx context.Context, name client.ObjectKey) error {
	var releases v1alpha1.ReleaseList
	if err := r.Client.List(ctx, &releases, client.InNamespace(name.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return err
	}
	have := &v1alpha1.ReleaseIndex{}
	err := r.Client.Get(ctx, name, have)
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	missing := err != nil
	next := have.DeepCopy()
	next.Namespace, next.Name = name.Namespace, name.Name
	next.Releases, next.Services = names(releases.Items)
	next.Releases, next.Services = fit(next.Releases, have.Releases), fit(next.Services, have.Services)
	if name.Namespace == v1alpha1.ProbeNamespace {
		next.Services[v1alpha1.ProbeService] = v1alpha1.ProbeService
		if next.PodNetworks, err = podNetworks(ctx, r.Client); err != nil {
			return fmt.Errorf("list the ranges of Nodes: %w", err)
		}
	}
	empty := len(releases.Items) == 0 && name.Namespace != v1alpha1.ProbeNamespace
	switch {
	case missing && empty:
		return nil
	case missing:
		return r.Client.Create(ctx, next)
	case empty:
		return client.IgnoreNotFound(r.Client.Delete(ctx, have))
	case equality.Semantic.DeepEqual(have, next):
		return nil
	}
	return r.Client.Update(ctx, next)
}

// names returns the names of the Releases, and a map from each Service to its Release. If several
// Releases name the same Service, the first one by name gets it.
func names(releases []v1alpha1.Release) (map[string]bool, map[string]string) {
	known, services := map[string]bool{}, map[string]string{}
	for i := range releases {
		release := releases[i].Name
		known[release] = true
		for _, s := range releases[i].RoutedServices() {
			for _, name := range []string{s.Name, s.PreviewServiceName()} {
				if other, taken := services[name]; !taken || release < other {
					services[name] = release
				}
			}
		}
	}
	return known, services
}

// fit reduces want to the size of an index. Entries that are already in the index stay. Otherwise a
// new Release could displace the Services of others.
func fit[V any](want, have map[string]V) map[string]V {
	if len(want) <= v1alpha1.IndexLimit {
		return want
	}
	out := map[string]V{}
	for _, listed := range []bool{true, false} {
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if _, is := have[name]; is == listed && len(out) < v1alpha1.IndexLimit {
				out[name] = want[name]
			}
		}
	}
	return out
}
