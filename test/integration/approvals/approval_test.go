// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestApproval follows a Release through its approval, with attacks by people who want to avoid it.
func TestApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	if got := s.Release(t).Annotations[v1alpha2.AuthorsAnnotation]; got != `["dev@example.com"]` {
		t.Errorf("the authors are %s, want only dev", got)
	}
	digest := s.AwaitDigest(t)
	t.Run("refused", func(t *testing.T) { forbiddenVotes(t, s, digest) })
	if got := s.Release(t); len(got.Status.Votes) != 0 || got.Status.Active != nil {
		t.Fatalf("the refused votes changed something: %s", framework.Describe(got))
	}
	t.Run("counted", func(t *testing.T) { countedVote(t, s, digest) })
	t.Run("changed", func(t *testing.T) { digest = votesOnChange(t, s, digest) })
	s.PromoteCandidate(t, digest)
	if got := s.Selector(t); got != "blue" {
		t.Errorf("Service shop selects %q", got)
	}
}

// forbiddenVotes are votes that the policies or the webhook refuse. The test does not depend on
// which of them answers first.
func forbiddenVotes(t *testing.T, s *harness.Shop, digest string) {
	framework.ExpectDenied(t, "the author approves", s.TryApprove(t, "dev", digest), harness.Email("dev"),
		"You changed this release, so you cannot approve it")
	framework.ExpectDenied(t, "a person whom no rule lists approves", s.TryApprove(t, "mallory", digest), harness.Email("mallory"))
	framework.ExpectDenied(t, "mallory impersonates alice", s.TryAnnotate(t, "mallory as alice", v1alpha2.VotePrefix+"alice", digest), "--as")
	framework.ExpectDenied(t, "a client certificate", s.TryApprove(t, "admin", digest), "signed in personally")
	t.Run("sec/50 sec/48 D21 a ServiceAccount of a tool votes", func(t *testing.T) {
		framework.ExpectDenied(t, "a ServiceAccount", s.TryApprove(t, "bot", digest), "not a person")
	})
	t.Run("sec/65 a vote for another Release", func(t *testing.T) {
		framework.ExpectDenied(t, "another digest", s.TryApprove(t, "alice", harness.DigestTwo), "which is not the current candidate")
	})
	t.Run("sec/240 the refusal of a stale vote approves nothing", func(t *testing.T) {
		err := s.TryApprove(t, "alice", harness.DigestTwo)
		framework.ExpectDenied(t, "another digest", err, "kubectl describe release shop -n "+s.Namespace)
		if got := harness.Text(err); strings.Contains(got, digest[:19]) || strings.Contains(got, "kubectl annotate") {
			t.Errorf("the refusal helps to approve without a review: %s", got)
		}
	})
	framework.ExpectDenied(t, "a forged receipt", s.TryAnnotate(t, "alice", v1alpha2.ReceiptPrefix+"alice",
		"v1 "+harness.Email("alice")+" "+digest+" x"), "only Countersign may")
	if err := s.TryAnnotate(t, "dev", v1alpha2.AuthorsAnnotation, `["alice@example.com"]`); err != nil {
		t.Logf("the authors changed: %v", err)
	}
	if got := s.Release(t).Annotations[v1alpha2.AuthorsAnnotation]; got != `["dev@example.com"]` {
		t.Errorf("dev changed the authors to %s", got)
	}
}

func countedVote(t *testing.T, s *harness.Shop, digest string) {
	s.Approve(t, "alice", digest)
	rel := s.Await(t, "alice's vote is explained", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 1 })
	if v := rel.Status.Votes[0]; !v.Counted || v.User != harness.Email("alice") || rel.Status.Approvals != "1/2" {
		t.Errorf("%s; want alice's vote to count, which is 1/2", framework.Describe(rel))
	}
	receipt := rel.Annotations[v1alpha2.ReceiptPrefix+"alice"]
	if !strings.HasPrefix(receipt, "v1 "+harness.Email("alice")+" "+digest+" ") {
		t.Errorf("the receipt is %q", receipt)
	}
	framework.ExpectDenied(t, "mallory votes in alice's slot", s.TryAnnotate(t, "mallory", v1alpha2.VotePrefix+"alice", "reject:"+digest),
		"alice", harness.Email("alice"))
	framework.ExpectDenied(t, "alice votes in two slots", s.TryAnnotate(t, "alice", v1alpha2.VotePrefix+"alice2", digest), "alice")
	if err := s.TryAnnotate(t, "mallory", v1alpha2.VotePrefix+"alice", ""); err == nil && s.Release(t).Annotations[v1alpha2.VotePrefix+"alice"] == "" {
		t.Error("mallory removed alice's vote")
	}
}

// votesOnChange checks that a change of the spec keeps votes in the annotations but invalidates
// them.
func votesOnChange(t *testing.T, s *harness.Shop, before string) (after string) {
	s.Apply(t, "dana", s.ManifestInGit(t, "v2"))
	after = s.AwaitDigest(t)
	if after == before {
		t.Fatal("another spec has the same digest")
	}
	rel := s.Await(t, "alice's vote is checked again", func(r *v1alpha2.Release) bool {
		return len(r.Status.Votes) == 1 && !r.Status.Votes[0].Counted
	})
	if rel.Annotations[v1alpha2.VotePrefix+"alice"] != before {
		t.Error("alice's vote was removed")
	}
	if got := rel.Annotations[v1alpha2.AuthorsAnnotation]; got != `["dana@example.com","dev@example.com"]` {
		t.Errorf("the authors are %s, want dana and dev", got)
	}
	t.Run("sec/30 a change during a vote", func(t *testing.T) {
		framework.ExpectDenied(t, "a vote for the previous candidate", s.TryApprove(t, "bob", before), "which is not the current candidate")
	})
	framework.ExpectDenied(t, "the second author approves", s.TryApprove(t, "dana", after),
		"You changed this release, so you cannot approve it")
	return after
}
