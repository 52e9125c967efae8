// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// These are the priorities in the queue, from the lowest.
const (
	progressPriority = iota
	votePriority
	// turnPriority is for a Release that has got its turn, because the next ones wait for it.
	turnPriority
	// uncheckedPriority is for a switch whose checks have not started.
	uncheckedPriority
	// rollbackPriority is for a rollback, and for each failure that can cause one.
	rollbackPriority
)

// priorityOf returns the priority of the next step of a Release.
func priorityOf(rel *v1alpha2.Release, st *v1alpha2.ReleaseStatus) int {
	sw := st.Switch
	switch {
	case isRollingBack(rel, st) || isFailing(st.Active):
		return rollbackPriority
	case sw.IsPatchingServices() && len(sw.To.PostPromotion) > 0:
		return uncheckedPriority
	case sw.IsPatchingServices() && rel.Status.Epoch != st.Epoch: // its commit has failed
		return votePriority
	}
	return progressPriority
}

// isRollingBack reports whether a user has requested a rollback, or traffic is moving back.
func isRollingBack(rel *v1alpha2.Release, st *v1alpha2.ReleaseStatus) bool {
	// The annotation of a finished rollback stays, but it then names a revision that is no longer active.
	request, _ := v1alpha2.ParseRollback(rel.Annotations[v1alpha2.RollbackAnnotation])
	from := strings.TrimPrefix(request, v1alpha2.IrreversiblePrefix)
	isRequested := st.Active != nil && from != "" && from == st.Active.Digest

	sw := st.Switch
	return isRequested || (sw.InFlight() && (sw.Reason == v1alpha2.SwitchRollback || sw.Reason == v1alpha2.SwitchRepair))
}

func isFailing(active *v1alpha2.ActiveStatus) bool {
	return active != nil && (active.UnreadyTime != nil || active.FailureTime != nil)
}

// keepPriority keeps an urgent Release in the queue. The queue merges each event with that entry, so the next step is
// urgent whichever object causes it.
func keepPriority(r reconcile.Reconciler) reconcile.Func {
	return func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		result, err := r.Reconcile(ctx, req)
		if err == nil && result.RequeueAfter == 0 && result.Priority != nil && *result.Priority > progressPriority {
			result.RequeueAfter = time.Hour
		}
		return result, err
	}
}

// enqueue returns a handler that adds the Releases of an object with a priority, after their EventDelay. before is nil for a new object
// and for a generic event, and after is nil for a deleted object.
func (r *Reconciler) enqueue(find handler.MapFunc, priority func(before, after client.Object) int) handler.EventHandler {
	add := func(ctx context.Context, q requestQueue, before, after client.Object) {
		var requests []reconcile.Request
		for _, o := range []client.Object{before, after} {
			if o != nil {
				requests = append(requests, find(ctx, o)...)
			}
		}
		for _, request := range slices.Compact(requests) {
			rel := &v1alpha2.Release{} // If the read fails, fewer events are delayed.
			_ = r.cache.Get(ctx, request.NamespacedName, rel, client.UnsafeDisableDeepCopy)
			options := priorityqueue.AddOpts{Priority: new(priority(before, after)), After: EventDelay(rel, before, after)}
			if *options.Priority == rollbackPriority && echoOf(before, after) == nil {
				r.overtaken.Store(request.NamespacedName, true)
			}
			q.(priorityqueue.PriorityQueue[reconcile.Request]).AddWithOpts(options, request)
		}
	}
	return handler.Funcs{
		CreateFunc:  func(ctx context.Context, e event.CreateEvent, q requestQueue) { add(ctx, q, nil, e.Object) },
		UpdateFunc:  func(ctx context.Context, e event.UpdateEvent, q requestQueue) { add(ctx, q, e.ObjectOld, e.ObjectNew) },
		DeleteFunc:  func(ctx context.Context, e event.DeleteEvent, q requestQueue) { add(ctx, q, e.Object, nil) },
		GenericFunc: func(ctx context.Context, e event.GenericEvent, q requestQueue) { add(ctx, q, nil, e.Object) },
	}
}

func usualPriority(_, _ client.Object) int { return progressPriority }

// releasePriority is the priority of a changed Release.
func releasePriority(before, after client.Object) int {
	rel, exists := after.(*v1alpha2.Release)
	if !exists {
		return progressPriority
	}
	priority := priorityOf(rel, &rel.Status)
	for key, receipt := range rel.Annotations {
		if before != nil && strings.HasPrefix(key, v1alpha2.ReceiptPrefix) && before.GetAnnotations()[key] != receipt {
			return max(priority, votePriority)
		}
	}
	return priority
}

// podPriority is the priority of a changed Pod.
func podPriority(before, after client.Object) int {
	serves := func(o client.Object) bool {
		pod, exists := o.(*corev1.Pod)
		return exists && pod.DeletionTimestamp == nil && observe.IsReady(pod)
	}
	if serves(before) && !serves(after) {
		return rollbackPriority
	}
	return progressPriority
}

// wakePriority is the priority of a Release with a new result of a check, or whose work in the background has ended.
func (r *Reconciler) wakePriority(_, object client.Object) int {
	release := client.ObjectKeyFromObject(object)
	hasFailed := func(result checks.Result) bool {
		return result.State == v1alpha2.CheckFailed && result.Stage != effect.StagePrecondition
	}
	switch {
	case slices.ContainsFunc(r.Checks.Results(release), hasFailed):
		return rollbackPriority
	case r.turns.has(release):
		return turnPriority
	}
	return progressPriority
}
