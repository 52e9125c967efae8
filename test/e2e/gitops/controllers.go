// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/framework"
)

const (
	toolsModule  = "test/e2e/gitops/tools"
	verifyScript = "git-verify-wrapper.sh"
	// controllers counts the three controllers of Flux, and the application controller and the repo server of Argo CD.
	controllers = 5
)

var fluxControllers = []string{"source-controller", "kustomize-controller", "helm-controller"}

func buildControllers(ctx context.Context, dir string) error {
	if err := local.EnsurePrograms(ctx, os.Stderr, local.WithNode("git", "redis-server")...); err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "building Argo CD and Flux, which takes about 20 minutes on two cores the first time")
	for _, name := range fluxControllers {
		if err := build.Program(ctx, toolsModule, "github.com/fluxcd/"+name, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return build.Program(ctx, toolsModule, "./argocd", filepath.Join(dir, "argocd"))
}

// installControllers applies the CustomResourceDefinitions and default settings that the pinned modules ship, and
// then our settings. It also copies a script into dir that Argo CD looks for on the PATH.
func installControllers(ctx context.Context, c *local.Cluster, dir string) error {
	list := exec.CommandContext(ctx, "go", "-C", toolsModule, "list", "-m", "-f", "{{.Dir}}", "github.com/argoproj/argo-cd/v3")
	for _, name := range fluxControllers {
		list.Args = append(list.Args, "github.com/fluxcd/"+name)
	}
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("find the modules of the controllers: %w", err)
	}
	modules := strings.Split(strings.TrimSpace(string(out)), "\n")
	script, err := os.ReadFile(filepath.Join(modules[0], "hack", verifyScript))
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, verifyScript), script, 0o755)); err != nil {
		return err
	}
	manifests := filepath.Join(modules[0], "manifests")
	definitions := []string{"apply", "--server-side", "-f", manifests + "/crds/application-crd.yaml", "-f", manifests + "/crds/appproject-crd.yaml"}
	for _, module := range modules[1:] {
		definitions = append(definitions, "-f", filepath.Join(module, "config/crd/bases"))
	}
	for _, args := range [][]string{
		definitions,
		{"wait", "--for=condition=Established", "customresourcedefinitions", "--all"},
		{"apply", "--server-side", "-f", "test/e2e/gitops/testdata/platform.yaml"},
		{"apply", "--server-side", "-n", argoCD.namespace, "-f", manifests + "/base/config/argocd-cm.yaml"},
		{"apply", "--server-side", "-n", argoCDDefaults.namespace, "-f", manifests + "/base/config/argocd-cm.yaml"},
		{"patch", "configmap", "argocd-cm", "-n", argoCD.namespace, "--type=merge", "--patch-file", configMapFile}, // as in docs/gitops.md
	} {
		if err := framework.Until(ctx, time.Minute, func(ctx context.Context) error { return framework.Kubectl(ctx, c, args...) }); err != nil {
			return err
		}
	}
	return nil
}

// world is what all scenarios share.
type world struct {
	cluster *local.Cluster
	// dir has the programs, the kubeconfigs and the Git repositories.
	dir    string
	gitURL string
	// as has a client for the admin, and for each approver.
	as map[string]client.Client
}

func newWorld(ctx context.Context, dir string) (*world, error) {
	ctrllog.SetLogger(logr.Discard())
	c, err := local.Open(ctx, local.Inside())
	if err := errors.Join(err, v1alpha1.AddToScheme(scheme.Scheme), os.MkdirAll(logs, 0o755)); err != nil {
		return nil, err
	}
	w := &world{cluster: c, dir: dir, as: map[string]client.Client{}}
	for _, user := range []string{identity.Admin, "alice", "bob"} {
		config, err := c.Config(user)
		if err != nil {
			return nil, err
		}
		config.WarningHandler = rest.NoWarnings{}
		if w.as[user], err = client.New(config, client.Options{}); err != nil {
			return nil, err
		}
	}
	git, err := exec.LookPath("git")
	if err != nil {
		return nil, err
	}
	w.gitURL = httptest.NewServer(&cgi.Handler{
		Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"},
	}).URL
	return w, nil
}

