// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"testing"
)

// The number of invented voters does not grow with the number of policies, because each is compared
// with all rules.
func TestEverybody(t *testing.T) { t.Run("sec/181", fewVote) }

func fewVote(t *testing.T) {
	var policies []Policy
	for i := range MaxVotes {
		p := Policy{Name: fmt.Sprint("p", i), ValidFor: 1}
		groups := make([]string, 64)
		for j := range groups {
			groups[j] = fmt.Sprintf("group %d of policy %d", j, i)
		}
		p.Rules = []Rule{{Name: "r", RequiredApprovals: 1, Groups: groups}}
		policies = append(policies, p)
	}
	all := newBallot(policies, Subject{}, nil).unanimousBallot()
	if len(all.votes) > 2*MaxVotes {
		t.Errorf("%d people vote", len(all.votes))
	}
	for _, where := range all.requirements {
		if n := len(where.acceptedRules[0].Groups); n != 1 {
			t.Errorf("each vote is compared with %d groups of %s", n, where.rule.Name)
		}
	}
}

// Invented voters replace a long list of users, but only in a copy of the ballot.
func TestEverybodyWithManyUsers(t *testing.T) {
	rule := Rule{Name: "r", RequiredApprovals: 1}
	for i := range MaxVotes + 1 {
		rule.Users = append(rule.Users, fmt.Sprint("user", i))
	}
	b := newBallot([]Policy{{Name: "p", ValidFor: 1, Rules: []Rule{rule}}}, Subject{}, nil)
	if n := len(b.unanimousBallot().votes); n > 2*MaxVotes {
		t.Errorf("%d people vote", n)
	}
	if got := b.requirements[0].acceptedRules[0]; len(got.Users) != len(rule.Users) {
		t.Errorf("the rule of the real ballot is now %+v", got)
	}
}
