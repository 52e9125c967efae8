// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// TestVotes checks each condition that a vote has to meet.
func TestVotes(t *testing.T) {
	qa := []approval.Policy{policy("prod", group("qa", 1, "oidc:qa"))}
	eligible := []string{"prod/qa=bob"}
	cases(t, map[string]evaluation{
		"Approved": {reason: "a member of the group approves", policies: qa, votes: []approval.Vote{yes("bob", "oidc:qa")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "1/1", needed: eligible, missing: []string{},
			why: map[string]string{"bob": "+it counts for prod/qa"}, message: "bob"},
		"NoVotes": {reason: "without votes, the candidate is not approved", policies: qa, because: v1alpha2.ReasonAwaitingApproval, filled: "0/1",
			missing: []string{"prod/qa:1"}, message: "prod/qa needs 1 more approval, from a member of oidc:qa"},
		"OtherDigest": {reason: "D19: a vote is valid for one digest only", policies: qa, votes: []approval.Vote{of(another, yes("bob", "oidc:qa"))},
			because: v1alpha2.ReasonAwaitingApproval, filled: "0/1",
			why: map[string]string{"bob": "it is for sha256:aaaaaaaaaaaa..., and the candidate is sha256:cccccccccccc...; review"}},
		"NoDigest": {reason: "an empty digest never matches", policies: qa, votes: []approval.Vote{of("", yes("bob", "oidc:qa"))},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"bob": "it is for no digest"}},
		"Invalid": {reason: "D26: a vote without a valid receipt never counts", policies: qa,
			votes:   []approval.Vote{invalid("the signature is for another Release", yes("bob", "oidc:qa"))},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"bob": "the signature is for another Release"}},
		"NoDecision": {reason: "a vote without a decision does not count", policies: qa, votes: []approval.Vote{{Suffix: "bob", Digest: candidate, User: "bob", Groups: []string{"oidc:qa"}, At: noon()}},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"bob": "does not approve or reject"}},
		"NoUser": {reason: "a vote without a user does not count", policies: []approval.Policy{policy("prod", group("qa", 1, "oidc:qa"), users("z", 1, ""))},
			votes: []approval.Vote{in("x", yes("", "oidc:qa"))}, because: v1alpha2.ReasonUnsatisfiable, why: map[string]string{"x": "the user has no name"}},
		"sec/34 service account": {reason: "sec/34: programs do not vote, even if a rule names them", policies: []approval.Policy{policy("prod", users("qa", 1, "system:serviceaccount:ci:bot"))},
			votes: []approval.Vote{in("bot", yes("system:serviceaccount:ci:bot"))}, because: v1alpha2.ReasonUnsatisfiable,
			why: map[string]string{"bot": "is not a person"}, message: "no other user can approve"},
		"NotNamed": {reason: "a user whom no rule names cannot approve", policies: qa, votes: []approval.Vote{yes("eve", "oidc:dev")},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"eve": "no rule names eve or one of their groups; ask an approver of one of these rules: prod/qa"}},
		"RoleRemoved": {reason: "an approval whose role was removed does not count, and the message says that RBAC decides",
			policies: []approval.Policy{policy("prod", approval.Rule{Name: "owner", RequiredApprovals: 1, RBAC: true})}, votes: []approval.Vote{yes("eve")},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"eve": "RBAC does not let them approve under any; ask an approver of one of these rules: prod/owner"}},
		"EmptyGroup": {reason: "an empty group admits nobody", policies: []approval.Policy{policy("prod", group("qa", 1, "", "oidc:qa"))},
			votes: []approval.Vote{yes("eve", "")}, because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"eve": "no rule names eve"}},
		"UserIsNoGroup": {reason: "a user with the name of a group is not a member of it", policies: qa, votes: []approval.Vote{yes("oidc:qa")},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"oidc:qa": "no rule names"}},
		"NameCase": {reason: "user names are case-sensitive", policies: []approval.Policy{policy("prod", users("qa", 1, "bob"))},
			votes: []approval.Vote{yes("Bob")}, because: v1alpha2.ReasonAwaitingApproval},
	})
}

// An approval is valid for validFor. Its time may be up to one minute in the future.
func TestApprovalsExpire(t *testing.T) {
	day := []approval.Policy{policy("prod", users("qa", 1, "bob"))}
	both := []approval.Policy{with(policy("a", users("qa", 1, "bob")), validFor(time.Hour)), policy("b", users("qa", 1, "carol"))}
	eligible := []string{"prod/qa=bob"}
	cases(t, map[string]evaluation{
		"LastMoment": {reason: "it counts until validFor is over", policies: day, votes: []approval.Vote{aged(24*time.Hour-1, yes("bob"))},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: eligible},
		"sec/33 whoever left their group counts until it expires": {reason: "it does not count when validFor is over", policies: day, votes: []approval.Vote{aged(24*time.Hour, yes("bob"))},
			because: v1alpha2.ReasonAwaitingApproval, filled: "0/1",
			why: map[string]string{"bob": "it has expired, because approvals under policy prod are valid for 24h0m0s; withdraw it and cast it again"}, message: "from bob"},
		"NoTime": {reason: "a vote without a time does not count", policies: day, votes: []approval.Vote{{Suffix: "bob", Decision: approval.Approve, Digest: candidate, User: "bob"}},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"bob": "expired"}},
		"ClockSkew": {reason: "clocks differ by up to a minute", policies: day, votes: []approval.Vote{aged(-time.Minute, yes("bob"))},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: eligible},
		"sec/60 a vote of the future": {reason: "a vote from the future would be valid for longer than validFor", policies: day, votes: []approval.Vote{aged(-time.Minute-1, yes("bob"))},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"bob": "in the future"}},
		"PerPolicy": {reason: "each policy has its own validFor", policies: both, votes: []approval.Vote{aged(2*time.Hour, yes("bob")), aged(2*time.Hour, yes("carol"))},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"b/qa=carol"}, missing: []string{"a/qa:1"},
			why: map[string]string{"bob": "approvals under policy a are valid", "carol": "+it counts for b/qa"}},
		"LongestNamed": {reason: "the explanation names the policy with the longest validFor", policies: []approval.Policy{with(policy("a", users("qa", 1, "bob")), validFor(time.Hour)), with(policy("b", users("qa", 1, "bob")), validFor(2*time.Hour))},
			votes: []approval.Vote{aged(3*time.Hour, yes("bob"))}, because: v1alpha2.ReasonUnsatisfiable, why: map[string]string{"bob": "approvals under policy b are valid for 2h0m0s"}},
	})
}

