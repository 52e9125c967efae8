// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func comment(suffix, value string) func(*unstructured.Unstructured) {
	return harness.Annotate("comments.approvals.countersign.dev/"+suffix, value)
}

// removeSpentVote removes a vote that no longer has an effect, as the operator does.
func removeSpentVote(suffix string) func(*unstructured.Unstructured) {
	return harness.All(harness.Vote(suffix, ""), harness.Annotate("receipts.approvals.countersign.dev/"+suffix, ""), comment(suffix, ""))
}

func withdraw(suffix, user string) func(*unstructured.Unstructured) {
	return harness.All(harness.Vote(suffix, ""), harness.Receipt(suffix, user, "withdrawn"))
}

// votesStage has these Releases: shop, on which alice has voted with a comment; calm without a
// pending change; fresh without a candidate; crowded with the maximum number of votes; open without
// an ApprovalPolicy; later with votes for an earlier candidate; moved with a changed candidate; and
// named, whose annotation by a program has alice as an author.
func votesStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	author := harness.Email("dev")
	for name, status := range map[string]func(*unstructured.Unstructured){
		"shop": harness.Candidate(harness.DigestOne), "crowded": harness.Candidate(harness.DigestOne), "calm": harness.Promoted(harness.DigestOne), "fresh": nil,
		"open": harness.All(harness.Candidate(harness.DigestOne), harness.Set("status.conditions", []any{harness.ApprovedIs("NoPolicy")})), "later": harness.Candidate(harness.DigestOne),
		"moved": harness.Candidate(harness.DigestTwo),
	} {
		o := harness.Object(t, harness.ReleaseText(name))
		harness.Stamp(author)(o)
		s.Put(t, "dev", o)
		if status != nil {
			s.Alter(t, "operator", "releases/"+name+"/status", status)
		}
	}
	s.Alter(t, "alice", "releases/shop", harness.All(harness.Cast("alice", harness.Email("alice"), harness.DigestOne), comment("alice", "tested")))
	s.Alter(t, "alice", "releases/later", harness.All(harness.Cast("alice", harness.Email("alice"), harness.DigestOne), comment("alice", "tested")))
	s.Alter(t, "bob", "releases/later", harness.Cast("bob", harness.Email("bob"), "reject:"+harness.DigestOne))
	s.Alter(t, "operator", "releases/later/status", harness.Candidate(harness.DigestTwo))
	s.Alter(t, "dana", "releases/later", harness.Cast("dana", harness.Email("dana"), "reject:"+harness.DigestTwo))
	for i := range 32 {
		name := fmt.Sprintf("crowd-%d", i)
		s.Actors[name] = s.Person(t, harness.Email(name))
		s.Alter(t, name, "releases/crowded", harness.Cast(name, harness.Email(name), harness.DigestOne))
	}
	return s
}

func TestVotesPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := votesStage(t)
	for _, r := range votesRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
	bareVote(t, s)
}

// bareVote checks that everybody who can write the Release can remove a vote without a receipt,
// with each verb.
func bareVote(t *testing.T, s *harness.Stage) {
	withoutPolicy(t, s, harness.VotesPolicy, func() { s.Alter(t, "mallory", "releases/shop", harness.Vote("bare", harness.DigestOne)) })
	for _, who := range []string{"robot", "dana"} {
		run(t, s, rule{policy: harness.VotesPolicy, admitted: []harness.Attempt{{What: "a vote without a receipt is removed by " + who, Who: who, On: "releases/shop", Change: harness.Vote("bare", "")}}})
	}
}

// withoutPolicy calls do while a policy is not enforced.
func withoutPolicy(t *testing.T, s *harness.Stage, name string, do func()) {
	t.Helper()
	for _, o := range harness.Manifests(t, "policy") {
		if o.GetKind() == "ValidatingAdmissionPolicyBinding" && o.GetName() == name {
			s.Delete(t, o)
			defer func() {
				s.InstallObjects(t, o)
				s.AwaitPolicies(t)
			}()
		}
	}
	s.AwaitPolicies(t)
	do()
}

func votesRules() []rule {
	rules := append(castingRules(), annotationKeyRules()...)
	rules = append(rules, recordRules()...)
	for i := range rules {
		rules[i].policy = harness.VotesPolicy
	}
	return rules
}

func withAnnotations(text string, changes ...func(*unstructured.Unstructured)) string {
	return harness.Transform(text, harness.All(changes...))
}

