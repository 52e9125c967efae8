// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
)

// neighborTest runs programs of others against a Release. It sets up Countersign only as the docs say. Its name is also its namespace.
type neighborTest struct {
	name, title string
	needs       []*neighbor
	play        func(*app)
}

// neighbor is a program of others.
type neighbor struct {
	// packaged are the programs that it needs on the PATH.
	packaged []string
	// fetch gets the program into a directory, and fills in the other fields.
	fetch func(ctx context.Context, n *neighbor, dir string) error

	// version has its name too.
	version, path string
	// manifests are the files and directories that an administrator applies first, and namespace is where it is at home.
	manifests []string
	namespace string
}

var (
	keda            = &neighbor{fetch: buildKEDA, namespace: "keda"}
	certManager     = &neighbor{fetch: buildCertManager, namespace: "cert-manager"}
	traefik         = &neighbor{fetch: findTraefik, packaged: []string{"traefik"}}
	networkPolicies = &neighbor{fetch: findAddons}
	openIDProvider  = &neighbor{fetch: installProvider, packaged: []string{"npm"}}
	voter           = &neighbor{fetch: buildVoter, packaged: []string{"chromium"}}
	argoRollouts    = &neighbor{fetch: buildArgoRollouts, namespace: "argo-rollouts"}
)

func neighborTests() []neighborTest {
	return []neighborTest{
		{"keda-release", "KEDA scales the Release to zero and back, with a release in between", []*neighbor{keda}, (*app).scaleRelease},
		{"keda-deployment", "KEDA does the same with the team's Deployment", []*neighbor{keda}, (*app).scaleDeployment},
		{"certificate", "cert-manager renews a mounted certificate, while stable and while a candidate waits", []*neighbor{certManager}, (*app).renewCertificates},
		{"httproute", "Traefik routes an HTTPRoute across a promotion and a rollback", []*neighbor{traefik}, (*app).routeWithGateway},
		{"deny-all", "a namespace that denies all traffic has checks of Pods, of a worker and by a Job", []*neighbor{networkPolicies}, (*app).checkDespiteDenial},
		{"sign-in", "a person signs in at an OpenID provider, and votes in Chromium", []*neighbor{openIDProvider, voter, traefik}, (*app).voteInBrowser},
		{"from-rollout", "the commands of docs/argo-rollouts.md move a blue/green Rollout", []*neighbor{argoRollouts}, (*app).moveFromRollout},
		{"from-reference", "they also move a Rollout with a workloadRef", []*neighbor{argoRollouts}, (*app).moveFromRolloutWithReference},
	}
}

func neighborsCommand() *cobra.Command {
	d := &drill{out: os.Stdout}
	var only []string
	cmd := &cobra.Command{
		Use: "neighbors", Short: "Run other controllers against Releases on three nodes, set up as the docs say", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var known []string
			chosen := slices.DeleteFunc(neighborTests(), func(t neighborTest) bool {
				known = append(known, t.name)
				return len(only) > 0 && !slices.Contains(only, t.name)
			})
			if len(chosen) < len(only) {
				return fmt.Errorf("a name is unknown; choose from %s", strings.Join(known, ", "))
			}
			if local.BestForm() != local.Real {
				return errNotReal
			}
			return d.testNeighbors(cmd.Context(), chosen)
		},
	}
	cmd.Flags().StringSliceVar(&only, "only", nil, "names of the tests, such as certificate,deny-all; all by default")
	cmd.Flags().StringVar(&d.name, "name", "neighbors", "name of the cluster; an existing cluster of this name is deleted first")
	cmd.Flags().BoolVar(&d.keep, "keep", false, "leave the cluster running at the end, with the namespaces of failed tests")
	return cmd
}

