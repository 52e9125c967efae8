// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

const votesPolicy = "votes-are-personal.countersign.dev"

var (
	digestOne = "sha256:" + strings.Repeat("1", 64)
	digestTwo = "sha256:" + strings.Repeat("2", 64)
)

func email(name string) string { return name + "@example.com" }

// cast adds a vote with the receipt that the webhook would add.
func cast(suffix, user, value string) func(*unstructured.Unstructured) {
	return all(annotate("approvals.countersign.dev/"+suffix, value), receipt(suffix, user, value))
}

func receipt(suffix, user, value string) func(*unstructured.Unstructured) {
	return annotate("receipts.approvals.countersign.dev/"+suffix, "v1 "+user+" "+value+" envelope")
}

func vote(suffix, value string) func(*unstructured.Unstructured) {
	return annotate("approvals.countersign.dev/"+suffix, value)
}

func comment(suffix, value string) func(*unstructured.Unstructured) {
	return annotate("comments.approvals.countersign.dev/"+suffix, value)
}

// removeSpentVote removes a vote that no longer has an effect, as the operator does.
func removeSpentVote(suffix string) func(*unstructured.Unstructured) {
	return all(vote(suffix, ""), annotate("receipts.approvals.countersign.dev/"+suffix, ""), comment(suffix, ""))
}

func withdraw(suffix, user string) func(*unstructured.Unstructured) {
	return all(vote(suffix, ""), receipt(suffix, user, "withdrawn"))
}

// stamp sets the list of authors with its receipt.
func stamp(users ...string) func(*unstructured.Unstructured) {
	return all(annotate("countersign.dev/authors", `["`+strings.Join(users, `","`)+`"]`),
		annotate("receipts.countersign.dev/authors", "v1 "+strings.Join(users, ",")))
}

func image(version string) func(*unstructured.Unstructured) {
	return set("spec.template.spec.containers", []any{map[string]any{"name": "app", "image": "registry/app:" + version}})
}

func releaseText(name string) string {
	return fmt.Sprintf(`
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  name: %s
  annotations: {example.com/team: shop}
spec:
  replicas: 1
  observationSeconds: 1
  services: [{name: %s}]
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: app, image: "registry/app:v1"}]}
`, name, name)
}

// candidate sets the status of a Release with a candidate that waits for votes.
func candidate(digest string) func(*unstructured.Unstructured) {
	return set("status", map[string]any{
		"observedGeneration": int64(1),
		"candidate": map[string]any{
			"color": "blue", "digest": digest, "revisionNumber": int64(1), "startTime": "2026-01-01T00:00:00Z",
		},
		"conditions": []any{approvedIs("AwaitingApproval")},
	})
}

func approvedIs(reason string) map[string]any {
	return map[string]any{"type": "Approved", "status": "False", "reason": reason, "message": "x", "lastTransitionTime": "2026-01-01T00:00:00Z"}
}

// promoted sets the status of a Release whose newest revision is active.
func promoted(digest string) func(*unstructured.Unstructured) {
	return set("status", map[string]any{
		"observedGeneration": int64(1),
		"active": map[string]any{
			"color": "blue", "digest": digest, "revisionNumber": int64(1), "epoch": int64(1), "startTime": "2026-01-01T00:00:00Z",
		},
	})
}

// votesStage has these Releases: shop, on which alice has voted with a comment; calm without a
// pending change; fresh without a candidate; crowded with the maximum number of votes; open without
// an ApprovalPolicy; later with votes for an earlier candidate; moved with a changed candidate; and
// named, whose annotation by a program has alice as an author.
func votesStage(t *testing.T) *stage {
	s := newStage(t)
	author := email("dev")
	for name, status := range map[string]func(*unstructured.Unstructured){
		"shop": candidate(digestOne), "crowded": candidate(digestOne), "calm": promoted(digestOne), "fresh": nil,
		"open": all(candidate(digestOne), set("status.conditions", []any{approvedIs("NoPolicy")})), "later": candidate(digestOne),
		"moved": candidate(digestTwo),
	} {
		o := object(t, releaseText(name))
		stamp(author)(o)
		s.put(t, "dev", o)
		if status != nil {
			s.alter(t, "operator", "releases/"+name+"/status", status)
		}
	}
	s.alter(t, "alice", "releases/shop", all(cast("alice", email("alice"), digestOne), comment("alice", "tested")))
	s.alter(t, "alice", "releases/later", all(cast("alice", email("alice"), digestOne), comment("alice", "tested")))
	s.alter(t, "bob", "releases/later", cast("bob", email("bob"), "reject:"+digestOne))
	s.alter(t, "operator", "releases/later/status", candidate(digestTwo))
	s.alter(t, "dana", "releases/later", cast("dana", email("dana"), "reject:"+digestTwo))
	for i := range 32 {
		name := fmt.Sprintf("crowd-%d", i)
		s.actors[name] = s.person(t, email(name))
		s.alter(t, name, "releases/crowded", cast(name, email(name), digestOne))
	}
	return s
}

