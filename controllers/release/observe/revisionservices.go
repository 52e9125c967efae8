// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// readRevisionService adds a revision Service to the World, with the objects that could give it other endpoints.
func (o *Observer) readRevisionService(ctx context.Context, w *world.World, name string) error {
	rel := &w.Release
	object, err := getService(ctx, o.Client, rel.Namespace, name)
	if object == nil {
		return err
	}
	suspects, err := o.listSuspectSlices(ctx, rel.Namespace, name)
	if err != nil {
		return err
	}

	isOtherOwner := func(owner metav1.OwnerReference) bool {
		return owner.UID != rel.UID && (owner.APIVersion != "v1" || owner.Kind != "Namespace" || owner.Name != rel.Namespace)
	}
	svc := world.StoredRevisionService{
		Name:           name,
		UID:            string(object.UID),
		Label:          object.Labels[v1alpha2.RevisionLabel],
		Selector:       object.Spec.Selector,
		Ports:          object.Spec.Ports,
		Settings:       servicespec.TrafficSettingsOf(object),
		HasOtherOwners: slices.ContainsFunc(object.OwnerReferences, isOtherOwner),
		Terminating:    object.DeletionTimestamp != nil,
		StaleSlices:    findStaleSlices(suspects),
	}
	svc.HasInheritedLabels = caches.HasInheritedLabels(object)
	if object.Spec.ClusterIP != corev1.ClusterIPNone {
		svc.Addresses = object.Spec.ClusterIPs
	}
	svc.ForeignEndpoints, svc.HasUnlabeledSlices = findForeignEndpoints(suspects, name, false)
	w.RevisionServices = append(w.RevisionServices, svc)
	return nil
}
