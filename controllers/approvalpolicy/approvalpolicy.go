// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package approvalpolicy maintains the conditions of each ApprovalPolicy.
//
// The webhook denies an invalid policy. But a change freeze must always be possible, so the API server
// accepts policies while the webhook is down. The Valid condition reports a mistake in such a policy. No
// decision reads it.
package approvalpolicy

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/server/scope"
	"github.com/countersign/countersign/internal/text/wording"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Reconciler writes the status of ApprovalPolicies.
type Reconciler struct {
	// Client reads from the cache, and writes to the API server.
	Client client.Client
	// Scope has the watched namespaces. Defaults to all.
	Scope scope.Scope
}

// SetupWithManager adds the controller to a manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager) error {
	b := ctrl.NewControllerManagedBy(mgr).For(&v1alpha2.ApprovalPolicy{})
	if r.Scope.IsRestricted() {
		b.Watches(&corev1.Namespace{}, handler.EnqueueRequestsFromMapFunc(r.policiesOfNamespace))
	}
	return b.Complete(reconcile.AsReconciler(r.Client, r))
}

func (r *Reconciler) policiesOfNamespace(ctx context.Context, namespace client.Object) (requests []reconcile.Request) {
	var policies v1alpha2.ApprovalPolicyList
	if err := r.Client.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot list the ApprovalPolicies of a namespace")
	}
	for i := range policies.Items {
		if policy := &policies.Items[i]; approval.Covers(policy, namespace.GetName()) {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(policy)})
		}
	}
	return requests
}

// Reconcile writes the status only if the condition changes.
func (r *Reconciler) Reconcile(ctx context.Context, p *v1alpha2.ApprovalPolicy) (reconcile.Result, error) {
	before := p.DeepCopy()
	meta.SetStatusCondition(&p.Status.Conditions, validCondition(p))
	if err := r.reportUnwatchedNamespaces(ctx, p); err != nil {
		return reconcile.Result{}, err
	}
	if equality.Semantic.DeepEqual(before.Status, p.Status) {
		return reconcile.Result{}, nil
	}
	return reconcile.Result{}, client.IgnoreNotFound(r.Client.Status().Patch(ctx, p, client.MergeFrom(before)))
}

// namespacesInMessage limits the names in a condition.
const namespacesInMessage = 20

// reportUnwatchedNamespaces names the existing namespaces that a policy selects, but in which nothing enforces it.
func (r *Reconciler) reportUnwatchedNamespaces(ctx context.Context, p *v1alpha2.ApprovalPolicy) error {
	var namespaces corev1.NamespaceList
	if r.Scope.IsRestricted() {
		if err := r.Client.List(ctx, &namespaces, client.UnsafeDisableDeepCopy); err != nil {
			return err
		}
	}
	var unwatched []string
	for i := range namespaces.Items {
		if name := namespaces.Items[i].Name; approval.Covers(p, name) && !r.Scope.Has(name) {
			unwatched = append(unwatched, name)
		}
	}
	if len(unwatched) == 0 {
		meta.RemoveStatusCondition(&p.Status.Conditions, v1alpha2.ConditionEnforced)
		return nil
	}
	slices.Sort(unwatched)
	meta.SetStatusCondition(&p.Status.Conditions, metav1.Condition{
		Type:               v1alpha2.ConditionEnforced,
		Status:             metav1.ConditionFalse,
		Reason:             v1alpha2.ReasonNamespaceNotWatched,
		ObservedGeneration: p.Generation,
		Message: "The policy selects namespaces that Countersign does not watch: " + wording.Few(unwatched, namespacesInMessage) +
			". Add them to the Helm value watchNamespaces, or remove them from the policy",
	})
	return nil
}

// validCondition returns the condition Valid. It looks for the errors that the webhook denies, and then for those
// that the webhook warns about.
func validCondition(p *v1alpha2.ApprovalPolicy) metav1.Condition {
	policy := approval.FromSpec(p.Name, p.Spec)
	problems := approval.Problems(policy, time.Now())
	if len(problems) == 0 {
		problems = approval.Unsatisfiable([]approval.Policy{policy}, approval.Subject{})
	}
	condition := metav1.Condition{
		Type:               v1alpha2.ConditionValid,
		Status:             metav1.ConditionTrue,
		Reason:             v1alpha2.ConditionValid,
		ObservedGeneration: p.Generation,
	}
	if len(problems) > 0 {
		condition.Status = metav1.ConditionFalse
		condition.Reason = v1alpha2.ReasonUnsatisfiable
		condition.Message = "This policy blocks all promotions: " + strings.Join(problems, "; ")
	}
	return condition
}
