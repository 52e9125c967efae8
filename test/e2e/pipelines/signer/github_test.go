// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signer

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
)

const runnerModule = "gitea.com/gitea/runner@v1.0.9-0.20260731160927-34bfa1915022"

// startRunner lets Gitea's runner execute the jobs on this machine. Unlike GitHub, it gives each job an ID token.
func (p *platform) startRunner(t *testing.T) {
	dir := filepath.Join(p.dir, "runner")
	program := filepath.Join(p.dir, "gitea-runner")
	framework.Must(t, build.Program(framework.Context(), p.dir, runnerModule, program))
	writeFiles(t, dir, map[string]string{"config.yaml": fmt.Sprintf(`
cache: {enabled: false}
host: {workdir_parent: %s}
runner:
  labels: ["self-hosted:host"]
  fetch_interval: 300ms
  fetch_interval_max: 300ms
  envs: {ACTIONS_ID_TOKEN_REQUEST_URL: "%s/token?api-version=2.0", ACTIONS_ID_TOKEN_REQUEST_TOKEN: request}
`, dir, p.issuer.URL)})
	var registration struct{ Token string }
	p.host.Call(gitea.Admin, "POST", "orgs/acme/actions/runners/registration-token", nil, &registration)
	p.host.Call(gitea.Admin, "PUT", "orgs/acme/actions/secrets/REGISTRY_PASSWORD", map[string]any{"data": "for the registry"}, nil)
	_, err := run(dir, p.machine, program, "register", "--config", "config.yaml", "--no-interactive",
		"--instance", p.host.URL, "--token", registration.Token)
	framework.Must(t, err)
	runner, err := process.Start(process.Spec{
		Name: "runner", Path: "env", Args: []string{"--chdir", dir, program, "daemon", "--config", "config.yaml"},
		Env: p.machine, Log: filepath.Join(dir, "log"),
	})
	framework.Must(t, err)
	t.Cleanup(func() { runner.Stop(5 * time.Second) })
}

// caller returns the sample workflow of a service with other inputs. It starts for changes to the paths, or for all changes.
func caller(t *testing.T, name, inputs string, paths ...string) map[string]string {
	text := strings.Replace(readSample(t, "github/start.yaml"), "service: cart, subject: image", inputs, 1)
	if len(paths) > 0 {
		text = strings.Replace(text, "    branches:", "    paths: ["+strings.Join(paths, ", ")+"]\n    branches:", 1)
	}
	return map[string]string{".github/workflows/" + name + ".yaml": text}
}

// awaitWorkflow waits for the workflow that the head of a repository has started. If it fails, the error has its log.
func awaitWorkflow(t *testing.T, r *gitea.Repository) error {
	t.Helper()
	head := r.Git(gitea.Admin, "rev-parse", "HEAD")
	type job struct {
		ID                 int
		Status, Conclusion string
		Commit             string `json:"head_sha"`
	}
	var finished job
	framework.EventuallyWithin(t, 5*time.Minute, "the workflow has finished", func() error {
		var list struct{ Jobs []job }
		r.Call(gitea.Admin, "GET", "repos/"+r.Name+"/actions/jobs?limit=50", nil, &list)
		for _, j := range list.Jobs {
			if j.Commit == head && j.Status == "completed" {
				finished = j
				return nil
			}
		}
		return fmt.Errorf("no job for commit %s has finished: %+v", head, list.Jobs)
	})
	if finished.Conclusion == "success" {
		return nil
	}
	logURL := fmt.Sprintf("%s/api/v1/repos/%s/actions/jobs/%d/logs", r.URL, r.Name, finished.ID)
	req, err := http.NewRequestWithContext(t.Context(), "GET", logURL, nil)
	framework.Must(t, err)
	req.SetBasicAuth(gitea.Admin, strings.TrimPrefix(r.Env(gitea.Admin)[1], "GITEA_TOKEN="))
	resp, err := http.DefaultClient.Do(req)
	framework.Must(t, err)
	defer resp.Body.Close()
	log, err := io.ReadAll(resp.Body)
	framework.Must(t, err)
	return errors.New(string(log))
}

