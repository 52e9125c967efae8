// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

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
	"github.com/countersign/countersign/test/integration/harness"
)

// expectEndpointsThroughout fails the test if Kubernetes ever publishes a Service without a ready endpoint.
func expectEndpointsThroughout(t *testing.T, s harness.ApiShop, service string) {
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
func shipWithAPI(t *testing.T, s harness.ApiShop, listsAPI func(*unstructured.Unstructured)) (digest string) {
	t.Helper()
	s.ApplyAPI(t, "dev", "v1")
	digest = s.Ship(t, "v1", listsAPI, harness.ListsServices(harness.ShopName, "api"))
	s.AwaitEndpoints(t, "api", "api:v1")
	return digest
}

func strategiesOfAPI() map[v1alpha2.Strategy]func(*unstructured.Unstructured) {
	return map[v1alpha2.Strategy]func(*unstructured.Unstructured){
		v1alpha2.BlueGreen: harness.ListsBlueGreen("api"),
		v1alpha2.InPlace:   harness.ListsInPlace("api"),
	}
}

func TestAServiceReturnsToTheTeamsPodsWithoutAGap(t *testing.T) {
	t.Parallel()
	for strategy, listsAPI := range strategiesOfAPI() {
		t.Run(string(strategy), func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenAPIShop(t)
			shipWithAPI(t, s, listsAPI)
			expectEndpointsThroughout(t, s, "api")

			// The team's Pods become ready only after the observation, and after the previous revision is due to retire.
			s.ApplyAPI(t, "dev", "v2", harness.StartsNever)
			s.Ship(t, "v2", harness.Set("spec.scaleDownDelaySeconds", int64(0)))
			s.AwaitEndpoints(t, "api", "api:v1")

			framework.Must(t, s.Patch("dev", "deployments/api", `{"spec":{"template":{"metadata":{"annotations":null}}}}`))
			s.AwaitEndpoints(t, "api", "api:v2")
			if owner := s.ServiceNamed(t, "api").Labels[v1alpha2.ReleaseLabel]; owner != "" {
				t.Errorf("Service api still belongs to Release %s", owner)
			}
		})
	}
}

func TestNoReleaseWaitsForTheTeamsPods(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	shipWithAPI(t, s, harness.ListsBlueGreen("api"))
	s.ApplyAPI(t, "dev", "v2", harness.StartsNever)
	s.Ship(t, "v2")
	s.Ship(t, "v3")
	s.AwaitEndpoints(t, harness.ShopName, "shop:v3")
}

func TestARollbackTakesAServiceFromTheTeamsPodsWithoutAGap(t *testing.T) {
	t.Parallel()
	for strategy, listsAPI := range strategiesOfAPI() {
		t.Run(string(strategy), func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenAPIShop(t)
			restored := shipWithAPI(t, s, listsAPI)
			expectEndpointsThroughout(t, s, "api")
			s.ApplyAPI(t, "dev", "v2")
			s.Ship(t, "v2", harness.Set("spec.scaleDownDelaySeconds", int64(600)))
			s.AwaitEndpoints(t, "api", "api:v2") // The standby must not serve beside the team's Pods.

			s.RequestRollback(t, "dev")
			s.AwaitActive(t, restored)
			s.Await(t, "the restored revision routes Service api", func(r *v1alpha2.Release) bool { return r.Status.Active.Routes("api") })
			s.AwaitEndpoints(t, "api", "api:v1")
		})
	}
}

func TestPeopleLearnThatTheTeamsPodsCannotStart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	shipWithAPI(t, s, harness.ListsBlueGreen("api"))

	heard := &harness.HeardWarnings{}
	s.CaptureWarnings(t, "dev", heard)
	s.Apply(t, "dev", releaseWithOnlyShop(t, s))
	wants(t, heard, "Deployment api stops with the promotion", harness.DoesNotServe)

	s.AwaitCandidate(t)
	s.AwaitWarning(t, "Service api gets no Pods after the promotion", "a policy denies its Pods")
	harness.NewPlugin(t, s.Shop).Says(t, "bob", true, harness.Words("diff shop"), "Causes an outage of Service api")
}

func releaseWithOnlyShop(t *testing.T, s harness.ApiShop) *unstructured.Unstructured {
	release := s.ManifestInGit(t, "v1")
	harness.All(harness.Drop("spec.template"), harness.Drop("spec.replicas"), harness.ListsBlueGreen(harness.ShopName))(release)
	return release
}