func TestVotesPolicy(t *testing.T) {
	policyPool.join(t)
	s := votesStage(t)
	for _, r := range votesRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
	s.bareVote(t)
}

// bareVote checks that everybody who can write the Release can remove a vote without a receipt,
// with each verb.
func (s *stage) bareVote(t *testing.T) {
	s.withoutPolicy(t, votesPolicy, func() { s.alter(t, "mallory", "releases/shop", vote("bare", digestOne)) })
	for _, who := range []string{"robot", "dana"} {
		s.run(t, rule{policy: votesPolicy, admitted: []attempt{{what: "a vote without a receipt is removed by " + who, who: who, on: "releases/shop", change: vote("bare", "")}}})
	}
}

// withoutPolicy calls do while a policy is not enforced.
func (s *stage) withoutPolicy(t *testing.T, name string, do func()) {
	t.Helper()
	for _, o := range manifests(t, "policy") {
		if o.GetKind() == "ValidatingAdmissionPolicyBinding" && o.GetName() == name {
			s.delete(t, o)
			defer func() {
				s.install(t, o)
				s.awaitPolicies(t)
			}()
		}
	}
	s.awaitPolicies(t)
	do()
}

func votesRules() []rule {
	rules := append(castingRules(), annotationKeyRules()...)
	rules = append(rules, recordRules()...)
	for i := range rules {
		rules[i].policy = votesPolicy
	}
	return rules
}

func withAnnotations(text string, changes ...func(*unstructured.Unstructured)) string {
	return transform(text, all(changes...))
}

