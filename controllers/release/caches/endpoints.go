// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"errors"
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/scope"
)

// SliceManager is the manager of all EndpointSlices that Kubernetes creates from the selectors
// of Services.
const SliceManager = "endpointslice-controller.k8s.io"

// EndpointsManagerLabel is on the Endpoints that Kubernetes creates from a selector, and on its copies of them.
const EndpointsManagerLabel = "endpoints.kubernetes.io/managed-by"

// IsForeign reports whether the endpoints in an EndpointSlice can differ from the selector of its Service. Anyone can
// write the label of SliceManager, so a promotion waits until Kubernetes has labeled or deleted such a slice. A
// finalizer prevents the deletion.
func IsForeign(slice metav1.Object) bool {
	return slice.GetLabels()[discoveryv1.LabelManagedBy] != SliceManager || len(slice.GetFinalizers()) > 0 || IsStale(slice)
}

// IsStale reports whether nodes still use an EndpointSlice that Kubernetes no longer updates: it is terminating, or has lost its
// Service. Kubernetes deletes an orphan only after it has created a successor, which a quota can deny.
func IsStale(slice metav1.Object) bool {
	labels := slice.GetLabels()
	isOrphan := labels[discoveryv1.LabelManagedBy] == SliceManager && labels[v1alpha2.ReleaseLabel] == "" && !hasOnlyItsService(slice)
	return isOrphan || slice.GetDeletionTimestamp() != nil
}

// hasOnlyItsService reports whether the garbage collector deletes a slice together with its Service.
func hasOnlyItsService(slice metav1.Object) bool {
	owners := slice.GetOwnerReferences()
	return len(owners) == 1 && owners[0].Kind == "Service" && owners[0].Name == slice.GetLabels()[discoveryv1.LabelServiceName]
}

// NewForeignSliceCache returns a cache that finds foreign EndpointSlices by their Service. No label identifies
// them, so it watches the metadata of all slices.
func NewForeignSliceCache(ctx context.Context, mgr ctrl.Manager, watched scope.Scope) (cache.Cache, error) {
	c, err := cache.New(mgr.GetConfig(), cache.Options{
		HTTPClient:        mgr.GetHTTPClient(),
		Scheme:            mgr.GetScheme(),
		Mapper:            mgr.GetRESTMapper(),
		DefaultNamespaces: watched.ForCache(),
		DefaultTransform:  newTransform(trimForeignSlice),
	})
	if err == nil {
		err = errors.Join(indexLabel(ctx, c, BlankEndpointSlice(), discoveryv1.LabelServiceName), mgr.Add(c))
	}
	if err != nil {
		return nil, fmt.Errorf("set up the cache of foreign EndpointSlices: %w", err)
	}
	return indexedCache{c}, nil
}

type indexedCache struct{ cache.Cache }

// List implements client.Reader.
func (c indexedCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return c.Cache.List(ctx, list, withIndex(options)...)
}

// trimForeignSlice keeps the Service of a slice, unless only Kubernetes can write the slice.
func trimForeignSlice(m *metav1.PartialObjectMetadata) {
	var labels map[string]string
	if IsForeign(m) || m.Labels[v1alpha2.ReleaseLabel] == "" {
		labels = pickKeys(m.Labels, discoveryv1.LabelServiceName, discoveryv1.LabelManagedBy, EndpointsManagerLabel, v1alpha2.ReleaseLabel)
	}
	var owners []metav1.OwnerReference
	if labels != nil && hasOnlyItsService(m) {
		owners = []metav1.OwnerReference{{Kind: "Service", Name: labels[discoveryv1.LabelServiceName]}}
	}
	finalizers := make([]string, min(1, len(m.Finalizers))) // IsForeign asks only whether there is a finalizer
	trimMetadata(m)
	m.Labels = labels
	m.OwnerReferences = owners
	m.Finalizers = finalizers
}

// BlankEndpointSlice returns an EndpointSlice for reading only its metadata.
func BlankEndpointSlice() *metav1.PartialObjectMetadata {
	m := &metav1.PartialObjectMetadata{}
	m.SetGroupVersionKind(discoveryv1.SchemeGroupVersion.WithKind("EndpointSlice"))
	return m
}