func (d *drill) testNeighbors(ctx context.Context, tests []neighborTest) (err error) {
	var needed []*neighbor
	programs := local.WithNode()
	for _, t := range tests {
		for _, n := range t.needs {
			if !slices.Contains(needed, n) {
				needed = append(needed, n)
				programs = append(programs, n.packaged...)
			}
		}
	}
	if err := local.EnsurePrograms(ctx, os.Stderr, programs...); err != nil {
		return err
	}
	if d.dir, err = os.MkdirTemp("", "countersign-neighbors-"); err != nil {
		return err
	}
	defer os.RemoveAll(d.dir)
	for _, n := range needed {
		if err := n.fetch(ctx, n, d.dir); err != nil {
			return err
		}
	}
	return d.onNodes(ctx, 3, false, func() error {
		for _, n := range needed {
			if err := n.install(ctx, d.cluster); err != nil {
				return err
			}
			fmt.Fprintln(d.out, "# runs", n.version)
		}
		return d.playNeighborTests(ctx, tests)
	})
}

func (n *neighbor) install(ctx context.Context, c *local.Cluster) (err error) {
	if n.namespace != "" {
		err = framework.Kubectl(ctx, c, "create", "namespace", n.namespace)
	}
	for _, manifest := range n.manifests {
		err = errors.Join(err, framework.Kubectl(ctx, c, "apply", "--server-side", "-n", cmp.Or(n.namespace, "default"), "-f", manifest))
	}
	return err
}

func (d *drill) playNeighborTests(ctx context.Context, tests []neighborTest) error {
	var failed, lost int
	var playing errgroup.Group
	playing.SetLimit(4)
	for _, t := range tests {
		playing.Go(func() error {
			a, err := d.newApp(ctx, t.name)
			if err != nil {
				return err
			}
			t.play(a)
			a.dismiss()
			seen := a.testimony()
			d.mu.Lock()
			defer d.mu.Unlock()
			lost += seen.Lost()
			if err := errors.Join(a.Err(), seen.Harm(), seen.Untruth()); err != nil {
				failed++
				fmt.Fprintf(d.out, "FAILED %-15s %s\n%v\n%s%s", t.name, t.title, err, &a.log, a.logsOfNeighbors())
				return nil
			}
			fmt.Fprintf(d.out, "ok     %-15s %s; %d requests\n", t.name, t.title, len(seen.New)+len(seen.Open))
			a.leave()
			return nil
		})
	}
	if err := playing.Wait(); err != nil {
		return err
	}
	fmt.Fprintf(d.out, "neighbors: tests=%d failed=%d lost=%d\n", len(tests), failed, lost)
	if failed+lost > 0 {
		return errors.New("a test failed: see the lines above")
	}
	return nil
}

func (a *app) logsOfNeighbors() (ends string) {
	files, _ := filepath.Glob(a.file("*.log")) // the pattern is valid
	for _, file := range files {
		log, _ := os.ReadFile(file) // it only explains a failure
		ends += fmt.Sprintf("the end of %s:\n%s\n", filepath.Base(file), log[max(0, len(log)-2000):])
	}
	return ends
}

// neighborsDir has the programs and manifests that these tests need.
const neighborsDir = "test/e2e/neighbors"

// goModule is a module in Go's cache.
type goModule struct{ Dir, Version string }

// download gets a module. Without a version, it takes the one that the module in dir pins.
func download(ctx context.Context, dir, module string) (m goModule, err error) {
	out, err := exec.CommandContext(ctx, "go", "-C", dir, "mod", "download", "-json", module).Output()
	if err != nil {
		return m, fmt.Errorf("download %s: %w\n%s", module, err, out)
	}
	err = json.Unmarshal(out, &m)
	return m, err
}

// buildKEDA builds inside KEDA's own module, whose go.mod pins and replaces hundreds of libraries. KEDA 2.21 needs a newer Go.
func buildKEDA(ctx context.Context, n *neighbor, dir string) error {
	fmt.Fprintln(os.Stderr, "building KEDA (about 10 minutes on two cores, only the first time)")
	module, err := download(ctx, dir, "github.com/kedacore/keda/v2@v2.20.2")
	if err != nil {
		return err
	}
	n.version, n.path = "the operator of KEDA "+module.Version, filepath.Join(dir, "keda")
	n.manifests = []string{module.Dir + "/config/crd/bases", module.Dir + "/config/rbac/role.yaml", neighborsDir + "/keda.yaml"}
	return build.Program(ctx, module.Dir, "./cmd/operator", n.path)
}