func castingRules() []rule {
	alice, bob, dev := harness.Email("alice"), harness.Email("bob"), harness.Email("dev")
	fresh := harness.ReleaseText("brought")
	return []rule{{
		says: "You cannot create a Release with votes", doubled: true, row: "sec/03",
		refused: []harness.Attempt{
			{What: "a new Release with a vote", Who: "dev", Create: withAnnotations(fresh, harness.Stamp(dev), harness.Vote("alice", harness.DigestOne))},
			{What: "a new Release with a receipt", Who: "dev", Create: withAnnotations(fresh, harness.Stamp(dev), harness.Receipt("alice", alice, harness.DigestOne))},
			{What: "a new Release with a comment", Who: "dev", Create: withAnnotations(fresh, harness.Stamp(dev), comment("alice", "tested"))},
		},
		admitted: []harness.Attempt{{What: "a new Release without votes", Who: "dev", Create: withAnnotations(fresh, harness.Stamp(dev))}},
	}, {
		says: "You can send only one vote in a request", doubled: true,
		refused: []harness.Attempt{
			{What: "two votes", Who: "bob", On: "releases/shop", Change: harness.All(harness.Cast("bob", bob, harness.DigestOne), harness.Cast("bob2", bob, harness.DigestOne))},
			{What: "a vote and a withdrawal", Who: "alice", On: "releases/shop", Change: harness.All(harness.Cast("more", alice, harness.DigestOne), withdraw("alice", alice))},
		},
		admitted: []harness.Attempt{
			{What: "one vote", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "one withdrawal", Who: "alice", On: "releases/shop", Change: withdraw("alice", alice)},
		},
	}, {
		says: "You cannot vote and change the spec in one request", row: "sec/07",
		refused: []harness.Attempt{
			{What: "a vote and other replicas", Who: "bob", On: "releases/shop",
				Change: harness.All(harness.Cast("bob", bob, harness.DigestOne), harness.Set("spec.replicas", int64(2)))},
			{What: "a vote and another image", Who: "bob", On: "releases/shop",
				Change: harness.All(harness.Cast("bob", bob, harness.DigestOne), harness.Image("v2"), harness.Stamp(bob, dev))},
			{What: "a withdrawal and other replicas", Who: "alice", On: "releases/shop", Change: harness.All(withdraw("alice", alice), harness.Set("spec.replicas", int64(2)))},
		},
		admitted: []harness.Attempt{
			{What: "only other replicas", Who: "dev", On: "releases/shop", Change: harness.Set("spec.replicas", int64(2))},
			{What: "a vote and a label", Who: "bob", On: "releases/shop", Change: harness.All(harness.Cast("bob", bob, harness.DigestOne), harness.Label("tier", "front"))},
		},
	}, {
		says: "Only people can vote on Release ", row: "sec/34 D21",
		refused: []harness.Attempt{
			{What: "a ServiceAccount votes for the person who uses its tool", Row: "sec/50 D21", Who: "robot", On: "releases/shop", Change: func(o *unstructured.Unstructured) {
				harness.Cast("alice2", "system:serviceaccount:"+o.GetNamespace()+":robot", harness.DigestOne)(o)
			}},
			{What: "a pipeline votes", Row: "sec/239", Who: "pipeline", On: "releases/shop", Change: harness.Cast("ci", harness.PipelineName, harness.DigestOne)},
			{What: "a sync with a vote from Git", Row: "sec/48", Who: "robot", On: "releases/shop", Change: harness.Vote("git", harness.DigestOne)},
			{What: "a ServiceAccount votes", Who: "robot", On: "releases/shop", Change: func(o *unstructured.Unstructured) {
				user := "system:serviceaccount:" + o.GetNamespace() + ":robot"
				harness.Cast("robot", user, harness.DigestOne)(o)
			}},
			{What: "the operator votes", Who: "operator", On: "releases/shop", Change: harness.Cast("operator", framework.OperatorUser, harness.DigestOne)},
			{What: "the operator removes a vote for the candidate", Who: "operator", On: "releases/shop", Change: removeSpentVote("alice")},
			{What: "the operator removes a rejection of the candidate", Who: "operator", On: "releases/later", Change: removeSpentVote("dana")},
			{What: "the operator removes an earlier vote without its receipt", Who: "operator", On: "releases/later", Change: harness.Vote("alice", "")},
		},
		admitted: []harness.Attempt{
			{What: "a person votes", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "the operator removes a vote for an earlier revision", Who: "operator", On: "releases/later", Change: removeSpentVote("alice")},
			{What: "the operator removes a rejection of an earlier revision", Who: "operator", On: "releases/later", Change: removeSpentVote("bob")},
			{What: "a ServiceAccount changes a label", Who: "robot", On: "releases/shop", Change: harness.Label("tier", "front")},
		},
	}, {
		says: "because your username has unsupported characters", row: "sec/47",
		refused:  []harness.Attempt{{What: "a username with a space", Who: "odd", On: "releases/shop", Change: harness.Cast("odd", "odd one@example.com", harness.DigestOne)}},
		admitted: []harness.Attempt{{What: "a username with unusual characters", Who: "even", On: "releases/shop", Change: harness.Cast("even", harness.EvenName, harness.DigestOne)}},
	}, {
		says: ", because the request does not prove that ",
		refused: []harness.Attempt{
			{What: "mallory impersonates alice and comments", Row: "sec/55", Who: "mallory as alice", On: "releases/shop", Change: comment("alice", "tested by nobody")},
			{What: "a client certificate", Row: "sec/42", Who: "admin", On: "releases/shop", Change: harness.Cast("admin", harness.Email("admin"), harness.DigestOne)},
			{What: "mallory impersonates alice and votes", Row: "sec/55 D21", Who: "mallory as alice", On: "releases/shop", Change: harness.Cast("alice", alice, "reject:"+harness.DigestOne)},
		},
		admitted: []harness.Attempt{{What: "a token", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)}},
	}, {
		says: "no ApprovalPolicy covers namespace ", row: "sec/62",
		refused: []harness.Attempt{
			{What: "a vote in a namespace without a policy", Who: "bob", On: "releases/open", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "a rejection in a namespace without a policy", Who: "bob", On: "releases/open", Change: harness.Cast("bob", bob, "reject:"+harness.DigestOne)},
		},
		admitted: []harness.Attempt{{What: "a vote in a namespace with a policy", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)}},
	}, {
		says: "Your vote is not for the current candidate of Release ", row: "sec/04",
		refused: []harness.Attempt{
			{What: "another digest", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestTwo)},
			{What: "a vote for another Release", Row: "sec/65", Who: "mallory", On: "releases/later", Change: harness.Cast("mallory", harness.Email("mallory"), harness.DigestOne)},
			{What: "a vote for the previous candidate", Row: "sec/30", Who: "mallory", On: "releases/moved", Change: harness.Cast("mallory", harness.Email("mallory"), harness.DigestOne)},
			{What: "a rejection of another digest", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, "reject:"+harness.DigestTwo)},
			{What: "no digest", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, "yes")},
		},
		admitted: []harness.Attempt{
			{What: "the candidate's digest", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "a rejection of the candidate's digest", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, "reject:"+harness.DigestOne)},
		},
	}, {
		says:     " yet, because its candidate has no digest",
		refused:  []harness.Attempt{{What: "a vote without a candidate", Who: "bob", On: "releases/fresh", Change: harness.Cast("bob", bob, harness.DigestOne)}},
		admitted: []harness.Attempt{{What: "a vote for a candidate", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)}},
	}}
}

