// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/approval"
	"pgregory.net/rapid"
)

func TestUnsatisfiable(t *testing.T) {
	rbac := approval.Rule{Name: "any", RequiredApprovals: 3, RBAC: true}
	for name, tc := range map[string]struct {
		reason   string
		policies []approval.Policy
		authors  []string
		want     []string
	}{
		"Enough":        {"there are as many people as seats", []approval.Policy{policy("prod", users("qa", 2, "bob", "carol"))}, nil, nil},
		"TooFew":        {"there are fewer people than seats", []approval.Policy{policy("prod", users("qa", 3, "bob", "carol"))}, nil, []string{"prod/qa needs 1 more approval, but no other user can approve: ask the owners of policy prod to add people"}},
		"Author":        {"authors cannot fill a seat", []approval.Policy{policy("prod", users("qa", 2, "bob", "carol"))}, []string{"bob"}, []string{"prod/qa needs 1 more approval"}},
		"OneHuman":      {"two accounts of one person fill one seat", []approval.Policy{with(policy("prod", users("qa", 2, "bob", "bob2")), same("bob", "bob", "bob2"))}, nil, []string{"prod/qa needs 1 more"}},
		"Program":       {"programs cannot fill a seat", []approval.Policy{policy("prod", users("qa", 1, "system:serviceaccount:ci:bot"))}, nil, []string{"no other user can approve"}},
		"Conflict":      {"two policies need the same person", []approval.Policy{policy("a", users("qa", 1, "bob")), policy("b", users("qa", 1, "bob"))}, nil, []string{"b/qa needs 1 more"}},
		"Group":         {"a group may have enough members", []approval.Policy{policy("prod", group("qa", 5, "qa"))}, nil, nil},
		"RBAC":          {"RBAC may allow enough people", []approval.Policy{policy("prod", rbac)}, nil, nil},
		"Broken":        {"nobody can satisfy a broken rule", []approval.Policy{policy("prod", users("qa", 0, "bob"))}, nil, []string{"no user can satisfy rule prod/qa"}},
		"UnknownAuthor": {"nobody is left for the extra approval", []approval.Policy{policy("prod", users("qa", 1, "bob"))}, []string{"system:serviceaccount:a:b"}, []string{"a change has an unknown author"}},
		"TooMany":       {"sec/148: more seats than a Release can have votes", []approval.Policy{policy("a", group("qa", 20, "qa")), policy("b", group("qa", 13, "qa"))}, nil, []string{"the policies require 33 approvals in total, and a Release can have only 32 votes"}},
		"AsManyAsVotes": {"as many seats as votes", []approval.Policy{policy("a", group("qa", 32, "qa"))}, nil, nil},
		"HoldOnly":      {"a change freeze has no seats", []approval.Policy{policy("prod", group("qa", 1, "qa")), {Name: "stop", ChangeFreeze: "x"}}, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			got := approval.Unsatisfiable(tc.policies, approval.Subject{Authors: tc.authors})
			if (len(got) == 0) != (len(tc.want) == 0) {
				t.Fatalf("%s: got %q", tc.reason, got)
			}
			for i, want := range tc.want {
				if !strings.Contains(got[i], want) {
					t.Errorf("%s: got %q, want %q", tc.reason, got[i], want)
				}
			}
		})
	}
}

// Unsatisfiable returns something exactly when the candidate is not approved even if everybody
// approves.
func TestUnsatisfiableEqualsEverybodyVoting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := someCase(t)
		for i := range o.policies {
			o.policies[i].ChangeFreeze, o.policies[i].Windows = "", approval.Windows{}
		}
		o.subject.Digest, o.subject.AuthorsKnown, o.votes = candidate, true, nil
		if len(o.subject.Authors) == 0 || slices.Contains(o.subject.Authors, "") || o.refused() != "" || len(o.requiringApproval()) == 0 {
			return
		}
		// These users are in no group. Each group has enough other members.
		for _, u := range []string{"u1", "u2", "u3", "u4", "u5", "u6", "dev"} {
			o.votes = append(o.votes, in(u, yes(u)))
		}
		for _, p := range o.policies {
			for _, r := range p.Rules {
				groups := slices.DeleteFunc(slices.Clone(r.Groups), func(g string) bool { return g == "" })
				for i := range 2*len(groups) + 3 { // an unknown author requires one more
					v := yes(fmt.Sprintf("%s-%s-%d", p.Name, r.Name, i), groups...)
					if v.At = o.now; r.RBAC {
						v.Permitted = []string{p.Name + "." + r.Name}
					}
					if len(groups) > 0 || r.RBAC {
						o.votes = append(o.votes, v)
					}
				}
			}
		}
		for i := range o.votes {
			o.votes[i].At = o.now
		}
		if len(o.votes) > 20 || slices.ContainsFunc(o.policies, wants(3)) {
			return // too many people for the oracle
		}
		got := approval.Unsatisfiable(o.policies, o.subject)
		if can := o.outcome() == approval.Approved; can == (len(got) > 0) {
			t.Fatalf("everybody approves: %v, but %q", can, got)
		}
	})
}

// wants returns a function that reports whether a policy has a rule with n or more required approvals.
func wants(n int) func(approval.Policy) bool {
	return func(p approval.Policy) bool {
		return slices.ContainsFunc(p.Rules, func(r approval.Rule) bool { return r.RequiredApprovals >= n })
	}
}
