// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"encoding/base64"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// asStage returns the shop as a stage, to send requests with each verb.
func asStage(s *harness.Shop) *harness.Stage {
	return &harness.Stage{ControlPlane: s.ControlPlane, Namespace: s.Namespace, Actors: s.People}
}

// wantsRefusal returns a check for attempts that must be refused.
func wantsRefusal(what string) func(*testing.T, error) {
	return func(t *testing.T, err error) { framework.ExpectDenied(t, what, err, "") }
}

// TestSavedVotes checks that a new Release cannot contain the votes of a deleted one.
func TestSavedVotes(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	s.Approve(t, "alice", s.AwaitDigest(t))
	saved := s.Release(t).Annotations
	again := harness.Transform(harness.ReleaseText("again"), func(o *unstructured.Unstructured) { o.SetAnnotations(saved) })
	t.Run("sec/06 saved", func(t *testing.T) {
		asStage(s).Each(t, harness.Attempt{What: "created with the old votes", Who: "dev", Create: again}, wantsRefusal("a Release with saved votes"))
	})
	t.Run("without them", func(t *testing.T) {
		asStage(s).Each(t, harness.Attempt{What: "created without votes", Who: "dev", Create: harness.ReleaseText("again"), Not: []string{"create with generateName"}}, func(t *testing.T, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	})
}

// TestPolicyIsNotChosen checks that authors of Releases cannot write policies, and that neither the
// Release nor its namespace can select a weaker one.
func TestPolicyIsNotChosen(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	dev := s.People["dev"].Resource("approvalpolicies", "")
	have, err := s.Admin.Resource("approvalpolicies", "").Get(framework.Context(), s.Namespace, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	weak := have.DeepCopy()
	harness.Set("spec.validFor", "720h")(weak)
	const forbidden = "approvalpolicies.countersign.dev"
	for _, verb := range harness.ChangeVerbs {
		if _, ok, err := (harness.Change{Verb: verb, Have: have, Want: weak}).Send(framework.Context(), dev); ok {
			t.Run("sec/08 D20 an approver weakens a policy by "+verb,
				func(t *testing.T) { framework.ExpectDenied(t, verb, err, forbidden, "forbidden") })
		}
	}
	own := harness.Object(t, "apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: own-"+s.Namespace+"}\nspec: {namespaces: ["+s.Namespace+"], rules: [{name: any, requiredApprovals: 1, groups: [developers]}]}")
	for _, verb := range harness.CreateVerbs[:3] {
		t.Run("sec/08 D20 an approver creates a policy by "+verb, func(t *testing.T) {
			framework.ExpectDenied(t, verb, harness.CreateBy(framework.Context(), dev, verb, own), forbidden, "forbidden")
		})
	}
	for _, verb := range harness.DeleteVerbs {
		t.Run("sec/08 D20 an approver deletes a policy by "+verb, func(t *testing.T) {
			framework.ExpectDenied(t, verb, harness.DeleteBy(framework.Context(), dev, verb, s.Namespace, metav1.DeleteOptions{}), forbidden, "forbidden")
		})
	}
	t.Run("sec/08 a Release selects a policy", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Label("countersign.dev/policy", "own")))
		digest := s.AwaitTested(t)
		framework.ExpectDenied(t, "the author", s.TryApprove(t, "dev", digest), "")
		s.Approve(t, "alice", digest)
		s.Await(t, "the policy's approvals are still required", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "security")
		})
		s.NeverMoves(t, "none")
	})
}

// TestDryRunReceiptsAreMarked checks that receipts of dry runs are marked as such, with each verb.
func TestDryRunReceiptsAreMarked(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	s.Allow(t, s.Namespace, "countersign-release-author", harness.Email("alice")) // an approver may only use patch
	voteBy := func(verb string) harness.Change {                                  // The operator can still write the status, and an update needs the newest version.
		have := asStage(s).Get(t, "releases/"+harness.ShopName)
		want := have.DeepCopy()
		harness.Vote("alice", digest)(want)
		return harness.Change{Verb: verb, Have: have, Want: want, Manager: "kubectl-annotate"}
	}
	for _, verb := range harness.ChangeVerbs {
		t.Run("sec/26 by "+verb, func(t *testing.T) {
			_, ok, err := voteBy(verb).Send(framework.Context(), s.People["dev"].Resource("releases", s.Namespace))
			if !ok {
				return // Releases do not support this verb
			}
			framework.ExpectDenied(t, "a vote by the author", err, "")
			framework.Eventually(t, "alice can write it by "+verb, func() error {
				got, _, err := voteBy(verb).Send(framework.Context(), s.People["alice"].Resource("releases", s.Namespace))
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
	if statement := opened(t, parts[3]); !strings.Contains(statement, `"dryRun":true`) || !strings.Contains(statement, harness.Email("alice")) {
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
	harness.ExclusivePool.Join(t)
	from, to := harness.OpenShop(t), harness.OpenShop(t)
	from.Apply(t, "dev", from.ManifestInGit(t, "v1"))
	to.Apply(t, "dev", to.ManifestInGit(t, "v1"))
	digest, other := from.AwaitDigest(t), to.AwaitTested(t)
	from.Approve(t, "alice", digest)
	copied := from.Release(t).Annotations[v1alpha2.ReceiptPrefix+"alice"]
	as := func(value string) func(*unstructured.Unstructured) {
		return harness.All(harness.Vote("alice", value), harness.Annotate(v1alpha2.ReceiptPrefix+"alice", copied))
	}
	t.Run("sec/28 D26 a copied vote", func(t *testing.T) {
		asStage(to).Each(t, harness.Attempt{What: "copied", Who: "mallory", On: "releases/" + harness.ShopName, Change: as(digest)}, wantsRefusal("a copy"))
	})
	t.Run("sec/28 D26 with a matching vote", func(t *testing.T) {
		asStage(to).Each(t, harness.Attempt{What: "copied", Who: "mallory", On: "releases/" + harness.ShopName, Change: as(other)}, wantsRefusal("a copy"))
	})
	t.Run("sec/28 D26 only the receipt", func(t *testing.T) {
		asStage(to).Each(t, harness.Attempt{What: "copied", Who: "mallory", On: "releases/" + harness.ShopName, Change: harness.Annotate(v1alpha2.ReceiptPrefix+"alice", copied)}, wantsRefusal("a copy"))
	})
	t.Run("sec/28 D26 without policies and webhook", func(t *testing.T) {
		to.WithoutPolicies(t)
		to.WithoutWebhook(t)
		if err := to.TryPatch(t, "mallory", harness.Annotations(as(other))); err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
		to.AwaitIgnored(t, "alice")
		if why := to.Release(t).Status.Votes[0].Message; !strings.Contains(why, "it was written in namespace "+from.Namespace) {
			t.Errorf("the reason is %q", why)
		}
		to.NeverMoves(t, "none")
	})
}