// TestGitHubRecipe runs the workflows with Gitea's runner. The services cart and search share namespace shop,
// and cart runs in two clusters.
func TestGitHubRecipe(t *testing.T) {
	p := newPlatform(t, "github", map[string]any{
		"job_workflow_ref": "acme/signer/.github/workflows/attest.yaml@refs/heads/main",
		"repository":       "acme/cart", "repository_owner": "acme", "ref": "refs/heads/main", "event_name": "push",
	})
	p.startRunner(t)

	cart := p.host.Repository("cart", map[string]string{
		".github/workflows/attest.yaml": readSample(t, "github/start.yaml"), "Dockerfile": "FROM scratch\nCOPY main /\n", "main": "one\n",
	})
	framework.Must(t, awaitWorkflow(t, cart))
	p.host.Call(gitea.Admin, "PATCH", "repos/"+cart.Name, map[string]any{"private": true}, nil) // from now on, both jobs need their tokens
	config := p.host.Repository("config", joinFiles(p.cartConfig(p.attestedTag(t, cart)),
		caller(t, "cart", "service: cart, subject: manifests")))
	framework.Must(t, awaitWorkflow(t, config))
	monorepo := p.host.Repository("monorepo", joinFiles(searchCode,
		caller(t, "image", "service: search, subject: image", "search/**", "lib/**"),
		caller(t, "manifests", "service: search, subject: manifests", "charts/**", "values/**")))
	framework.Must(t, awaitWorkflow(t, monorepo))
	monorepo.Push("dana", "Add the chart", p.searchChart(p.attestedTag(t, monorepo)))
	framework.Must(t, awaitWorkflow(t, monorepo))

	staging := p.newRelease(t, "staging", config, "kustomize build cart/staging")
	production := p.newRelease(t, "production", config, "kustomize build cart/production")
	search := p.newRelease(t, "production", monorepo, renderSearch)

	p.step(t, "two services in one namespace keep their attestations", func(t *testing.T) {
		for _, r := range []*release{staging, production, search} {
			r.promoteByVotes(t, firstPromotion)
		}
	})
	p.step(t, "the manifests for staging do not count in production", func(t *testing.T) {
		copied := *production
		copied.folder = staging.folder
		copied.wantMissingAttestation(t, "there is none")
	})
	p.step(t, "a bot brings reviewed code to one cluster after the other", func(t *testing.T) {
		cart.Open("dana", "Add invoices", map[string]string{"main": "two\n"}).Approve("alice").Merge("dana", "squash")
		framework.Must(t, awaitWorkflow(t, cart))
		config.Push(imageBot, "Update staging", cartOverlay("staging", p.attestedTag(t, cart)))
		framework.Must(t, awaitWorkflow(t, config))
		staging.promoteAsStandardChange(t)
		config.Push(imageBot, "Update production", cartOverlay("production", p.attestedTag(t, cart)))
		framework.Must(t, awaitWorkflow(t, config))
		production.promoteAsStandardChange(t)
	})
	p.step(t, "code and chart share a repository with a bot", func(t *testing.T) {
		for _, tax := range []string{"20\n", "21\n"} { // the second image follows a commit of the bot
			monorepo.Open("alice", "Raise the tax", map[string]string{"lib/tax": tax}).Approve("bob").Merge("alice", "merge")
			framework.Must(t, awaitWorkflow(t, monorepo))
			monorepo.Push(imageBot, "Update the image", p.searchChart(p.attestedTag(t, monorepo)))
			framework.Must(t, awaitWorkflow(t, monorepo))
			search.promoteAsStandardChange(t)
		}
	})
	p.step(t, "the image bot cannot review", func(t *testing.T) {
		cart.Open("dana", "Do not merge", map[string]string{"main": "no login\n"}).Approve(imageBot).Merge(imageBot, "squash")
		framework.Must(t, awaitWorkflow(t, cart))
		config.Push(imageBot, "Update production", cartOverlay("production", p.attestedTag(t, cart)))
		framework.Must(t, awaitWorkflow(t, config))
		production.promoteByVotes(t, `"Do not merge" has too few reviews`)
	})
	p.step(t, "a rendering cannot read a change outside of its paths", func(t *testing.T) {
		const component = "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, patches: [{target: {kind: Release}, patch: " +
			`'[{"op": "add", "path": "/spec/template/spec/containers/0/args", "value": ["never-reviewed"]}]'}]}`
		tag := p.attestedTag(t, cart)
		config.Push("mallory", "Tidy", map[string]string{"common/kustomization.yaml": component})
		framework.Must(t, awaitWorkflow(t, config))
		overlays := joinFiles(cartOverlay("production", tag, "components: [../../common]"), cartOverlay("staging", tag))
		config.Open("dana", "Use the shared component", overlays).Approve("alice").Merge("dana", "squash")
		wantError(t, awaitWorkflow(t, config), "the manifests for production/shop did not render")
		production.wantMissingAttestation(t, "the manifests differ")
		staging.promoteByVotes(t, `"Do not merge"`) // the other cluster has got its attestation
	})
	p.step(t, "a repository cannot ask for the image of another one", func(t *testing.T) {
		cart.Push("mallory", "Pose as search", caller(t, "attest", "service: search, subject: image"))
		wantError(t, awaitWorkflow(t, cart), "only acme/monorepo may ask for the image of search")
	})

	digest := "sha256:" + strings.Repeat("1", 64)
	ownBuild := caller(t, "attest", `service: cart, subject: image, tag: v7, digest: "`+digest+`"`)
	p.step(t, "a digest needs the trust of the platform team", func(t *testing.T) {
		cart.Push("mallory", "Pass a digest", ownBuild)
		wantError(t, awaitWorkflow(t, cart), "the signer builds cart itself")
	})
	p.step(t, "an own build has its own key", func(t *testing.T) {
		trusted := strings.Replace(readSample(t, "signer/services/cart.json"), `"acme/cart",`, `"acme/cart", "ownBuild": true,`, 1)
		p.signer.Push(gitea.Admin, "Trust the build of cart", map[string]string{"services/cart.json": trusted})
		cart.Push("dana", "Build again", map[string]string{"main": "three\n"})
		framework.Must(t, awaitWorkflow(t, cart))
		want := "registry.example.com/shop/cart:v7@" + digest
		if got := p.attestedImage(t, cart, "own-builds"); got != want {
			t.Errorf("the attested image is %q, want %s", got, want)
		}
		if got := p.attestedImage(t, cart, "images"); got != "" {
			t.Errorf("the key for all images has signed %s", got)
		}
	})
	p.step(t, "Vault admits only the signer, for a push to main", func(t *testing.T) {
		p.checkVaultRefuses(t, [][2]string{
			{"job_workflow_ref", "acme/cart/.github/workflows/attest.yaml@refs/heads/main"},
			{"job_workflow_ref", "acme/signer/.github/workflows/attest.yaml@refs/heads/test"},
			{"repository_owner", "mallory"}, {"ref", "refs/heads/feature"}, {"event_name", "workflow_dispatch"}, {"aud", "other"},
		})
	})
}

// Gitea's runner ignores permissions, so this test reads them.
func TestOnlyTheSigningJobOfGitHubGetsAnIDToken(t *testing.T) {
	var workflow struct {
		Jobs map[string]struct{ Permissions map[string]string }
	}
	framework.Must(t, yaml.Unmarshal([]byte(readSample(t, "github/attest.yaml")), &workflow))
	for name, job := range workflow.Jobs {
		inheritsFromCaller := job.Permissions == nil
		hasToken := inheritsFromCaller || job.Permissions["id-token"] != ""
		if hasToken != (name == "sign") {
			t.Errorf("job %s has the permissions %v", name, job.Permissions)
		}
	}
}