func castingRules() []rule {
	alice, bob, dev := email("alice"), email("bob"), email("dev")
	fresh := releaseText("brought")
	return []rule{{
		says: "You cannot create a Release with votes", doubled: true, row: "sec/03",
		refused: []attempt{
			{what: "a new Release with a vote", who: "dev", create: withAnnotations(fresh, stamp(dev), vote("alice", digestOne))},
			{what: "a new Release with a receipt", who: "dev", create: withAnnotations(fresh, stamp(dev), receipt("alice", alice, digestOne))},
			{what: "a new Release with a comment", who: "dev", create: withAnnotations(fresh, stamp(dev), comment("alice", "tested"))},
		},
		admitted: []attempt{{what: "a new Release without votes", who: "dev", create: withAnnotations(fresh, stamp(dev))}},
	}, {
		says: "You can send only one vote in a request", doubled: true,
		refused: []attempt{
			{what: "two votes", who: "bob", on: "releases/shop", change: all(cast("bob", bob, digestOne), cast("bob2", bob, digestOne))},
			{what: "a vote and a withdrawal", who: "alice", on: "releases/shop", change: all(cast("more", alice, digestOne), withdraw("alice", alice))},
		},
		admitted: []attempt{
			{what: "one vote", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)},
			{what: "one withdrawal", who: "alice", on: "releases/shop", change: withdraw("alice", alice)},
		},
	}, {
		says: "You cannot vote and change the spec in one request", row: "sec/07",
		refused: []attempt{
			{what: "a vote and other replicas", who: "bob", on: "releases/shop",
				change: all(cast("bob", bob, digestOne), set("spec.replicas", int64(2)))},
			{what: "a vote and another image", who: "bob", on: "releases/shop",
				change: all(cast("bob", bob, digestOne), image("v2"), stamp(bob, dev))},
			{what: "a withdrawal and other replicas", who: "alice", on: "releases/shop", change: all(withdraw("alice", alice), set("spec.replicas", int64(2)))},
		},
		admitted: []attempt{
			{what: "only other replicas", who: "dev", on: "releases/shop", change: set("spec.replicas", int64(2))},
			{what: "a vote and a label", who: "bob", on: "releases/shop", change: all(cast("bob", bob, digestOne), label("tier", "front"))},
		},
	}, {
		says: "Only people can vote on Release ", row: "sec/34 D21",
		refused: []attempt{
			{what: "a ServiceAccount votes for the person who uses its tool", row: "sec/50 D21", who: "robot", on: "releases/shop", change: func(o *unstructured.Unstructured) {
				cast("alice2", "system:serviceaccount:"+o.GetNamespace()+":robot", digestOne)(o)
			}},
			{what: "a pipeline votes", row: "sec/239", who: "pipeline", on: "releases/shop", change: cast("ci", pipelineName, digestOne)},
			{what: "a sync with a vote from Git", row: "sec/48", who: "robot", on: "releases/shop", change: vote("git", digestOne)},
			{what: "a ServiceAccount votes", who: "robot", on: "releases/shop", change: func(o *unstructured.Unstructured) {
				user := "system:serviceaccount:" + o.GetNamespace() + ":robot"
				cast("robot", user, digestOne)(o)
			}},
			{what: "the operator votes", who: "operator", on: "releases/shop", change: cast("operator", framework.OperatorUser, digestOne)},
			{what: "the operator removes a vote for the candidate", who: "operator", on: "releases/shop", change: removeSpentVote("alice")},
			{what: "the operator removes a rejection of the candidate", who: "operator", on: "releases/later", change: removeSpentVote("dana")},
			{what: "the operator removes an earlier vote without its receipt", who: "operator", on: "releases/later", change: vote("alice", "")},
		},
		admitted: []attempt{
			{what: "a person votes", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)},
			{what: "the operator removes a vote for an earlier revision", who: "operator", on: "releases/later", change: removeSpentVote("alice")},
			{what: "the operator removes a rejection of an earlier revision", who: "operator", on: "releases/later", change: removeSpentVote("bob")},
			{what: "a ServiceAccount changes a label", who: "robot", on: "releases/shop", change: label("tier", "front")},
		},
	}, {
		says: "because your username has unsupported characters", row: "sec/47",
		refused:  []attempt{{what: "a username with a space", who: "odd", on: "releases/shop", change: cast("odd", "odd one@example.com", digestOne)}},
		admitted: []attempt{{what: "a username with unusual characters", who: "even", on: "releases/shop", change: cast("even", evenName, digestOne)}},
	}, {
		says: ", because the request does not prove that ",
		refused: []attempt{
			{what: "mallory impersonates alice and comments", row: "sec/55", who: "mallory as alice", on: "releases/shop", change: comment("alice", "tested by nobody")},
			{what: "a client certificate", row: "sec/42", who: "admin", on: "releases/shop", change: cast("admin", email("admin"), digestOne)},
			{what: "mallory impersonates alice and votes", row: "sec/55 D21", who: "mallory as alice", on: "releases/shop", change: cast("alice", alice, "reject:"+digestOne)},
		},
		admitted: []attempt{{what: "a token", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)}},
	}, {
		says: "no ApprovalPolicy covers namespace ", row: "sec/62",
		refused: []attempt{
			{what: "a vote in a namespace without a policy", who: "bob", on: "releases/open", change: cast("bob", bob, digestOne)},
			{what: "a rejection in a namespace without a policy", who: "bob", on: "releases/open", change: cast("bob", bob, "reject:"+digestOne)},
		},
		admitted: []attempt{{what: "a vote in a namespace with a policy", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)}},
	}, {
		says: "Your vote is not for the current candidate of Release ", row: "sec/04",
		refused: []attempt{
			{what: "another digest", who: "bob", on: "releases/shop", change: cast("bob", bob, digestTwo)},
			{what: "a vote for another Release", row: "sec/65", who: "mallory", on: "releases/later", change: cast("mallory", email("mallory"), digestOne)},
			{what: "a vote for the previous candidate", row: "sec/30", who: "mallory", on: "releases/moved", change: cast("mallory", email("mallory"), digestOne)},
			{what: "a rejection of another digest", who: "bob", on: "releases/shop", change: cast("bob", bob, "reject:"+digestTwo)},
			{what: "no digest", who: "bob", on: "releases/shop", change: cast("bob", bob, "yes")},
		},
		admitted: []attempt{
			{what: "the candidate's digest", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)},
			{what: "a rejection of the candidate's digest", who: "bob", on: "releases/shop", change: cast("bob", bob, "reject:"+digestOne)},
		},
	}, {
		says:     " yet, because its candidate has no digest",
		refused:  []attempt{{what: "a vote without a candidate", who: "bob", on: "releases/fresh", change: cast("bob", bob, digestOne)}},
		admitted: []attempt{{what: "a vote for a candidate", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)}},
	}}
}

