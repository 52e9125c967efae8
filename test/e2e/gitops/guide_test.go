// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"errors"
	"fmt"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/framework/page"
)

const guidePage = "docs/getting-started/regulated-gitops.md"

// guide follows guidePage. The page has the commands, and the test acts as the people and pipelines that run them.
type guide struct {
	*framework.App
	platform     *platform
	tool         tool
	terminal     *page.Terminal
	host         *gitea.Host
	code, config *gitea.Repository
	// digest is that of the last candidate.
	digest string
}

// TestRegulatedGuide runs the guide on an empty cluster, with Gitea and the sample policy.
func TestRegulatedGuide(t *testing.T) {
	framework.RequireRoot(t)
	framework.RequirePackages(t, "git", "redis-server", "gitea")
	prebuild(t, argoCDBinary, sourceControllerBinary, kustomizeControllerBinary, helmControllerBinary)
	prebuild(t, framework.HelmBinary, framework.PluginBinary)
	for _, tool := range []tool{argoCD, helm} {
		t.Run(tool.name, func(t *testing.T) {
			t.Parallel()
			g := newGuide(t, tool)
			g.setUp(t)
			g.releaseFirstVersion(t)
			g.releaseChangeByAlice(t)
			g.revert(t)
			g.followAdviceForSecret(t)
			if tool.kind == application { // Helm applies the Service with each upgrade, which repairs it
				g.followAdviceForEditedSelector(t)
			}
			g.useSimplerSetup(t)
		})
	}
}

// newGuide provides what the guide assumes: a cluster with the tool, and three repositories.
func newGuide(t *testing.T, tool tool) *guide {
	p := newPlatformWithoutCountersign(t, "guide-"+tool.name)
	p.LoadOperatorImage(t, framework.HelmOptions{})
	for _, binary := range []string{framework.HelmBinary(t), framework.PluginBinary(t), p.Local.Kubectl()} {
		framework.Must(t, os.Symlink(binary, filepath.Join(p.dir, filepath.Base(binary))))
	}
	// The guide has to bind the approvers' role and add the health checks itself.
	p.Kubectl(t, framework.Admin, "delete", "clusterrolebinding", "approvers")
	if tool.kind == application {
		p.startArgoCD(t)
		p.Kubectl(t, framework.Admin, "patch", "configmap", "argocd-cm", "-n", argoCD.namespace, "--type=merge", "-p", `{"data": null}`)
	} else {
		p.startFlux(t)
		p.startHelmController(t)
		p.Kubectl(t, framework.Admin, "create", "configmap", "argocd-cm", "-n", argoCD.namespace) // for step 1
	}

	home := t.TempDir()
	g := &guide{App: p.App(t, "prod-shop", "shop"), platform: p, tool: tool}
	g.host = gitea.Start(t, home, "dana", "alice", "quinn", "bob", "erin", "signer")
	g.host.Call(gitea.Admin, "POST", "orgs/acme/repos", map[string]any{"name": "attestations", "default_branch": "main"}, nil)
	g.code = g.host.Repository("code", map[string]string{"main.go": "package main\n"})
	g.config = g.host.Repository("config", map[string]string{"README": "The shop\n"})

	// Gitea is outside the cluster's network. With this proxy, it has the same URL on both sides.
	giteaURL, err := url.Parse(g.host.URL)
	framework.Must(t, err)
	p.serveAt(t, giteaURL.Host, httputil.NewSingleHostReverseProxy(giteaURL))

	source, err := page.Read(framework.Root(t), guidePage)
	framework.Must(t, err)
	g.terminal = page.Open(t, source, page.Options{
		Dir: framework.Root(t),
		Env: append(g.host.Env("signer"), "HOME="+home, "TMPDIR="+home, "KUBECONFIG="+p.Kubeconfig(), "PATH="+p.dir+":"+os.Getenv("PATH")),
		With: []string{
			"REPOSITORY", framework.ImageRepository,
			"registry.example.com/shop/api", "countersign.local/demoapp",
			"https://git.example.com", g.host.URL,
			"config/samples/pipelines/argocd.yaml", g.sampleWithOwnURLs(t, home),
			"github:alice#101", g.host.Account("alice"),
			"github:quinn#102", g.host.Account("quinn"),
			"github:bob#103", g.host.Account("bob"),
			"github:erin#104", g.host.Account("erin"),
			"kubectl countersign approve", "confirmed countersign approve --context $approver",
		},
	})
	t.Cleanup(g.terminal.Close)
	g.terminal.Run(". test/e2e/docs/stage.sh; PATH=${PATH#*:}") // without bin/, which can be outdated
	g.terminal.Run("git config --global user.name signer && git config --global user.email signer@example.com")
	g.terminal.Run(fmt.Sprintf("git config --global credential.helper %q", gitea.CredentialHelper("signer")))
	return g
}

