// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/act"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/evidence"
	"github.com/countersign/countersign/internal/rollout/status"
	"github.com/countersign/countersign/internal/rollout/world"
)

// cleanupGrace is how long the ordinary cleanup may take in a terminating namespace.
const cleanupGrace = 15 * time.Second

// reportUnwatched only writes the status. The Release's finalizer and its ReleaseIndex stay, and so keep its Services protected.
func (r *Reconciler) reportUnwatched(ctx context.Context, rel *v1alpha2.Release) (reconcile.Result, error) {
	before := rel.Status
	decision := status.ReportUnwatched(rel, r.Scope.Explain(rel.Namespace), r.Now())
	if err := r.commit(ctx, rel, decision); err != nil {
		return r.retryAfter(err)
	}
	if r.Reporter != nil {
		r.Reporter.Report(rel, before, decision.Events)
	}
	if rel.DeletionTimestamp != nil {
		return reconcile.Result{RequeueAfter: cleanupGrace}, nil // A later deletion of the namespace triggers no reconcile.
	}
	return reconcile.Result{}, nil
}

// cleanupTimedOut reports whether a Release still delays the deletion of its namespace. Kubernetes deletes the operator's RoleBinding
// together with the rest of a namespace, so a namespace-scoped operator may be unable to finish its cleanup.
func (r *Reconciler) cleanupTimedOut(ctx context.Context, rel *v1alpha2.Release) bool {
	if !r.Scope.IsRestricted() || rel.DeletionTimestamp == nil || !controllerutil.ContainsFinalizer(rel, v1alpha2.Finalizer) {
		return false
	}
	namespace := &corev1.Namespace{}
	if err := r.Client.Get(ctx, client.ObjectKey{Name: rel.Namespace}, namespace); err != nil || namespace.DeletionTimestamp == nil {
		return false
	}
	return r.Now().Sub(namespace.DeletionTimestamp.Time) > cleanupGrace
}

func (r *Reconciler) forceDeletion(ctx context.Context, rel *v1alpha2.Release) error {
	w := &world.World{Release: *rel, Now: r.Now()}
	w.People = r.People
	r.readAudit(w)
	actor := &act.Actor{
		Client: act.WithDebugLog(r.Client),
		Live:   r.Live,
		Now:    r.Now,
		Append: func(ctx context.Context, a effect.Append) error { return r.appendNow(ctx, w, a) },
	}
	return client.IgnoreNotFound(actor.Do(ctx, rel, evidence.ForceDeletion(w)))
}
