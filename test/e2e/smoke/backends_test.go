// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"errors"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestRevisionServices releases a frontend that calls its API by the name of the Service. Each version of the API serves another path,
// so a request fails if it passes through two versions.
//
// Only a local cluster with several nodes has DNS. This test is not parallel, and its file sorts before the first test that starts
// the shared cluster, so the two clusters never compete for CPU.
func TestRevisionServices(t *testing.T) {
	buildTools(t, framework.HelmBinary, framework.PluginBinary)
	withDNS := cluster
	if !framework.UsesExternalCluster() {
		withDNS = framework.ShareWithin(t, func(t framework.T) *framework.Cluster {
			c := framework.StartCluster(t, framework.ClusterOptions{Name: "smoke-dns", Nodes: 2})
			c.Install(t, framework.InstallOptions{})
			return c
		})
	}
	for name, test := range map[string]func(*testing.T, twoTierApp){
		"promotion and rollback": testOwnBackends,
		"empty Service":          testAdviceOnEmptyService,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, twoTierApp{withDNS(t).NewApp(t, framework.AppOptions{WithoutService: true})})
		})
	}
}

func testOwnBackends(t *testing.T, app twoTierApp) {
	app.deployCoupled(t, "v1", withRevisionServices)
	app.approveAndAwaitStable(t)
	app.AwaitServingAt(t, app.Name, "/upstream", "v1/v1")
	firstPods := app.expectReadyPods(t, v1alpha2.Blue)
	duringPromotion := app.startLoads(t)

	app.deployCoupled(t, "v2", withRevisionServices, "--wait")
	app.AwaitServingAt(t, app.Name+"-preview", "/upstream", "v2/v2")
	app.AwaitServingAt(t, app.Name, "/upstream", "v1/v1")
	secondPods := app.expectReadyPods(t, v1alpha2.Green)
	app.approveAndAwaitStable(t)
	app.awaitTermination(t, firstPods)
	duringRollback := app.startLoads(t)
	expectMove(t, "promotion", duringPromotion, "v1", "v2")

	runPlugin(t, app.App, framework.Developer, "rollback", "--yes")
	app.awaitTermination(t, secondPods)
	expectMove(t, "rollback", duringRollback, "v2", "v1")
}

// testAdviceOnEmptyService installs the application without the setting, and then does what the pipeline's log says.
func testAdviceOnEmptyService(t *testing.T, app twoTierApp) {
	app.deployCoupled(t, "v1")
	wait := framework.Command{Path: framework.PluginBinary(t), Args: []string{
		"wait", app.Name, "--namespace", app.Namespace, "--context", framework.Developer, "--for=tested", "--timeout=10s",
	}}
	framework.Eventually(t, "the wait names the empty Service and the setting", func() error {
		output, err := app.TryExec(t, wait)
		if err == nil {
			t.Fatal("the wait has succeeded, although the frontend cannot call the API")
		}
		if !strings.Contains(output, "Service shop-api has no Pods") || !strings.Contains(output, "add revisionServices: true") {
			return errors.New(output)
		}
		return nil
	})

	app.deployCoupled(t, "v1", withRevisionServices)
	app.approveAndAwaitStable(t)
	app.AwaitServingAt(t, app.Name, "/upstream", "v1/v1")
}

const withRevisionServices = "--set=revisionServices=true"

// deployCoupled installs or upgrades the chart with a frontend that needs the API of its own version. That API exits immediately
// on SIGTERM, so requests fail if it terminates before the frontend.
func (a twoTierApp) deployCoupled(t *testing.T, version string, flags ...string) {
	t.Helper()
	values := []string{
		"tag=" + version, "observationSeconds=1", "frontendNeedsAPI=true",
		"workloads.shop.START_DELAY=0s", "workloads.shop.UPSTREAM=http://shop-api/api/" + version,
		"workloads.shop-api.START_DELAY=0s", "workloads.shop-api.DRAIN_SECONDS=0",
	}
	framework.Must(t, a.runHelm(t, "upgrade", append(flags, twoTierChart, "--install", "--set", strings.Join(values, ","))...))
}

func (a twoTierApp) approveAndAwaitStable(t *testing.T) {
	t.Helper()
	runPlugin(t, a.App, framework.Developer, "wait", "--for=tested", timeoutFlag)
	a.PromoteCandidate(t, a.AwaitCandidate(t))
	runPlugin(t, a.App, framework.Developer, "wait", "--for=stable", timeoutFlag)
}
