// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/client/userfiles"
	rendered "github.com/countersign/countersign/internal/workload/manifests"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// configRepository is a namespace that a GitOps account syncs, and whose pipeline attests the manifests.
type configRepository struct {
	harness.ChartParts
	key     ed25519.PrivateKey
	changes []v1alpha2.Change
}

// commit adds a change to the history.
func (r *configRepository) commit(author string) {
	change := v1alpha2.Change{Commit: fmt.Sprintf("%d%039d", len(r.changes)+1, 0), Title: "Change the shop", Authors: []string{harness.Email(author)}}
	r.changes = slices.Insert(r.changes, 0, change)
}

// attest replaces the attestation with one of the manifests, as rendered for a namespace at the first of the changes.
func (r *configRepository) attest(t *testing.T, git, namespace string, changes []v1alpha2.Change) {
	t.Helper()
	objects, err := userfiles.ReadManifests(strings.NewReader(git))
	if err != nil {
		t.Fatal(err)
	}
	all, err := rendered.Attest(objects, namespace)
	if err != nil {
		t.Fatal(err)
	}
	envelope, err := attestation.Sign(&attestation.Statement{
		Type: attestation.StatementType, PredicateType: attestation.PredicateType, Subject: []attestation.Subject{all[0].Subject},
		Predicate: attestation.Predicate{Repository: "https://git.example.com/config", Commit: changes[0].Commit, Changes: changes, Complete: true, Manifests: all[0].Form},
	}, r.key)
	if err != nil {
		t.Fatal(err)
	}
	raw, _ := json.Marshal(attestation.ConfigMap("attestation", envelope))
	r.applyAll(t, "bot", string(raw))
}

func (r *configRepository) applyAll(t *testing.T, who, git string) {
	t.Helper()
	for _, o := range harness.Documents(t, []byte(git)) {
		o.SetNamespace(r.Namespace)
		r.Apply(t, who, o)
	}
}

func (r *configRepository) patchPolicy(t *testing.T, spec harness.FieldsOf) {
	t.Helper()
	raw, _ := json.Marshal(harness.FieldsOf{"spec": spec})
	if _, err := r.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), r.Namespace, types.MergePatchType, raw, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// awaitVerdict waits until the condition Approved has a reason and a text.
func (r *configRepository) awaitVerdict(t *testing.T, reason, says string) *v1alpha2.Release {
	t.Helper()
	return r.Await(t, reason+": "+says, func(rel *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(rel.Status.Conditions, v1alpha2.ConditionApproved)
		return c != nil && c.Reason == reason && strings.Contains(c.Message, says)
	})
}

// awaitApprovals waits until a candidate whose attestation is of the latest commit needs a number of approvals.
func (r *configRepository) awaitApprovals(t *testing.T, approvals string) *v1alpha2.CandidateStatus {
	t.Helper()
	return r.Await(t, "the approvals are "+approvals, func(rel *v1alpha2.Release) bool {
		c := rel.Status.Candidate
		return c != nil && c.TestTime != nil && rel.Status.Approvals == approvals && len(c.UnknownAuthors) == 0 &&
			slices.ContainsFunc(c.Provenance, func(p v1alpha2.Provenance) bool { return p.Problem == "" && p.Commit == r.changes[0].Commit })
	}).Status.Candidate
}

