// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestBreakGlass promotes a candidate with break-glass, from the first refusal to the review.
func TestBreakGlass(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	digest := s.AwaitTested(t)
	t.Run("sec/61 refused", func(t *testing.T) {
		framework.ExpectDenied(t, "the author", s.BreakGlass(t, "dev", digest+";INC-1;x"), harness.Email("dev"))
		framework.ExpectDenied(t, "a person who is not on call", s.BreakGlass(t, "alice", digest+";INC-1;x"), "You cannot use break-glass",
			"sre-oncall")
		framework.ExpectDenied(t, "no ticket", s.BreakGlass(t, "erin", digest+";;x"), "no ticket", "countersign.dev/break-glass='DIGEST;TICKET;REASON'")
		framework.ExpectDenied(t, "another digest", s.BreakGlass(t, "erin", harness.DigestTwo+";INC-1;x"), "which is not the current candidate")
		framework.ExpectDenied(t, "mallory impersonates alice", s.BreakGlass(t, "mallory as alice", digest+";INC-1;x"), "--as")
		framework.ExpectDenied(t, "a forged receipt",
			s.TryAnnotate(t, "erin", v1alpha2.BreakGlassReceiptPrefix+"erin", "v1 "+harness.Email("erin")+" "+digest+" x"), "only Countersign may")
		s.NeverMoves(t, "blue")
	})
	if err := s.BreakGlass(t, "erin", digest+";INC-1;checkout is down"); err != nil {
		t.Fatalf("erin requests break-glass: %v", err)
	}
	rel := s.AwaitActive(t, digest)
	if sw := rel.Status.Switch; sw.Reason != v1alpha2.SwitchBreakGlass || sw.BreakGlass == nil || sw.BreakGlass.By != harness.Email("erin") || sw.BreakGlass.Ticket != "INC-1" {
		t.Errorf("the break-glass is %+v", sw)
	}
	t.Run("sec/61 reviewed", func(t *testing.T) { review(t, s, digest) })
}

// review checks that the next promotion waits until another person has reviewed the break-glass.
func review(t *testing.T, s *harness.Shop, digest string) {
	s.Await(t, "the observation is over", func(r *v1alpha2.Release) bool { return r.Status.Active.CompletionTime != nil })
	s.Apply(t, "dev", s.ManifestInGit(t, "v3"))
	next := s.AwaitTested(t)
	s.Approve(t, "alice", next)
	s.Approve(t, "bob", next)
	s.Await(t, "it waits for the review", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "a review of the break-glass by "+harness.Email("erin")) &&
			meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionReviewPending)
	})
	s.NeverMoves(t, "green")
	id := s.Release(t).Status.BreakGlassReviews[0].ID
	sees := func(who, id string) error { return s.TryAnnotate(t, who, v1alpha2.ReviewPrefix+who, id) }
	framework.ExpectDenied(t, "the user of break-glass", sees("erin", id), harness.Email("erin"))
	framework.ExpectDenied(t, "the author of the revision", sees("dev", id), harness.Email("dev"))
	framework.ExpectDenied(t, "a person without rights to review", sees("mallory", id), harness.Email("mallory"))
	framework.ExpectDenied(t, "a review that names the digest", sees("alice", digest), "no use with this ID waits for a review")
	if err := sees("alice", id+";unjustified;it could wait"); err != nil {
		t.Fatalf("alice reviews: %v", err)
	}
	rel := s.AwaitActive(t, next)
	if h := rel.Status.History[1]; h.BreakGlass == nil || h.BreakGlass.ReviewedBy != harness.Email("alice") || len(rel.Status.BreakGlassReviews) != 0 {
		t.Errorf("the switch is %+v, and the pending reviews are %+v", h, rel.Status.BreakGlassReviews)
	}
	all := s.AwaitRecorded(t, "Promote BreakGlass Review Promote")
	if review := all[2].Review; review.Verdict != v1alpha2.VerdictUnjustified || review.Comment != "it could wait" {
		t.Errorf("the record of the review is %+v", review)
	}
	if all[1].BreakGlassID != id || all[2].BreakGlassID != id {
		t.Errorf("the records have the IDs %q and %q, want %s", all[1].BreakGlassID, all[2].BreakGlassID, id)
	}
	if use, review := all[1].Switch.Evidence.BreakGlass, all[2].Review; use.Ticket != "INC-1" || use.Receipt == "" || review.User != harness.Email("alice") || review.Receipt == "" {
		t.Errorf("the records have %+v and %+v", use, review)
	}
}

// TestForgedBreakGlassDoesNotCountWithoutAdmission checks that a forged break-glass request has no effect, even without
// policies and webhook.
func TestForgedBreakGlassDoesNotCountWithoutAdmission(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OnCallShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	digest := s.AwaitTested(t)
	s.WithoutPolicies(t)
	t.Run("sec/61 the webhook still refuses it", func(t *testing.T) {
		framework.ExpectDenied(t, "the author", s.BreakGlass(t, "dev", digest+";INC-1;x"), harness.Email("dev"))
		framework.ExpectDenied(t, "a client certificate", s.BreakGlass(t, "admin", digest+";INC-1;x"), "signed in personally")
	})
	s.WithoutWebhook(t)
	t.Run("sec/61 unsigned", func(t *testing.T) {
		if err := s.TryPatch(t, "mallory", harness.Annotations(harness.BreakGlassOf("erin", harness.Email("erin"), digest, harness.Cause))); err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
		s.NeverMoves(t, "blue")
	})
}

