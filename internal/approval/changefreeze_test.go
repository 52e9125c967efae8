// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// TestChangeFreezeBlocksOnlyPromotions checks that a change freeze blocks promotions but not votes.
func TestChangeFreezeBlocksOnlyPromotions(t *testing.T) {
	qa := policy("prod", users("qa", 1, "bob"))
	frozen := func(p *approval.Policy) { p.ChangeFreeze = "INC-1" }
	cases(t, map[string]evaluation{
		"OfThePolicy": {reason: "approvals do not override a change freeze", policies: []approval.Policy{with(qa, frozen)}, votes: []approval.Vote{yes("bob")},
			because: v1alpha2.ReasonChangeFreeze, filled: "1/1", needed: []string{"prod/qa=bob"}, message: "policy prod has a change freeze: INC-1"},
		"OfAnother": {reason: "a policy with only a change freeze blocks promotions, too", policies: []approval.Policy{qa, with(policy("stop"), frozen)}, votes: []approval.Vote{yes("bob")},
			because: v1alpha2.ReasonChangeFreeze, filled: "1/1", needed: []string{"prod/qa=bob"}, message: "kubectl delete approvalpolicy stop"},
		"Open": {reason: "the message also says which approvals are missing", policies: []approval.Policy{with(qa, frozen)}, because: v1alpha2.ReasonChangeFreeze, message: "approvers can vote meanwhile"},
		"HoldAlone": {reason: "a policy without rules approves nothing", policies: []approval.Policy{with(policy("stop"), frozen)}, votes: []approval.Vote{yes("bob")},
			outcome: approval.Blocked, because: v1alpha2.ReasonNoPolicy},
	})
}

// A change freeze with all approvals asks nobody to vote.
func TestChangeFreezeAfterAllVotes(t *testing.T) {
	frozen := with(policy("prod", users("qa", 1, "bob")), func(p *approval.Policy) { p.ChangeFreeze = "INC-1" })
	got := approval.Evaluate([]approval.Policy{frozen}, approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}, []approval.Vote{yes("bob")}, noon())
	if strings.Contains(got.Message, "approvers can vote") {
		t.Error(got.Message)
	}
}

// TestEndOfChangeFreeze checks that nobody is told to delete a policy that does more than the freeze.
func TestEndOfChangeFreeze(t *testing.T) {
	for _, tc := range []struct {
		name, command string
		policy        approval.Policy
	}{
		{"only the freeze", "kubectl delete approvalpolicy a", policy("a")},
		{"rules", "kubectl patch approvalpolicy a ", policy("a", users("qa", 1, "bob"))},
		{"a promotion without approval", "kubectl patch approvalpolicy a ", approval.Policy{Name: "a", WithoutApproval: true}},
		{"requirements", "kubectl patch approvalpolicy a ", approval.Policy{Name: "a", PodSecurity: "baseline"}},
		{"other workloads", "kubectl patch approvalpolicy a ", approval.FromSpec("a", v1alpha2.ApprovalPolicySpec{UnmanagedWorkloads: v1alpha2.UnmanagedWorkloads{Action: v1alpha2.ReportUnmanaged}})},
		{"windows", "kubectl patch approvalpolicy a ", approval.Policy{Name: "a", Windows: nightly()}},
	} {
		tc.policy.ChangeFreeze = "INC-1"
		if got := approval.ChangeFreeze([]approval.Policy{tc.policy}); !strings.Contains(got.Command, tc.command) {
			t.Errorf("%s: %s", tc.name, got)
		}
	}
}
