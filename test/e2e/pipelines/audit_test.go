// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pipelines

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/test/framework"
)

// auditManifests is the file deploy/shop.yaml of the repository, which the pipeline attests.
const auditManifests = `apiVersion: v1
kind: Service
metadata: {namespace: shop, name: shop}
spec:
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {namespace: shop, name: shop}
spec:
  services: [{name: shop}]
  observationSeconds: 2
  checks:
    prePromotion: [{name: smoke, http: {path: /healthz, port: http}}]
  template:
    spec:
      containers:
      - name: app
        image: %s
        ports: [{name: http, containerPort: 8080}]
`

// gitOpsUser is the name of a ServiceAccount, and of its kubeconfig context.
const gitOpsUser = "gitops"

// attestedApp is an application whose pipeline attests each commit.
type attestedApp struct {
	*framework.App
	// dir is the pipeline's working directory, with the checkout "shop" and the signing key.
	dir string
}

// TestAuditTrail records promotions, a rollback and a break-glass in a bucket. After the cluster is deleted, the bucket and
// one hash must be enough to verify them.
func TestAuditTrail(t *testing.T) {
	framework.RequireRoot(t)
	framework.RequirePackages(t, "git")
	framework.PluginBinary(t) // the compiler would starve a running cluster of CPU
	cluster := framework.StartCluster(t, framework.ClusterOptions{Name: "audit"})
	cluster.Install(t, framework.InstallOptions{})
	bucketDir := t.TempDir()
	s3 := startS3(t, bucketDir, cluster.Local)
	cluster.Kubectl(t, framework.Admin, "patch", "deployment", framework.OperatorName, "-n", framework.SystemNamespace,
		"--type=json", "-p", bucketPatch(s3))
	cluster.AwaitInstallation(t)

	app := newAttestedApp(t, cluster)
	app.createHistory(t)
	head := app.awaitUpload(t, s3)
	s3.Stop()
	deleteCluster(t, cluster)

	archive := t.TempDir()
	s3 = startS3(t, bucketDir, nil)
	export := pluginCommand(t, app.dir, "audit", "export", archive, "--bucket", s3.URL)
	export.Env = s3.Env
	framework.ExecWithoutCluster(t, export)
	s3.Stop()

	t.Run("intact", func(t *testing.T) { testUnmodifiedArchive(t, archive, head) })
	t.Run("tampered", func(t *testing.T) { testTamperedArchives(t, archive, head) })
}

func (a *attestedApp) createHistory(t *testing.T) {
	// The first use of attestations needs one more approver.
	a.commitAndApply(t, "dana", "v1", "SHOP-1 Sell things")
	first := a.promoteWith(t, "alice", "bob", "carol")

	// Alice is an approver, but not for her own code.
	commit := a.commitAndApply(t, "alice", "v2", "SHOP-2 Add invoices")
	second := a.AwaitCandidate(t)
	runPlugin(t, a.App, "bob", "diff")
	framework.ExpectDenied(t, "approve one's own commit", a.TryApprove(t, "alice", second), commit, "SHOP-2 Add invoices")
	a.promoteWith(t, "bob", "carol")

	runPlugin(t, a.App, framework.OnCall, "rollback")
	a.AwaitActive(t, first)

	a.commitAndApply(t, "dana", "v3", "SHOP-3 Fix the invoices")
	fix := a.AwaitCandidate(t)
	runPlugin(t, a.App, framework.OnCall, "break-glass", "--digest", fix, "--ticket", "INC-7", "--reason", "Invoices have the wrong tax")
	a.AwaitActive(t, fix)
	a.AwaitStable(t)
	release := a.Await(t, "the break-glass awaits its review", func(r *v1alpha2.Release) bool { return len(r.Status.BreakGlassReviews) > 0 })
	runPlugin(t, a.App, "bob", "break-glass review", "--verdict", "justified", "--id", release.Status.BreakGlassReviews[0].ID)
	a.Await(t, "the review counts", func(r *v1alpha2.Release) bool { return len(r.Status.BreakGlassReviews) == 0 })
}

func startS3(t *testing.T, dir string, cluster *local.Cluster) *framework.S3 {
	s3, err := framework.StartS3(framework.Context(), dir, cluster)
	framework.Must(t, err)
	t.Cleanup(s3.Stop)
	return s3
}

// bucketPatch returns a JSON patch that gives the operator a bucket.
func bucketPatch(s3 *framework.S3) string {
	const add = `{"op":"add","path":"/spec/template/spec/containers/0/%s/-","value":%s}`
	ops := []string{fmt.Sprintf(add, "args", `"--audit-bucket=`+s3.URL+`"`)}
	for _, variable := range s3.Env {
		name, value, _ := strings.Cut(variable, "=")
		ops = append(ops, fmt.Sprintf(add, "env", fmt.Sprintf(`{"name":%q,"value":%q}`, name, value)))
	}
	return "[" + strings.Join(ops, ",") + "]"
}

