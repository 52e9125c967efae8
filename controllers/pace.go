// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// calmWorkers is how many reconciles can run at once before the operator counts as busy. Most of them take a
// millisecond, so more only overlap while they wait for the API server.
const calmWorkers = 2

// collectEvents is how long a busy operator collects the events of one Release.
const collectEvents = 500 * time.Millisecond

// pace saves work while the operator is busy. One revision causes about 30 events, and most of them
// only report progress. Votes, changes of the spec and the signs of a rollback never wait.
type pace struct {
	urgent  *urgent
	running atomic.Int32
}

func (p *pace) busy() bool { return p.running.Load() > calmWorkers }

// count returns a reconciler that counts its running calls.
func (p *pace) count(r reconcile.Reconciler) reconcile.Reconciler {
	return reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		p.running.Add(1)
		defer p.running.Add(-1)
		return r.Reconcile(ctx, req)
	})
}

// add adds a Release to the queue because of its progress.
//
//guard:i14
func (p *pace) add(queue requestQueue, r reconcile.Request) {
	if p.busy() && !p.urgent.has(r) {
		queue.AddAfter(r, collectEvents)
		return
	}
	queue.Add(r)
}

// progress returns the handler for objects that Kubernetes or the operator change.
func (p *pace) progress(find handler.MapFunc) handler.EventHandler {
	add := func(ctx context.Context, queue requestQueue, objects ...client.Object) {
		for _, o := range objects {
			for _, r := range find(ctx, o) {
				p.add(queue, r)
			}
		}
	}
	return handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q requestQueue) { add(ctx, q, e.Object) },
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q requestQueue) { add(ctx, q, e.ObjectOld, e.ObjectNew) },
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q requestQueue) { add(ctx, q, e.Object) },
	}
}

// releases returns the handler for Releases. Only the operator's own writes of the status are progress. Any
// change of the annotations can be a vote.
//
//guard:i14
func (p *pace) releases() handler.EventHandler {
	self := &handler.EnqueueRequestForObject{}
	return handler.Funcs{CreateFunc: self.Create, DeleteFunc: self.Delete, UpdateFunc: func(_ context.Context, e event.UpdateEvent, q requestQueue) {
		was, now := e.ObjectOld.(*v1alpha1.Release), e.ObjectNew.(*v1alpha1.Release)
		r := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(now)}
		switch {
		case was.Generation != now.Generation:
		case !maps.Equal(was.Annotations, now.Annotations):
			p.urgent.addVote(r)
		case was.Status.Writes != now.Status.Writes:
			p.add(q, r)
			return
		}
		q.Add(r)
	}}
}
