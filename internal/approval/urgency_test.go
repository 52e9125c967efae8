// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"encoding/json"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func TestWhatARejectionBlocks(t *testing.T) {
	type rules = []v1alpha2.ApprovalRule
	qa := func(canVeto *bool) v1alpha2.ApprovalRule {
		return v1alpha2.ApprovalRule{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}, CanVeto: canVeto}
	}
	security := func(canVeto *bool) v1alpha2.ApprovalRule {
		return v1alpha2.ApprovalRule{Name: "security", RequiredApprovals: 1, Users: []string{"sam"}, CanVeto: canVeto}
	}
	byRBAC := no("rita")
	byRBAC.Permitted = []string{"prod.team"}

	for name, tc := range map[string]struct {
		rules                rules
		rejection            approval.Vote
		blocks, blocksUrgent bool
	}{
		"a member of a group":         {rules{qa(nil)}, no("quinn", "qa"), true, false},
		"a listed user":               {rules{security(nil)}, no("sam"), true, false},
		"another account of the user": {rules{security(nil)}, no("sam-admin"), true, false},
		"an approver by RBAC":         {rules{{Name: "team", RequiredApprovals: 1, Approvers: v1alpha2.ByRBAC}}, byRBAC, true, false},
		"canVeto: true":               {rules{qa(new(true))}, no("quinn", "qa"), true, true},
		"canVeto: false":              {rules{qa(new(false))}, no("quinn", "qa"), false, false},
		"false and unset":             {rules{qa(new(false)), security(nil)}, no("sam", "qa"), true, false},
		"unset and true":              {rules{qa(nil), security(new(true))}, no("sam", "qa"), true, true},
		"true for other people":       {rules{qa(nil), security(new(true))}, no("quinn", "qa"), true, false},
		"no approver":                 {rules{qa(nil)}, no("mallory"), false, false},
		"an author":                   {rules{qa(new(false))}, no("dev"), true, true},
	} {
		t.Run(name, func(t *testing.T) {
			policies := []approval.Policy{approval.FromSpec("prod", v1alpha2.ApprovalPolicySpec{
				Rules: tc.rules, ValidFor: metav1.Duration{Duration: 24 * time.Hour},
				People: []v1alpha2.Person{{Name: "sam", Users: []string{"sam", "sam-admin"}}},
			})}
			for urgency, want := range map[approval.Urgency]bool{
				approval.NotUrgent:         tc.blocks,
				approval.UrgentSecrets:     tc.blocksUrgent,
				approval.UrgentBreakGlass:  tc.blocksUrgent,
				approval.UrgentToReinstate: tc.blocksUrgent,
			} {
				subject := approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true, Urgency: urgency}
				verdict := approval.Evaluate(policies, subject, []approval.Vote{tc.rejection}, noon())
				if got := verdict.Outcome == approval.Rejected; got != want {
					t.Errorf("with urgency %q, it blocks: %t, want %t: %s", urgency, got, want, verdict.Votes[0].Why)
				}
				checkSentences(t, verdict)
			}
		})
	}
}

// The records of 0.5.0 have "canVeto":false for a rule that did not set the field.
func TestARecordedRuleKeepsItsMeaning(t *testing.T) {
	const recorded = `{"name":"qa","requiredApprovals":1,"groups":["qa"],"canVeto":false}`
	var rule approval.Rule
	if err := json.Unmarshal([]byte(recorded), &rule); err != nil {
		t.Fatal(err)
	}
	subject := approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}
	votes := []approval.Vote{no("quinn", "qa"), yes("bob", "qa")}
	if verdict := approval.Evaluate([]approval.Policy{policy("prod", rule)}, subject, votes, noon()); verdict.Outcome != approval.Approved {
		t.Errorf("the rule has gained a veto: %s", verdict.Message)
	}
	if again, _ := json.Marshal(rule); string(again) != recorded {
		t.Errorf("the rule is now %s", again)
	}
}