// newAttestedApp requires two approvals, and attestations of the image and the manifests.
func newAttestedApp(t *testing.T, cluster *framework.Cluster) *attestedApp {
	a := &attestedApp{dir: t.TempDir()}
	publicKey := writeKey(t, filepath.Join(a.dir, "attest.key"))
	requireAttestations := func(spec *v1alpha2.ApprovalPolicySpec) {
		spec.Rules = []v1alpha2.ApprovalRule{{Name: "team", RequiredApprovals: 2, Groups: []string{"qa", "security", "product"}}}
		for _, name := range []string{"alice", "bob", "carol", "erin"} {
			spec.People = append(spec.People, v1alpha2.Person{Name: name, Users: []string{name + "@example.com"}})
		}
		spec.UnknownAuthorPolicy = v1alpha2.DenyUnknown
		spec.BreakGlass = &v1alpha2.BreakGlass{Groups: []string{"sre-oncall"}}
		spec.Requirements.Attestations = &v1alpha2.Attestations{
			PublicKeys: []string{publicKey}, Images: []string{"countersign.local/*"}, Manifests: true, TicketPattern: "^SHOP-[0-9]+$",
		}
	}
	a.App = cluster.NewApp(t, framework.AppOptions{Namespace: "shop", Policy: requireAttestations, WithoutService: true})
	a.Grant(t, "countersign-release-approver", "product", "sre-oncall")

	a.Kubectl(t, framework.Admin, "create", "serviceaccount", gitOpsUser, "-n", a.Namespace)
	a.Kubectl(t, framework.Admin, "create", "rolebinding", gitOpsUser, "-n", a.Namespace,
		"--clusterrole=edit", "--serviceaccount="+a.Namespace+":"+gitOpsUser)
	token, err := a.Local.ServiceAccountToken(framework.Context(), a.Namespace, gitOpsUser)
	framework.Must(t, err)
	framework.Must(t, a.Local.AddContext(gitOpsUser, token))

	framework.Must(t, os.Mkdir(filepath.Join(a.dir, "shop"), 0o755))
	a.git(t, "init", "--quiet", "--initial-branch=main")
	a.git(t, "remote", "add", "origin", "https://git.example.com/shop/shop")
	return a
}

// writeKey writes a new private key to a file.
func writeKey(t *testing.T, file string) (publicKey string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	framework.Must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	framework.Must(t, err)
	writeFile(t, file, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	framework.Must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
}

func (a *attestedApp) git(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(framework.ExecWithoutCluster(t, framework.Command{Path: "git", Args: args, Dir: filepath.Join(a.dir, "shop")}))
}

// commitAndApply commits a version, attests it, and applies it. It returns the abbreviated commit ID.
func (a *attestedApp) commitAndApply(t *testing.T, author, version, title string) (commit string) {
	t.Helper()
	image := a.PinnedDemoImage(t, version)
	manifests := fmt.Sprintf(auditManifests, image)
	writeFile(t, filepath.Join(a.dir, "shop/main.go"), "package main // "+title+"\n")
	writeFile(t, filepath.Join(a.dir, "shop/deploy/shop.yaml"), manifests)
	a.git(t, "add", ".")
	a.git(t, "-c", "user.name="+author, "-c", "user.email="+author+"@example.com", "commit", "--quiet", "--no-gpg-sign", "-m", title)

	for _, subject := range [][]string{{"--image", image}, {"--manifests", "shop/deploy/shop.yaml", "--path", "deploy"}} {
		attest := pluginCommand(t, a.dir, "attest", "--key", "attest.key", "--checkout", "shop", "--trust-commits",
			"-n", a.Namespace, "--ticket-url", "https://tickets.example.com/{id}")
		attest.Args = append(attest.Args, subject...)
		attest.Env = []string{"PATH=" + os.Getenv("PATH")} // for git
		a.KubectlApply(t, gitOpsUser, framework.ExecWithoutCluster(t, attest))
	}
	a.KubectlApply(t, gitOpsUser, manifests)
	return a.git(t, "rev-parse", "--short=7", "HEAD")
}

// promoteWith checks that the candidate needs exactly these approvers, and waits until it is stable.
func (a *attestedApp) promoteWith(t *testing.T, approvers ...string) (digest string) {
	t.Helper()
	digest = a.AwaitCandidate(t)
	want := fmt.Sprint("0/", len(approvers))
	if got := a.Release(t).Status.Approvals; got != want {
		t.Fatalf("the candidate has %s approvals, want %s", got, want)
	}
	for _, approver := range approvers {
		runPlugin(t, a.App, approver, "approve", "--digest", digest)
	}
	a.AwaitActive(t, digest)
	a.AwaitStable(t)
	return digest
}

// awaitUpload waits until the bucket has the record of the break-glass review, and returns that record's hash.
func (a *attestedApp) awaitUpload(t *testing.T, s3 *framework.S3) (head string) {
	var reviews v1alpha2.AuditRecordList
	framework.Eventually(t, "the review has a record", func() error {
		ofReviews := client.MatchingLabels{v1alpha2.RecordTypeLabel: string(record.TypeReview)}
		err := a.Client(t, framework.Admin).List(framework.Context(), &reviews, ofReviews)
		if err == nil && len(reviews.Items) == 0 {
			return errors.New("there is none")
		}
		return err
	})
	line, err := record.Unpack(reviews.Items[0].Data)
	framework.Must(t, err)
	head = record.Hash(line)

	framework.EventuallyWithin(t, 2*framework.Timeout, "the bucket has the record of the review", func() error {
		for _, args := range [][]string{{"audit", "export", "uploaded", "--bucket", s3.URL}, {"audit", "list", "uploaded", "--head", head}} {
			command := pluginCommand(t, a.dir, args...)
			command.Env = s3.Env
			command.Quiet = true
			if _, err := a.TryExec(t, command); err != nil {
				return err
			}
		}
		return nil
	})
	a.Kubectl(t, framework.Admin, "get", "auditrecords")
	return head
}
