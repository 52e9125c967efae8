// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
)

// auditPolicy requires two people, and attestations of the image and of the manifests.
const auditPolicy = `apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata: {name: shop}
spec:
  namespaces: [shop]
  rules: [{name: team, requiredApprovals: 2, groups: [qa, security, product]}]
  people:
  - {name: alice, users: [alice@example.com]}
  - {name: bob, users: [bob@example.com]}
  - {name: carol, users: [carol@example.com]}
  - {name: erin, users: [erin@example.com]}
  unknownAuthorPolicy: Refuse
  breakGlass: {groups: [sre-oncall]}
  requirements:
    attestations:
      publicKeys: [%q]
      images: [countersign.local/*]
      manifests: true
      ticketPattern: ^SHOP-[0-9]+$
`

// auditManifests is the file deploy/shop.yaml of the repository.
const auditManifests = `apiVersion: v1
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
        image: %s
        ports: [{name: http, containerPort: 8080}]
`

// auditStory releases from a Git repository, and gives the records to an auditor when the cluster is gone.
type auditStory struct {
	*story.Story
	cluster     *local.Cluster
	dir, plugin string
	s3          *framework.S3
	// revision is the number of the last candidate. head is the hash of the last record, as the cluster had it.
	revision int64
	head     string
}

func demoAuditCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "demo-audit", Short: "Release from Git with attestations, delete the cluster, and audit its records", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if local.BestForm() != local.Real {
				return errNotReal
			}
			dir, err := os.MkdirTemp("", "countersign-audit-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)
			a := &auditStory{dir: dir, plugin: filepath.Join(dir, "kubectl-countersign")}
			if err := onCluster(cmd.Context(), name, false, a.play); err != nil {
				return err
			}
			return a.audit(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&name, "name", demoCluster, "name of the cluster; an existing cluster of this name is deleted first")
	return cmd
}

func (a *auditStory) play(ctx context.Context, c *local.Cluster) error {
	root, err := framework.Root()
	if err != nil {
		return err
	}
	if err := build.Program(ctx, root, "./cmd/kubectl-countersign", a.plugin); err != nil {
		return err
	}
	if a.s3, err = framework.StartS3(ctx, filepath.Join(a.dir, "bucket"), c); err != nil {
		return err
	}
	defer a.s3.Stop()
	a.cluster = c
	if a.Story, err = story.New(ctx, c, a.dir, types.NamespacedName{Namespace: "shop", Name: "shop"}, os.Stdout); err != nil {
		return err
	}
	a.prepare(ctx)

	a.Chapter("Dana writes version 1. The first use of attestations needs one more approver")
	a.ship(ctx, "dana", "v1", "SHOP-1 Sell things")
	a.promote("alice", "bob", "carol")

	a.Chapter("Alice commits, a pipeline attests, and a GitOps account applies")
	commit := a.ship(ctx, "alice", "v2", "SHOP-2 Add invoices")
	rel := a.candidate()
	first := rel.Status.Active
	a.as("bob", "diff")
	a.Chapter("Alice may approve releases, but not her own code")
	a.Refused("alice", []string{commit, "SHOP-2 Add invoices"}, "annotate", "release", "shop", "-n", "shop", "--overwrite", v1alpha1.VotePrefix+"alice="+digestOf(rel))
	a.Chapter("The usual two people approve")
	a.promote("bob", "carol")

	a.Chapter("Erin is on call, and rolls back")
	a.as("erin", "rollback")
	a.Await("version 1 is active again", func(rel *v1alpha1.Release) bool { return rel.Status.Active.Digest == first.Digest })
	a.Chapter("Dana fixes it at night, Erin uses break-glass, and Bob reviews that")
	a.ship(ctx, "dana", "v3", "SHOP-3 Fix the invoices")
	fix := digestOf(a.candidate())
	a.as("erin", "break-glass", "--digest", fix, "--ticket", "INC-7", "--reason", "Invoices have the wrong tax")
	a.awaitStable(fix)
	waiting := a.Await("the use waits for its review", func(rel *v1alpha1.Release) bool { return len(rel.Status.Reviews) > 0 })
	a.as("bob", "review", "--id", waiting.Status.Reviews[0].ID)
	a.Await("the review counts", func(rel *v1alpha1.Release) bool { return len(rel.Status.Reviews) == 0 })
	a.awaitBucket(ctx)
	a.Chapter("The cluster is deleted")
	return a.Err()
}

func (a *auditStory) prepare(ctx context.Context) {
	a.Chapter("The platform team sends the records to a bucket (" + a.s3.Name + "), and requires attestations")
	a.Do(identity.Admin, "patch", "deployment", framework.Account, "-n", framework.Namespace, "--type=json", "-p", operatorWith(a.s3))
	a.Do(identity.Admin, "rollout", "status", "deployment/"+framework.Account, "-n", framework.Namespace, "--timeout=120s")
	public, err := writeKey(filepath.Join(a.dir, "attest.key"))
	if err := errors.Join(err, os.MkdirAll(filepath.Join(a.dir, "shop", "deploy"), 0o755)); err != nil {
		a.Fail("%w", err)
	}
	a.Apply(identity.Admin, "a policy: two approvers, and attestations of the image and the manifests", fmt.Sprintf(auditPolicy, public))
	a.Do(identity.Admin, "create", "namespace", "shop")
	a.AwaitGoverned()
	a.Do(identity.Admin, "create", "rolebinding", "approvers", "-n", "shop", "--clusterrole=release-approver", "--group=qa", "--group=security", "--group=product", "--group=sre-oncall")
	a.Do(identity.Admin, "create", "serviceaccount", "gitops", "-n", "shop")
	a.Do(identity.Admin, "create", "rolebinding", "gitops", "-n", "shop", "--clusterrole=edit", "--serviceaccount=shop:gitops")
	if a.Err() != nil {
		return
	}
	token, err := a.cluster.ServiceAccountToken(ctx, "shop", "gitops")
	if err := errors.Join(err, a.cluster.AddContext("gitops", token)); err != nil {
		a.Fail("%w", err)
	}
	a.Run("git", "init", "--quiet", "--initial-branch=main", "shop")
	a.Run("git", "-C", "shop", "remote", "add", "origin", "https://git.example.com/shop/shop")
}

