// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"slices"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// expectEndpointsThroughout fails the test if Kubernetes ever publishes a Service without a ready endpoint.
func (s apiShop) expectEndpointsThroughout(t *testing.T, service string) {
	t.Helper()
	ctx, cancel := context.WithCancel(framework.Context())
	ofService := client.MatchingLabels{discoveryv1.LabelServiceName: service}
	events, err := s.Client(t, framework.Admin).Watch(ctx, &discoveryv1.EndpointSliceList{}, client.InNamespace(s.Namespace), ofService)
	framework.Must(t, err)

	done := make(chan struct{})
	go func() {
		defer close(done)
		isReady := func(endpoint discoveryv1.Endpoint) bool { return ptr.Deref(endpoint.Conditions.Ready, true) }
		for event := range events.ResultChan() {
			if slice, isSlice := event.Object.(*discoveryv1.EndpointSlice); isSlice && !slices.ContainsFunc(slice.Endpoints, isReady) {
				t.Errorf("Service %s has no ready endpoint in version %s of its slice", service, slice.ResourceVersion)
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
}

// shipWithAPI promotes v1 with the workload api and its Service.
func (s apiShop) shipWithAPI(t *testing.T, listsAPI func(*unstructured.Unstructured)) (digest string) {
	t.Helper()
	s.applyAPI(t, "dev", "v1")
	digest = s.ship(t, "v1", listsAPI, listsServices(shopName, "api"))
	s.awaitEndpoints(t, "api", "api:v1")
	return digest
}

func strategiesOfAPI() map[v1alpha2.Strategy]func(*unstructured.Unstructured) {
	return map[v1alpha2.Strategy]func(*unstructured.Unstructured){
		v1alpha2.BlueGreen: listsBlueGreen("api"),
		v1alpha2.InPlace:   listsInPlace("api"),
	}
}

func TestAServiceReturnsToTheTeamsPodsWithoutAGap(t *testing.T) {
	for strategy, listsAPI := range strategiesOfAPI() {
		t.Run(string(strategy), func(t *testing.T) {
			sharedPool.join(t)
			s := openAPIShop(t)
			s.shipWithAPI(t, listsAPI)
			s.expectEndpointsThroughout(t, "api")

			// The team's Pods become ready only after the observation, and after the previous revision is due to retire.
			s.applyAPI(t, "dev", "v2", startsNever)
			s.ship(t, "v2", set("spec.scaleDownDelaySeconds", int64(0)))
			s.awaitEndpoints(t, "api", "api:v1")

			framework.Must(t, s.patch("dev", "deployments/api", `{"spec":{"template":{"metadata":{"annotations":null}}}}`))
			s.awaitEndpoints(t, "api", "api:v2")
			if owner := s.serviceNamed(t, "api").Labels[v1alpha2.ReleaseLabel]; owner != "" {
				t.Errorf("Service api still belongs to Release %s", owner)
			}
		})
	}
}

func TestNoReleaseWaitsForTheTeamsPods(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.shipWithAPI(t, listsBlueGreen("api"))
	s.applyAPI(t, "dev", "v2", startsNever)
	s.ship(t, "v2")
	s.ship(t, "v3")
	s.awaitEndpoints(t, shopName, "shop:v3")
}

func TestARollbackTakesAServiceFromTheTeamsPodsWithoutAGap(t *testing.T) {
	for strategy, listsAPI := range strategiesOfAPI() {
		t.Run(string(strategy), func(t *testing.T) {
			sharedPool.join(t)
			s := openAPIShop(t)
			restored := s.shipWithAPI(t, listsAPI)
			s.expectEndpointsThroughout(t, "api")
			s.applyAPI(t, "dev", "v2")
			s.ship(t, "v2", set("spec.scaleDownDelaySeconds", int64(600)))
			s.awaitEndpoints(t, "api", "api:v2") // The standby must not serve beside the team's Pods.

			s.RequestRollback(t, "dev")
			s.AwaitActive(t, restored)
			s.Await(t, "the restored revision routes Service api", func(r *v1alpha2.Release) bool { return r.Status.Active.Routes("api") })
			s.awaitEndpoints(t, "api", "api:v1")
		})
	}
}

func TestPeopleLearnThatTheTeamsPodsCannotStart(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.regulate(t, "")
	s.shipWithAPI(t, listsBlueGreen("api"))

	heard := &heardWarnings{}
	s.captureWarnings(t, "dev", heard)
	s.Apply(t, "dev", s.releaseWithOnlyShop(t))
	heard.wants(t, "Deployment api stops with the promotion", doesNotServe)

	s.AwaitCandidate(t)
	s.awaitWarning(t, "Service api gets no Pods after the promotion", "a policy denies its Pods")
	newPlugin(t, s.shop).says(t, "bob", true, words("diff shop"), "Causes an outage of Service api")
}

func (s apiShop) releaseWithOnlyShop(t *testing.T) *unstructured.Unstructured {
	release := s.manifest(t, "v1")
	all(drop("spec.template"), drop("spec.replicas"), listsBlueGreen(shopName))(release)
	return release
}
