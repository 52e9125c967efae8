// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	narrator "github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
)

var reviewControllers = []string{"source-controller", "kustomize-controller"}

func buildForReviews(ctx context.Context, dir string) error {
	if err := local.EnsurePrograms(ctx, os.Stderr, local.WithNode("git", "gitea")...); err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "building Flux, cosign and the plugin, which takes about 15 minutes on two cores the first time")
	download := exec.CommandContext(ctx, "go", "-C", toolsModule, "mod", "download", "github.com/argoproj/argo-cd/v3", "github.com/fluxcd/helm-controller")
	err := errors.Join(download.Run(), // installControllers applies their definitions too
		build.Program(ctx, "hack/tools/publish", "github.com/sigstore/cosign/v3/cmd/cosign", filepath.Join(dir, "cosign")),
		build.Program(ctx, ".", "./cmd/kubectl-countersign", filepath.Join(dir, "kubectl-countersign")))
	for _, name := range reviewControllers {
		err = errors.Join(err, build.Program(ctx, toolsModule, "github.com/fluxcd/"+name, filepath.Join(dir, name)))
	}
	return err
}

const reviewPolicy = `apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata: {name: shop}
spec:
  namespaces: [shop]
  rules:
  - name: colleague
    requiredApprovals: 1
    groups: [qa, security]
    codeReviews: {teams: ["gitea:acme/developers"]}
  people:
  - {name: alice, users: [alice@example.com, %q]}
  - {name: bob, users: [bob@example.com, %q]}
  requirements:
    attestations:
      publicKeys: [%q]
      images: [countersign.local/*]
      manifests: true
`

// reviewSync has no interval that the demo could meet, so Flux does not undo the edit with kubectl.
const reviewSync = `apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {namespace: flux-system, name: config}
spec: {interval: 2s, url: %q, ref: {branch: main}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {namespace: flux-system, name: shop}
spec: {interval: 1h, path: ./shop, prune: true, sourceRef: {kind: GitRepository, name: config}}
`

const reviewManifests = `apiVersion: v1
kind: Service
metadata: {namespace: shop, name: shop}
spec:
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: shop, name: shop}
spec:
  services: [{name: shop}]
  observationSeconds: 2
  checks:
    beforeSwitch: [{name: smoke, http: {path: /healthz, port: http}}]
  template:
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:%s
        env: [{name: TAX, value: "%d"}]
        ports: [{name: http, containerPort: 8080}]
`

// reviewDemo releases from a real Gitea. It plays the people, the bot and the pipeline, and Flux syncs the manifests.
type reviewDemo struct {
	*narrator.Story
	*world
	ctx          context.Context
	host         *gitea.Host
	code, config *gitea.Repository
	// tag and tax are the content of the manifests. revision is the number of the last candidate.
	tag      string
	tax      int
	revision int64
	// held counts the changes that waited for votes.
	held int
}

func playReviews(ctx context.Context, dir string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w, err := newWorld(ctx, dir)
	if err != nil {
		return err
	}
	d := &reviewDemo{world: w, ctx: ctx, tag: "v1", tax: 19}
	if d.Story, err = narrator.New(ctx, w.cluster, dir, types.NamespacedName{Namespace: "shop", Name: "shop"}, os.Stdout); err != nil {
		return err
	}
	if err := w.startControllers(ctx, cancel, reviewControllers); err != nil {
		return err
	}
	if d.host, err = gitea.Start(ctx, dir, "dana", "alice", "bob", "updater"); err != nil {
		return err
	}
	defer d.host.Stop()
	d.play()
	standard, votes := d.audit()
	verdict, failed := "ok", 0
	if err := errors.Join(d.host.Err(), d.Err()); err != nil || standard != 2 || votes != 0 || d.held != 4 {
		fmt.Println("The demo failed:", err)
		verdict, failed = "FAILED", 1
	}
	fmt.Printf("reviews: %s standard=%d votes_for_standard=%d held=%d/4 failed=%d\n", verdict, standard, votes, d.held, failed)
	if failed > 0 {
		return errReported
	}
	return nil
}