func (g *guide) sampleWithOwnURLs(t *testing.T, dir string) (path string) {
	name := map[string]string{application: "argocd.yaml", helmRelease: "flux.yaml"}[g.tool.kind]
	sample := readFile(t, "config/samples/pipelines/"+name)
	path = filepath.Join(dir, name)
	writeFile(t, path, strings.ReplaceAll(sample, "https://git.example.com", g.host.URL))
	return path
}

func (g *guide) setUp(t *testing.T) {
	g.terminal.RunSection("1. Install Countersign")
	g.terminal.RunSection("2. Apply the policy")

	g.terminal.Run("cd ~/config && helm create shop")
	files := map[string]string{
		"shop/templates/more.yaml": readFile(t, "test/e2e/docs/testdata/more.yaml"),
		"shop/production.yaml":     "migration: {enabled: true}\nservice: {port: 8080}\nimage: {repository: countersign.local/demoapp, tag: v1}\n",
	}
	g.config.Push("dana", "Add the chart", files)
	g.terminal.RunSection("3. Add the Release")
	if g.tool.kind == helmRelease {
		g.terminal.Run(`sed -i '/helm.sh\/chart/d' shop/templates/_helpers.tpl`)
	}
	g.config.Push("dana", "Add the Release", nil)

	g.terminal.RunSection("4. Sign attestations")
	g.selectImage(t, "v1")
	g.terminal.RunSection("Image")
	g.terminal.Run("cd ~/config")
	g.terminal.RunSection("Manifests")
	g.terminal.RunSection("5. Sync the repositories")
}

// selectImage prepares the pipeline of the code repository.
func (g *guide) selectImage(t *testing.T, tag string) {
	_, digest, _ := strings.Cut(g.PinnedDemoImage(t, tag), "@")
	g.terminal.Run(fmt.Sprintf("cd ~/code; TAG=%s DIGEST=%s", tag, digest))
}

func (g *guide) releaseFirstVersion(t *testing.T) {
	g.awaitCandidate(t, v1alpha2.ReasonAwaitingApproval)
	g.expectHealth(t, g.tool.waiting)
	if running := g.Kubectl(t, framework.Admin, "get", "pods", "-n", g.Namespace, "-o", "jsonpath={..state.running}"); running != "" {
		t.Errorf("a container runs before the approval: %s", running)
	}
	g.terminal.Run("approver=alice")
	g.terminal.RunSection("6. Approve")
	g.approve("bob", "quinn")
	g.expectReleased(t, "v1")
}

// releaseChangeByAlice has Alice write only the code, so that nothing but the attestation of the image can exclude her.
func (g *guide) releaseChangeByAlice(t *testing.T) {
	g.code.Open("alice", "Add invoices", map[string]string{"invoices.go": "package main\n"}).Merge("dana", "squash")
	g.config.Open("dana", "Use v2", g.valuesWithTag(t, "v1", "v2")).Merge("dana", "squash")
	g.awaitCandidate(t, v1alpha2.ReasonAttestationMissing)
	g.expectHealth(t, g.tool.waiting) // a sync before its attestations is no failure

	g.attestManifests()
	g.selectImage(t, "v2")
	g.terminal.RunAgain("Image")
	g.awaitReason(t, v1alpha2.ReasonAwaitingApproval)
	denial := g.terminal.RunDenied("kubectl --context alice annotate release shop -n prod-shop countersign.dev/approve=" + g.digest)
	if !strings.Contains(denial, "Add invoices") {
		t.Errorf("the denial does not name Alice's change: %s", denial)
	}
	g.approve("quinn")
	g.AwaitServing(t, "shop", "v1")
	g.approve("bob")
	g.expectReleased(t, "v2")
}

