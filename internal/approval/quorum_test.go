// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// TestCountedApprovals checks that each required approval needs another person. A person who matches several rules gets the
// required approval that helps most.
func TestCountedApprovals(t *testing.T) {
	cases(t, map[string]evaluation{
		"D24 greedy fails": {reason: "alice matches both rules and bob only the first one, so alice has to fill the second", policies: []approval.Policy{policy("prod", users("a", 1, "alice", "bob"), users("b", 1, "alice"))},
			votes: []approval.Vote{aged(2*time.Hour, yes("alice")), yes("bob")}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "2/2", needed: []string{"prod/a=bob", "prod/b=alice"}},
		"D24 a long chain": {reason: "several people have to change seats so that the last one gets a seat", policies: []approval.Policy{policy("prod", users("a", 1, "x", "y"), users("b", 1, "x", "z"), users("c", 1, "z", "w"), users("d", 1, "w"))},
			votes:   []approval.Vote{aged(9*time.Hour, yes("x")), aged(8*time.Hour, yes("z")), aged(7*time.Hour, yes("w")), yes("y")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "4/4", needed: []string{"prod/a=y", "prod/b=x", "prod/c=z", "prod/d=w"}},
		"sec/32 two rules and one person": {reason: "sec/32: one person does not fill two rules", policies: []approval.Policy{policy("prod", group("qa", 1, "qa"), group("sec", 1, "sec"))}, votes: []approval.Vote{yes("bob", "qa", "sec")},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"prod/qa=bob"}, missing: []string{"prod/sec:1"}, message: "prod/sec needs 1 more approval, from a member of sec"},
		"sec/32 two policies and one person": {reason: "sec/32: one person does not fill rules of two policies", policies: []approval.Policy{policy("a", users("qa", 1, "bob")), policy("b", users("qa", 1, "bob"))}, votes: []approval.Vote{yes("bob")},
			because: v1alpha2.ReasonUnsatisfiable, filled: "1/2", needed: []string{"a/qa=bob"}, message: "b/qa needs 1 more approval, but no other user can approve: ask the owners of policy b to add people"},
		"NarrowestRule": {reason: "the missing approval is the one that more people can give", policies: []approval.Policy{policy("a", group("team", 1, "qa", "sec")), policy("b", group("sec", 1, "sec"))}, votes: []approval.Vote{yes("bob", "sec")},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"b/sec=bob"}, missing: []string{"a/team:1"}},
		"CountTwo": {reason: "a rule may have several seats", policies: []approval.Policy{policy("prod", group("qa", 2, "qa"))}, votes: []approval.Vote{yes("bob", "qa"), yes("carol", "qa")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "2/2", needed: []string{"prod/qa=bob", "prod/qa=carol"}},
		"CountTwoHalf": {reason: "all seats of a rule have to be filled", policies: []approval.Policy{policy("prod", group("qa", 3, "qa"))}, votes: []approval.Vote{yes("bob", "qa")},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/3", needed: []string{"prod/qa=bob"}, missing: []string{"prod/qa:2"}, message: "needs 2 more approvals"},
		"Reserve": {reason: "people who approve first get the seats, and the others are in reserve", policies: []approval.Policy{policy("prod", group("qa", 1, "qa"))}, votes: []approval.Vote{yes("bob", "qa"), aged(2*time.Hour, yes("zoe", "qa"))},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "1/1", needed: []string{"prod/qa=zoe"}, why: map[string]string{"bob": "it is recorded, but each rule that accepts this approver was already satisfied", "zoe": "+it counts for"}},
	})
}

func TestVetoes(t *testing.T) {
	prod := policy("prod", group("qa", 1, "qa"), veto(users("sec", 1, "carol", "dora")))
	bob, carol := yes("bob", "qa"), yes("carol")
	needed := []string{"prod/qa=bob", "prod/sec=carol"}
	cases(t, map[string]evaluation{
		"Member": {reason: "a voter of the rule blocks the candidate even if the quorum is met", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, no("dora")},
			outcome: approval.Rejected, because: v1alpha2.ReasonRejected, filled: "2/2", needed: needed, why: map[string]string{"dora": "+it blocks the candidate"}, message: "rejected by dora (prod/sec); it stays blocked until they withdraw"},
		"ByGroup":     {reason: "a member of a group of the rule has a veto, too", policies: []approval.Policy{policy("prod", veto(group("qa", 1, "qa")))}, votes: []approval.Vote{bob, no("eve", "qa")}, outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed[:1]},
		"WithoutVote": {reason: "a veto counts before anybody approves", policies: []approval.Policy{prod}, votes: []approval.Vote{no("dora")}, outcome: approval.Rejected, because: v1alpha2.ReasonRejected, filled: "0/2"},
		"NoVeto": {reason: "a rejection without a veto cancels only the voter's own approval", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, no("eve", "qa")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: needed, why: map[string]string{"eve": "it does not block the candidate"}},
		"UnnamedVoter": {reason: "users whom no rule names cannot block the candidate", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, no("mallory")}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: needed},
		"Author": {reason: "authors have a veto even if no rule names them", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, no("dev")},
			outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed, why: map[string]string{"dev": "+the user changed this release"}, message: "dev (an author)"},
		"AuthorsOtherAccount": {reason: "authors have a veto with any account", policies: []approval.Policy{with(prod, same("d", "dev", "dev2"))}, votes: []approval.Vote{bob, carol, no("dev2")}, outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed},
		"AccountOfMember":     {reason: "a veto counts from any account of the person", policies: []approval.Policy{with(prod, same("dora", "dora", "dora2"))}, votes: []approval.Vote{bob, carol, no("dora2")}, outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed},
		"Old":                 {reason: "a veto does not expire", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, aged(1e4*time.Hour, no("dora"))}, outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed},
		"ClockAhead":          {reason: "a veto with a time in the future counts", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, aged(-time.Hour, no("dora"))}, outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed},
		"OtherDigest":         {reason: "a veto of another revision does not count", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, of(another, no("dora"))}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: needed},
		"Invalid":             {reason: "a rejection without a receipt does not count", policies: []approval.Policy{prod}, votes: []approval.Vote{bob, carol, invalid("it has no receipt", no("dora"))}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: needed},
		"Program":             {reason: "programs do not vote", policies: []approval.Policy{prod}, subject: approval.Subject{Digest: candidate, Authors: []string{"dave"}, AuthorsKnown: true}, votes: []approval.Vote{bob, carol, no("system:serviceaccount:x:y")}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: needed},
		"BrokenRule": {reason: "a rule that nobody can satisfy still gives its voters a veto", policies: []approval.Policy{policy("prod", group("qa", 1, "qa")), policy("z", veto(users("sec", 0, "dora")))}, votes: []approval.Vote{bob, no("dora")},
			outcome: approval.Rejected, because: v1alpha2.ReasonRejected, needed: needed[:1]},
	})
}