func (d *reviewDemo) play() {
	d.Chapter("The platform team accepts the reviews of team acme/developers. Only cosign can use the signing key")
	d.pipeline("cosign", "generate-key-pair")
	d.pipeline("cosign", "signing-config", "create", "--out", "offline.json") // with these two, cosign contacts no server
	d.pipeline("cosign", "trusted-root", "create", "--out", "root.json")
	public, err := os.ReadFile(filepath.Join(d.dir, "cosign.pub"))
	d.must(err)
	d.Apply(identity.Admin, "a policy: one colleague approves, by a code review or by a vote", fmt.Sprintf(reviewPolicy, d.host.Account("alice"), d.host.Account("bob"), public))
	d.Do(identity.Admin, "create", "namespace", "shop")
	d.AwaitGoverned()
	d.Do(identity.Admin, "create", "rolebinding", "developers", "-n", "shop", "--clusterrole=edit", "--group=developers")

	d.Chapter("The first promotion needs votes")
	d.code, d.config = d.host.Repository("code", map[string]string{"main.go": "package main\n"}), d.host.Repository("config", d.manifests())
	d.attestImage("v1")
	d.attestManifests()
	d.Apply(identity.Admin, "Flux syncs the repository config", fmt.Sprintf(reviewSync, d.host.URL+"/acme/config.git"))
	d.vote(d.waits("it is the first promotion"), "alice", "bob")

	d.Chapter("Dana changes the tax, and Alice reviews the pull request. Nobody votes")
	d.config.Open("dana", "Raise the tax", d.raiseTax()).Approve("alice").Merge("dana", "squash")
	d.attestManifests()
	d.promoted()

	d.Chapter("Alice and Bob review each other's code, and a bot updates the tag of the image. Nobody votes")
	d.code.Open("alice", "Add invoices", map[string]string{"invoices.go": "package main\n"}).Approve("bob").Merge("alice", "merge")
	d.code.Open("bob", "Add receipts", map[string]string{"receipts.go": "package main\n"}).Approve("alice").Merge("bob", "rebase")
	d.attestImage("v2")
	d.tag = "v2"
	d.config.Push("updater", "Use demoapp:v2", d.manifests())
	d.attestManifests()
	d.promoted()

	d.Chapter("Dana pushes directly")
	d.config.Push("dana", "Raise the tax quickly", d.raiseTax())
	d.attestManifests()
	d.holds("without a pull request", "alice")

	d.Chapter("Dana pushes again after Alice's review")
	d.config.Open("dana", "Add a comment", map[string]string{"shop/README": "The shop\n"}).Approve("alice").Amend("dana", "Fix a typo", d.raiseTax()).Merge("dana", "squash")
	d.attestManifests()
	d.holds("differs from the approved one", "alice")

	d.Chapter("Only Alice approves a pull request that she wrote with Dana")
	d.config.Open("dana", "Raise the tax together\n\nCo-authored-by: Alice <alice@example.com>", d.raiseTax()).Approve("alice").Merge("dana", "merge")
	d.attestManifests()
	d.holds("is one of its authors", "bob")

	d.Chapter("Dana edits the Release with kubectl")
	d.tax = 0
	d.Do("dana", "patch", "release", "shop", "-n", "shop", "--type=json", "-p", `[{"op":"replace","path":"/spec/template/spec/containers/0/env/0/value","value":"0"}]`)
	d.holds(`is "0", but`, "alice")
}

func (d *reviewDemo) must(err error) {
	if err = errors.Join(err, d.host.Err()); err != nil {
		d.Fail("%w", err)
	}
}

func (d *reviewDemo) manifests() map[string]string {
	return map[string]string{"shop/shop.yaml": fmt.Sprintf(reviewManifests, d.tag, d.tax)}
}

func (d *reviewDemo) raiseTax() map[string]string {
	d.tax++
	return d.manifests()
}

// pipeline runs a program with the token of Gitea and the password of the key, and returns its output.
func (d *reviewDemo) pipeline(program string, args ...string) []byte {
	if d.must(nil); d.Err() != nil {
		return nil
	}
	d.Say("The pipeline runs: %s %s", program, strings.Join(args, " "))
	var problems bytes.Buffer
	cmd := exec.CommandContext(d.ctx, filepath.Join(d.dir, program), args...)
	cmd.Dir, cmd.Stderr, cmd.Env = d.dir, &problems, slices.Concat(os.Environ(), d.host.Env("updater"), []string{"COSIGN_PASSWORD=demo"})
	out, err := cmd.Output()
	if err != nil {
		d.Fail("%s: %w: %s", program, err, &problems)
	}
	return out
}

// attest lets cosign sign a statement, and applies the bundle.
func (d *reviewDemo) attest(name string, args ...string) {
	statement := d.pipeline("kubectl-countersign", append([]string{"attest", "--statement", "--team", gitea.Team}, args...)...)
	d.must(os.WriteFile(filepath.Join(d.dir, "statement.json"), statement, 0o644))
	d.pipeline("cosign", "attest-blob", "--yes", "--key", "cosign.key", "--signing-config", "offline.json", "--trusted-root", "root.json",
		"--statement", "statement.json", "--bundle", "bundle.json")
	bundle, err := os.ReadFile(filepath.Join(d.dir, "bundle.json"))
	d.must(err)
	d.Apply(identity.Admin, "the pipeline applies the bundle", fmt.Sprintf(
		`{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: %s, labels: {%s: "true"}}, data: {bundle.json: %q}}`, name, v1alpha1.AttestationLabel, bundle))
}

func (d *reviewDemo) attestImage(tag string) {
	_, digest, _ := strings.Cut(d.DemoImage(tag), "@")
	d.attest("attestation-"+tag, "--checkout", "code", "--image", "countersign.local/demoapp:"+tag+"@"+digest)
}

