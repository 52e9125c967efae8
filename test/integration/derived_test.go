// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

func TestAHandedOverServiceReachesOnlyTheTeamsPods(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))

	t.Log("the previous frontend keeps its Pods, and follows the Service to the team's Deployment")
	s.deploy(t, "v2", `apps: {shop: {}, api: {}},
		release: {workloads: [{name: shop}], services: [{name: shop}], observationSeconds: 600, `+ownServices+`}`)
	s.AwaitActive(t, s.voteAtGate(t))
	s.awaitReached(t, "api", "api:v2")
	s.awaitCalls(t, "v1>api:v2 v2>api:v2")

	t.Log("after a rollback, it has its own backend again")
	s.rollBack(t)
	s.awaitReached(t, "api", "api:v1")
	s.awaitCalls(t, "v1>api:v1 v2>api:v1")
	for _, event := range s.list(t, "events") {
		if message := fmt.Sprint(event.Object["message"]); strings.Contains(message, "routes it to its revision again") {
			t.Errorf("an event blames a user: %s", message)
		}
	}
}

func TestDerivedServicesLoseTheLabelsOfEarlierVersions(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", pairOf("", ownServices))
	framework.Must(t, s.patch("admin", "releases/shop", `{"metadata":{"labels":{"team":"shop"}}}`))

	const asBefore = `{"metadata":{"labels":{"team":"shop","mine":"yes"},"annotations":{"countersign.dev/inherited":null}}}`
	for _, name := range append(s.revisionServices(t), "shop-preview") {
		framework.Must(t, s.patch("admin", "services/"+name, asBefore))
		framework.Eventually(t, "Service "+name+" loses only the inherited label", func() error {
			if l := s.serviceNamed(t, name).Labels; l["team"] != "" || l["mine"] == "" || l[v1alpha2.RoleLabel] == "" {
				return fmt.Errorf("it has %v", l)
			}
			return nil
		})
	}
}