func buildCertManager(ctx context.Context, n *neighbor, dir string) error {
	fmt.Fprintln(os.Stderr, "building cert-manager")
	module, err := download(ctx, neighborsDir+"/certmanager", "github.com/cert-manager/cert-manager")
	if err != nil {
		return err
	}
	n.version, n.path = "the controllers of cert-manager "+module.Version, filepath.Join(dir, "cert-manager")
	n.manifests = []string{module.Dir + "/deploy/crds", neighborsDir + "/cert-manager.yaml"}
	return build.Program(ctx, neighborsDir+"/certmanager", ".", n.path)
}

var versionNumber = regexp.MustCompile(`\d+(\.\d+)+`)

func findTraefik(ctx context.Context, n *neighbor, dir string) error {
	out, versionErr := exec.CommandContext(ctx, "traefik", "version").Output()
	module, err := download(ctx, dir, "sigs.k8s.io/gateway-api@v1.5.1")
	n.version = fmt.Sprintf("Traefik %s with Gateway API %s", versionNumber.Find(out), module.Version)
	n.manifests = []string{module.Dir + "/config/crd/standard"}
	return errors.Join(versionErr, err)
}

func findAddons(ctx context.Context, n *neighbor, _ string) error {
	policies, policiesErr := download(ctx, "hack/cluster/addons", "sigs.k8s.io/kube-network-policies")
	dns, err := download(ctx, "hack/cluster/addons", "github.com/coredns/coredns")
	n.version = fmt.Sprintf("kube-network-policies %s and CoreDNS %s", policies.Version, dns.Version)
	return errors.Join(policiesErr, err)
}

//go:embed neighbors/provider.mjs
var providerScript []byte

func installProvider(ctx context.Context, n *neighbor, dir string) error {
	n.version, n.path = "oidc-provider@9.16.1", filepath.Join(dir, "provider.mjs")
	if out, err := exec.CommandContext(ctx, "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", n.version).CombinedOutput(); err != nil {
		return fmt.Errorf("npm install %s: %w\n%s", n.version, err, out)
	}
	return os.WriteFile(n.path, providerScript, 0o600)
}

func buildVoter(ctx context.Context, n *neighbor, dir string) error {
	out, err := exec.CommandContext(ctx, "chromium", "--version").Output()
	n.version, n.path = fmt.Sprintf("Chromium %s", versionNumber.Find(out)), filepath.Join(dir, "voter")
	return errors.Join(err, build.Program(ctx, neighborsDir, "./voter", n.path))
}

func buildArgoRollouts(ctx context.Context, n *neighbor, _ string) error {
	argo, err := stand.BuildArgo(ctx, os.Stderr)
	n.version, n.path, n.manifests = "Argo Rollouts "+argo.Version, argo.Program, []string{argo.Manifest}
	return err
}

// kubeconfigOf returns a kubeconfig with the ServiceAccount of a neighbor, which has only the rights that it usually has.
func (a *app) kubeconfigOf(n *neighbor, account string) string {
	file := a.file(account + ".kubeconfig")
	a.must("log in as "+account, func() error { return framework.WriteKubeconfig(a.ctx, a.cluster, n.namespace, account, file) })
	return file
}

// besideAPIServer returns a free address for a program of a test. Pods and nodes can reach it.
func besideAPIServer() netip.AddrPort {
	return netip.AddrPortFrom(local.Ranges()[0].Addr().Next(), uint16(nextNeighborPort()))
}

// newCertificates returns a directory with tls.crt and tls.key for such a program, and the ca.crt of a new authority.
func (a *app) newCertificates() (dir string) {
	dir = a.file("certificates")
	a.must("create certificates", func() error {
		authority, err := identity.NewAuthority(dir)
		if err != nil {
			return err
		}
		pair, err := authority.Server("neighbor", besideAPIServer().Addr().String())
		return errors.Join(err, authority.Write("tls", pair))
	})
	return dir
}
