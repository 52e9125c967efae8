// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// onCallShop returns a shop in which on-call engineers can use break-glass.
func onCallShop(t *testing.T) *shop {
	s := openShop(t)
	s.install(t, []*unstructured.Unstructured{object(t, "apiVersion: countersign.dev/v1alpha1\nkind: ApprovalPolicy\nmetadata: {name: "+s.namespace+"}\n"+
		"spec: {namespaces: ["+s.namespace+"], breakGlass: {groups: [sre-oncall]}, rules: [{name: qa, requiredApprovals: 1, groups: [qa]}, {name: security, requiredApprovals: 1, groups: [security], canVeto: true}]}")})
	s.allow(t, s.namespace, "release-approver", "group:sre-oncall")
	s.people["erin"] = s.as(t, "erin")
	return s
}

func (s *shop) breakGlass(t testing.TB, who, value string) error {
	t.Helper()
	return s.annotate(t, who, v1alpha1.BreakGlassPrefix+who, value)
}

// TestBreakGlass promotes a candidate with break-glass, from the first refusal to the review.
func TestBreakGlass(t *testing.T) {
	together(t)
	s := onCallShop(t)
	s.promote(t, "v1")
	s.awaitStable(t)
	s.mustApply(t, "dev", s.manifest(t, "v2"))
	digest := s.awaitTested(t)
	t.Run("sec/61 refused", func(t *testing.T) {
		refused(t, "the author", s.breakGlass(t, "dev", digest+";INC-1;x"), email("dev"))
		refused(t, "a person who is not on call", s.breakGlass(t, "alice", digest+";INC-1;x"), "You cannot use break-glass", "sre-oncall")
		refused(t, "no ticket", s.breakGlass(t, "erin", digest+";;x"), "no ticket", "kubectl countersign break-glass shop")
		refused(t, "another digest", s.breakGlass(t, "erin", digestTwo+";INC-1;x"), "which is not the current candidate")
		refused(t, "mallory impersonates alice", s.breakGlass(t, "mallory as alice", digest+";INC-1;x"), "--as")
		refused(t, "a forged receipt", s.annotate(t, "erin", v1alpha1.BreakGlassReceiptPrefix+"erin", "v1 "+email("erin")+" "+digest+" x"), "only Countersign may")
		s.neverMoves(t, "blue")
	})
	if err := s.breakGlass(t, "erin", digest+";INC-1;checkout is down"); err != nil {
		t.Fatalf("erin requests break-glass: %v", err)
	}
	rel := s.awaitActive(t, digest)
	if sw := rel.Status.Switch; sw.Reason != v1alpha1.SwitchBreakGlass || sw.BreakGlass == nil || sw.BreakGlass.By != email("erin") || sw.BreakGlass.Ticket != "INC-1" {
		t.Errorf("the break-glass is %+v", sw)
	}
	t.Run("sec/61 reviewed", func(t *testing.T) { s.review(t, digest) })
}

// review checks that the next promotion waits until another person has reviewed the break-glass.
func (s *shop) review(t *testing.T, digest string) {
	s.await(t, "the observation is over", func(r *v1alpha1.Release) bool { return r.Status.Active.CompletionTime != nil })
	s.mustApply(t, "dev", s.manifest(t, "v3"))
	next := s.awaitTested(t)
	s.mustVote(t, "alice", next)
	s.mustVote(t, "bob", next)
	s.await(t, "it waits for the review", func(r *v1alpha1.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "a review of the break-glass by "+email("erin")) &&
			meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionReviewPending)
	})
	s.neverMoves(t, "green")
	id := s.release(t).Status.Reviews[0].ID
	sees := func(who, id string) error { return s.annotate(t, who, v1alpha1.ReviewPrefix+who, id) }
	refused(t, "the user of break-glass", sees("erin", id), email("erin"))
	refused(t, "the author of the revision", sees("dev", id), email("dev"))
	refused(t, "a person without rights to review", sees("mallory", id), email("mallory"))
	refused(t, "a review that names the digest", sees("alice", digest), "no use with this ID waits for a review")
	if err := sees("alice", id); err != nil {
		t.Fatalf("alice reviews: %v", err)
	}
	rel := s.awaitActive(t, next)
	if h := rel.Status.History[1]; h.BreakGlass == nil || h.BreakGlass.ReviewedBy != email("alice") || len(rel.Status.Reviews) != 0 {
		t.Errorf("the switch is %+v, and the pending reviews are %+v", h, rel.Status.Reviews)
	}
	all := s.awaitRecorded(t, "Promote BreakGlass Review Promote")
	if all[1].BreakGlassID != id || all[2].BreakGlassID != id {
		t.Errorf("the records have the IDs %q and %q, want %s", all[1].BreakGlassID, all[2].BreakGlassID, id)
	}
	if use, review := all[1].Switch.Evidence.BreakGlass, all[2].Review; use.Ticket != "INC-1" || use.Receipt == "" || review.User != email("alice") || review.Receipt == "" {
		t.Errorf("the records have %+v and %+v", use, review)
	}
}

