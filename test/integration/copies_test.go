// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/base64"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// asStage returns the shop as a stage, to send requests with each verb.
func (s *shop) asStage() *stage {
	return &stage{controlPlane: s.controlPlane, Namespace: s.Namespace, actors: s.people}
}

// wantsRefusal returns a check for attempts that must be refused.
func wantsRefusal(what string) func(*testing.T, error) {
	return func(t *testing.T, err error) { framework.ExpectDenied(t, what, err, "") }
}

// TestSavedVotes checks that a new Release cannot contain the votes of a deleted one.
func TestSavedVotes(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	s.Approve(t, "alice", s.AwaitDigest(t))
	saved := s.Release(t).Annotations
	again := transform(releaseText("again"), func(o *unstructured.Unstructured) { o.SetAnnotations(saved) })
	t.Run("sec/06 saved", func(t *testing.T) {
		s.asStage().each(t, attempt{what: "created with the old votes", who: "dev", create: again}, wantsRefusal("a Release with saved votes"))
	})
	t.Run("without them", func(t *testing.T) {
		s.asStage().each(t, attempt{what: "created without votes", who: "dev", create: releaseText("again"), not: []string{"create with generateName"}}, func(t *testing.T, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	})
}

// TestPolicyIsNotChosen checks that authors of Releases cannot write policies, and that neither the
// Release nor its namespace can select a weaker one.
func TestPolicyIsNotChosen(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	dev := s.people["dev"].resource("approvalpolicies", "")
	have, err := s.admin.resource("approvalpolicies", "").Get(framework.Context(), s.Namespace, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	weak := have.DeepCopy()
	set("spec.validFor", "720h")(weak)
	const forbidden = "approvalpolicies.countersign.dev"
	for _, verb := range changeVerbs {
		if _, ok, err := (change{verb: verb, have: have, want: weak}).send(framework.Context(), dev); ok {
			t.Run("sec/08 D20 an approver weakens a policy by "+verb,
				func(t *testing.T) { framework.ExpectDenied(t, verb, err, forbidden, "forbidden") })
		}
	}
	own := object(t, "apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: own-"+s.Namespace+"}\nspec: {namespaces: ["+s.Namespace+"], rules: [{name: any, requiredApprovals: 1, groups: [developers]}]}")
	for _, verb := range createVerbs[:3] {
		t.Run("sec/08 D20 an approver creates a policy by "+verb, func(t *testing.T) {
			framework.ExpectDenied(t, verb, createBy(framework.Context(), dev, verb, own), forbidden, "forbidden")
		})
	}
	for _, verb := range deleteVerbs {
		t.Run("sec/08 D20 an approver deletes a policy by "+verb, func(t *testing.T) {
			framework.ExpectDenied(t, verb, deleteBy(framework.Context(), dev, verb, s.Namespace, metav1.DeleteOptions{}), forbidden, "forbidden")
		})
	}
	t.Run("sec/08 a Release selects a policy", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v1", label("countersign.dev/policy", "own")))
		digest := s.AwaitTested(t)
		framework.ExpectDenied(t, "the author", s.TryApprove(t, "dev", digest), "")
		s.Approve(t, "alice", digest)
		s.Await(t, "the policy's approvals are still required", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "security")
		})
		s.neverMoves(t, "none")
	})
}

// TestDryRunReceiptsAreMarked checks that receipts of dry runs are marked as such, with each verb.
func TestDryRunReceiptsAreMarked(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.allow(t, s.Namespace, "countersign-release-author", email("alice")) // an approver may only use patch
	voteBy := func(verb string) change {                                  // The operator can still write the status, and an update needs the newest version.
		have := s.asStage().get(t, "releases/"+shopName)
		want := have.DeepCopy()
		vote("alice", digest)(want)
		return change{verb: verb, have: have, want: want, manager: "kubectl-annotate"}
	}
	for _, verb := range changeVerbs {
		t.Run("sec/26 by "+verb, func(t *testing.T) {
			_, ok, err := voteBy(verb).send(framework.Context(), s.people["dev"].resource("releases", s.Namespace))
			if !ok {
				return // Releases do not support this verb
			}
			framework.ExpectDenied(t, "a vote by the author", err, "")
			framework.Eventually(t, "alice can write it by "+verb, func() error {
				got, _, err := voteBy(verb).send(framework.Context(), s.people["alice"].resource("releases", s.Namespace))
				if err == nil {
					ofDryRun(t, got)
				}
				return err
			})
		})
	}
}

// ofDryRun checks that the receipt of alice's vote is marked as a dry run.
func ofDryRun(t *testing.T, got *unstructured.Unstructured) {
	t.Helper()
	parts := strings.Fields(got.GetAnnotations()[v1alpha2.ReceiptPrefix+"alice"])
	if len(parts) != 4 {
		t.Fatalf("the receipt is %q", parts)
	}
	if statement := opened(t, parts[3]); !strings.Contains(statement, `"dryRun":true`) || !strings.Contains(statement, email("alice")) {
		t.Errorf("the signature says %s", statement)
	}
}

// opened returns the payload of a signed envelope.
func opened(t *testing.T, envelope string) string {
	t.Helper()
	text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(strings.NewReplacer("+", "-", "/", "_").Replace(envelope), "="))
	if err != nil {
		t.Fatal(err)
	}
	_, after, ok := strings.Cut(string(text), `"payload":"`)
	payload, _, _ := strings.Cut(after, `"`)
	statement, err := base64.StdEncoding.DecodeString(payload)
	if !ok || err != nil {
		t.Fatalf("no payload in %s: %v", text, err)
	}
	return string(statement)
}

// TestCopiedReceipts checks that a receipt does not count on another Release.
func TestCopiedReceipts(t *testing.T) {
	exclusivePool.join(t)
	from, to := openShop(t), openShop(t)
	from.Apply(t, "dev", from.manifest(t, "v1"))
	to.Apply(t, "dev", to.manifest(t, "v1"))
	digest, other := from.AwaitDigest(t), to.AwaitTested(t)
	from.Approve(t, "alice", digest)
	copied := from.Release(t).Annotations[v1alpha2.ReceiptPrefix+"alice"]
	as := func(value string) func(*unstructured.Unstructured) {
		return all(vote("alice", value), annotate(v1alpha2.ReceiptPrefix+"alice", copied))
	}
	t.Run("sec/28 D26 a copied vote", func(t *testing.T) {
		to.asStage().each(t, attempt{what: "copied", who: "mallory", on: "releases/" + shopName, change: as(digest)}, wantsRefusal("a copy"))
	})
	t.Run("sec/28 D26 with a matching vote", func(t *testing.T) {
		to.asStage().each(t, attempt{what: "copied", who: "mallory", on: "releases/" + shopName, change: as(other)}, wantsRefusal("a copy"))
	})
	t.Run("sec/28 D26 only the receipt", func(t *testing.T) {
		to.asStage().each(t, attempt{what: "copied", who: "mallory", on: "releases/" + shopName, change: annotate(v1alpha2.ReceiptPrefix+"alice", copied)}, wantsRefusal("a copy"))
	})
	t.Run("sec/28 D26 without policies and webhook", func(t *testing.T) {
		to.withoutPolicies(t)
		to.withoutWebhook(t)
		if err := to.TryPatch(t, "mallory", annotations(as(other))); err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
		to.awaitIgnored(t, "alice")
		if why := to.Release(t).Status.Votes[0].Message; !strings.Contains(why, "it was written in namespace "+from.Namespace) {
			t.Errorf("the reason is %q", why)
		}
		to.neverMoves(t, "none")
	})
}
