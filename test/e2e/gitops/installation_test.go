// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"k8s.io/client-go/util/flowcontrol"

	"github.com/countersign/countersign/test/framework"
)

// TestInstallationByArgoCD installs Countersign's own chart with the Application of the installation guide.
func TestInstallationByArgoCD(t *testing.T) {
	framework.RequireRoot(t)
	framework.RequirePackages(t, "git", "redis-server")
	prebuild(t, argoCDBinary, framework.HelmBinary)
	p := newPlatformWithoutCountersign(t, "gitops")
	p.LoadOperatorImage(t, framework.HelmOptions{})
	framework.Must(t, os.Symlink(framework.HelmBinary(t), filepath.Join(p.dir, "helm")))
	p.startGitServer(t)
	p.startArgoCD(t)

	chart := p.syncOwnChart(t)
	p.AwaitInstallation(t)

	// The policy has the name of the chart's first policy, which a sync must not restore.
	policy := framework.NewPolicy("edited")
	policy.Name = "default"
	p.Create(t, policy)
	app := p.NewApp(t, framework.AppOptions{})
	app.Promote(t, "v1")

	// By now, the operator has written its keys and the webhook's CA bundle.
	const webhooks = "validatingwebhookconfigurations,mutatingwebhookconfigurations"
	before := generations(t, p, "crds,approvalpolicies,validatingadmissionpolicies,"+webhooks)
	chart.syncEverything(t)
	if after := generations(t, p, "crds,approvalpolicies,validatingadmissionpolicies,"+webhooks); after != before {
		t.Errorf("a sync changed the generations from\n%s\nto\n%s", before, after)
	}

	before = generations(t, p, "crds")
	chart.patch(t, chart.syncer(t), `{"spec": {"source": {"helm": {"valuesObject": {"crds": {"enabled": false}}}}}}`)
	chart.syncEverything(t)
	if after := generations(t, p, "crds"); after != before {
		t.Errorf("crds.enabled=false changed the CRDs from\n%s\nto\n%s", before, after)
	}
	app.Promote(t, "v2")
}

var documentedApplication = regexp.MustCompile("(?s)```yaml\n(apiVersion: argoproj.io/v1alpha1\nkind: Application\n.*?)```")

// syncOwnChart commits the chart, and syncs it. Only the source and the project differ from the documented Application.
func (p *platform) syncOwnChart(t *testing.T) *shop {
	t.Helper()
	s := &shop{
		App:              p.App(t, framework.SystemNamespace, "countersign"),
		platform:         p,
		tool:             argoCDDefaults,
		repository:       filepath.Join(p.dir, framework.SystemNamespace+".git"),
		reconcileLimiter: flowcontrol.NewTokenBucketRateLimiter(2, 1),
	}
	framework.Must(t, os.CopyFS(filepath.Join(s.repository, "chart"), os.DirFS(filepath.Join(framework.Root(t), "charts/countersign"))))
	s.git(t, "init", "--initial-branch=main")
	s.git(t, "add", ".")
	s.git(t, "commit", "--message", "Install Countersign")
	s.head = s.git(t, "rev-parse", "HEAD")

	documented := documentedApplication.FindStringSubmatch(readFile(t, "docs/getting-started/installation.md"))
	if documented == nil {
		t.Fatal("the installation guide has no Application")
	}
	const likeDefaultProject = `spec: {destinations: [{server: "*", namespace: "*"}], clusterResourceWhitelist: [{group: "*", kind: "*"}]}`
	const fromGit = "spec: {source: {chart: null, path: chart}, syncPolicy: {automated: null}}"
	admin := s.Client(t, framework.Admin)
	framework.Must(t, admin.Create(framework.Context(), s.toolObject(t, "AppProject", "", likeDefaultProject)))
	framework.Must(t, admin.Create(framework.Context(), s.toolObject(t, application, documented[1], fromGit)))
	s.syncEverything(t)
	return s
}

// syncEverything applies all objects and runs all hooks, as argocd app sync --prune does. Argo CD must then see no drift.
func (s *shop) syncEverything(t *testing.T) {
	t.Helper()
	const operation = `{"operation": {"sync": {"prune": true, "syncOptions": %s}}}`
	options := s.Kubectl(t, framework.Admin, "get", "application", s.Namespace, "-n", s.tool.namespace,
		"-o", "jsonpath={.spec.syncPolicy.syncOptions}")
	s.patch(t, s.syncer(t), fmt.Sprintf(operation, strings.TrimSpace(options)))
	s.awaitHealth(t, "Healthy")
	if result := s.toolState(t).Status.OperationState; result.Phase != "Succeeded" {
		t.Fatalf("the sync ended with %+v", result)
	}
}

func generations(t *testing.T, p *platform, resources string) string {
	t.Helper()
	return p.Kubectl(t, framework.Admin, "get", resources, "-o", "custom-columns=:.metadata.name,:.metadata.uid,:.metadata.generation")
}
