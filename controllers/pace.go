// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"maps"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// collectEvents is how long a busy operator collects the events of one Release.
const collectEvents = 500 * time.Millisecond

// pace saves work while the operator is busy. One revision causes about 30 events, and most of them
// only report progress. Votes, changes of the spec and all steps of a rollback enter the queue at once.
type pace struct {
	workers *shares
	// cache reads Releases, and never waits.
	cache client.Reader
}

// add adds a Release to the queue because of its progress. The predicate urgent.signs has seen the event before.
//
//guard:i14
func (p *pace) add(ctx context.Context, queue requestQueue, r reconcile.Request) {
	var rel v1alpha1.Release
	if p.workers.isBusy(r.Namespace) && !p.workers.urgent.isFirst(r) &&
		p.cache.Get(ctx, r.NamespacedName, &rel, client.UnsafeDisableDeepCopy) == nil && canWait(&rel) {
		queue.AddAfter(r, collectEvents)
		return
	}
	queue.Add(r)
}

// canWait reports whether a Release is known to be outside a rollback and a repair. The cache has no status of a large
// Release.
//
//guard:i14
func canWait(rel *v1alpha1.Release) bool {
	sw, active := rel.Status.Switch, rel.Status.Active
	return rel.Status.Writes > 0 && rel.Annotations[v1alpha1.RollbackAnnotation] == "" &&
		(!sw.InFlight() || sw.Reason.Promotes()) && (active == nil || active.FailureTime == nil)
}

// progress returns the handler for objects that Kubernetes or the operator change.
func (p *pace) progress(find handler.MapFunc) handler.EventHandler {
	add := func(ctx context.Context, queue requestQueue, objects ...client.Object) {
		for _, o := range objects {
			for _, r := range find(ctx, o) {
				p.add(ctx, queue, r)
			}
		}
	}
	return handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q requestQueue) { add(ctx, q, e.Object) },
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q requestQueue) { add(ctx, q, e.ObjectOld, e.ObjectNew) },
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q requestQueue) { add(ctx, q, e.Object) },
	}
}

// releases returns the handler for Releases. Only the operator's own writes of the status are progress.
//
//guard:i14
func (p *pace) releases() handler.EventHandler {
	self := &handler.EnqueueRequestForObject{}
	return handler.Funcs{CreateFunc: self.Create, DeleteFunc: self.Delete, UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q requestQueue) {
		was, now := e.ObjectOld.(*v1alpha1.Release), e.ObjectNew.(*v1alpha1.Release)
		r := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(now)}
		switch {
		case was.Generation != now.Generation:
		case hasNewVote(was, now):
			p.workers.urgent.addVote(r)
		case was.Status.Writes != now.Status.Writes && maps.Equal(was.Annotations, now.Annotations):
			p.add(ctx, q, r)
			return
		}
		q.Add(r)
	}}
}

// hasNewVote reports whether the webhook has signed another vote.
//
//guard:i18
func hasNewVote(was, now *v1alpha1.Release) bool {
	for key, receipt := range now.Annotations {
		if strings.HasPrefix(key, v1alpha1.ReceiptPrefix) && was.Annotations[key] != receipt {
			return true
		}
	}
	return false
}
