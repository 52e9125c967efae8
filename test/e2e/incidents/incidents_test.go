// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package incidents

import (
	"testing"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
)

const (
	routeCheck        = "{name: route, workload: shop, http: {port: http, path: /download, statuses: ['200-299']}}"
	metricChecks      = "{name: success-rate, templateRef: {name: success-rate}}, {name: latency, templateRef: {name: latency}}"
	withRouteCheck    = "checks: {postPromotion: [" + routeCheck + "]}"
	withMetricChecks  = "checks: {postPromotion: [" + metricChecks + "]}"
	recommendedChecks = "checks: {postPromotion: [" + routeCheck + ", " + metricChecks + "]}"
)

// These patterns match the causes in the status.
const (
	startupCrash      = `container server exited with code 1 \(Pod shop-`
	oomKilled         = `Container server of Pod shop-\S+ .*OOMKilled`
	probeFailed       = `readiness probe failed in container server of Pod shop-`
	livenessFailed    = `Container server of Pod shop-.*liveness probe`
	sidecarCrashed    = `Container sidecar of Pod shop-\S+ exited with code 1`
	workerCrashed     = `Container worker of Pod \S+ exited with code 2`
	routeFailed       = `Check route failed`
	successRateFailed = `Check success-rate failed`
	orCheckFailed     = `|` + routeFailed + `|` + successRateFailed
)

// row is an incident with its expected outcomes.
type row struct {
	name, title string
	incident
	withoutChecks, withChecks expectation
}

// Without checks, every failure that Kubernetes can see must be stopped. With checks, all but limit and conns must be.
var badVersions = []row{
	{"start", "crashes on startup", incident{traits: "start"},
		isNotPromoted(startupCrash), isNotPromoted(startupCrash)},
	{"oom", "runs out of memory", incident{traits: "oom"},
		rollsBack(100, oomKilled), rollsBack(100, oomKilled+orCheckFailed)},
	{"hang", "deadlocks", incident{traits: "hang"},
		rollsBack(100, probeFailed+"|"+livenessFailed), rollsBack(60, routeFailed)},
	{"sidecar", "its proxy sidecar keeps crashing", incident{setup: setup{sidecar: true}, traits: "sidecar"},
		rollsBack(120, sidecarCrashed), rollsBack(100, sidecarCrashed+orCheckFailed)},
	{"worker", "its worker keeps crashing", incident{setup: setup{worker: true}, traits: "worker"},
		rollsBack(100, workerCrashed), rollsBack(100, workerCrashed)},
	{"flap", "its readiness flaps", incident{traits: "flap"},
		rollsBack(180, probeFailed), rollsBack(100, probeFailed+orCheckFailed)},
	{"overload", "overloads the shared database", incident{setup: probedDatabase, traits: "overload"},
		rollsBack(300, probeFailed), rollsBack(300, probeFailed+orCheckFailed)},
	{"route", "one route fails", incident{traits: "route"},
		isMissed, rollsBack(60, routeFailed)},
	{"share", "5% of the requests fail", incident{traits: "share"},
		isMissed, rollsBack(180, successRateFailed)},
	{"one", "one of two Pods fails, but stays ready", incident{event: breakOnePod},
		isMissed, rollsBack(60, routeFailed)},
	{"limit", "97% of the requests get 429", incident{traits: "limit"},
		isMissed, expectation{outcome: missed, watch: 2 * time.Minute}},
	{"slow", "responses take 2.5 seconds", incident{traits: "slow"},
		isMissed, isNotPromoted("Check route .*did not respond within 1 s")},
	{"conns", "both revisions together exhaust the database's connections", incident{setup: setup{database: true, traits: "pool"}},
		isMissed, mayRollBack(120)},
}

var harmlessEvents = []row{
	{"eviction", "a slowly starting Pod is evicted", incident{traits: "slow-start", event: evictOnePod}, stays(20), stays(20)},
	{"scale-up", "a slowly starting Pod is added", incident{traits: "slow-start", event: scaleUp}, stays(20), stays(20)},
	// To an HTTP check with the default timeout, this is the same as slow.
	{"cold", "responses take 2.5 seconds for the first 25 seconds", incident{traits: "cold"}, stays(45), mayRollBack(45)},
	{"outage", "the database is down for 45 seconds", incident{setup: probedDatabase, event: stopDatabase("45s")}, stays(170), stays(270)},
	{"blip", "the database is down for 5 seconds, and the Pods exit",
		incident{setup: setup{database: true, traits: "fail-fast"}, event: stopDatabase("5s")}, mayRollBack(45), mayRollBack(45)},
	{"logger", "the only Pod's log sidecar restarts once",
		incident{setup: setup{replicas: 1, sidecar: true}, event: restartSidecar}, stays(30), stays(30)},
	{"recycle", "a worker regularly exits with 0",
		incident{setup: setup{replicas: 1, worker: true, traits: "recycle"}, event: awaitWorkerRestarts}, stays(120), stays(120)},
}

var probedDatabase = setup{database: true, traits: "deep-probe"}

func breakOnePod(t *testing.T, a *app) { a.Post(t, "/fail?for=1h", a.ActivePods(t)[0]) }

func evictOnePod(t *testing.T, a *app) {
	labels := a.activeLabels(t)
	pod := a.ActivePods(t)[0]
	framework.Must(t, a.Client(t, framework.Admin).SubResource("eviction").Create(framework.Context(), &pod, &policyv1.Eviction{}))
	a.awaitPods(t, labels, 2, "ready", framework.IsReady)
}

func scaleUp(t *testing.T, a *app) {
	labels := a.activeLabels(t)
	a.Kubectl(t, framework.Developer, "scale", "deployment", a.Name, "--replicas=3", "-n", a.Namespace)
	a.awaitPods(t, labels, 3, "ready", framework.IsReady)
}

func stopDatabase(duration string) func(*testing.T, *app) {
	return func(t *testing.T, a *app) { a.Post(t, "/fail?for="+duration, a.database) }
}

func restartSidecar(t *testing.T, a *app) {
	labels := a.activeLabels(t)
	a.Post(t, "/stop-sidecar", a.ActivePods(t)...)
	a.awaitPods(t, labels, 1, "restarted", hasRestarted)
}

func awaitWorkerRestarts(t *testing.T, a *app) {
	a.awaitPods(t, client.MatchingLabels{"app": "worker"}, 1, "restarted", hasRestarted)
}
