// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/act"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/internal/rollout"
)

// trialReconciler answers kubectl countersign try. The operator sends the request, and not the plugin. So the trial uses the real
// network and proxy, the login stays in the cluster, and only people who may change a CheckTemplate can try it.
type trialReconciler struct {
	releases *Reconciler
	// namespace is the operator's own.
	namespace string
}

// trialWorkers keeps a server that does not answer from delaying each other trial.
const trialWorkers = 4

func (t trialReconciler) setupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		Named("trial").
		For(&v1alpha2.CheckTemplate{}, builder.WithPredicates(predicate.AnnotationChangedPredicate{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: trialWorkers}).
		Complete(t)
}

// Reconcile makes status.trial of a CheckTemplate follow v1alpha2.TryAnnotation.
func (t trialReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	template := &v1alpha2.CheckTemplate{}
	if err := t.releases.Client.Get(ctx, req.NamespacedName, template); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	id := template.Annotations[v1alpha2.TryAnnotation]
	stored := template.Status.Trial
	isDone := stored != nil && stored.ID == id
	if isDone || (stored == nil && id == "") {
		return reconcile.Result{}, nil
	}

	var status v1alpha2.CheckTemplateStatus
	if id != "" {
		trial, err := t.runTrial(ctx, template, id)
		if err != nil {
			return reconcile.Result{}, err
		}
		trial.ID = id
		status.Trial = &trial
	}
	err := t.releases.Client.Status().Patch(ctx, template, act.Patch{}.Set(status, "status"))
	return reconcile.Result{}, client.IgnoreNotFound(err)
}

func (t trialReconciler) runTrial(ctx context.Context, template *v1alpha2.CheckTemplate, id string) (v1alpha2.Trial, error) {
	namespace, rest, _ := strings.Cut(id, "/")
	name, _, _ := strings.Cut(rest, "/")
	if !t.releases.Scope.Has(namespace) {
		return v1alpha2.Trial{State: v1alpha2.CheckInconclusive, Message: t.releases.Scope.Explain(namespace)}, nil
	}
	rel := &v1alpha2.Release{}
	err := t.releases.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, rel)
	if apierrors.IsNotFound(err) {
		return v1alpha2.Trial{State: v1alpha2.CheckInconclusive, Message: "the Release does not exist"}, nil
	}
	if err != nil {
		return v1alpha2.Trial{}, err
	}

	observer := t.releases.newObserver()
	w, err := observer.Read(ctx, rel, nil, t.releases.Now())
	if err != nil {
		return v1alpha2.Trial{}, err
	}
	run, problem := rollout.PlanTrial(&w, template)
	if problem != "" {
		return v1alpha2.Trial{State: v1alpha2.CheckInconclusive, Message: problem}, nil
	}
	return checks.Try(ctx, t.releases.Live, t.namespace, run), nil
}
