// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/server/parallel"
)

// endpointLimits bounds each list that the comparison reads.
var endpointLimits = paging.Limits{PageSize: 50, MaxPages: 200}

// Endpoints reads where the protected Services of each Release lead.
func (s *Session) Endpoints(ctx context.Context, releases []v1alpha2.Release) ([]view.Endpoints, error) {
	return parallel.Map(ReleasesAtOnce, releases, func(listed v1alpha2.Release) (view.Endpoints, error) {
		result, err := s.readEndpoints(ctx, &listed)
		isDeleted := listed.UID == ""
		if len(result.Problems()) > 0 && !isDeleted { // The reads are not atomic, so a rollout can cause a false finding.
			current, getErr := s.Release(ctx, listed.Name)
			if getErr != nil {
				return result, getErr
			}
			result, err = s.readEndpoints(ctx, current)
		}

		switch {
		case apierrors.IsForbidden(err):
			result.Unread = "You are not allowed to read its Services, Pods or EndpointSlices. That requires ClusterRole view or " +
				"countersign-auditor"
		case errors.Is(err, paging.ErrIncomplete):
			result.Unread = "It has too many Pods or EndpointSlices to compare them all. Delete unused Pods, and try again"
		case err != nil:
			return result, s.Explain(err, "list", "services, pods and endpointslices")
		}
		return result, nil
	})
}

// DeletedReleases describes the applications that continue to run without their Release, as far as Endpoints needs them. It returns
// none if the user may not read the ReleaseIndex.
func (s *Session) DeletedReleases(ctx context.Context) (deleted []v1alpha2.Release, _ error) {
	var index v1alpha2.ReleaseIndex
	err := s.Client.Get(ctx, s.Key(v1alpha2.IndexName), &index)
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
		return nil, s.Explain(err, "get", "releaseindexes")
	}
	for _, name := range slices.Sorted(maps.Keys(index.Left)) {
		if memory := index.Left[name].Memory; memory != nil {
			active := memory.Active
			active.PortHashes = index.Left[name].PortHashes
			deleted = append(deleted, v1alpha2.Release{
				Namespace: s.Namespace, Name: name,
				Status: v1alpha2.ReleaseStatus{Active: &active, Epoch: active.Epoch, PodContent: memory.PodContent},
			})
		}
	}
	return deleted, nil
}

// readEndpoints returns its partial result together with an error.
func (s *Session) readEndpoints(ctx context.Context, rel *v1alpha2.Release) (view.Endpoints, error) {
	w := s.newWorld(rel)
	result := view.Endpoints{
		Release:   rel,
		Revisions: w.Revisions,
		Services:  map[string]*corev1.Service{},
		Slices:    map[string][]discoveryv1.EndpointSlice{},
	}
	if rel.Status.Active == nil { // Adopted Pods serve until the first promotion.
		return result, nil
	}
	for _, digest := range rel.Status.Digests() {
		if _, err := s.readRevision(ctx, w, digest); err != nil {
			return result, err
		}
	}
	var err error
	if result.Pods, err = s.routablePods(ctx, rel.Name); err != nil {
		return result, err
	}

	var adding sync.Mutex
	err = parallel.Each(ObjectsAtOnce, result.ProtectedNames(), func(name string) error {
		svc, found, err := s.serviceWithSlices(ctx, name)
		adding.Lock()
		defer adding.Unlock()
		if err == nil {
			result.Services[name] = svc
			result.Slices[name] = found
		}
		return err
	})
	return result, err
}

// routablePods returns the running Pods that have the routing labels of a Release.
func (s *Session) routablePods(ctx context.Context, release string) (pods []corev1.Pod, _ error) {
	owned := client.MatchingLabels{v1alpha2.ReleaseLabel: release}
	inNamespace := client.InNamespace(s.Namespace)
	for pod, err := range paging.List[*corev1.Pod](ctx, s.Client, &corev1.PodList{}, endpointLimits, inNamespace, owned) {
		if err != nil {
			return nil, err
		}
		hasEnded := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		if !hasEnded && v1alpha2.RoutedSlotOf(pod.Labels) != (v1alpha2.Slot{}) {
			pods = append(pods, *pod)
		}
	}
	return pods, nil
}

// serviceWithSlices returns nil for a Service that does not exist.
func (s *Session) serviceWithSlices(ctx context.Context, service string) (_ *corev1.Service, found []discoveryv1.EndpointSlice, _ error) {
	svc := &corev1.Service{}
	if err := s.Client.Get(ctx, s.Key(service), svc); err != nil {
		return nil, nil, client.IgnoreNotFound(err)
	}
	filters := []client.ListOption{client.InNamespace(s.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}}
	kind := &discoveryv1.EndpointSliceList{}
	for slice, err := range paging.List[*discoveryv1.EndpointSlice](ctx, s.Client, kind, endpointLimits, filters...) {
		if err != nil {
			return nil, nil, err
		}
		found = append(found, *slice)
	}
	return svc, found, nil
}
