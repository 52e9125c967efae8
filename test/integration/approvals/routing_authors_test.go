// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// payService is a chart value that adds a second Service for the app shop.
const payService = `objects: [{apiVersion: v1, kind: Service, metadata: {name: pay},
	spec: {selector: {app: shop}, ports: [{port: 80, targetPort: 8080}]}}]`

func setSelector(t *testing.T, s harness.WholeChart, user, service, selector string) {
	t.Helper()
	patch := `[{"op":"replace","path":"/spec/selector","value":` + selector + `}]`
	s.Kubectl(t, user, "-n", s.Namespace, "patch", "service", service, "--type=json", "-p", patch)
}

func awaitAuthorsWithMallory(t *testing.T, s harness.WholeChart, others ...string) (digest string) {
	t.Helper()
	digest = s.AwaitAuthors(t, append(others, "mallory")...)
	framework.ExpectDenied(t, "mallory's approval", s.TryApprove(t, "mallory", digest), "You changed this release")
	return digest
}

func TestTheWriterOfASelectorIsAnAuthor(t *testing.T) {
	t.Parallel()
	const (
		// Service pay keeps the blue/green workload behind a Service.
		allServices = payService + `, release: {services: [{name: shop}, {name: api}, {name: pay}],
			workloads: [{name: shop}, {name: api, strategy: InPlace}]}`
		sharedLabel = `apps: {shop: {podLabels: {tier: one}}, api: {podLabels: {tier: one}}}, ` + allServices
		movedLabel  = `apps: {shop: {podLabels: {tier: two}}, api: {podLabels: {tier: one}}}, ` + allServices
		retargeted  = `apps: {shop: {}, api: {selects: shop}}, release: {` + harness.ListsAPI + `}`
	)
	for name, tc := range map[string]struct{ active, candidate, service, selector string }{
		"it selects another workload only in the candidate": {sharedLabel, movedLabel, "shop", `{"tier":"one"}`},
		"the candidate adds the Service":                    {harness.WebOnly, harness.WithAPI, "api", `{"app":"shop"}`},
		"it resets the candidate's routing":                 {harness.WithAPI, retargeted, "api", `{"app":"api"}`},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenWholeChart(t)
			s.Ship(t, "v1", tc.active)
			letDevelopersApprove(t, s.Shop, 1)
			s.DeployChart(t, "v2", tc.candidate)
			before := s.AwaitAuthors(t, "dev")
			setSelector(t, s, "mallory", tc.service, tc.selector)
			if awaitAuthorsWithMallory(t, s, "dev") == before {
				t.Error("the selector did not change the digest")
			}
		})
	}
}

func TestARollbackThatUnlistsAServiceMakesAnAuthor(t *testing.T) {
	harness.SharedPool.Join(t)
	const listsPay = `apps: {shop: {}}, ` + payService + `, release: {services: [{name: shop}, {name: pay}]}`
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	s.Ship(t, "v1", listsPay)
	letDevelopersApprove(t, s.Shop, 1)
	patchRelease := func(user, spec string) {
		s.Kubectl(t, user, "-n", s.Namespace, "patch", "releases.countersign.dev", "shop", "--type=merge", "-p", `{"spec":`+spec+`}`)
	}
	previous := s.Release(t).Status.Active.Replaced
	patchRelease("mallory", `{"services":[{"name":"shop"}]}`)
	s.AwaitActive(t, previous)
	s.Await(t, "no candidate is left", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

	patchRelease("dana", `{"observationSeconds":2}`)
	digest := awaitAuthorsWithMallory(t, s, "dana")
	s.Approve(t, "dev", digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	patchRelease("dana", `{"observationSeconds":3}`)
	s.AwaitAuthors(t, "dana")
}
