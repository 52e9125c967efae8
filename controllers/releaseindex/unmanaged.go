// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package releaseindex

import (
	"context"
	"iter"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/server/scope"
	"github.com/countersign/countersign/internal/workload/unmanaged"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// countPeriod is the time between two counts of a namespace. A watch would keep the Pods of all tenants in memory.
const countPeriod = 5 * time.Minute

// maxCounted is the number of workloads at which a count ends, so that one namespace cannot delay the others for long.
const maxCounted = 100

var unmanagedWorkloadsGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "countersign_unmanaged_workloads",
	Help: "Workloads with Pods that belong to no Release and have no exception, up to 100. The operator counts them every 5 minutes. To " +
		"list them, run kubectl countersign doctor in the namespace. Only the leader reports this metric.",
}, []string{"namespace"})

// Collectors returns the metrics of governed namespaces.
func Collectors() []prometheus.Collector { return []prometheus.Collector{unmanagedWorkloadsGauge} }

// UnmanagedWorkloadsReconciler counts the other workloads of each namespace, for a metric. It has a queue of its own, so
// that no count delays an index.
type UnmanagedWorkloadsReconciler struct {
	// Client reads from caches.
	Client client.Reader
	// Live reads the Pods from the API server.
	Live client.Reader
	// Scope has the watched namespaces. Defaults to all.
	Scope scope.Scope
}

// SetupWithManager adds the controller to a manager.
func (r *UnmanagedWorkloadsReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		Named("unmanagedworkloads").
		Watches(&corev1.Namespace{}, handler.EnqueueRequestsFromMapFunc(enqueueNamespace)).
		Watches(&v1alpha2.ApprovalPolicy{}, handler.EnqueueRequestsFromMapFunc(enqueueCoveredNamespaces(r.Client))).
		Complete(r)
}

// Reconcile counts the other workloads of one namespace.
func (r *UnmanagedWorkloadsReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var policies v1alpha2.ApprovalPolicyList
	if err := r.Client.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return reconcile.Result{}, err
	}
	rules := unmanaged.RulesOf(policies.Items, req.Namespace)
	err := r.Client.Get(ctx, client.ObjectKey{Name: req.Namespace}, &corev1.Namespace{})
	if err != nil || !rules.Apply || !r.Scope.Has(req.Namespace) {
		unmanagedWorkloadsGauge.DeleteLabelValues(req.Namespace)
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}

	var releases v1alpha2.ReleaseList
	if err := r.Client.List(ctx, &releases, client.InNamespace(req.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return reconcile.Result{}, err
	}
	var releaseNames []string
	for i := range releases.Items {
		releaseNames = append(releaseNames, releases.Items[i].Name)
	}

	var found []string
	for pod, err := range podsOutside(ctx, r.Live, req.Namespace, releaseNames) {
		if err != nil {
			return reconcile.Result{}, err
		}
		found = rules.List(releaseNames, []corev1.Pod{*pod}, found...)
		if len(found) == maxCounted {
			break
		}
	}
	unmanagedWorkloadsGauge.WithLabelValues(req.Namespace).Set(float64(len(found)))
	return reconcile.Result{RequeueAfter: countPeriod}, nil
}

// podsOutside yields all Pods of a namespace that belong to none of these Releases.
func podsOutside(ctx context.Context, live client.Reader, namespace string, releases []string) iter.Seq2[*corev1.Pod, error] {
	filter := &client.ListOptions{Namespace: namespace, LabelSelector: unmanaged.Selector(releases)}
	return paging.List[*corev1.Pod](ctx, live, &corev1.PodList{}, smallPages, filter)
}