// TestAttestedManifests follows a chart that a GitOps account applies, under a policy that refuses unknown authors.
func TestAttestedManifests(t *testing.T) {
	harness.SharedPool.Join(t)
	r := &configRepository{ChartParts: harness.OpenChartParts(t), key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	r.AddThirdApprover(t)
	public, _ := x509.MarshalPKIXPublicKey(r.key.Public())
	var people []harness.FieldsOf
	for _, name := range []string{"dev", "alice", "bob", "carol"} {
		people = append(people, harness.FieldsOf{"name": name, "users": []string{harness.Email(name)}})
	}
	r.patchPolicy(t, harness.FieldsOf{"unknownAuthorPolicy": "Deny", "people": people, "requirements": harness.FieldsOf{"attestations": harness.FieldsOf{
		"manifests": true, "publicKeys": []string{string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))},
	}}})
	raw, err := os.ReadFile("testdata/attested.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {password: %s}}"
	step := func(name string, run func(*testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}
	v1 := string(raw)
	v2 := strings.NewReplacer(`tax: "19"`, `tax: "20"`, "v1@sha256:1", "v2@sha256:2", "name: web, port: 8080", "name: other, port: 8080", "29 2", "28 2",
		"observationSeconds: 1", "observationSeconds: 1\n  overlapSeconds: 0\n  progressDeadlineSeconds: 601").Replace(v1)
	v3 := strings.Replace(v2, `tax: "20"`, `tax: "21"`, 1)

	step("the first attestation matches whatever defaults were added, and costs one more approval", func(t *testing.T) {
		r.commit("dev")
		r.applyAll(t, "dev", fmt.Sprintf(secret, "first"))
		r.attest(t, v1, r.Namespace, r.changes)
		r.applyAll(t, "bot", v1)
		digest := r.awaitApprovals(t, "0/3").Digest
		for _, who := range []string{"alice", "bob", "carol"} {
			r.Approve(t, who, digest)
		}
		r.AwaitActive(t, digest)
		r.AwaitStable(t)
	})
	step("an attestation for another namespace counts for nothing", func(t *testing.T) {
		r.commit("carol")
		r.attest(t, v2, "staging", r.changes)
		r.applyAll(t, "bot", v2)
		r.awaitVerdict(t, v1alpha2.ReasonAttestationMissing, "requires an attestation, and there is none")
	})
	step("the usual number of people approve the tool's change, and the author of the commit cannot", func(t *testing.T) {
		r.attest(t, v2, r.Namespace, r.changes)
		digest := r.awaitApprovals(t, "0/2").Digest
		framework.ExpectDenied(t, "the vote of the commit's author", r.TryApprove(t, "carol", digest), r.changes[0].Title)
		r.PromoteCandidate(t, digest)
		e := r.AwaitRecord(t, digest).Switch.Evidence
		if !slices.Contains(e.Authors, harness.Email("carol")) || e.UnknownAuthor != "" ||
			!slices.ContainsFunc(e.Provenance, func(p v1alpha2.Provenance) bool { return reflect.DeepEqual(p.Changes, r.changes[:1]) }) {
			t.Errorf("the record has the authors %v, the unknown author %q, and %+v", e.Authors, e.UnknownAuthor, e.Provenance)
		}
		r.AwaitStable(t)
	})
	step("the attestation of an old commit does not say who chose it", func(t *testing.T) {
		old := strings.Replace(v1, `tax: "19"`, `tax: "0"`, 1) // the previous revision itself would be a rollback
		r.attest(t, old, r.Namespace, r.changes[1:])
		r.applyAll(t, "bot", old)
		r.awaitVerdict(t, v1alpha2.ReasonAuthorsUnknown, "revert with a new commit")
	})
	step("an override does not match, and the message names it", func(t *testing.T) {
		r.commit("dev")
		r.attest(t, v3, r.Namespace, r.changes)
		r.applyAll(t, "bot", strings.Replace(v3, "failureThreshold: 30", "failureThreshold: 31", 1))
		r.awaitVerdict(t, v1alpha2.ReasonAttestationMissing, "in Deployment shop, spec.template.spec.containers[app].startupProbe.failureThreshold is 31, but 30")
	})
	step("a person who applies the attested manifests by hand is an author", func(t *testing.T) {
		r.Allow(t, r.Namespace, "countersign-release-author", harness.Email("alice"))
		r.applyAll(t, "alice", v3)
		framework.ExpectDenied(t, "her vote", r.TryApprove(t, "alice", r.awaitApprovals(t, "0/2").Digest), "cannot approve")
	})
	step("the attestation does not explain a Secret that the tool changed", func(t *testing.T) {
		r.applyAll(t, "bot", fmt.Sprintf(secret, "second"))
		r.awaitVerdict(t, v1alpha2.ReasonAuthorsUnknown, "Secret password")
	})
}