func annotationKeyRules() []rule {
	alice, bob, mallory := email("alice"), email("bob"), email("mallory")
	return []rule{{
		says: "The webhook countersign did not sign the vote of ", row: "sec/02",
		refused: []attempt{
			{what: "no receipt", who: "bob", on: "releases/shop", change: vote("bob", digestOne)},
			{what: "another user's receipt", who: "mallory", on: "releases/shop", change: cast("bob", bob, digestOne)},
			{what: "a receipt of another vote", who: "bob", on: "releases/shop", change: all(vote("bob", digestOne), receipt("bob", bob, "reject:"+digestOne))},
			{what: "withdrawn without a receipt", who: "alice", on: "releases/shop", change: vote("alice", "")},
			{what: "mallory removes alice's vote", who: "mallory", on: "releases/shop", change: vote("alice", "")},
			{what: "the vote and its receipt removed", who: "alice", on: "releases/shop", change: all(vote("alice", ""), annotate("receipts.approvals.countersign.dev/alice", ""))},
		},
		admitted: []attempt{{what: "a vote with a receipt", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)}},
	}, {
		says: " belongs to ", row: "sec/36",
		refused: []attempt{
			{what: "mallory votes in alice's slot", who: "mallory", on: "releases/shop", change: cast("alice", mallory, "reject:"+digestOne)},
			{what: "mallory withdraws alice's vote", who: "mallory", on: "releases/shop", change: withdraw("alice", mallory)},
			{what: "mallory signs alice's vote", who: "mallory", on: "releases/shop", change: receipt("alice", mallory, digestOne)},
		},
		admitted: []attempt{{what: "alice changes her vote", who: "alice", on: "releases/shop", change: cast("alice", alice, "reject:"+digestOne)}},
	}, {
		says:     ", and each person has one vote",
		refused:  []attempt{{what: "alice votes in a second slot", who: "alice", on: "releases/shop", change: cast("alice2", alice, digestOne)}},
		admitted: []attempt{{what: "bob votes in a free slot", who: "bob", on: "releases/shop", change: cast("alice2", bob, digestOne)}},
	}, {
		says: "The Release has 32 votes, which is the limit", row: "sec/29",
		refused:  []attempt{{what: "a 33rd vote", who: "bob", on: "releases/crowded", change: cast("bob", bob, digestOne)}},
		admitted: []attempt{{what: "a change of one of the 32 votes", who: "crowd-0", on: "releases/crowded", change: cast("crowd-0", email("crowd-0"), "reject:"+digestOne)}},
	}, {
		says: "You cannot write receipts.approvals.countersign.dev/*", row: "sec/27",
		refused: []attempt{
			{what: "the operator removes only a receipt", who: "operator", on: "releases/later", change: annotate("receipts.approvals.countersign.dev/alice", "")},
			{what: "only a receipt", who: "bob", on: "releases/shop", change: receipt("bob", bob, digestOne)},
			{what: "alice's receipt changed", who: "alice", on: "releases/shop", change: receipt("alice", alice, "withdrawn")},
			{what: "alice's receipt removed", who: "mallory", on: "releases/shop", change: annotate("receipts.approvals.countersign.dev/alice", "")},
		},
		admitted: []attempt{
			{what: "a receipt with its vote", who: "bob", on: "releases/shop", change: cast("bob", bob, digestOne)},
			{what: "a new receipt for alice's vote", who: "alice", on: "releases/shop",
				change: annotate("receipts.approvals.countersign.dev/alice", "v1 "+alice+" "+digestOne+" again")},
		},
	}, {
		says: " is not on a vote of ",
		refused: []attempt{
			{what: "mallory comments in alice's slot", who: "mallory", on: "releases/shop", change: comment("alice", "never tested")},
			{what: "mallory removes alice's comment", who: "mallory", on: "releases/shop", change: comment("alice", "")},
			{what: "a comment without a vote", who: "bob", on: "releases/shop", change: comment("bob", "tested")},
		},
		admitted: []attempt{
			{what: "alice changes her comment", who: "alice", on: "releases/shop", change: comment("alice", "tested twice")},
			{what: "alice removes her comment", who: "alice", on: "releases/shop", change: comment("alice", "")},
			{what: "a comment with a vote", who: "bob", on: "releases/shop", change: all(cast("bob", bob, digestOne), comment("bob", "tested"))},
		},
	}, {
		says: "Your comment is longer than 512 bytes, or has control characters or line breaks", row: "sec/47",
		refused: []attempt{
			{what: "more than 512 characters", who: "alice", on: "releases/shop", change: comment("alice", strings.Repeat("x", 513))},
			{what: "more than 512 bytes", who: "alice", on: "releases/shop", change: comment("alice", strings.Repeat("ü", 257))},
			{what: "a line break", who: "alice", on: "releases/shop", change: comment("alice", "tested\nby bob")},
			{what: "a terminal escape sequence", who: "alice", on: "releases/shop", change: comment("alice", "\x1b[2Jtested")},
			{what: "text that is displayed backward", who: "alice", on: "releases/shop", change: comment("alice", "tested \u202e detset")},
			{what: "a line separator", who: "alice", on: "releases/shop", change: comment("alice", "tested\u2028by bob")},
		},
		admitted: []attempt{{what: "the longest possible comment", who: "alice", on: "releases/shop",
			change: comment("alice", strings.Repeat("ü", 256))}},
	}}
}