// TestForgedBreakGlassDoesNotCountWithoutAdmission checks that a forged break-glass request has no effect, even without
// policies and webhook.
func TestForgedBreakGlassDoesNotCountWithoutAdmission(t *testing.T) {
	s := onCallShop(t)
	s.promote(t, "v1")
	s.awaitStable(t)
	s.mustApply(t, "dev", s.manifest(t, "v2"))
	digest := s.awaitTested(t)
	s.withoutPolicies(t)
	t.Run("sec/61 the webhook still refuses it", func(t *testing.T) {
		refused(t, "the author", s.breakGlass(t, "dev", digest+";INC-1;x"), email("dev"))
		refused(t, "a client certificate", s.breakGlass(t, "admin", digest+";INC-1;x"), "signed in personally")
	})
	s.withoutWebhook(t)
	t.Run("sec/61 unsigned", func(t *testing.T) {
		if err := s.patch(t, "mallory", annotations(breakGlassOf("erin", email("erin"), digest, cause))); err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
		s.neverMoves(t, "blue")
	})
}

// neverMoves waits longer than a switch takes, and checks that the Service still selects the color.
func (s *shop) neverMoves(t *testing.T, color string) {
	t.Helper()
	for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if got := s.selector(t); got != color {
			t.Fatalf("Service shop selects %q: %s", got, standing(s.release(t)))
		}
	}
}

// TestRecreatedReleaseNeedsNewVotes checks that a Release that was deleted and created again does not get its old
// votes.
func TestRecreatedReleaseNeedsNewVotes(t *testing.T) {
	together(t)
	s := openShop(t)
	s.mustApply(t, "dev", s.manifest(t, "v1"))
	digest := s.awaitCandidate(t)
	s.mustVote(t, "alice", digest)
	saved := s.release(t).Annotations
	if err := deleteForGood(t, s.admin.resource("releases", s.namespace), shopName); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the Release is deleted", func() string {
		if _, err := s.admin.resource("releases", s.namespace).Get(within(t), shopName, metav1.GetOptions{}); err == nil {
			return "it still exists"
		}
		return ""
	})
	with := func(o *unstructured.Unstructured) { o.SetAnnotations(saved) }
	t.Run("sec/06 D26 with the old annotations", func(t *testing.T) {
		refused(t, "a new Release with the old annotations", s.apply(t, "dev", s.manifest(t, "v1", with)), "approvals.countersign.dev/*")
	})
	s.mustApply(t, "dev", s.manifest(t, "v1"))
	again := s.awaitCandidate(t)
	t.Run("sec/06 D26 a new UID gives a new digest", func(t *testing.T) {
		if again == digest {
			t.Error("the digest is the same")
		}
		refused(t, "the saved vote", s.vote(t, "alice", "alice", digest), "which is not the current candidate")
	})
}