// attestManifests first renders the latest commits. These manifests need no tool for that.
func (d *reviewDemo) attestManifests() {
	d.must(os.MkdirAll(filepath.Join(d.dir, "rendered"), 0o755))
	for commit := range strings.FieldsSeq(d.config.Git(gitea.Admin, "rev-list", "--first-parent", "HEAD")) {
		d.must(os.WriteFile(filepath.Join(d.dir, "rendered", commit+".yaml"), []byte(d.config.Git(gitea.Admin, "show", commit+":shop/shop.yaml")+"\n"), 0o644))
	}
	d.attest("attestation-manifests", "--checkout", "config", "--manifests", "config/shop/shop.yaml", "--rendered-commits", "rendered", "--bot", d.host.Account("updater"))
}

// waits returns the digest of the next candidate, as soon as it waits for votes with a reason.
func (d *reviewDemo) waits(reason string) string {
	rel := d.Await("the candidate waits for votes, because "+reason, func(rel *v1alpha1.Release) bool {
		approved := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved)
		return rel.Status.Phase == v1alpha1.PhaseAwaitingApproval && rel.Status.Candidate.RevisionNumber > d.revision &&
			approved.Reason == v1alpha1.ReasonAwaitingApproval && strings.Contains(approved.Message, reason)
	})
	if d.Err() != nil {
		return ""
	}
	d.Say("%s", meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved).Message)
	return rel.Status.Candidate.Digest
}

func (d *reviewDemo) holds(reason, voter string) {
	digest := d.waits(reason)
	if d.Run(filepath.Join(d.dir, "kubectl-countersign"), "status", "shop", "-n", "shop"); d.Err() == nil {
		d.held++
	}
	d.vote(digest, voter)
}

func (d *reviewDemo) vote(digest string, voters ...string) {
	for _, voter := range voters {
		d.Run(filepath.Join(d.dir, "kubectl-countersign"), "approve", "shop", "-n", "shop", "--context", voter, "--digest", digest)
	}
	d.promoted()
}

// promoted waits until the next revision is stable, and its image answers at the Service.
func (d *reviewDemo) promoted() {
	rel := d.Await("the next revision is stable", func(rel *v1alpha1.Release) bool {
		return rel.Status.Phase == v1alpha1.PhaseStable && rel.Status.Active.RevisionNumber > d.revision
	})
	if d.Err() != nil {
		return
	}
	d.revision = rel.Status.Active.RevisionNumber
	if got := rel.Spec.Template.Spec.Containers[0].Env[0].Value; got != fmt.Sprint(d.tax) {
		d.Fail("the revision has the tax %s, want %d", got, d.tax)
	}
	d.must(framework.Until(d.ctx, patience, func(ctx context.Context) error {
		svc := &corev1.Service{}
		err := d.Client.Get(ctx, d.Release, svc)
		if version, failure := versionAt(svc); version != d.tag {
			return errors.Join(err, failure, fmt.Errorf("version %q answers, want %s", version, d.tag))
		}
		return nil
	}))
	d.Say("Revision %d serves with image %s. Approved by: %s", d.revision, rel.Status.Active.Images, strings.Join(rel.Status.Active.Approvers, ", "))
}

// audit plays the auditor, who has an archive and the pipeline's key. It returns the number of standard changes, and
// the number of votes for the two changes that should be standard.
func (d *reviewDemo) audit() (standard, votes int) {
	d.Chapter("An auditor verifies the reviews offline, with the public key of the pipeline")
	plugin := filepath.Join(d.dir, "kubectl-countersign")
	d.Run(plugin, "audit", "export", "archive")
	offline := func(args ...string) ([]byte, error) {
		cmd := exec.CommandContext(d.ctx, plugin, append([]string{"audit"}, args...)...)
		cmd.Dir, cmd.Env = d.dir, []string{} // it has no kubeconfig
		return cmd.CombinedOutput()
	}
	if d.Err() != nil {
		return 0, 0
	}
	for _, args := range [][]string{{"list", "archive"}, {"show", "archive", "shop/shop", "3"}} {
		out, err := offline(append(args, "--attestation-key", "cosign.pub")...)
		text, _, _ := strings.Cut(string(out), "\nKeys\n")
		fmt.Printf("$ kubectl-countersign audit %s --attestation-key cosign.pub\n%s\n", strings.Join(args, " "), text)
		d.must(err)
	}
	var list struct {
		Totals struct{ Standard int }
		Rows   []struct {
			Epoch     int
			Approvers []string
		}
	}
	out, err := offline("list", "archive", "--attestation-key", "cosign.pub", "-o", "json")
	d.must(errors.Join(err, json.Unmarshal(out, &list)))
	for _, row := range list.Rows {
		if row.Epoch == 2 || row.Epoch == 3 {
			votes += len(row.Approvers)
		}
	}
	d.Chapter("With the key of another pipeline, the same archive is not valid")
	d.pipeline("cosign", "generate-key-pair", "--output-key-prefix", "other")
	if out, err = offline("list", "archive", "--attestation-key", "other.pub"); err == nil {
		d.Fail("the archive is valid with another key")
	}
	d.Say("%s", bytes.TrimSpace(out[bytes.LastIndexByte(bytes.TrimSpace(out), '\n')+1:]))
	return list.Totals.Standard, votes
}
