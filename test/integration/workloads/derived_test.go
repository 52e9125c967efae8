// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestAHandedOverServiceReachesOnlyTheTeamsPods(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))

	t.Log("the previous frontend keeps its Pods, and follows the Service to the team's Deployment")
	s.DeployChart(t, "v2", `apps: {shop: {}, api: {}},
		release: {workloads: [{name: shop}], services: [{name: shop}], observationSeconds: 600, `+harness.OwnServices+`}`)
	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitReached(t, "api", "api:v2")
	s.AwaitCalls(t, "v1>api:v2 v2>api:v2")

	t.Log("after a rollback, it has its own backend again")
	s.RollBack(t)
	s.AwaitReached(t, "api", "api:v1")
	s.AwaitCalls(t, "v1>api:v1 v2>api:v1")
	for _, event := range s.List(t, "events") {
		if message := fmt.Sprint(event.Object["message"]); strings.Contains(message, "routes it to its revision again") {
			t.Errorf("an event blames a user: %s", message)
		}
	}
}

func TestDerivedServicesLoseTheLabelsOfEarlierVersions(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.PairOf("", harness.OwnServices))
	framework.Must(t, s.Patch("admin", "releases/shop", `{"metadata":{"labels":{"team":"shop"}}}`))

	const asBefore = `{"metadata":{"labels":{"team":"shop","mine":"yes"},"annotations":{"countersign.dev/inherited":null}}}`
	for _, name := range append(s.RevisionServices(t), "shop-preview") {
		framework.Must(t, s.Patch("admin", "services/"+name, asBefore))
		framework.Eventually(t, "Service "+name+" loses only the inherited label", func() error {
			if l := s.ServiceNamed(t, name).Labels; l["team"] != "" || l["mine"] == "" || l[v1alpha2.RoleLabel] == "" {
				return fmt.Errorf("it has %v", l)
			}
			return nil
		})
	}
}
