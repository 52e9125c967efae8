// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package index

import (
	"context"
	"maps"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
)

// lost passes the events in which a Service of a Release is deleted, or given to its team.
var lost = predicate.Funcs{
	CreateFunc: func(event.CreateEvent) bool { return false },
	UpdateFunc: func(e event.UpdateEvent) bool {
		return e.ObjectOld.GetLabels()[v1alpha1.ReleaseLabel] != "" && e.ObjectNew.GetLabels()[v1alpha1.ReleaseLabel] == ""
	},
	DeleteFunc: func(e event.DeleteEvent) bool { return e.Object.GetLabels()[v1alpha1.ReleaseLabel] != "" },
}

// keepLeft lists the applications of deleted Releases in next. It copies the active revision while the Release is
// terminating, and the finalizer of the Release waits for that. An entry ends with the last Service that selects a
// color, or when a new Release with the same name has an active revision.
//
//guard:i17
func keepLeft(ctx context.Context, c client.Reader, have, next *v1alpha1.ReleaseIndex, releases []v1alpha1.Release) error {
	left, services := map[string]v1alpha1.LeftRevision{}, sets.KeySet(have.Services)
	maps.Copy(left, have.Left)
	for i := range releases {
		switch rel, a := &releases[i], releases[i].Status.Active; {
		case a == nil:
		case rel.DeletionTimestamp == nil:
			delete(left, rel.Name)
		default:
			left[rel.Name] = v1alpha1.LeftRevision{Digest: a.Digest, Color: a.Color, TemplateHash: a.TemplateHash, PortHashes: a.PromotedPorts()}
			for _, ref := range rel.RoutedServices() {
				services.Insert(ref.Name)
			}
		}
	}
	if next.Left = map[string]v1alpha1.LeftRevision{}; len(left) == 0 {
		return nil
	}
	for _, name := range sets.List(services) {
		svc := &corev1.Service{}
		if err := c.Get(ctx, client.ObjectKey{Namespace: have.Namespace, Name: name}, svc); client.IgnoreNotFound(err) != nil && !apierrors.IsRequestEntityTooLargeError(err) {
			return err
		}
		// Only the label says whose Service this is, because each Release can name any Service in its spec.
		release, color := svc.Labels[v1alpha1.ReleaseLabel], v1alpha1.Color(svc.Spec.Selector[v1alpha1.ColorLabel])
		revision, deleted := left[release]
		if !deleted || svc.Labels[v1alpha1.RoleLabel] != v1alpha1.RoleActive || color != v1alpha1.Blue && color != v1alpha1.Green {
			continue
		}
		next.Left[release], next.Services[name] = revision, release
		for promoted := range revision.PortHashes {
			next.Promoted[promoted] = release
		}
	}
	return nil
}
