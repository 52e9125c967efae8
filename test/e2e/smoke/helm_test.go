// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

func TestHelm3(t *testing.T) { testHelmLifecycle(t, framework.Helm3Binary) }
func TestHelm4(t *testing.T) { testHelmLifecycle(t, framework.HelmBinary) }

// testHelmLifecycle adds a Release to the unedited output of helm create. It then upgrades, rolls back and uninstalls the chart.
func testHelmLifecycle(t *testing.T, helmBinary func(framework.T) string) {
	buildTools(t, helmBinary, framework.PluginBinary)
	t.Parallel()
	app := newHelmApp(t, helmBinary(t))
	originalChart := readFiles(t, app.chart)
	app.deployChart(t, "install", "v1", 8080)
	app.AwaitServing(t, app.Name, "v1") // Helm waits for the Pod, but not for kube-proxy
	load := app.StartLoad(t, framework.LoadOptions{Port: 8080, OtherPort: 9090})

	// The adopted Pods serve until the first revision is approved.
	adoption := framework.WithSpec("{template: null, workloads: [{name: shop}]}")
	app.Apply(t, framework.Developer, app.Manifest("v1", adoption, framework.WithObservation(2)))
	app.approveCandidate(t)
	app.expectServicePort(t, 8080)

	app.deployChart(t, "upgrade", "v2", 8080)
	second := app.approveCandidate(t)
	app.expectServicePort(t, 8080)

	// The client follows a port change when the old port refuses a connection. Other clusters can drop such packets instead.
	canFollowPort := !framework.UsesExternalCluster()
	if !canFollowPort {
		t.Log("stopping the load, because only the local cluster is known to refuse connections to a removed Service port")
		expectLastResponses(t, load.ExpectNoErrors(t), "v1", "v2")
	}

	// A new port takes effect with the promotion.
	app.deployChart(t, "upgrade", "v3-9090", 9090)
	app.expectServicePort(t, 8080)
	app.approveCandidate(t)
	app.expectServicePort(t, 9090)

	// A rollback restores the previous revision and its port without an approval.
	app.runHelm(t, "rollback")
	app.expectStable(t, second)
	app.expectServicePort(t, 8080)
	app.AwaitServing(t, app.Name, "v2")
	runPlugin(t, app.App, framework.Admin, "history")
	if canFollowPort {
		expectLastResponses(t, load.ExpectNoErrors(t), "v1", "v3", "v2")
	}

	app.uninstall(t)
	if !maps.Equal(readFiles(t, app.chart), originalChart) {
		t.Error("the chart differs from the output of helm create")
	}
}

// buildTools must precede t.Parallel, so that the compiler does not take CPU from tests that send load.
func buildTools(t *testing.T, binaries ...func(framework.T) string) {
	t.Helper()
	framework.SkipIfShort(t)
	if !framework.UsesExternalCluster() {
		framework.RequireRoot(t)
	}
	for _, build := range binaries {
		build(t)
	}
}

// helmApp is the output of helm create, in a namespace that requires one approval.
type helmApp struct {
	*framework.App
	helm, chart string
}

func newHelmApp(t *testing.T, helm string) *helmApp {
	t.Helper()
	app := cluster(t).NewApp(t, framework.AppOptions{
		WithoutService: true,
		Policy: func(spec *v1alpha2.ApprovalPolicySpec) {
			spec.Rules = []v1alpha2.ApprovalRule{{Name: "team", RequiredApprovals: 1, Groups: []string{"qa", "security"}}}
		},
	})
	app.Grant(t, "countersign-release-owner", "developers")
	chart := filepath.Join(t.TempDir(), app.Name)
	app.Exec(t, framework.Command{Path: helm, Args: []string{"create", chart}})
	return &helmApp{App: app, helm: helm, chart: chart}
}

func (a *helmApp) runHelm(t *testing.T, subcommand string, args ...string) {
	t.Helper()
	common := []string{subcommand, a.Name, "--namespace", a.Namespace, "--kube-context", framework.Developer, "--wait", timeoutFlag}
	a.Exec(t, framework.Command{Path: a.helm, Args: append(common, args...)})
}

func (a *helmApp) deployChart(t *testing.T, subcommand, tag string, port int) {
	t.Helper()
	values := fmt.Sprintf("image.repository=countersign.local/demoapp,image.tag=%s,service.port=%d", tag, port)
	a.runHelm(t, subcommand, a.chart, "--hide-notes", "--set", values)
}

// approveCandidate waits with the plugin, as a pipeline does, because helm --wait does not wait for a promotion.
func (a *helmApp) approveCandidate(t *testing.T) (digest string) {
	t.Helper()
	runPlugin(t, a.App, framework.Developer, "wait", "--for=tested", timeoutFlag)
	release := a.Release(t)
	if release.Status.Candidate == nil {
		t.Fatalf("the plugin returned before there was a candidate: %s", framework.Describe(release))
	}
	digest = release.Status.Candidate.Digest
	a.Approve(t, framework.QA, digest)
	if release.Status.Approvals == "0/2" { // an unknown author requires a second approval
		a.Approve(t, framework.Security, digest)
	}
	a.expectStable(t, digest)
	return digest
}

func (a *helmApp) expectStable(t *testing.T, digest string) {
	t.Helper()
	runPlugin(t, a.App, framework.Developer, "wait", "--for=stable", timeoutFlag)
	expectActive(t, a.Release(t), digest)
}

func (a *helmApp) expectServicePort(t *testing.T, want int32) {
	t.Helper()
	var service corev1.Service
	framework.Must(t, a.Client(t, framework.Admin).Get(t.Context(), a.Key(), &service))
	if ports := service.Spec.Ports; len(ports) != 1 || ports[0].Port != want {
		t.Fatalf("the Service has the ports %+v, want only %d", ports, want)
	}
}

// uninstall checks that helm uninstall alone terminates all Pods, and that deleting the Release removes the rest.
func (a *helmApp) uninstall(t *testing.T) {
	t.Helper()
	a.runHelm(t, "uninstall")
	framework.Eventually(t, "all Pods are gone", func() error {
		var pods corev1.PodList
		err := a.Client(t, framework.Admin).List(t.Context(), &pods, client.InNamespace(a.Namespace))
		if len(pods.Items) > 0 {
			return fmt.Errorf("%d remain", len(pods.Items))
		}
		return err
	})
	a.Kubectl(t, framework.Developer, "delete", "releases.countersign.dev", a.Name, "-n", a.Namespace, "--timeout=60s")
	remaining := a.Kubectl(t, framework.Developer, "get", "deployments,services,pods", "-n", a.Namespace, "-o", "name")
	if remaining != "" {
		t.Errorf("these objects remain after the uninstall:\n%s", remaining)
	}
}

// readFiles returns the content of each file below a directory, by path.
func readFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	framework.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	}))
	return files
}
