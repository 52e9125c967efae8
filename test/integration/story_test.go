// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
)

// TestApproval follows a Release through its approval, with attacks by people who want to avoid it.
func TestApproval(t *testing.T) {
	together(t)
	s := openShop(t)
	s.mustApply(t, "dev", s.manifest(t, "v1"))
	if got := s.release(t).Annotations[v1alpha1.AuthorsAnnotation]; got != `["dev@example.com"]` {
		t.Errorf("the authors are %s, want only dev", got)
	}
	digest := s.awaitCandidate(t)
	t.Run("refused", func(t *testing.T) { s.forbiddenVotes(t, digest) })
	if got := s.release(t); len(got.Status.Votes) != 0 || got.Status.Active != nil {
		t.Fatalf("the refused votes changed something: %s", standing(got))
	}
	t.Run("counted", func(t *testing.T) { s.countedVote(t, digest) })
	t.Run("changed", func(t *testing.T) { digest = s.votesOnChange(t, digest) })
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	s.awaitActive(t, digest)
	if got := s.selector(t); got != "blue" {
		t.Errorf("Service shop selects %q", got)
	}
}

// forbiddenVotes are votes that the policies or the webhook refuse. The test does not depend on
// which of them answers first.
func (s *shop) forbiddenVotes(t *testing.T, digest string) {
	refused(t, "the author approves", s.vote(t, "dev", "dev", digest), email("dev"), "You changed this release, so you cannot approve it")
	refused(t, "a person whom no rule lists approves", s.vote(t, "mallory", "mallory", digest), email("mallory"))
	refused(t, "mallory impersonates alice", s.vote(t, "mallory as alice", "alice", digest), "--as")
	refused(t, "a client certificate", s.vote(t, "admin", "admin", digest), "signed in personally")
	t.Run("sec/50 sec/48 D21 a ServiceAccount of a tool votes", func(t *testing.T) {
		refused(t, "a ServiceAccount", s.vote(t, "bot", "bot", digest), "not a person")
	})
	t.Run("sec/65 a vote for another Release", func(t *testing.T) {
		refused(t, "another digest", s.vote(t, "alice", "alice", digestTwo), "which is not the current candidate")
	})
	t.Run("sec/240 the refusal of a stale vote approves nothing", func(t *testing.T) {
		err := s.vote(t, "alice", "alice", digestTwo)
		refused(t, "another digest", err, "kubectl countersign diff shop -n "+s.namespace)
		if got := text(err); strings.Contains(got, digest[:19]) || strings.Contains(got, "kubectl annotate") {
			t.Errorf("the refusal helps to approve without a review: %s", got)
		}
	})
	refused(t, "a forged receipt", s.annotate(t, "alice", v1alpha1.ReceiptPrefix+"alice", "v1 "+email("alice")+" "+digest+" x"), "only Countersign may")
	if err := s.annotate(t, "dev", v1alpha1.AuthorsAnnotation, `["alice@example.com"]`); err != nil {
		t.Logf("the authors changed: %v", err)
	}
	if got := s.release(t).Annotations[v1alpha1.AuthorsAnnotation]; got != `["dev@example.com"]` {
		t.Errorf("dev changed the authors to %s", got)
	}
}

func (s *shop) countedVote(t *testing.T, digest string) {
	s.mustVote(t, "alice", digest)
	rel := s.await(t, "alice's vote is explained", func(r *v1alpha1.Release) bool { return len(r.Status.Votes) == 1 })
	if v := rel.Status.Votes[0]; !v.Counted || v.User != email("alice") || rel.Status.Approvals != "1/2" {
		t.Errorf("%s; want alice's vote to count, which is 1/2", standing(rel))
	}
	receipt := rel.Annotations[v1alpha1.ReceiptPrefix+"alice"]
	if !strings.HasPrefix(receipt, "v1 "+email("alice")+" "+digest+" ") {
		t.Errorf("the receipt is %q", receipt)
	}
	refused(t, "mallory votes in alice's slot", s.vote(t, "mallory", "alice", "reject:"+digest), "alice", email("alice"))
	refused(t, "alice votes in two slots", s.vote(t, "alice", "alice2", digest), "alice")
	if err := s.vote(t, "mallory", "alice", ""); err == nil && s.release(t).Annotations[v1alpha1.VotePrefix+"alice"] == "" {
		t.Error("mallory removed alice's vote")
	}
}

// votesOnChange checks that a change of the spec keeps votes in the annotations but invalidates
// them.
func (s *shop) votesOnChange(t *testing.T, before string) (after string) {
	s.mustApply(t, "dana", s.manifest(t, "v2"))
	after = s.awaitCandidate(t)
	if after == before {
		t.Fatal("another spec has the same digest")
	}
	rel := s.await(t, "alice's vote is checked again", func(r *v1alpha1.Release) bool {
		return len(r.Status.Votes) == 1 && !r.Status.Votes[0].Counted
	})
	if rel.Annotations[v1alpha1.VotePrefix+"alice"] != before {
		t.Error("alice's vote was removed")
	}
	if got := rel.Annotations[v1alpha1.AuthorsAnnotation]; got != `["dana@example.com","dev@example.com"]` {
		t.Errorf("the authors are %s, want dana and dev", got)
	}
	t.Run("sec/30 a change during a vote", func(t *testing.T) {
		refused(t, "a vote for the previous candidate", s.vote(t, "bob", "bob", before), "which is not the current candidate")
	})
	refused(t, "the second author approves", s.vote(t, "dana", "dana", after), "You changed this release, so you cannot approve it")
	return after
}
