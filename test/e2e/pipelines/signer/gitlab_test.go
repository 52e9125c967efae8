// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signer

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
)

// gitLabJob has the fields of a job that these tests act on.
type gitLabJob struct {
	Script      []string
	Environment struct{ Name string }
	Artifacts   struct{ Paths []string }
	IDTokens    map[string]struct{ Aud string } `json:"id_tokens"`
}

// gitLabPipeline stands for the runner of GitLab. It executes the scripts in the recipe, each in a new checkout of the signer.
type gitLabPipeline struct {
	Variables   map[string]string
	Build, Sign gitLabJob

	platform *platform
	// dir has a checkout for each job.
	dir string
	env []string
}

func (p *platform) trigger(t *testing.T, service, subject string) *gitLabPipeline {
	_, text, _ := strings.Cut(readSample(t, "gitlab/attest.yaml"), "\n---\n")
	text = strings.NewReplacer("$[[ inputs.service ]]", service, "$[[ inputs.subject ]]", subject).Replace(text)
	g := &gitLabPipeline{platform: p, dir: t.TempDir(), env: append(slices.Clone(p.machine), "CI_SERVER_URL="+p.host.URL)}
	framework.Must(t, yaml.Unmarshal([]byte(text), g))
	for name, value := range g.Variables {
		g.env = append(g.env, name+"="+value)
	}
	return g
}

func (g *gitLabPipeline) runJob(job gitLabJob, artifacts []string) error {
	dir := filepath.Join(g.dir, job.Environment.Name)
	err := os.CopyFS(dir, os.DirFS(g.platform.signer.Dir))
	for _, path := range artifacts {
		err = errors.Join(err, os.CopyFS(filepath.Join(dir, path), os.DirFS(filepath.Join(g.dir, g.Build.Environment.Name, path))))
	}
	env := slices.Clone(g.env)
	if job.Environment.Name == "build" {
		env = append(env, "READ_TOKEN=the repositories are public", "REGISTRY_PASSWORD=for the registry")
	}
	for name, token := range job.IDTokens {
		env = append(env, name+"="+g.platform.issuer.newToken(map[string]any{"aud": token.Aud, "environment": job.Environment.Name}))
	}
	_, scriptErr := run(dir, env, "bash", "-ec", strings.Join(job.Script, "\n"))
	return errors.Join(err, scriptErr)
}

func (g *gitLabPipeline) build() error { return g.runJob(g.Build, nil) }

func (g *gitLabPipeline) sign() error { return g.runJob(g.Sign, g.Build.Artifacts.Paths) }

func (g *gitLabPipeline) runAll() error {
	if err := g.build(); err != nil {
		return err
	}
	return g.sign()
}

// filesInImage downloads an image with one layer, and returns the content of each regular file.
func filesInImage(t *testing.T, image string) map[string]string {
	registry, rest, _ := strings.Cut(image, "/")
	name, _, _ := strings.Cut(rest, ":")
	_, digest, _ := strings.Cut(rest, "@")
	download := func(path string) io.Reader {
		resp, err := http.Get("http://" + registry + "/v2/" + name + path)
		framework.Must(t, err)
		t.Cleanup(func() { _ = resp.Body.Close() })
		return resp.Body
	}
	var manifest struct{ Layers [1]struct{ Digest string } }
	framework.Must(t, json.NewDecoder(download("/manifests/"+digest)).Decode(&manifest))
	layer, err := gzip.NewReader(download("/blobs/" + manifest.Layers[0].Digest))
	framework.Must(t, err)
	files := map[string]string{}
	for archive := tar.NewReader(layer); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		framework.Must(t, err)
		content, err := io.ReadAll(archive)
		framework.Must(t, err)
		if header.Typeflag == tar.TypeReg {
			files[header.Name] = string(content)
		}
	}
}

func pushLink(t *testing.T, r *gitea.Repository, name, target string) {
	framework.Must(t, os.RemoveAll(filepath.Join(r.Dir, name)))
	framework.Must(t, os.Symlink(target, filepath.Join(r.Dir, name)))
	r.Push("mallory", "Add a link", nil)
}

