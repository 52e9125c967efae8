// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
)

// SliceManager is the manager of all EndpointSlices that Kubernetes creates from the selectors
// of Services.
const SliceManager = "endpointslice-controller.k8s.io"

// ForeignSlices returns a cache with the metadata of all other EndpointSlices. There are few, so
// the operator can watch the whole cluster.
func ForeignSlices(mgr ctrl.Manager) (cache.Cache, error) {
	foreign, err := labels.NewRequirement(discoveryv1.LabelManagedBy, selection.NotEquals, []string{SliceManager})
	if err != nil {
		return nil, fmt.Errorf("selector of foreign EndpointSlices: %w", err)
	}
	c, err := cache.New(mgr.GetConfig(), cache.Options{
		HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(),
		DefaultLabelSelector: labels.NewSelector().Add(*foreign), DefaultTransform: lean(leanForeignSlice),
	})
	if err != nil {
		return nil, fmt.Errorf("cache of foreign EndpointSlices: %w", err)
	}
	if err := mgr.Add(c); err != nil {
		return nil, fmt.Errorf("add the cache of foreign EndpointSlices: %w", err)
	}
	return c, nil
}

// leanForeignSlice keeps the labels that say which Service gets the endpoints, and who wrote them.
//
//guard:i1
func leanForeignSlice(m *metav1.PartialObjectMetadata) {
	labels := pick(m.Labels, discoveryv1.LabelServiceName, discoveryv1.LabelManagedBy)
	identity(m)
	m.Labels = labels
}

// Slice returns an EndpointSlice for reading only its metadata.
func Slice() *metav1.PartialObjectMetadata {
	m := &metav1.PartialObjectMetadata{}
	m.SetGroupVersionKind(discoveryv1.SchemeGroupVersion.WithKind("EndpointSlice"))
	return m
}
