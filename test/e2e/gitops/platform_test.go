// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"flag"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) {
	utilruntime.Must(flag.Set("test.parallel", "12")) // a scenario waits most of the time
	framework.Main(m)
}

const toolsModule = "test/e2e/gitops/tools"

var (
	argoCDBinary              = framework.Binary(toolsModule, "./argocd")
	sourceControllerBinary    = framework.Binary(toolsModule, "github.com/fluxcd/source-controller")
	kustomizeControllerBinary = framework.Binary(toolsModule, "github.com/fluxcd/kustomize-controller")
	helmControllerBinary      = framework.Binary(toolsModule, "github.com/fluxcd/helm-controller")
)

// prebuild builds binaries before the cluster starts, because the compiler would starve it of CPU.
func prebuild(t *testing.T, binaries ...func(framework.T) string) {
	t.Log("building the tools, which takes up to 20 minutes on two cores the first time")
	for _, binary := range binaries {
		binary(t)
	}
}

// platform is a cluster with Countersign and GitOps controllers.
type platform struct {
	*framework.Cluster
	// dir has the controllers' files, and the repositories that gitURL serves.
	dir         string
	gitURL      string
	controllers []*process.Process
}

func newPlatform(t *testing.T) *platform {
	p := newPlatformWithoutCountersign(t, "gitops")
	p.Install(t, framework.InstallOptions{})
	return p
}

// newPlatformWithoutCountersign starts the cluster, and creates the namespaces and ServiceAccounts of all controllers.
func newPlatformWithoutCountersign(t *testing.T, clusterName string) *platform {
	p := &platform{dir: t.TempDir()}
	p.Cluster = framework.StartCluster(t, framework.ClusterOptions{Name: clusterName})
	p.Kubectl(t, framework.Admin, "apply", "--server-side", "-f", "test/e2e/gitops/testdata/platform.yaml")
	return p
}

// serve serves HTTP on the loopback address of the cluster's network, and returns the URL.
func (p *platform) serve(t *testing.T, handler http.Handler) string {
	return p.serveAt(t, "127.0.0.1:0", handler)
}