// TestRecreatedReleaseNeedsNewVotes checks that a Release that was deleted and created again does not get its old
// votes.
func TestRecreatedReleaseNeedsNewVotes(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitDigest(t)
	s.Approve(t, "alice", digest)
	saved := s.Release(t).Annotations
	if err := harness.DeleteForGood(t, s.Admin.Resource("releases", s.Namespace), harness.ShopName); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the Release is deleted", func() error {
		if _, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{}); err == nil {
			return errors.New("it still exists")
		}
		return nil
	})
	with := func(o *unstructured.Unstructured) { o.SetAnnotations(saved) }
	t.Run("sec/06 D26 with the old annotations", func(t *testing.T) {
		framework.ExpectDenied(t, "a new Release with the old annotations", s.TryApply(t, "dev", s.ManifestInGit(t, "v1", with)),
			"approvals.countersign.dev/*")
	})
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	again := s.AwaitDigest(t)
	t.Run("sec/06 D26 a new UID gives a new digest", func(t *testing.T) {
		if again == digest {
			t.Error("the digest is the same")
		}
		framework.ExpectDenied(t, "the saved vote", s.TryApprove(t, "alice", digest), "which is not the current candidate")
	})
}

// TestReviewByRBAC checks that only people with the RBAC right to approve can review.
func TestReviewByRBAC(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	s.Repolicy(t, `[{"op":"replace","path":"/spec/rules","value":[{"name":"owner","requiredApprovals":1,"approvers":"RBAC"}]}]`)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	if err := s.BreakGlass(t, "erin", digest+";INC-1;checkout is down"); err != nil {
		t.Fatalf("erin requests break-glass: %v", err)
	}
	id := s.AwaitActive(t, digest).Status.BreakGlassReviews[0].ID
	review := func(who string) error { return s.TryAnnotate(t, who, v1alpha2.ReviewPrefix+who, id) }
	t.Run("sec/61 a reviewer without the RBAC right", func(t *testing.T) {
		framework.ExpectDenied(t, "dana", review("dana"), "no rule names "+harness.Email("dana"), s.Namespace+"/owner")
	})
	s.GrantOwnerRule(t, "dana")
	t.Run("sec/61 a reviewer with the RBAC right", func(t *testing.T) {
		framework.Eventually(t, "dana reviews", func() error { return review("dana") })
		rel := s.Await(t, "it is reviewed", func(r *v1alpha2.Release) bool { return len(r.Status.BreakGlassReviews) == 0 })
		if g := rel.Status.Switch.BreakGlass; g.ReviewedBy != harness.Email("dana") {
			t.Errorf("the break-glass is %+v", g)
		}
	})
}

// TestBreakGlassByTwoPeople promotes a change that a GitOps tool has applied, under a policy that refuses unknown authors.
func TestBreakGlassByTwoPeople(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	policy := func(approvers string) {
		s.SetPolicy(t, "unknownAuthorPolicy: Deny, breakGlass: {groups: [sre-oncall, qa, developers]}, "+
			"rules: [{name: qa, requiredApprovals: 1, users: ["+approvers+"]}]")
	}
	policy(harness.Email("alice"))
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	s.Apply(t, "bot", s.ManifestInGit(t, "v3"))
	digest := s.Await(t, "the policy refuses the candidate", func(r *v1alpha2.Release) bool {
		c := r.Status.Candidate
		return c != nil && c.TestTime != nil && c.ObservedGeneration == r.Generation && strings.Contains(framework.Describe(r),
			"denies unknown authors")
	}).Status.Candidate.Digest
	request := func(who, warning string) {
		t.Helper()
		heard := &harness.Warnings{}
		s.CaptureWarnings(t, who, heard)
		if err := s.BreakGlass(t, who, digest+";INC-1;checkout is down"); err != nil || !strings.Contains(strings.Join(heard.All(), "\n"), warning) {
			t.Fatalf("%s requests break-glass: %v, with the warnings %q, want %q", who, err, heard.All(), warning)
		}
	}

	framework.ExpectDenied(t, "a known author", s.BreakGlass(t, "dev", digest+";INC-1;x"), "You changed this release")
	request("erin", "a second person has to request it too")
	s.Await(t, "it waits for the second person", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "a second person to request break-glass") &&
			slices.ContainsFunc(r.Status.Blockers, func(blocker v1alpha2.Blocker) bool {
				return blocker.Advice == "Ask another member of developers or qa or sre-oncall"
			})
	})
	s.NeverMoves(t, "blue")
	request("alice", "no user can review this break-glass")

	rel := s.AwaitActive(t, digest)
	pending := rel.Status.BreakGlassReviews[0]
	if !strings.Contains(framework.Describe(rel), "to add a person to a rule") {
		t.Errorf("the Release does not name the way to a review: %s", framework.Describe(rel))
	}
	policy(harness.Email("alice") + ", " + harness.Email("erin") + ", " + harness.Email("bob"))
	review := func(who string) error { return s.TryAnnotate(t, who, v1alpha2.ReviewPrefix+who, pending.ID) }
	framework.ExpectDenied(t, "the review by erin", review("erin"), "used break-glass")
	framework.ExpectDenied(t, "the review by alice", review("alice"), "used break-glass")
	framework.Eventually(t, "bob reviews it", func() error { return review("bob") })

	use := s.AwaitRecorded(t, "Promote BreakGlass Review")[1].Switch.Evidence.BreakGlass
	if got := strings.Join(use.Users(), " "); got != harness.Email("erin")+" "+harness.Email("alice") {
		t.Errorf("the AuditRecord names %s", got)
	}
}