// TestBrokenPolicies checks that empty or missing fields of a policy never lead to an approval.
func TestBrokenPolicies(t *testing.T) {
	votes := []approval.Vote{yes("bob", "oidc:qa", "")}
	good := policy("good", users("qa", 1, "bob"))
	cases(t, map[string]evaluation{
		"sec/62 no policy": {reason: "without a policy, nothing is approved", votes: votes, outcome: approval.Blocked, because: v1alpha2.ReasonNoPolicy,
			why: map[string]string{"bob": "no ApprovalPolicy with rules covers the namespace"}, message: "ask the platform team"},
		"NoRules": {reason: "a policy without rules allows no promotion", policies: []approval.Policy{policy("prod")}, votes: votes, outcome: approval.Blocked, because: v1alpha2.ReasonNoPolicy},
		"NoRulesBesideGood": {reason: "a policy without rules requires no approval", policies: []approval.Policy{good, policy("prod")}, votes: votes,
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "1/1", needed: []string{"good/qa=bob"}},
		"CountZero":     {reason: "a rule without seats is a mistake", policies: []approval.Policy{policy("prod", users("qa", 0, "bob"))}, votes: votes, because: v1alpha2.ReasonUnsatisfiable, filled: "0/1", message: "its requiredApprovals is not from 1 to 64"},
		"CountNegative": {reason: "a negative number of seats is a mistake", policies: []approval.Policy{policy("prod", users("qa", -1, "bob"))}, votes: votes, because: v1alpha2.ReasonUnsatisfiable, message: "its requiredApprovals"},
		"CountHuge":     {reason: "a Release cannot have that many votes", policies: []approval.Policy{policy("prod", users("qa", 1<<40, "bob"))}, votes: votes, because: v1alpha2.ReasonUnsatisfiable, message: "its requiredApprovals"},
		"CountZeroBesideGood": {reason: "a rule without seats is not ignored", policies: []approval.Policy{policy("prod", users("a", 0, "bob"), users("b", 1, "bob"))}, votes: votes,
			because: v1alpha2.ReasonUnsatisfiable, filled: "1/2", needed: []string{"prod/b=bob"}},
		"NobodyNamed": {reason: "a rule that names nobody accepts nobody", policies: []approval.Policy{policy("prod", users("qa", 1))}, votes: votes, because: v1alpha2.ReasonUnsatisfiable, message: "it names no users and no groups"},
		"EmptyNames":  {reason: "empty names are ignored", policies: []approval.Policy{policy("prod", approval.Rule{Name: "qa", RequiredApprovals: 1, Users: []string{""}, Groups: []string{""}})}, votes: votes, because: v1alpha2.ReasonUnsatisfiable, message: "it names no users and no groups"},
		"NoValidFor": {reason: "without validFor, approvals expire at once", policies: []approval.Policy{with(policy("prod", users("qa", 1, "bob")), validFor(0))}, votes: []approval.Vote{aged(0, yes("bob"))},
			because: v1alpha2.ReasonUnsatisfiable, message: "has no validFor"},
		"NegativeValidFor": {reason: "a negative validFor never makes a vote valid", policies: []approval.Policy{with(policy("prod", users("qa", 1, "bob")), validFor(-time.Second))},
			votes: []approval.Vote{aged(-30*time.Second, yes("bob"))}, because: v1alpha2.ReasonUnsatisfiable, message: "has no validFor"},
		"TinyValidForFuture": {reason: "the tolerance for clocks does not replace validFor", policies: []approval.Policy{with(policy("prod", users("qa", 1, "bob")), validFor(0))},
			votes: []approval.Vote{aged(-30*time.Second, yes("bob"))}, because: v1alpha2.ReasonUnsatisfiable, filled: "0/1"},
		"DigestUnknown": {reason: "without a digest, no vote counts", policies: []approval.Policy{good}, subject: approval.Subject{Authors: []string{"dev"}, AuthorsKnown: true}, votes: []approval.Vote{of("", yes("bob"))},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"bob": "has no digest yet"}, message: "approvers can vote as soon as it has one"},
		"MessageBounded": {reason: "a message names a few rules only", policies: []approval.Policy{policy("prod", users("a", 1, "x"), users("b", 1, "x"), users("c", 1, "x"), users("d", 1, "x"), users("e", 1, "x"), users("f", 1, "x"))},
			because: v1alpha2.ReasonUnsatisfiable, message: "2 more rules need approvals"},
	})
}
