// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"slices"
	"sync"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/checks"
	"github.com/countersign/countersign/controllers/observe"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// urgent is the set of waiting Releases that may need a rollback. They come first within their
// namespace. They gain nothing against other namespaces, because tenants can cause these events at will.
type urgent struct{ set sync.Map }

func (u *urgent) add(r reconcile.Request)    { u.set.Store(r, nil) }
func (u *urgent) remove(r reconcile.Request) { u.set.Delete(r) }

func (u *urgent) has(r reconcile.Request) bool {
	_, found := u.set.Load(r)
	return found
}

// advance moves an urgent request ahead of all requests in a line that are not urgent.
//
//guard:i14
func (u *urgent) advance(line []reconcile.Request, r reconcile.Request) {
	if !u.has(r) {
		return
	}
	for i := slices.Index(line, r); i > 0 && !u.has(line[i-1]); i-- {
		line[i-1], line[i] = r, line[i-1]
	}
}

// signs returns a predicate that accepts all events. It adds a Release if somebody requests a rollback,
// one of its Pods is no longer ready, or one of its checks has failed.
func (u *urgent) signs(runner checks.Runner) predicate.Predicate {
	mark := func(o client.Object, sign bool) bool {
		if _, isRelease := o.(*v1alpha1.Release); sign && isRelease {
			u.add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(o)})
		} else if sign {
			for _, r := range byLabel(context.Background(), o) {
				u.add(r)
			}
		}
		return true
	}
	ready := func(o client.Object) bool {
		pod, isPod := o.(*corev1.Pod)
		return isPod && pod.DeletionTimestamp == nil && observe.IsReady(pod)
	}
	request := func(o client.Object) string { return o.GetAnnotations()[v1alpha1.RollbackAnnotation] }
	failed := func(r checks.Result) bool { return r.State == v1alpha1.CheckFailed }
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return mark(e.Object, request(e.Object) != "") },
		UpdateFunc: func(e event.UpdateEvent) bool {
			return mark(e.ObjectNew, ready(e.ObjectOld) && !ready(e.ObjectNew) || request(e.ObjectOld) != request(e.ObjectNew))
		},
		DeleteFunc: func(e event.DeleteEvent) bool { return mark(e.Object, ready(e.Object)) },
		GenericFunc: func(e event.GenericEvent) bool {
			return mark(e.Object, slices.ContainsFunc(runner.Results(client.ObjectKeyFromObject(e.Object)), failed))
		},
	}
}
