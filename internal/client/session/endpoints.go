// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/endpoints"
)

// endpointLimits bounds each list that the comparison reads.
var endpointLimits = paging.Limits{PageSize: 50, MaxPages: 200}

// Endpoints compares the endpoints of each Release's Services with its status, as the operator does.
func (s *Session) Endpoints(ctx context.Context, releases []v1alpha2.Release) (all []view.Endpoints, err error) {
	for i := range releases {
		rel := &releases[i]
		result, err := s.compareEndpoints(ctx, rel)
		if len(result.Findings)+len(result.Foreign) > 0 { // The reads are not atomic, so a rollout can cause a false finding.
			if rel, err = s.Release(ctx, rel.Name); err != nil {
				return nil, err
			}
			result, err = s.compareEndpoints(ctx, rel)
		}
		switch {
		case apierrors.IsForbidden(err):
			result.Unread = "You are not allowed to list its Services, Pods or EndpointSlices. That requires ClusterRole view or " +
				"countersign-auditor"
		case errors.Is(err, paging.ErrIncomplete):
			result.Unread = "It has too many Pods or EndpointSlices to compare them all. Delete unused Pods, and try again"
		case err != nil:
			return nil, s.Explain(err, "list", "services, pods and endpointslices")
		}
		all = append(all, result)
	}
	return all, nil
}

// compareEndpoints returns its partial result together with an error.
func (s *Session) compareEndpoints(ctx context.Context, rel *v1alpha2.Release) (view.Endpoints, error) {
	result := view.Endpoints{Release: rel.Name}
	services, err := s.ownServices(ctx, rel.Name)
	if err != nil || len(services) == 0 {
		return result, err
	}
	pods, addresses, err := s.routablePods(ctx, rel.Name)
	if err != nil {
		return result, err
	}
	result.Services = len(services)
	result.Findings = endpoints.Verify(&rel.Status, services, pods)
	for _, svc := range services {
		if !rel.Status.Active.Routes(svc.Name) { // Adopted Pods lack the labels, and serve until their Service is promoted.
			continue
		}
		foreign, err := s.foreignEndpoints(ctx, svc.Name, addresses)
		result.Foreign = append(result.Foreign, foreign...)
		if err != nil {
			return result, err
		}
	}
	return result, nil
}

func (s *Session) ownServices(ctx context.Context, release string) (services []endpoints.Service, err error) {
	owned := client.MatchingLabels{v1alpha2.ReleaseLabel: release, v1alpha2.RoleLabel: v1alpha2.RoleActive}
	inNamespace := client.InNamespace(s.Namespace)
	for svc, err := range paging.List[*corev1.Service](ctx, s.Client, &corev1.ServiceList{}, endpointLimits, inNamespace, owned) {
		if err != nil {
			return nil, err
		}
		epoch := v1alpha2.ParseNumber(svc.Annotations[v1alpha2.EpochAnnotation])
		services = append(services, endpoints.Service{Name: svc.Name, Selector: svc.Spec.Selector, Epoch: epoch})
	}
	return services, nil
}

// routablePods returns the running Pods that have the routing labels of a Release, and their IP addresses.
func (s *Session) routablePods(ctx context.Context, release string) (pods []endpoints.Pod, addresses sets.Set[string], err error) {
	addresses = sets.New[string]()
	owned := client.MatchingLabels{v1alpha2.ReleaseLabel: release}
	inNamespace := client.InNamespace(s.Namespace)
	for pod, err := range paging.List[*corev1.Pod](ctx, s.Client, &corev1.PodList{}, endpointLimits, inNamespace, owned) {
		if err != nil {
			return nil, nil, err
		}
		slot := v1alpha2.SlotOf(v1alpha2.Deployment, pod.Labels)
		hasEnded := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		if hasEnded || slot == (v1alpha2.Slot{}) {
			continue
		}
		pods = append(pods, endpoints.Pod{Name: pod.Name, Slot: slot, ContentHash: v1alpha2.ContentHashOf(pod.Labels)})
		for _, address := range pod.Status.PodIPs {
			addresses.Insert(address.IP)
		}
	}
	return pods, addresses, nil
}

// foreignEndpoints returns the first unknown address of each EndpointSlice that can get traffic. It ignores targetRef, which the author
// of a slice can set to any Pod.
func (s *Session) foreignEndpoints(ctx context.Context, service string, known sets.Set[string]) (found []view.ForeignEndpoint, err error) {
	filters := []client.ListOption{client.InNamespace(s.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}}
	kind := &discoveryv1.EndpointSliceList{}
	for slice, err := range paging.List[*discoveryv1.EndpointSlice](ctx, s.Client, kind, endpointLimits, filters...) {
		if err != nil {
			return found, err
		}
		addresses := sets.New[string]()
		for _, endpoint := range slice.Endpoints {
			if ptr.Deref(endpoint.Conditions.Ready, true) || ptr.Deref(endpoint.Conditions.Serving, true) {
				addresses.Insert(endpoint.Addresses...)
			}
		}
		if unknown := sets.List(addresses.Difference(known)); len(unknown) > 0 {
			found = append(found, view.ForeignEndpoint{Service: service, Slice: slice.Name, Address: unknown[0]})
		}
	}
	return found, nil
}