// TestReviewByRBAC checks that only people with the RBAC right to approve can review.
func TestReviewByRBAC(t *testing.T) {
	together(t)
	s := onCallShop(t)
	s.repolicy(t, `[{"op":"replace","path":"/spec/rules","value":[{"name":"owner","requiredApprovals":1,"approvers":"RBAC"}]}]`)
	s.mustApply(t, "dev", s.manifest(t, "v1"))
	digest := s.awaitTested(t)
	if err := s.breakGlass(t, "erin", digest+";INC-1;checkout is down"); err != nil {
		t.Fatalf("erin requests break-glass: %v", err)
	}
	id := s.awaitActive(t, digest).Status.Reviews[0].ID
	review := func(who string) error { return s.annotate(t, who, v1alpha1.ReviewPrefix+who, id) }
	t.Run("sec/61 a reviewer without the RBAC right", func(t *testing.T) {
		refused(t, "dana", review("dana"), "no rule names "+email("dana"), s.namespace+"/owner")
	})
	s.grant(t, "dana")
	t.Run("sec/61 a reviewer with the RBAC right", func(t *testing.T) {
		eventually(t, "dana reviews", func() string { return text(review("dana")) })
		rel := s.await(t, "it is reviewed", func(r *v1alpha1.Release) bool { return len(r.Status.Reviews) == 0 })
		if g := rel.Status.Switch.BreakGlass; g.ReviewedBy != email("dana") {
			t.Errorf("the break-glass is %+v", g)
		}
	})
}

// TestBreakGlassByTwoPeople promotes a change that a GitOps tool has applied, under a policy that refuses unknown authors.
func TestBreakGlassByTwoPeople(t *testing.T) {
	together(t)
	s := onCallShop(t)
	s.promote(t, "v1")
	s.awaitStable(t)
	policy := func(approvers string) {
		s.setPolicy(t, "unknownAuthorPolicy: Refuse, breakGlass: {groups: [sre-oncall, qa, developers]}, "+
			"rules: [{name: qa, requiredApprovals: 1, users: ["+approvers+"]}]")
	}
	policy(email("alice"))
	s.mustApply(t, "dev", s.manifest(t, "v2"))
	s.mustApply(t, "bot", s.manifest(t, "v3"))
	digest := s.await(t, "the policy refuses the candidate", func(r *v1alpha1.Release) bool {
		c := r.Status.Candidate
		return c != nil && c.TestTime != nil && c.ObservedGeneration == r.Generation && strings.Contains(standing(r), "refuses unknown authors")
	}).Status.Candidate.Digest
	request := func(who, warning string) {
		t.Helper()
		heard := &warnings{}
		s.people[who].hear(t, heard)
		if err := s.breakGlass(t, who, digest+";INC-1;checkout is down"); err != nil || !strings.Contains(strings.Join(heard.all(), "\n"), warning) {
			t.Fatalf("%s requests break-glass: %v, with the warnings %q, want %q", who, err, heard.all(), warning)
		}
	}

	refused(t, "a known author", s.breakGlass(t, "dev", digest+";INC-1;x"), "You changed this release")
	request("erin", "a second person has to request it too")
	s.await(t, "it waits for the second person", func(r *v1alpha1.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "a second person to request break-glass")
	})
	s.neverMoves(t, "blue")
	request("alice", "nobody can review this break-glass")

	rel := s.awaitActive(t, digest)
	pending := rel.Status.Reviews[0]
	if !strings.Contains(standing(rel), "to add a person to a rule") {
		t.Errorf("the Release does not name the way to a review: %s", standing(rel))
	}
	policy(email("alice") + ", " + email("erin") + ", " + email("bob"))
	review := func(who string) error { return s.annotate(t, who, v1alpha1.ReviewPrefix+who, pending.ID) }
	refused(t, "the review by erin", review("erin"), "used break-glass")
	refused(t, "the review by alice", review("alice"), "used break-glass")
	eventually(t, "bob reviews it", func() string { return text(review("bob")) })

	use := s.awaitRecorded(t, "Promote BreakGlass Review")[1].Switch.Evidence.BreakGlass
	if got := strings.Join(use.Users(), " "); got != email("alice")+" "+email("erin") {
		t.Errorf("the AuditRecord names %s", got)
	}
}
