// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// adopted reads the adopted Deployment, as long as the operator may still copy it, roll back to
// it or scale it down. It has no label of the Release, so it is not in the cache, and each
// reconcile reads it from the API server.
func (o *Observer) adopted(ctx context.Context, w *world.World) error {
	rel := &w.Release
	name := originName(rel)
	if name == "" {
		return nil
	}
	workload := &w.AdoptedDeployment
	d, problem, err := o.deployment(ctx, types.NamespacedName{Namespace: rel.Namespace, Name: name}, &workload.Workload)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get Deployment %s/%s: %w", rel.Namespace, name, err)
	}
	if rel.Status.Active != nil && string(d.UID) != rel.Status.Adopted.UID {
		*workload = world.AdoptedDeployment{} // somebody deleted the adopted one
		return nil
	}
	workload.UID = string(d.UID)
	workload.Foreign = d.Labels[v1alpha1.ReleaseLabel] != ""
	switch {
	case rel.Status.Active != nil:
	case problem != "":
		workload.Missing = []string{problem}
	default:
		// The first release copies the Deployment to a color, with the ConfigMaps and Secrets
		// that it uses.
		spec, hash := v1alpha1.ReleaseSpec{Template: d.Spec.Template}, strings.TrimPrefix(workload.TemplateHash, "sha256:")
		workload.RevisionHash, workload.Config, workload.Missing, err = o.resolve(ctx, w, spec, hash[:len(w.SpecHash)])
	}
	if a := rel.Status.Active; a != nil && a.CompletionTime != nil {
		workload.UsedBy, err = o.usersOf(ctx, rel, d)
	}
	return err
}

// originName returns the name of the adopted Deployment. It is empty if the operator no longer
// needs it.
func originName(rel *v1alpha1.Release) string {
	adopted := rel.Status.Adopted
	switch {
	case rel.Status.Active == nil && rel.Status.Switch == nil && rel.Spec.AdoptedDeploymentRef == nil:
		return ""
	case rel.Status.Active == nil && rel.Spec.AdoptedDeploymentRef != nil:
		return rel.Spec.AdoptedDeploymentRef.Name
	case adopted == nil || adopted.DrainTime != nil:
		return ""
	}
	return adopted.Name
}

// usersOf returns the Services that select the Pods of the adopted Deployment.
func (o *Observer) usersOf(ctx context.Context, rel *v1alpha1.Release, d *appsv1.Deployment) (names []string, err error) {
	var list corev1.ServiceList
	if err := o.Client.List(ctx, &list, client.InNamespace(rel.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list the Services of namespace %s: %w", rel.Namespace, err)
	}
	for i := range list.Items {
		selector := list.Items[i].Spec.Selector
		if len(selector) > 0 && labels.SelectorFromSet(selector).Matches(labels.Set(d.Spec.Template.Labels)) {
			names = append(names, list.Items[i].Name)
		}
	}
	slices.Sort(names)
	return names, nil
}