// kubeconfig writes the kubeconfig of a ServiceAccount, and returns the environment variable that selects it.
func (w *world) kubeconfig(ctx context.Context, namespace, account string) (string, error) {
	config, err := clientcmd.LoadFromFile(w.cluster.Kubeconfig())
	if err != nil {
		return "", err
	}
	token, err := w.cluster.ServiceAccountToken(ctx, namespace, account)
	if err != nil {
		return "", err
	}
	identity.AddToken(config, account, token)
	config.CurrentContext = account
	file := filepath.Join(w.dir, namespace+"-"+account+".kubeconfig")
	return "KUBECONFIG=" + file, identity.WriteKubeconfig(config, file)
}

// startControllers starts the processes, and calls ended if one of them ends. They end with this process. Their
// ports are fixed, because the cluster has its own network. If some is not nil, it names the processes to start.
func (w *world) startControllers(ctx context.Context, ended func(error), some []string) error {
	const argo = "--redis 127.0.0.1:6379 --logformat text "
	const controller = "argocd-application-controller " + argo + "--repo-server 127.0.0.1:8081 --repo-server-plaintext "
	argocd := filepath.Join(w.dir, "argocd")
	for _, p := range []struct{ name, namespace, account, path, args, port string }{
		{"redis", "argocd", "default", "redis-server", "--bind 127.0.0.1 --dir " + w.dir, "6379"},
		{"argocd-repo-server", "argocd", "default", argocd, "argocd-repo-server " + argo + "--address 127.0.0.1 --disable-tls --client-ca-path=", "8081"},
		{"argocd", "argocd", "argocd-application-controller", argocd, controller + "--namespace argocd --metrics-port 8082", "8082"},
		{"argocd-defaults", "argocd-defaults", "argocd-application-controller", argocd, controller + "--namespace argocd-defaults --metrics-port 8083 --redisdb 1", "8083"},
		{"source-controller", "flux-system", "source-controller", "", "--health-addr 127.0.0.1:9440 --storage-addr 127.0.0.1:9090 --storage-adv-addr 127.0.0.1:9090 --storage-path " + w.dir, "9090"},
		{"kustomize-controller", "flux-system", "kustomize-controller", "", "--health-addr 127.0.0.1:9441", "9441"},
		{"helm-controller", "flux-system", "helm-controller", "", "--health-addr 127.0.0.1:9442", "9442"},
	} {
		if some != nil && !slices.Contains(some, p.name) {
			continue
		}
		if p.path == "" {
			p.path, p.args = filepath.Join(w.dir, p.name), p.args+" --metrics-addr 0 --log-encoding console"
		}
		kubeconfig, err := w.kubeconfig(ctx, p.namespace, p.account)
		if err != nil {
			return err
		}
		started, err := process.Start(process.Spec{
			Name: p.name, Path: p.path, Args: strings.Fields(p.args), Log: filepath.Join(logs, p.name+".log"),
			Env: []string{
				kubeconfig, "PATH=" + w.dir + ":" + os.Getenv("PATH"), "HOME=" + w.dir, "TMPDIR=" + w.dir, "RUNTIME_NAMESPACE=" + p.namespace,
				"ARGOCD_FAKE_IN_CLUSTER=true", "ARGOCD_GPG_ENABLED=false", "ARGOCD_PLUGINSOCKFILEPATH=" + w.dir,
				"ARGOCD_ASK_PASS_SOCK=" + filepath.Join(w.dir, "ask-pass"),
			},
		})
		if err != nil {
			return err
		}
		go func() {
			<-started.Done()
			ended(started.Err())
		}()
		err = framework.Until(ctx, patience, func(context.Context) error {
			conn, err := net.Dial("tcp", "127.0.0.1:"+p.port)
			if err != nil {
				return err
			}
			return conn.Close()
		})
		if err != nil {
			return fmt.Errorf("start %s: %w", p.name, err)
		}
	}
	return nil
}
