// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package neighbors

import (
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) {
	utilruntime.Must(flag.Set("test.parallel", "4")) // the tests mostly wait
	framework.Main(m)
}

// TestNeighbors runs on three nodes. In each subtest, no request may fail, and the status must agree with the responses.
func TestNeighbors(t *testing.T) {
	framework.RequireRoot(t)
	// Each selected subtest builds and adds its dependencies before t.Parallel, so all are known when the cluster starts.
	needed := sets.New[*dependency]()
	cluster := framework.ShareWithin(t, func(t framework.T) *framework.Cluster {
		c := framework.StartCluster(t, framework.ClusterOptions{Name: "neighbors", Nodes: 3})
		installChart(t, c)
		for d := range needed {
			d.install(t, c)
		}
		return c
	})

	type fixtures []func(framework.T) *dependency
	for _, test := range []struct {
		name  string // also that of the namespace
		needs fixtures
		run   func(*testing.T, *testapp.App)
	}{
		{"keda-release", fixtures{keda}, testKEDAScalesRelease},
		{"keda-deployment", fixtures{keda}, testKEDAScalesDeployment},
		{"certificate", fixtures{certManager}, testCertificateRenewal},
		{"httproute", fixtures{traefik}, testHTTPRoute},
		{"deny-all", fixtures{networkAddons}, testDenyAll},
		{"sign-in", fixtures{oidcProvider, browser, traefik}, testSignIn},
		{"from-rollout", fixtures{argoRollouts}, testMigrationFromRollout},
		{"from-reference", fixtures{argoRollouts}, testMigrationFromWorkloadRef},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, fixture := range test.needs {
				needed.Insert(fixture(t))
			}
			t.Parallel()
			a := testapp.New(t, cluster(t), test.name)
			t.Cleanup(func() { judge(t, a.Testimony()) })
			test.run(t, a)
			a.StopWitness(t)
		})
	}
}

func judge(t *testing.T, seen witness.Testimony) {
	t.Logf("requests=%d lost=%d", len(seen.New)+len(seen.Open), seen.Lost())
	if err := errors.Join(seen.Harm(), seen.Untruth()); err != nil {
		t.Error(err)
	}
	if seen.Lost() > 0 {
		t.Errorf("%d requests failed", seen.Lost())
	}
}

func installChart(t framework.T, c *framework.Cluster, args ...string) {
	t.Helper()
	c.Install(t, framework.InstallOptions{Helm: &framework.HelmOptions{WebUI: true, Args: append(args, "--wait", "--timeout=3m")}})
}

// patchSpec sends a JSON merge patch of the Release's spec as the developer.
func patchSpec(t *testing.T, a *testapp.App, patch string) {
	t.Helper()
	a.KubectlAsDeveloper(t, "patch", "release", a.Name, "--type=merge", "-p", `{"spec":`+patch+`}`)
}

var webLabels = client.MatchingLabels{"app": "shop"}

// awaitNoWebPods waits until no Pod of the Deployment shop has this text in its image, not even a terminating one.
func awaitNoWebPods(t *testing.T, a *testapp.App, image string) {
	t.Helper()
	framework.Eventually(t, "the Pods with the image "+image+" are gone", func() error {
		var pods corev1.PodList
		err := a.Client(t, framework.Admin).List(framework.Context(), &pods, client.InNamespace(a.Namespace), webLabels)
		for _, pod := range pods.Items {
			if strings.Contains(pod.Spec.Containers[0].Image, image) {
				return fmt.Errorf("%s still exists", pod.Name)
			}
		}
		return err
	})
}

// controlPlaneIP is where the tests' servers listen. Pods and nodes can reach it.
var controlPlaneIP = local.Ranges()[0].Addr().Next()

func nextAddress() netip.AddrPort { return netip.AddrPortFrom(controlPlaneIP, testapp.NextPort()) }

// newCertificates returns a directory with the tls.crt and tls.key of such a server, and the ca.crt of a new CA.
func newCertificates(t *testing.T) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "certificates")
	authority, err := identity.NewAuthority(dir)
	framework.Must(t, err)
	pair, err := authority.Server("neighbor", controlPlaneIP.String())
	framework.Must(t, err)
	framework.Must(t, authority.Write("tls", pair))
	return dir
}

var fencedCode = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")

// codeBlock is a fenced block of a documentation page. Shell commands have no language.
type codeBlock struct{ language, text string }

func codeBlocks(t *testing.T, page string) (blocks []codeBlock) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(framework.Root(t), page))
	framework.Must(t, err)
	for _, match := range fencedCode.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, codeBlock{language: match[1], text: match[2]})
	}
	return blocks
}

// shellCommands returns all commands of a page as one script.
func shellCommands(t *testing.T, page string) string {
	t.Helper()
	var script strings.Builder
	for _, block := range codeBlocks(t, page) {
		if block.language == "" {
			script.WriteString(block.text)
		}
	}
	return script.String()
}

// codeBlockWith returns the first code block of a page that contains a text.
func codeBlockWith(t *testing.T, page, text string) string {
	t.Helper()
	for _, block := range codeBlocks(t, page) {
		if strings.Contains(block.text, text) {
			return block.text
		}
	}
	t.Fatalf("%s has no code block with %q", page, text)
	return ""
}