// TestValidUntil checks until when a quorum lasts if the policies accept approvals for different times.
func TestValidUntil(t *testing.T) {
	long, short := policy("a", users("qa", 1, "alice", "bob")), with(policy("b", users("ops", 1, "bob")), validFor(time.Hour))
	subject := approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}
	for name, tc := range map[string]struct {
		policies []approval.Policy
		votes    []approval.Vote
		want     time.Duration
	}{
		"the shorter policy decides":           {[]approval.Policy{long, short}, []approval.Vote{aged(2*time.Hour, yes("alice")), aged(30*time.Minute, yes("bob"))}, 30 * time.Minute},
		"another approver takes over the seat": {[]approval.Policy{long}, []approval.Vote{aged(23*time.Hour, yes("alice")), aged(time.Hour, yes("bob"))}, 23 * time.Hour},
	} {
		if got := approval.Evaluate(tc.policies, subject, tc.votes, noon()).ValidUntil; !got.Equal(noon().Add(tc.want)) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

// A veto outweighs a full quorum.
func TestNoQuorumWithVeto(t *testing.T) {
	p := policy("a", users("qa", 1, "bob"), veto(users("sec", 1, "carol", "dora")))
	got := approval.Evaluate([]approval.Policy{p}, approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true},
		[]approval.Vote{yes("bob"), yes("carol"), no("dora")}, noon())
	if got.QuorumMet || got.Outcome != approval.Rejected {
		t.Errorf("got %+v", got)
	}
}