func (p *platform) serveAt(t *testing.T, address string, handler http.Handler) string {
	listener, err := p.Local.Listen(address)
	framework.Must(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func (p *platform) startGitServer(t *testing.T) {
	git, err := exec.LookPath("git")
	framework.Must(t, err)
	p.gitURL = p.serve(t, &cgi.Handler{
		Path: git,
		Args: []string{"http-backend"},
		Env:  []string{"GIT_PROJECT_ROOT=" + p.dir, "GIT_HTTP_EXPORT_ALL=1"},
	})
}

// moduleDir returns the source directory of a pinned module, which the build of its binary has downloaded.
func moduleDir(t *testing.T, module string) string {
	args := []string{"-C", toolsModule, "list", "-m", "-f", "{{.Dir}}", module}
	return strings.TrimSpace(framework.ExecWithoutCluster(t, framework.Command{Path: "go", Args: args, Env: os.Environ()}))
}

func (p *platform) installCRDs(t *testing.T, path string) {
	p.Kubectl(t, framework.Admin, "apply", "--server-side", "-f", path)
	// kubectl wait fails immediately for a CRD that has no conditions yet.
	framework.Eventually(t, "the CRDs are established", func() error {
		_, err := p.TryKubectl(t, framework.Admin, "wait", "--for=condition=Established", "-f", path)
		return err
	})
}

// startFlux starts the controllers that a Kustomization needs.
func (p *platform) startFlux(t *testing.T) {
	p.startFluxController(t, sourceControllerBinary(t), "9090",
		"--health-addr=127.0.0.1:9440", "--storage-addr=127.0.0.1:9090", "--storage-adv-addr=127.0.0.1:9090", "--storage-path="+p.dir)
	p.startFluxController(t, kustomizeControllerBinary(t), "9441", "--health-addr=127.0.0.1:9441")
}

func (p *platform) startHelmController(t *testing.T) {
	p.startFluxController(t, helmControllerBinary(t), "9442", "--health-addr=127.0.0.1:9442")
}

func (p *platform) startFluxController(t *testing.T, binary, port string, args ...string) {
	name := filepath.Base(binary)
	p.installCRDs(t, filepath.Join(moduleDir(t, "github.com/fluxcd/"+name), "config/crd/bases"))
	p.startController(t, controller{
		name: name, namespace: flux.namespace, serviceAccount: name, path: binary, port: port,
		args: append(args, "--metrics-addr=0", "--log-encoding=console"),
	})
}

// startArgoCD starts two application controllers: one with the ConfigMap of config/gitops, and one with the defaults.
func (p *platform) startArgoCD(t *testing.T) {
	source := moduleDir(t, "github.com/argoproj/argo-cd/v3")
	p.installCRDs(t, source+"/manifests/crds/application-crd.yaml")
	p.installCRDs(t, source+"/manifests/crds/appproject-crd.yaml")
	namespaces := []string{argoCD.namespace, argoCDDefaults.namespace}
	for _, namespace := range namespaces {
		p.Kubectl(t, framework.Admin, "apply", "--server-side", "-n", namespace, "-f", source+"/manifests/base/config/argocd-cm.yaml")
	}
	p.Kubectl(t, framework.Admin, "patch", "configmap", "argocd-cm", "-n", argoCD.namespace,
		"--type=merge", "--patch-file", "config/gitops/argocd/argocd-cm.yaml") // as in docs/getting-started/regulated-gitops.md

	const verifyScript = "git-verify-wrapper.sh" // Argo CD looks for it on the PATH
	script, err := os.ReadFile(filepath.Join(source, "hack", verifyScript))
	framework.Must(t, err)
	framework.Must(t, os.WriteFile(filepath.Join(p.dir, verifyScript), script, 0o755))

	p.startController(t, controller{
		name: "redis", namespace: argoCD.namespace, serviceAccount: "default", path: "redis-server", port: "6379",
		args: []string{"--bind", "127.0.0.1", "--dir", p.dir},
	})
	p.startController(t, controller{
		name: "argocd-repo-server", namespace: argoCD.namespace, serviceAccount: "default", path: argoCDBinary(t), port: "8081",
		args: []string{
			"argocd-repo-server", "--redis=127.0.0.1:6379", "--logformat=text",
			"--address=127.0.0.1", "--disable-tls", "--client-ca-path=",
		},
	})
	for i, namespace := range namespaces {
		port := strconv.Itoa(8082 + i)
		p.startController(t, controller{
			name: namespace, namespace: namespace, serviceAccount: "argocd-application-controller", path: argoCDBinary(t), port: port,
			args: []string{
				"argocd-application-controller", "--redis=127.0.0.1:6379", "--redisdb=" + strconv.Itoa(i), "--logformat=text",
				"--repo-server=127.0.0.1:8081", "--repo-server-plaintext", "--namespace=" + namespace, "--metrics-port=" + port,
			},
		})
	}
}

// controller is a process of Argo CD or Flux.
type controller struct {
	name, namespace, serviceAccount string
	path                            string
	args                            []string
	// port accepts connections once the process has started. It can be fixed, because the cluster has its own network.
	port string
}

func (p *platform) startController(t *testing.T, c controller) {
	logFile := filepath.Join(framework.ArtifactDir(t), c.name+".log")
	framework.Must(t, os.RemoveAll(logFile))
	started, err := process.Start(process.Spec{
		Name: c.name, Path: c.path, Args: c.args, Log: logFile, Start: p.Local.Start,
		Env: []string{
			"KUBECONFIG=" + p.ServiceAccountKubeconfig(t, c.namespace, c.serviceAccount),
			"PATH=" + p.dir + ":" + os.Getenv("PATH"),
			"HOME=" + p.dir,
			"TMPDIR=" + p.dir,
			"RUNTIME_NAMESPACE=" + c.namespace,
			"ARGOCD_FAKE_IN_CLUSTER=true",
			"ARGOCD_GPG_ENABLED=false",
			"ARGOCD_PLUGINSOCKFILEPATH=" + p.dir,
			"ARGOCD_ASK_PASS_SOCK=" + filepath.Join(p.dir, "ask-pass"),
		},
	})
	framework.Must(t, err)
	p.controllers = append(p.controllers, started)
	t.Cleanup(func() {
		requireRunning(t, started)
		started.Stop(0)
	})
	framework.Eventually(t, c.name+" listens", func() error {
		requireRunning(t, started)
		conn, err := p.Local.DialContext(framework.Context(), "tcp", "127.0.0.1:"+c.port)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func requireRunning(t *testing.T, processes ...*process.Process) {
	t.Helper()
	for _, p := range processes {
		select {
		case <-p.Done():
			t.Fatal(p.Err())
		default:
		}
	}
}