// operatorWith returns a JSON patch that gives the operator a bucket.
func operatorWith(s3 *framework.S3) string {
	const add = `{"op":"add","path":"/spec/template/spec/containers/0/%s/-","value":%s}`
	ops := []string{fmt.Sprintf(add, "args", `"--audit-bucket=`+s3.URL+`"`)}
	for _, variable := range s3.Env {
		name, value, _ := strings.Cut(variable, "=")
		ops = append(ops, fmt.Sprintf(add, "env", fmt.Sprintf(`{"name":%q,"value":%q}`, name, value)))
	}
	return "[" + strings.Join(ops, ",") + "]"
}

// writeKey writes a new private key to a file, and returns the public one.
func writeKey(file string) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	public, publicErr := x509.MarshalPKIXPublicKey(key.Public())
	err = errors.Join(err, publicErr, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})), err
}

// ship commits a version, attests it, and applies it. It returns the start of the commit's ID.
func (a *auditStory) ship(ctx context.Context, user, version, title string) string {
	image := a.DemoImage(version)
	for file, text := range map[string]string{"main.go": "package main // " + title + "\n", "deploy/shop.yaml": fmt.Sprintf(auditManifests, image)} {
		if err := os.WriteFile(filepath.Join(a.dir, "shop", file), []byte(text), 0o644); err != nil {
			a.Fail("%w", err)
		}
	}
	a.Run("git", "-C", "shop", "add", ".")
	a.Run("git", "-C", "shop", "-c", "user.name="+user, "-c", "user.email="+user+"@example.com", "commit", "--quiet", "--no-gpg-sign", "-m", title)
	commit := a.Run("git", "-C", "shop", "rev-parse", "--short=7", "HEAD")
	for _, subject := range [][]string{{"--image", image}, {"--manifests", "shop/deploy/shop.yaml", "--path", "deploy"}} {
		args := append([]string{"attest", "--key", "attest.key", "--checkout", "shop", "--trust-commits", "-n", "shop", "--ticket-url", "https://tickets.example.com/{id}"}, subject...)
		a.Say("The pipeline runs: kubectl countersign %s", strings.Join(args, " "))
		cmd := exec.CommandContext(ctx, a.plugin, args...)
		cmd.Dir, cmd.Stderr = a.dir, os.Stderr
		attestation, err := cmd.Output()
		if err != nil {
			a.Fail("attest: %w", err)
		}
		a.Apply("gitops", "its attestation", string(attestation))
	}
	a.Do("gitops", "apply", "-f", "shop/deploy")
	return strings.TrimSpace(commit)
}

func (a *auditStory) as(user, verb string, args ...string) {
	a.Run(a.plugin, append([]string{verb, "shop", "-n", "shop", "--context", user}, args...)...)
}

func (a *auditStory) candidate() *v1alpha1.Release { return a.AwaitCandidate(a.revision) }

// promote gets the candidate approved by exactly these people.
func (a *auditStory) promote(users ...string) {
	rel := a.candidate()
	a.Do("bob", "get", "release", "shop", "-n", "shop")
	if want := fmt.Sprint("0/", len(users)); rel.Status.Approvals != want {
		a.Fail("the candidate has %s approvals, want %s", rel.Status.Approvals, want)
	}
	for _, user := range users {
		a.as(user, "approve", "--digest", digestOf(rel))
	}
	a.awaitStable(digestOf(rel))
}

func (a *auditStory) awaitStable(digest string) {
	a.revision = a.Await("the revision is stable", func(rel *v1alpha1.Release) bool {
		return rel.Status.Phase == v1alpha1.PhaseStable && rel.Status.Active.Digest == digest
	}).Status.RevisionNumber
}

// awaitBucket notes the hash of the review's record, and waits until the bucket has it.
func (a *auditStory) awaitBucket(ctx context.Context) {
	if a.Err() != nil {
		return
	}
	a.Chapter("The cluster has a chain of records, and the operator uploads it")
	err := framework.Until(ctx, 2*story.Patience, func(ctx context.Context) error {
		var reviews v1alpha1.AuditRecordList
		if err := a.Client.List(ctx, &reviews, client.MatchingLabels{v1alpha1.RecordTypeLabel: string(record.TypeReview)}); err != nil || len(reviews.Items) == 0 {
			return errors.Join(err, errors.New("the review has no record"))
		}
		line, err := record.Unpack(reviews.Items[0].Data)
		if err != nil {
			return err
		}
		a.head = record.Hash(line)
		<-time.After(time.Second) // each try starts two programs
		for _, args := range [][]string{{"audit", "export", "uploaded", "--bucket", a.s3.URL}, {"audit", "list", "uploaded", "--head", a.head}} {
			cmd := exec.CommandContext(ctx, a.plugin, args...)
			cmd.Dir, cmd.Env = a.dir, a.s3.Env
			if err := a.cluster.Run(cmd); err != nil {
				return fmt.Errorf("the bucket lacks the record of the review: %w", err)
			}
		}
		return nil
	})
	if err != nil {
		a.Fail("%w", err)
	}
	a.Do(identity.Admin, "get", "auditrecords")
	a.Say("The auditor notes the hash of the last change: %s", a.head)
}
