// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// These are the priorities in the queue, from the lowest.
const (
	progressPriority = iota
	votePriority
	// uncheckedPriority is for a switch whose checks have not started.
	uncheckedPriority
	// rollbackPriority is for a rollback, and for each failure that can cause one.
	rollbackPriority
)

// priorityOf returns the priority of the next step of a Release.
func priorityOf(rel *v1alpha2.Release, st *v1alpha2.ReleaseStatus) int {
	sw := st.Switch
	active := st.Active
	// The annotation of a finished rollback stays, but it then names a revision that is no longer active.
	request, _ := v1alpha2.ParseRollback(rel.Annotations[v1alpha2.RollbackAnnotation])
	from := strings.TrimPrefix(request, v1alpha2.IrreversiblePrefix)
	rollbackIsRequested := active != nil && from != "" && from == active.Digest
	trafficMovesBack := sw.InFlight() && (sw.Reason == v1alpha2.SwitchRollback || sw.Reason == v1alpha2.SwitchRepair)
	activeIsFailing := active != nil && (active.UnreadyTime != nil || active.FailureTime != nil)
	switch {
	case rollbackIsRequested || trafficMovesBack || activeIsFailing:
		return rollbackPriority
	case sw.IsPatchingServices() && len(sw.To.PostPromotion) > 0:
		return uncheckedPriority
	case sw.IsPatchingServices() && rel.Status.Epoch != st.Epoch: // its commit has failed
		return votePriority
	}
	return progressPriority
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

// withPriority returns a handler that adds the Releases of an object with a priority. before is nil for a new object
// and for a generic event, and after is nil for a deleted object.
func withPriority(find handler.MapFunc, priority func(before, after client.Object) int) handler.EventHandler {
	add := func(ctx context.Context, q requestQueue, before, after client.Object) {
		var requests []reconcile.Request
		for _, o := range []client.Object{before, after} {
			if o != nil {
				requests = append(requests, find(ctx, o)...)
			}
		}
		options := priorityqueue.AddOpts{Priority: new(priority(before, after))}
		if onlyReportsProgress(before, after) {
			options.After = progressDelay
		}
		q.(priorityqueue.PriorityQueue[reconcile.Request]).AddWithOpts(options, slices.Compact(requests)...)
	}
	return handler.Funcs{
		CreateFunc:  func(ctx context.Context, e event.CreateEvent, q requestQueue) { add(ctx, q, nil, e.Object) },
		UpdateFunc:  func(ctx context.Context, e event.UpdateEvent, q requestQueue) { add(ctx, q, e.ObjectOld, e.ObjectNew) },
		DeleteFunc:  func(ctx context.Context, e event.DeleteEvent, q requestQueue) { add(ctx, q, e.Object, nil) },
		GenericFunc: func(ctx context.Context, e event.GenericEvent, q requestQueue) { add(ctx, q, nil, e.Object) },
	}
}

// progressDelay is how long an event waits for the next one, if it only says that Kubernetes is still at work.
const progressDelay = 2 * time.Second

// onlyReportsProgress reports whether an event is about a Pod that is still starting, or a Deployment that is still busy. Such events come
// in bursts, and each failure or success has an event of its own.
func onlyReportsProgress(before, after client.Object) bool {
	switch now := after.(type) {
	case *corev1.Pod:
		hasFailed := len(caches.Faults(now)) > 0
		isAlive := now.Status.Phase == corev1.PodPending || now.Status.Phase == corev1.PodRunning
		isStarting := isAlive && !hasFailed && !observe.IsReady(now) && podPriority(before, after) == progressPriority
		return isStarting && now.Labels[v1alpha2.JobLabel] == ""
	case *appsv1.Deployment:
		was, existed := before.(*appsv1.Deployment)
		if !existed || was.Generation != now.Generation || !maps.Equal(was.Annotations, now.Annotations) {
			return false
		}
		wanted := ptr.Deref(now.Spec.Replicas, 0)
		isBusy := now.Status.Replicas != wanted || now.Status.UpdatedReplicas != wanted || now.Status.AvailableReplicas != wanted
		return isBusy && now.Status.ReadyReplicas == was.Status.ReadyReplicas && len(now.Status.Conditions) == 0
	}
	return false
}

func deploymentPriority(_, _ client.Object) int { return progressPriority }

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

// checkPriority returns the priority of a Release with a new result of a check.
func checkPriority(runner checks.Runner) func(_, release client.Object) int {
	return func(_, release client.Object) int {
		results := runner.Results(client.ObjectKeyFromObject(release))
		hasFailed := func(r checks.Result) bool {
			return r.State == v1alpha2.CheckFailed && r.Stage != effect.StagePrecondition
		}
		if slices.ContainsFunc(results, hasFailed) {
			return rollbackPriority
		}
		return progressPriority
	}
}
