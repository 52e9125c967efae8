// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package neighbors

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

// dependency is third-party software that is ready to run.
type dependency struct {
	// description has its name and version.
	description string
	path        string
	// manifests are the files and directories that an administrator applies first, in namespace if that is set.
	manifests []string
	namespace string
}

var (
	keda          = framework.Share(buildKEDA)
	certManager   = framework.Share(buildCertManager)
	traefik       = framework.Share(installTraefik)
	networkAddons = framework.Share(describeNetworkAddons)
	oidcProvider  = framework.Share(installOIDCProvider)
	browser       = framework.Share(buildBrowserDriver)
	argoRollouts  = framework.Share(buildArgoRollouts)
)

// suiteDir is relative to the root of the repository.
const suiteDir = "test/e2e/neighbors"

func (d *dependency) install(t framework.T, c *framework.Cluster) {
	t.Logf("using %s", d.description)
	if d.namespace != "" {
		c.Kubectl(t, framework.Admin, "create", "namespace", d.namespace)
	}
	for _, manifest := range d.manifests {
		applied := c.Kubectl(t, framework.Admin, "apply", "--server-side", "-n", cmp.Or(d.namespace, "default"), "-f", manifest)
		for _, crd := range appliedCRD.FindAllStringSubmatch(applied, -1) {
			awaitSchema(t, c, crd[1])
		}
	}
}

var appliedCRD = regexp.MustCompile(`customresourcedefinition\.apiextensions\.k8s\.io/(\S+)`)

// awaitSchema waits until the API server publishes a CRD's schema. Until then, kubectl apply fails for users who may not list CRDs.
func awaitSchema(t framework.T, c *framework.Cluster, crd string) {
	explain := c.KubectlCommand(framework.Admin, "explain", crd)
	explain.Quiet = true
	framework.Eventually(t, "the API server publishes the schema of "+crd, func() error {
		_, err := c.TryExec(t, explain)
		return err
	})
}

// buildKEDA builds inside KEDA's own module, whose go.mod pins and replaces hundreds of libraries. KEDA 2.21 needs a newer Go.
func buildKEDA(t framework.T) *dependency {
	t.Logf("building KEDA (about 10 minutes on two cores, only the first time)")
	dir := t.TempDir()
	module := downloadModule(t, dir, "github.com/kedacore/keda/v2@v2.20.2")
	path := filepath.Join(dir, "keda")
	framework.Must(t, build.Program(framework.Context(), module.Dir, "./cmd/operator", path))
	return &dependency{
		description: "KEDA " + module.Version,
		path:        path,
		manifests:   []string{module.Dir + "/config/crd/bases", module.Dir + "/config/rbac/role.yaml", suiteDir + "/keda.yaml"},
		namespace:   "keda",
	}
}

func buildCertManager(t framework.T) *dependency {
	t.Logf("building cert-manager")
	source := filepath.Join(framework.Root(t), suiteDir, "certmanager")
	module := downloadModule(t, source, "github.com/cert-manager/cert-manager")
	path := filepath.Join(t.TempDir(), "cert-manager")
	framework.Must(t, build.Program(framework.Context(), source, ".", path))
	return &dependency{
		description: "cert-manager " + module.Version,
		path:        path,
		manifests:   []string{module.Dir + "/deploy/crds", suiteDir + "/cert-manager.yaml"},
		namespace:   "cert-manager",
	}
}

var versionNumber = regexp.MustCompile(`\d+(\.\d+)+`)

func installTraefik(t framework.T) *dependency {
	framework.RequirePackages(t, "traefik")
	version := versionNumber.Find(runOnHost(t, "traefik", "version"))
	gatewayAPI := downloadModule(t, t.TempDir(), "sigs.k8s.io/gateway-api@v1.5.1")
	return &dependency{
		description: fmt.Sprintf("Traefik %s with Gateway API %s", version, gatewayAPI.Version),
		path:        "traefik",
		manifests:   []string{gatewayAPI.Dir + "/config/crd/standard"},
	}
}

// describeNetworkAddons only looks up the versions. Every cluster with several nodes runs these add-ons.
func describeNetworkAddons(t framework.T) *dependency {
	addons := filepath.Join(framework.Root(t), "hack", "cluster", "addons")
	policies := downloadModule(t, addons, "sigs.k8s.io/kube-network-policies")
	dns := downloadModule(t, addons, "github.com/coredns/coredns")
	return &dependency{description: fmt.Sprintf("kube-network-policies %s and CoreDNS %s", policies.Version, dns.Version)}
}

func installOIDCProvider(t framework.T) *dependency {
	const npmPackage = "oidc-provider@9.17.0"
	framework.RequirePackages(t, "npm")
	script, err := os.ReadFile(filepath.Join(framework.Root(t), suiteDir, "provider.mjs"))
	framework.Must(t, err)
	path := testapp.WriteFile(t, "provider.mjs", string(script))
	runOnHost(t, "npm", "install", "--prefix", filepath.Dir(path), "--ignore-scripts", "--no-audit", "--no-fund", npmPackage)
	return &dependency{description: npmPackage, path: path}
}

func buildBrowserDriver(t framework.T) *dependency {
	framework.RequirePackages(t, "chromium")
	version := versionNumber.Find(runOnHost(t, "chromium", "--version"))
	return &dependency{description: fmt.Sprintf("Chromium %s", version), path: framework.Binary(suiteDir, "./voter")(t)}
}

func buildArgoRollouts(t framework.T) *dependency {
	argo, err := testbed.BuildArgo(framework.Context(), t.Output())
	framework.Must(t, err)
	return &dependency{
		description: "Argo Rollouts " + argo.Version,
		path:        argo.Program,
		manifests:   []string{argo.Manifest},
		namespace:   "argo-rollouts",
	}
}

// goModule is a module in Go's cache.
type goModule struct{ Dir, Version string }

// downloadModule downloads a module. Without a version, it takes the one that the module in dir pins.
func downloadModule(t framework.T, dir, query string) (module goModule) {
	t.Helper()
	output := runOnHost(t, "go", "-C", dir, "mod", "download", "-json", query)
	framework.Must(t, json.Unmarshal(output, &module))
	return module
}

// runOnHost runs a command outside the cluster's network, and returns its standard output.
func runOnHost(t framework.T, path string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(framework.Context(), path, args...)
	cmd.Stderr = t.Output()
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
	return output
}