func (g *guide) revert(t *testing.T) {
	g.config.Open("dana", "Revert v2", g.valuesWithTag(t, "v2", "v1")).Merge("dana", "squash")
	g.attestManifests()
	g.expectReleased(t, "v1")
}

// followAdviceForSecret commits a Secret, although the guide advises against that.
func (g *guide) followAdviceForSecret(t *testing.T) {
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: database}, stringData: {PASSWORD: first}}\n"
	files := g.valuesWithTag(t, "v1", "v3")
	files["shop/production.yaml"] += "volumes: [{name: database, secret: {secretName: database}}]\n" +
		"volumeMounts: [{name: database, mountPath: /database}]\n"
	files["shop/templates/secret.yaml"] = secret
	g.code.Open("dana", "Use a database", map[string]string{"database.go": "package main\n"}).Merge("dana", "squash")
	g.selectImage(t, "v3")
	g.terminal.RunAgain("Image")
	g.config.Open("dana", "Add a Secret", files).Merge("dana", "squash")
	g.attestManifests()
	g.awaitCandidate(t, v1alpha2.ReasonAuthorsUnknown)
	g.Await(t, "the status says what to do", func(r *v1alpha2.Release) bool {
		return strings.Contains(approvedMessage(r), "remove the Secret from Git")
	})

	g.config.Open("dana", "Remove the Secret", map[string]string{"shop/templates/secret.yaml": ""}).Merge("dana", "squash")
	g.attestManifests()
	g.await(t, "the tool has pruned the Secret", func() error {
		if g.quietKubectl(t, "get", "secret", "database", "-n", g.Namespace, "--ignore-not-found") != "" {
			return errors.New("it exists")
		}
		return nil
	})
	g.terminal.Run("kubectl --context dana create secret generic database -n prod-shop --from-literal=PASSWORD=second")
	g.awaitCandidate(t, v1alpha2.ReasonAwaitingApproval)
	g.approve("quinn", "bob")
	g.expectReleased(t, "v3")
}

// followAdviceForEditedSelector has a drift that Argo CD does not repair, because the operator keeps it out of the Service's spec.
func (g *guide) followAdviceForEditedSelector(t *testing.T) {
	g.terminal.Run(`kubectl --context dana patch service shop -n prod-shop -p '{"spec": {"selector": {"stray": "key"}}}'`)
	g.config.Open("dana", "Add a label", map[string]string{"shop/production.yaml": g.values(t) + "podLabels: {tier: web}\n"}).
		Merge("dana", "squash")
	g.attestManifests()
	g.awaitCandidate(t, v1alpha2.ReasonAttestationMissing)
	var command string
	g.await(t, "the status says what to do", func() error {
		message := approvedMessage(g.Release(t))
		command = regexp.MustCompile(`kubectl patch service .*\]'`).FindString(message)
		if command == "" {
			return errors.New(message)
		}
		return nil
	})
	const selector = `{"app.kubernetes.io/name": "shop", "app.kubernetes.io/instance": "shop"}`
	g.terminal.Run(strings.Replace(command, "SELECTOR", selector, 1) + " -n prod-shop --context dana")
	g.awaitReason(t, v1alpha2.ReasonAwaitingApproval)
}

// useSimplerSetup shows what that setup does not guarantee: the approval of an author counts.
func (g *guide) useSimplerSetup(t *testing.T) {
	g.terminal.RunSection("Simpler setup")
	g.config.Open("alice", "Use v4", g.valuesWithTag(t, "v3", "v4")).Merge("alice", "squash")
	g.awaitCandidate(t, v1alpha2.ReasonAwaitingApproval)
	g.approve("alice", "bob")
	g.Await(t, "two approvals are not enough", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "2/3" })
	g.AwaitServing(t, "shop", "v3")
	g.approve("quinn")
	g.AwaitServing(t, "shop", "v4")
}

func (g *guide) values(t *testing.T) string {
	values, err := os.ReadFile(filepath.Join(g.config.Dir, "shop/production.yaml"))
	framework.Must(t, err)
	return string(values)
}

func (g *guide) valuesWithTag(t *testing.T, before, after string) map[string]string {
	return map[string]string{"shop/production.yaml": strings.Replace(g.values(t), "tag: "+before, "tag: "+after, 1)}
}

