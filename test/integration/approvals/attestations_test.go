// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// attestedShop requires attestations of the shop's images. Three people can approve for qa and security.
type attestedShop struct {
	*harness.Shop
	key ed25519.PrivateKey
}

func openAttestedShop(t *testing.T, requirements string) attestedShop {
	s := attestedShop{Shop: harness.OnCallShop(t)}
	public, private, _ := ed25519.GenerateKey(nil)
	der, _ := x509.MarshalPKIXPublicKey(public)
	s.key = private
	s.Allow(t, s.Namespace, "countersign-release-approver", "group:product")
	s.SetPolicy(t, fmt.Sprintf(`
  breakGlass: {groups: [sre-oncall]},
  rules: [{name: team, requiredApprovals: 1, groups: [qa, security, product, developers]}],
  people: [
    {name: alice, users: [alice@example.com, "github:Alice"]},
    {name: bob, users: [bob@example.com, "github:bob"]},
    {name: carol, users: [carol@example.com]}],
  requirements: {%s attestations: {publicKeys: [%q], images: ["countersign.local/*"]}}`,
		requirements, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})))
	return s
}

// deploy applies a build, and returns the digest of its candidate.
func (s attestedShop) deploy(t *testing.T, build int, changes ...func(*unstructured.Unstructured)) string {
	t.Helper()
	return s.Deploy(t, "v1@sha256:"+harness.BuiltDigest(build), harness.WithEdits(changes...))
}

// envelope attests a build with one commit for each author, oldest first.
func (s attestedShop) envelope(t *testing.T, build int, authors ...string) string {
	t.Helper()
	statement := &attestation.Statement{Type: attestation.StatementType, PredicateType: attestation.PredicateType,
		Subject: []attestation.Subject{{Name: "countersign.local/demoapp", Digest: map[string]string{"sha256": harness.BuiltDigest(build)}}}}
	for i, author := range authors {
		statement.Predicate.Commit = strings.Repeat(fmt.Sprint(i+1), 40)
		statement.Predicate.Changes = slices.Insert(statement.Predicate.Changes, 0,
			v1alpha2.Change{Commit: statement.Predicate.Commit, Title: fmt.Sprint("Change ", i+1), Authors: []string{author}})
	}
	envelope, err := attestation.Sign(statement, s.key)
	if err != nil {
		t.Fatal(err)
	}
	return string(envelope)
}

func (s attestedShop) attest(t *testing.T, name, envelope string) {
	t.Helper()
	s.Apply(t, "bot", harness.Object(t, fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: %s, labels: {%s: \"true\"}}\ndata: {a: %q}",
		name, s.Namespace, v1alpha2.AttestationLabel, envelope)))
}