// TestGitLabRecipe also has the cases for signer.sh that are the same on each host. Gitea has the repositories.
func TestGitLabRecipe(t *testing.T) {
	p := newPlatform(t, "gitlab", map[string]any{"project_path": "platform/signer", "ref_path": "refs/heads/main", "environment": "signing"})
	cart := p.host.Repository("cart", map[string]string{"Dockerfile": "FROM scratch\nCOPY main /\n", "main": "one\n"})
	monorepo := p.host.Repository("monorepo", searchCode)
	framework.Must(t, p.trigger(t, "cart", "image").runAll())
	framework.Must(t, p.trigger(t, "search", "image").runAll())
	tag := p.attestedTag(t, cart)
	config := p.host.Repository("config", p.cartConfig(tag))
	monorepo.Push("dana", "Add the chart", p.searchChart(p.attestedTag(t, monorepo)))
	production := p.newRelease(t, "production", config, "kustomize build cart/production")
	search := p.newRelease(t, "production", monorepo, renderSearch)

	p.step(t, "two services publish at the same time", func(t *testing.T) {
		var group sync.WaitGroup
		pipelines := []*gitLabPipeline{p.trigger(t, "cart", "manifests"), p.trigger(t, "search", "manifests")}
		failures := make([]error, len(pipelines))
		for i, pipeline := range pipelines {
			group.Go(func() { failures[i] = pipeline.runAll() })
		}
		group.Wait()
		framework.Must(t, errors.Join(failures...))
		production.promoteByVotes(t, firstPromotion)
		search.promoteByVotes(t, firstPromotion)
	})
	p.step(t, "the signer attests the commit that it has built", func(t *testing.T) {
		cart.Open("dana", "Add invoices", map[string]string{"main": "two\n"}).Approve("alice").Merge("dana", "squash")
		pipeline := p.trigger(t, "cart", "image")
		framework.Must(t, pipeline.build())
		cart.Push("mallory", "After the build", map[string]string{"main": "three\n"})
		framework.Must(t, pipeline.sign())
		cart.Git(gitea.Admin, "checkout", "--quiet", "HEAD^")
		if files := filesInImage(t, p.attestedImage(t, cart, "images")); files["main"] != "two\n" {
			t.Errorf("the image has %q", files)
		}
		tag = p.attestedTag(t, cart)
		cart.Git(gitea.Admin, "checkout", "--quiet", "main")
	})
	p.step(t, "a late pipeline keeps the newer attestation of the manifests", func(t *testing.T) {
		late := p.trigger(t, "cart", "manifests")
		framework.Must(t, late.build())
		config.Push(imageBot, "Update production", cartOverlay("production", tag))
		framework.Must(t, p.trigger(t, "cart", "manifests").runAll())
		framework.Must(t, late.sign())
		production.promoteAsStandardChange(t)
	})
	p.step(t, "a tag with the name main is not the branch", func(t *testing.T) {
		cart.Git("mallory", "push", "--quiet", "origin", "HEAD~2:refs/tags/main")
		framework.Must(t, p.trigger(t, "cart", "image").runAll())
		p.attestedTag(t, cart)
	})
	p.step(t, "a build gets exactly the committed files in its paths", func(t *testing.T) {
		const version = "$Id$ $Format:%s$\n"
		monorepo.Push("mallory", "Change the build from outside", map[string]string{
			"search/version": version, "other/secret": "not attested\n", ".dockerignore": "lib\n",
			".gitattributes": "search/main export-ignore\nsearch/version export-subst ident\nlib/tax text eol=crlf\n",
		})
		framework.Must(t, p.trigger(t, "search", "image").runAll())
		want := joinFiles(searchCode, map[string]string{"search/version": version})
		if got := filesInImage(t, p.attestedImage(t, monorepo, "images")); !maps.Equal(got, want) {
			t.Errorf("the image has %q, want %q", got, want)
		}
	})
	p.step(t, "a link cannot lead out of the paths", func(t *testing.T) {
		monorepo.Push("mallory", "Add a Dockerfile", map[string]string{"other/Dockerfile": searchCode["search/Dockerfile"]})
		pushLink(t, monorepo, "search/Dockerfile", "../other/Dockerfile")
		wantError(t, p.trigger(t, "search", "image").build(), "no such file")
		pushLink(t, monorepo, "search/Dockerfile", filepath.Join(monorepo.Dir, "other/Dockerfile"))
		wantError(t, p.trigger(t, "search", "image").build(), "the symbolic link search/Dockerfile leaves the repository")
	})
	p.step(t, "a link cannot hide behind a path that is too long to read", func(t *testing.T) {
		// The path in the repository has 4,090 bytes, and the limit of Linux is 4,096.
		name := "search/" + strings.Repeat(strings.Repeat("d", 254)+"/", 16) + "out"
		target := strings.TrimSpace(monorepo.Git("mallory", "rev-parse", "HEAD:search/Dockerfile"))
		monorepo.Git("mallory", "update-index", "--add", "--cacheinfo", "120000,"+target+","+name)
		monorepo.Git("mallory", "rm", "--quiet", "search/Dockerfile")
		monorepo.Git("mallory", "commit", "--quiet", "--message", "Add a deep link")
		monorepo.Publish("mallory", "main")
		wantError(t, p.trigger(t, "search", "image").build(), "the path of a symbolic link is too long")
		monorepo.Push("mallory", "Remove the link", map[string]string{"search/Dockerfile": searchCode["search/Dockerfile"]})
	})
	p.step(t, "a chart can link to files in its paths", func(t *testing.T) {
		framework.Must(t, os.Symlink("../../values/search.yaml", filepath.Join(monorepo.Dir, "charts/search/values.yaml")))
		monorepo.Open("dana", "Use the values by default", nil).Approve("alice").Merge("dana", "squash")
		framework.Must(t, p.trigger(t, "search", "manifests").runAll())
		search.promoteAsStandardChange(t)
	})
	p.step(t, "a chart cannot get a dependency from elsewhere", func(t *testing.T) {
		monorepo.Push("mallory", "Use the library", map[string]string{
			"library/Chart.yaml": "{apiVersion: v2, name: library, version: 1.0.0, type: library}\n",
			"charts/search/Chart.yaml": "{apiVersion: v2, name: search, version: 1.0.0, " +
				"dependencies: [{name: library, version: 1.0.0, repository: 'file://../../library'}]}\n",
		})
		wantError(t, p.trigger(t, "search", "manifests").runAll(), "did not render")
	})

	common := p.host.Repository("common", map[string]string{
		"kustomization.yaml": "resources: [map.yaml]\n", "map.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: common}}\n",
	})
	// Go uses no proxy for 127.0.0.1. The address 0.0.0.0 also reaches this machine, and stands for another one.
	address := strings.Replace(p.host.URL, "127.0.0.1", "0.0.0.0", 1) + "/" + common.Name
	for name, resource := range map[string]string{
		"a remote file": address + "/raw/branch/main/map.yaml",
		"a remote base": "file://" + common.Dir + "?ref=main",
		"a submodule":   "common",
	} {
		p.step(t, "a rendering cannot read "+name, func(t *testing.T) {
			if resource == "common" {
				config.Git("mallory", "submodule", "--quiet", "add", p.host.URL+"/"+common.Name+".git", "cart/base/common")
			}
			config.Push("mallory", "Use "+name, map[string]string{"cart/base/kustomization.yaml": "resources: [release.yaml, '" + resource + "']\n"})
			_, err := run(config.Dir, p.machine, "kustomize", "build", "cart/production")
			framework.Must(t, err) // a GitOps tool can read it
			wantError(t, p.trigger(t, "cart", "manifests").runAll(), "did not render")
		})
	}

	p.step(t, "committed files cannot pose as renderings", func(t *testing.T) {
		config.Push("dana", "Use no other repository", p.cartConfig(tag))
		framework.Must(t, p.trigger(t, "cart", "manifests").runAll())
		production.promoteByVotes(t, "without a pull request")

		// The bot changes the command, and claims that both commits render the same.
		before := config.Git(gitea.Admin, "rev-parse", "HEAD")
		release := p.cartConfig(tag)["cart/base/release.yaml"] + "        args: [never-reviewed]\n"
		config.Push(imageBot, "Update the image", map[string]string{"cart/base/release.yaml": release})
		after := config.Git(gitea.Admin, "rev-parse", "HEAD")
		lie := releaseManifest("cart", p.registry+"/shop/cart:"+tag)
		forged := map[string]string{"rendered.yaml": lie, "built/rendered.yaml": lie, "built/commit": before}
		for _, dir := range []string{"rendered/", "built/0/", "built/1/"} {
			forged[dir+before+".yaml"] = lie
			forged[dir+after+".yaml"] = lie
		}
		config.Push(imageBot, "Add renderings", forged)
		framework.Must(t, p.trigger(t, "cart", "manifests").runAll())
		production.promoteByVotes(t, "a bot's commit needs a review")
	})
	for name, manifest := range map[string]string{
		"release:shop/search": releaseManifest("search", "other"),
		"release:bank/cart":   releaseManifest("cart, namespace: bank", "other"),
	} {
		p.step(t, "a service cannot attest "+name, func(t *testing.T) {
			config.Push("mallory", "Attest another Release", map[string]string{"cart/base/release.yaml": manifest})
			wantError(t, p.trigger(t, "cart", "manifests").runAll(), name+" does not belong to cart")
		})
	}
	p.step(t, "the name of a service is no path", func(t *testing.T) {
		wantError(t, p.trigger(t, "../services/cart", "image").build(), "the signer does not know this service")
	})
	p.step(t, "the paths cannot change between the two jobs", func(t *testing.T) {
		pipeline := p.trigger(t, "cart", "image")
		framework.Must(t, pipeline.build())
		narrower := strings.Replace(readSample(t, "signer/services/cart.json"), `"acme/cart",`, `"acme/cart", "paths": ["main"],`, 1)
		p.signer.Push(gitea.Admin, "Attest fewer paths", map[string]string{"services/cart.json": narrower})
		wantError(t, pipeline.sign(), "has changed since the build")
	})
	p.step(t, "an own build cannot be attested for some paths", func(t *testing.T) {
		trusted := strings.Replace(readSample(t, "signer/services/search.json"), `"dockerfile"`, `"ownBuild": true, "dockerfile"`, 1)
		p.signer.Push(gitea.Admin, "Trust the build of search", map[string]string{"services/search.json": trusted})
		wantError(t, p.trigger(t, "search", "image").build(), "an own build can read the whole repository")
	})
	p.step(t, "Vault admits only the signing job", func(t *testing.T) {
		p.checkVaultRefuses(t, [][2]string{
			{"project_path", "acme/cart"}, {"ref_path", "refs/tags/main"}, {"environment", "build"}, {"aud", "other"},
		})
		if tokens := p.trigger(t, "cart", "image").Build.IDTokens; len(tokens) > 0 {
			t.Errorf("the job build gets the ID tokens %v", tokens)
		}
	})
}