func (g *guide) attestManifests() {
	g.terminal.Run("cd ~/config")
	g.terminal.RunAgain("Manifests")
}

func (g *guide) approve(approvers ...string) {
	for _, approver := range approvers {
		g.terminal.Run("approver=" + approver)
		g.terminal.RunAgain("6. Approve")
	}
}

// quietKubectl is for polls, which would fill the log.
func (g *guide) quietKubectl(t *testing.T, args ...string) string {
	t.Helper()
	command := g.KubectlCommand(framework.Admin, args...)
	command.Quiet = true
	return g.Exec(t, command)
}

// await polls a condition, and meanwhile does what the webhook of a Git host does, so that no step waits for an interval.
func (g *guide) await(t *testing.T, what string, condition func() error) {
	t.Helper()
	resources := "applications"
	annotation := refresh + "=normal"
	var notified time.Time
	framework.EventuallyWithin(t, syncTimeout, what, func() error {
		requireRunning(t, g.platform.controllers...)
		if time.Since(notified) > 3*time.Second {
			notified = time.Now()
			if g.tool.kind != application {
				resources = "gitrepositories"
				annotation = requestedAt + "=" + notified.Format(time.RFC3339Nano)
			}
			g.quietKubectl(t, "annotate", resources, "--all", "--overwrite", "-n", g.tool.namespace, annotation)
		}
		return condition()
	})
}

// awaitCandidate waits for the next candidate, and for the reason why it is not approved.
func (g *guide) awaitCandidate(t *testing.T, reason string) {
	t.Helper()
	g.digest = g.awaitApprovedCondition(t, reason, g.digest)
}

func (g *guide) awaitReason(t *testing.T, reason string) {
	t.Helper()
	g.digest = g.awaitApprovedCondition(t, reason, "")
}

func (g *guide) awaitApprovedCondition(t *testing.T, reason, lastDigest string) (digest string) {
	t.Helper()
	g.await(t, "a candidate has the reason "+reason, func() error {
		var release v1alpha2.Release
		if err := g.Client(t, framework.Admin).Get(framework.Context(), g.Key(), &release); err != nil {
			return err
		}
		candidate := release.Status.Candidate
		if candidate == nil || candidate.Digest == "" || candidate.Digest == lastDigest {
			return fmt.Errorf("there is no new candidate: %+v", release.Status.Conditions)
		}
		digest = candidate.Digest
		if approved := meta.FindStatusCondition(release.Status.Conditions, v1alpha2.ConditionApproved); approved.Reason != reason {
			return fmt.Errorf("it has %s: %s", approved.Reason, approved.Message)
		}
		return nil
	})
	g.terminal.Run("kubectl countersign status shop -n prod-shop --context dana")
	return digest
}

func approvedMessage(r *v1alpha2.Release) string {
	return meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved).Message
}

// expectReleased waits until the worker runs a version, the Service responds with it, and its observation has ended.
func (g *guide) expectReleased(t *testing.T, tag string) {
	t.Helper()
	g.await(t, "the worker runs "+tag, func() error {
		running := g.quietKubectl(t, "get", "pods", "-n", g.Namespace, "-l", "app.kubernetes.io/name=shop-mail",
			"--field-selector=status.phase=Running", "-o", "jsonpath={.items[*].spec.containers[0].image}")
		if !strings.Contains(running, local.DemoImage(tag)) {
			return fmt.Errorf("it runs %q", running)
		}
		return nil
	})
	g.AwaitServing(t, "shop", tag)
	g.terminal.Run("kubectl countersign wait shop -n prod-shop --context dana --for stable --timeout 3m")
	g.expectHealth(t, g.tool.stable)
}

// expectHealth checks what the tool shows for the chart.
func (g *guide) expectHealth(t *testing.T, want string) {
	t.Helper()
	path := "{.status.sync.status} {.status.health.status}"
	if g.tool.kind == application {
		want = "Synced " + want
	} else {
		path = `{.status.conditions[?(@.status=="True")].type}`
	}
	g.await(t, "the tool shows "+want, func() error {
		shown := g.quietKubectl(t, "get", g.tool.kind, "shop", "-n", g.tool.namespace, "-o", "jsonpath="+path)
		if !strings.Contains(shown, want) {
			return fmt.Errorf("it shows %s", shown)
		}
		return nil
	})
}