func (s attestedShop) unattest(t *testing.T, name string) {
	t.Helper()
	framework.Must(t, s.People["bot"].Resource("configmaps", s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
}

// TestAuthorsOfCodeCannotApprove follows an application from its first attestation on.
func TestAuthorsOfCodeCannotApprove(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openAttestedShop(t, "")
	const alice, bob, dana = "github:alice", "github:bob", "github:dana"

	// A missing attestation blocks the promotion, whoever approves. Bad ones are ignored with a reason.
	first := s.deploy(t, 1)
	s.AwaitApproved(t, v1alpha2.ReasonAttestationMissing, "countersign.local/demoapp", "kubectl countersign attest")
	for _, who := range []string{"alice", "bob"} {
		s.Approve(t, who, first)
	}
	stranger := s
	_, stranger.key, _ = ed25519.GenerateKey(nil)
	s.attest(t, "damaged", "{")
	s.attest(t, "foreign", stranger.envelope(t, 1, dana))
	s.AwaitApproved(t, v1alpha2.ReasonAttestationMissing, "ConfigMap damaged, because the attestation is damaged", "ConfigMap foreign, because no key")
	if waits := s.Release(t).Status.WaitingFor; !strings.Contains(waits, "a valid attestation of image countersign.local/demoapp") {
		t.Errorf("it waits for %q", waits)
	}

	// A late attestation ends the vote of its author. The first one costs an approver.
	s.attest(t, "one", s.envelope(t, 1, dana, alice))
	s.AwaitApproved(t, v1alpha2.ReasonAwaitingApproval, "does not list the commit of the active revision")
	if st := s.Release(t).Status; st.Approvals != "1/2" || st.Votes[0].Counted || !strings.Contains(st.Votes[0].Message, `commit 222222222222 "Change 2"`) {
		t.Errorf("the approvals are %s: %+v", st.Approvals, st.Votes)
	}
	framework.ExpectDenied(t, "a person whom people lacks", s.TryApprove(t, "dana", first), "could be the commit author github:dana")
	s.Approve(t, "carol", first)
	s.AwaitActive(t, first)
	s.AwaitStable(t)

	// The list is cut at the active commit, and its authors outlive the attestation and the candidate.
	s.attest(t, "two", s.envelope(t, 2, dana, alice, bob))
	second := s.deploy(t, 2)
	s.AwaitApproved(t, v1alpha2.ReasonAwaitingApproval)
	framework.ExpectDenied(t, "the author", s.TryApprove(t, "bob", second), `commit 333333333333 "Change 3"`)
	s.unattest(t, "two")
	s.AwaitApproved(t, v1alpha2.ReasonAttestationMissing)
	framework.ExpectDenied(t, "the author, without the attestation", s.TryApprove(t, "bob", second), "Change 3")
	s.attest(t, "three", s.envelope(t, 3, dana, alice, dana))
	third := s.deploy(t, 3)
	framework.ExpectDenied(t, "the author of the replaced candidate", s.TryApprove(t, "bob", third), "Change 3")
	s.Approve(t, "alice", third)
	s.AwaitActive(t, third)
	s.AwaitStable(t)

	// An unchanged image, a rollback and its undoing need no attestation.
	s.unattest(t, "one")
	s.unattest(t, "three")
	fourth := s.deploy(t, 3, harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"note": "new"}))
	s.Approve(t, "bob", fourth)
	active := s.AwaitActive(t, fourth).Status.Active
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, active.RollbackRequest())
	s.AwaitActive(t, third)
	framework.Must(t, s.TryPatch(t, "carol", harness.FieldsOf{"metadata": harness.FieldsOf{"annotations": harness.FieldsOf{v1alpha2.RollbackAnnotation: nil,
		v1alpha2.ReinstateAnnotation: fourth}}}))
	if commits := s.AwaitActive(t, fourth).Status.Active.Commits; commits["countersign.local/demoapp@sha256:"+harness.BuiltDigest(3)] != strings.Repeat("3", 40) {
		t.Errorf("the commits are %v", commits)
	}
}

// TestOnlyBreakGlassStartsWithoutAnAttestation checks a policy under which nothing runs before its approval.
func TestOnlyBreakGlassStartsWithoutAnAttestation(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openAttestedShop(t, "start: AfterApproval,")
	s.attest(t, "one", s.envelope(t, 1, "github:alice"))
	digest := s.deploy(t, 1)
	s.AwaitApproved(t, v1alpha2.ReasonAwaitingApproval)
	s.unattest(t, "one")
	s.AwaitApproved(t, v1alpha2.ReasonAttestationMissing)
	s.Approve(t, "bob", digest)
	s.Approve(t, "carol", digest)
	rel := s.Await(t, "it has seen both votes", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 2 })
	if size := rel.Status.Candidate.Size; size != v1alpha2.NoSize || len(s.List(t, "pods")) > 0 {
		t.Errorf("the candidate has started: its size is %s", size)
	}
	if err := s.BreakGlass(t, "erin", digest+";INC-1;the pipeline is down"); err != nil {
		t.Fatal(err)
	}
	if reason := s.AwaitActive(t, digest).Status.Switch.Reason; reason != v1alpha2.SwitchBreakGlass {
		t.Errorf("the reason is %s", reason)
	}
	framework.ExpectDenied(t, "a review by the author of the code",
		s.TryAnnotate(t, "alice", v1alpha2.ReviewPrefix+"alice", s.Release(t).Status.BreakGlassReviews[0].ID), "github:alice")

	_, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType,
		[]byte(`{"spec":{"requirements":{"attestations":{"publicKeys":["ssh-rsa AAAA"],"images":["shop:v1"],"ticketPattern":"("}}}}`), metav1.PatchOptions{})
	framework.ExpectDenied(t, "a policy with mistakes", err, "publicKeys has an invalid key", "without scheme, tag and digest",
		"ticketPattern is not valid")
}
