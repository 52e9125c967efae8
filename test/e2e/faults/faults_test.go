// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"testing"
	"time"

	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

// scenario is a fault on a cluster with one node. Its name is also its namespace, where v1 is stable when run begins.
type scenario struct {
	name, title string
	run         func(*testing.T, *app)
}

// namespaceScenarios affect only their own namespace, so they run in parallel.
var namespaceScenarios = []scenario{
	{"both-colors-fail", "v2 fails twice while v1 fails too", testBothColorsFail},
	{"long-outage", "both versions fail for more than two minutes", testLongSharedOutage},
	{"blip", "v2 fails for two seconds, five times", testBlips},
	{"v1-recovers-first", "the probes of both versions fail, and v1 recovers first", testSharedOutage(40*time.Second, 47*time.Second)},
	{"v2-recovers-first", "the probes of both versions fail, and v2 recovers first", testSharedOutage(47*time.Second, 40*time.Second)},
	{"fix-starts-now", "an approver ends the observation of v2, and on-call rolls back", testFixStartsNow},
	{"port-moves", "v2 listens on another port", testPortMoves},
	{"eviction", "a slowly starting Pod of v2 is evicted", testEviction},
	{"open-connections", "v2 fails", testOpenConnections},
	{"connections-move", "clients keep their connections after a promotion", testConnectionsMove},
	{"proxy-pool", "Traefik keeps its connections to the Service after a promotion", testProxyPool},
	{"rare-scrapes", "v2 fails, and Prometheus scrapes too rarely for the query", testRareScrapes},
	{"shared-cause", "a query fails for v2, and for v1 after the rollback", testSharedCause},
	{"plain-prometheus", "Prometheus scrapes the operator as documented", testPlainPrometheus},
	{"account-pruned", "an upgrade deletes the ServiceAccount of the active revision", testAccountPruned},
	{"drain", "a node is drained while a candidate waits", testDrain},
	{"strict-mtls", "a mesh resets the operator's connections", testStrictMTLS},
	{"new-mutation", "a new policy mutates Deployments, an autoscaler adds a Pod, and v2 fails", testNewMutation},
	{"digest-dropped", "a policy removes the digest from images", testDigestDropped},
	{"other-rules", "other admission policies deny the Pods of the self-test", testOtherRules},
	{"undo-in-freeze", "v2 fails once, and an approver undoes the rollback during a change freeze", testUndoInFreeze},
}

// requiredPackages has the tools that a scenario needs.
var requiredPackages = map[string][]string{
	"proxy-pool":       {"traefik"},
	"rare-scrapes":     {"prometheus"},
	"shared-cause":     {"prometheus"},
	"plain-prometheus": {"prometheus"},
}

// clusterScenarios affect the whole cluster, so they run in this order. v2 already awaits approval when run begins.
var clusterScenarios = []scenario{
	{"network-fault", "the operator cannot reach any Pod", testNetworkFault},
	{"operator-away", "v2 fails while no operator runs, and recovers", testOperatorAway},
	{"webhook-down", "on-call rolls back without the webhook", testWebhookDown},
	{"leader-killed", "the leader is killed while v2 fails", testLeaderKilled},
	{"leader-frozen", "the leader is frozen while v2 fails, and resumes later", testLeaderFrozen},
	{"api-restarted", "the API server restarts while v2 fails", testAPIRestarted},
	{"api-frozen", "the API server is frozen while v2 fails", testAPIFrozen},
	{"etcd-restored", "etcd is restored to the time before a promotion, then v2 fails", testEtcdRestored},
	{"cold-start", "all components and containers are killed and start again", testColdStart},
	{"uninstall", "Countersign is uninstalled and installed again, then v2 fails", testUninstall},
}

// TestFaults runs the scenarios that need one node.
func TestFaults(t *testing.T) {
	framework.RequireRoot(t)
	install := installCurrentVersion
	bystander := framework.ShareWithin(t, func(t framework.T) *testapp.App {
		c := framework.StartCluster(t, framework.ClusterOptions{Name: "faults"})
		install(t, c)
		return startBystander(t, c)
	})

	// The upgrade comes first, so that it chooses the initial version, and all other scenarios run on an upgraded cluster.
	t.Run("version", func(t *testing.T) {
		s := scenario{"upgrade", "Countersign is upgraded during an observation and a vote, then v2 fails", testUpgrade}
		t.Run(s.name, func(t *testing.T) {
			install = installPreviousVersion
			a := s.prepare(t, bystander(t).Cluster)
			a.Propose(t, "v2")
			s.measure(t, a, bystander(t))
		})
	})

	t.Run("namespace", func(t *testing.T) {
		for _, s := range namespaceScenarios {
			t.Run(s.name, func(t *testing.T) {
				framework.RequirePackages(t, requiredPackages[s.name]...)
				t.Parallel()
				a := s.prepare(t, bystander(t).Cluster)
				s.measure(t, a, bystander(t))
			})
		}
	})

	// All candidates are created first, so each must also survive the faults of the scenarios before its own.
	t.Run("cluster", func(t *testing.T) {
		type state struct {
			scenario
			app *app
		}
		var subtests lockstep[*state]
		defer subtests.abort()
		for _, s := range clusterScenarios {
			subtests.add(t, s.name, &state{scenario: s})
		}
		subtests.runConcurrently(func(t *testing.T, s *state) {
			s.app = s.prepare(t, bystander(t).Cluster)
			s.app.Propose(t, "v2")
		})
		subtests.finishInOrder(func(t *testing.T, s *state) {
			resetCrashBackoff(t, s.app.Cluster)
			s.measure(t, s.app, bystander(t))
		})
	})
}

// startBystander starts a healthy Release that stays in its observation period during all scenarios.
func startBystander(t framework.T, c *framework.Cluster) *testapp.App {
	bystander := testapp.New(t, c, "bystander")
	bystander.Bootstrap(t)
	bystander.Propose(t, "v2", framework.WithObservation(3600))
	bystander.StartWitness(t, "v1")
	bystander.PromoteAndReconnect(t)
	return bystander
}

func (s scenario) prepare(t *testing.T, c *framework.Cluster) *app {
	a := newApp(t, c, s.name, s.title)
	a.Bootstrap(t)
	return a
}

func (s scenario) measure(t *testing.T, a *app, bystander *testapp.App) {
	a.bystander = bystander
	a.start = time.Now()
	a.StartWitness(t, "v1")
	s.run(t, a)
	a.StopWitness(t)
}