func annotationKeyRules() []rule {
	alice, bob, mallory := harness.Email("alice"), harness.Email("bob"), harness.Email("mallory")
	return []rule{{
		says: "The webhook countersign did not sign the vote of ", row: "sec/02",
		refused: []harness.Attempt{
			{What: "no receipt", Who: "bob", On: "releases/shop", Change: harness.Vote("bob", harness.DigestOne)},
			{What: "another user's receipt", Who: "mallory", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "a receipt of another vote", Who: "bob", On: "releases/shop", Change: harness.All(harness.Vote("bob", harness.DigestOne), harness.Receipt("bob", bob, "reject:"+harness.DigestOne))},
			{What: "withdrawn without a receipt", Who: "alice", On: "releases/shop", Change: harness.Vote("alice", "")},
			{What: "mallory removes alice's vote", Who: "mallory", On: "releases/shop", Change: harness.Vote("alice", "")},
			{What: "the vote and its receipt removed", Who: "alice", On: "releases/shop", Change: harness.All(harness.Vote("alice", ""), harness.Annotate("receipts.approvals.countersign.dev/alice", ""))},
		},
		admitted: []harness.Attempt{{What: "a vote with a receipt", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)}},
	}, {
		says: " belongs to ", row: "sec/36",
		refused: []harness.Attempt{
			{What: "mallory votes in alice's slot", Who: "mallory", On: "releases/shop", Change: harness.Cast("alice", mallory, "reject:"+harness.DigestOne)},
			{What: "mallory withdraws alice's vote", Who: "mallory", On: "releases/shop", Change: withdraw("alice", mallory)},
			{What: "mallory signs alice's vote", Who: "mallory", On: "releases/shop", Change: harness.Receipt("alice", mallory, harness.DigestOne)},
		},
		admitted: []harness.Attempt{{What: "alice changes her vote", Who: "alice", On: "releases/shop", Change: harness.Cast("alice", alice, "reject:"+harness.DigestOne)}},
	}, {
		says:     ", and each person has one vote",
		refused:  []harness.Attempt{{What: "alice votes in a second slot", Who: "alice", On: "releases/shop", Change: harness.Cast("alice2", alice, harness.DigestOne)}},
		admitted: []harness.Attempt{{What: "bob votes in a free slot", Who: "bob", On: "releases/shop", Change: harness.Cast("alice2", bob, harness.DigestOne)}},
	}, {
		says: "The Release has 32 votes, which is the limit", row: "sec/29",
		refused:  []harness.Attempt{{What: "a 33rd vote", Who: "bob", On: "releases/crowded", Change: harness.Cast("bob", bob, harness.DigestOne)}},
		admitted: []harness.Attempt{{What: "a change of one of the 32 votes", Who: "crowd-0", On: "releases/crowded", Change: harness.Cast("crowd-0", harness.Email("crowd-0"), "reject:"+harness.DigestOne)}},
	}, {
		says: "You cannot write receipts.approvals.countersign.dev/*", row: "sec/27",
		refused: []harness.Attempt{
			{What: "the operator removes only a receipt", Who: "operator", On: "releases/later", Change: harness.Annotate("receipts.approvals.countersign.dev/alice", "")},
			{What: "only a receipt", Who: "bob", On: "releases/shop", Change: harness.Receipt("bob", bob, harness.DigestOne)},
			{What: "alice's receipt changed", Who: "alice", On: "releases/shop", Change: harness.Receipt("alice", alice, "withdrawn")},
			{What: "alice's receipt removed", Who: "mallory", On: "releases/shop", Change: harness.Annotate("receipts.approvals.countersign.dev/alice", "")},
		},
		admitted: []harness.Attempt{
			{What: "a receipt with its vote", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "a new receipt for alice's vote", Who: "alice", On: "releases/shop",
				Change: harness.Annotate("receipts.approvals.countersign.dev/alice", "v1 "+alice+" "+harness.DigestOne+" again")},
		},
	}, {
		says: " is not on a vote of ",
		refused: []harness.Attempt{
			{What: "mallory comments in alice's slot", Who: "mallory", On: "releases/shop", Change: comment("alice", "never tested")},
			{What: "mallory removes alice's comment", Who: "mallory", On: "releases/shop", Change: comment("alice", "")},
			{What: "a comment without a vote", Who: "bob", On: "releases/shop", Change: comment("bob", "tested")},
		},
		admitted: []harness.Attempt{
			{What: "alice changes her comment", Who: "alice", On: "releases/shop", Change: comment("alice", "tested twice")},
			{What: "alice removes her comment", Who: "alice", On: "releases/shop", Change: comment("alice", "")},
			{What: "a comment with a vote", Who: "bob", On: "releases/shop", Change: harness.All(harness.Cast("bob", bob, harness.DigestOne), comment("bob", "tested"))},
		},
	}, {
		says: "Your comment is longer than 512 bytes, or has control characters or line breaks", row: "sec/47",
		refused: []harness.Attempt{
			{What: "more than 512 characters", Who: "alice", On: "releases/shop", Change: comment("alice", strings.Repeat("x", 513))},
			{What: "more than 512 bytes", Who: "alice", On: "releases/shop", Change: comment("alice", strings.Repeat("ü", 257))},
			{What: "a line break", Who: "alice", On: "releases/shop", Change: comment("alice", "tested\nby bob")},
			{What: "a terminal escape sequence", Who: "alice", On: "releases/shop", Change: comment("alice", "\x1b[2Jtested")},
			{What: "text that is displayed backward", Who: "alice", On: "releases/shop", Change: comment("alice", "tested \u202e detset")},
			{What: "a line separator", Who: "alice", On: "releases/shop", Change: comment("alice", "tested\u2028by bob")},
		},
		admitted: []harness.Attempt{{What: "the longest possible comment", Who: "alice", On: "releases/shop",
			Change: comment("alice", strings.Repeat("ü", 256))}},
	}}
}
