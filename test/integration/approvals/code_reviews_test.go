// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const reviewedRelease = `apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  services: [{name: shop}]
  observationSeconds: 1
  irreversible: %t
  template:
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:%s
        args: ["%d"]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: http}}
        envFrom: [{secretRef: {name: password}}]
`

// TestCodeReviews follows a Release whose manifests name their image by a tag, under a rule that accepts code reviews.
func TestCodeReviews(t *testing.T) {
	harness.SharedPool.Join(t)
	const reviewer, secret = "github:bob#2", "{apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {password: %s}}"
	r := &configRepository{Shop: harness.OnCallShop(t), key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	public, _ := x509.MarshalPKIXPublicKey(r.key.Public())
	r.patchPolicy(t, harness.FieldsOf{
		"rules": []harness.FieldsOf{{
			"name": "peer", "requiredApprovals": 1, "groups": []string{"qa", "security"}, "canVeto": true, "codeReviews": harness.FieldsOf{"accounts": []string{reviewer}},
		}},
		"people": []harness.FieldsOf{
			{"name": "alice", "users": []string{harness.Email("alice")}}, {"name": "bob", "users": []string{harness.Email("bob"), reviewer}},
			{"name": "dev", "users": []string{harness.Email("dev")}},
		},
		"requirements": harness.FieldsOf{"attestations": harness.FieldsOf{
			"manifests": true, "images": []string{"countersign.local/*"}, "publicKeys": []string{string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))},
		}},
	})
	// Code and manifests share a repository, and Bob reviews each commit.
	tag, author, irreversible := "v1", "dev", false
	merge := func(t *testing.T) {
		t.Helper()
		r.commit(author)
		r.changes[0].Reviewers = []string{reviewer}
		git := fmt.Sprintf(reviewedRelease, irreversible, tag, len(r.changes))
		r.attest(t, git, r.Namespace, r.changes)
		r.applyAll(t, "bot", git)
	}
	attestImage := func(t *testing.T, build int) {
		t.Helper()
		envelope, err := attestation.Sign(&attestation.Statement{
			Type: attestation.StatementType, PredicateType: attestation.PredicateType,
			Subject:   []attestation.Subject{{Name: "countersign.local/demoapp:" + tag, Digest: map[string]string{"sha256": harness.BuiltDigest(build)}}},
			Predicate: attestation.Predicate{Repository: "code", Commit: r.changes[0].Commit, Changes: r.changes},
		}, r.key)
		if err != nil {
			t.Fatal(err)
		}
		attestedShop{Shop: r.Shop}.attest(t, "image-"+tag, string(envelope))
	}
	waits := func(t *testing.T, why string) string {
		t.Helper()
		r.awaitVerdict(t, v1alpha2.ReasonAwaitingApproval, why)
		return r.AwaitTested(t)
	}
	promoted := func(t *testing.T) *v1alpha2.ActiveStatus {
		t.Helper()
		return r.Await(t, "the latest commit is stable", func(rel *v1alpha2.Release) bool {
			return rel.Status.Phase == v1alpha2.PhaseStable && rel.Status.Active.Commits[v1alpha2.ManifestsSubject] == r.changes[0].Commit
		}).Status.Active
	}
	step := func(name string, run func(*testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}

	step("the first promotion needs votes", func(t *testing.T) {
		r.applyAll(t, "dev", fmt.Sprintf(secret, "first"))
		r.commit("dev")
		attestImage(t, 1)
		merge(t)
		digest := waits(t, "it is the first promotion")
		r.Approve(t, "alice", digest)
		r.Approve(t, "bob", digest)
		promoted(t)
	})
	step("a late attestation of a tag replaces the digest that the node has pulled", func(t *testing.T) {
		tag = "v2"
		merge(t)
		waits(t, "requires an attestation, and there is none")
		attestImage(t, 2)
		active := promoted(t)
		if e := r.AwaitRecord(t, active.Digest).Switch.Evidence; !strings.HasSuffix(active.Images[0], harness.BuiltDigest(2)) || len(e.Approvals) > 0 || len(e.Attestations) != 2 {
			t.Errorf("%v runs with %d votes and %d attestations", active.Images, len(e.Approvals), len(e.Attestations))
		}
	})
	step("a Secret that a person changed needs votes", func(t *testing.T) {
		r.applyAll(t, "dev", fmt.Sprintf(secret, "second"))
		merge(t)
		r.Approve(t, "alice", waits(t, "Secret password differs from the active revision"))
		promoted(t)
	})
	step("a change freeze holds a standard change, and a veto outlasts the next commit", func(t *testing.T) {
		r.patchPolicy(t, harness.FieldsOf{"changeFreeze": harness.FieldsOf{"reason": "an incident"}})
		merge(t)
		r.awaitVerdict(t, v1alpha2.ReasonChangeFreeze, "an incident")
		r.Reject(t, "alice", r.AwaitTested(t))
		r.awaitVerdict(t, v1alpha2.ReasonRejected, "rejected by")
		r.patchPolicy(t, harness.FieldsOf{"changeFreeze": nil})
		merge(t)
		waits(t, "an earlier candidate was vetoed")
		withdrawal := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:null}}}`, v1alpha2.VotePrefix+"alice")
		if _, err := r.People["alice"].Resource("releases", r.Namespace).Patch(framework.Context(), harness.ShopName, types.MergePatchType, withdrawal,
			metav1.PatchOptions{FieldManager: "kubectl-annotate"}); err != nil {
			t.Fatal(err)
		}
		promoted(t)
	})
	step("the change of a coding agent needs an approver besides its reviewer", func(t *testing.T) {
		author = "ai-coder"
		merge(t)
		r.Approve(t, "alice", waits(t, "the commit author "+harness.Email(author)+" is neither a listed person nor a trusted bot"))
		if e := r.AwaitRecord(t, promoted(t).Digest).Switch.Evidence; e.Required != 2 || len(e.Approvals) != 1 || len(e.Reviewed) != 1 {
			t.Errorf("the record requires %d people, and has the votes %v and reviews for %v", e.Required, e.Approvals, e.Reviewed)
		}
	})
	step("an irreversible revision needs votes, and one more for an agent", func(t *testing.T) {
		irreversible = true
		merge(t)
		waits(t, "it is irreversible; the commit author "+harness.Email(author)+" is neither")
	})
}
