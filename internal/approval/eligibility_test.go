// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/approval"
)

func TestEligibility(t *testing.T) {
	prod := with(policy("prod", group("qa", 1, "oidc:qa"), users("sec", 1, "carol", "dev")), same("d", "dev", "dev2"))
	known := approval.Subject{Authors: []string{"dev"}, AuthorsKnown: true}
	for name, tc := range map[string]struct {
		reason   string
		policies []approval.Policy
		subject  approval.Subject
		user     string
		groups   []string
		why      string
	}{
		"ByGroup":        {"a member of a group", []approval.Policy{prod}, known, "bob", []string{"x", "oidc:qa"}, ""},
		"ByName":         {"a user whom the rule names", []approval.Policy{prod}, known, "carol", nil, ""},
		"NoPolicy":       {"nobody can approve without a policy", nil, known, "carol", nil, "no ApprovalPolicy with rules covers the namespace"},
		"AuthorsUnknown": {"nobody can approve while the authors are unknown", []approval.Policy{prod}, approval.Subject{Authors: []string{"dev"}}, "carol", nil, "it is unknown who changed"},
		"NoName":         {"a vote needs a user", []approval.Policy{prod}, known, "", []string{"oidc:qa"}, "the user has no name"},
		"Program":        {"programs cannot vote", []approval.Policy{prod}, known, "system:serviceaccount:a:b", []string{"oidc:qa"}, "is not a person"},
		"Author":         {"authors cannot approve", []approval.Policy{prod}, known, "dev", nil, "dev changed this release, so they cannot approve it; ask another person"},
		"AuthorAccount":  {"authors cannot approve with another account", []approval.Policy{prod}, known, "dev2", []string{"oidc:qa"}, "dev2 is the same person as dev"},
		"NotNamed":       {"other users cannot approve, and the message names the rules", []approval.Policy{prod}, known, "eve", []string{"oidc:dev"}, "no rule names eve or one of their groups; ask an approver of one of these rules: prod/qa, prod/sec"},
		"Broken":         {"nobody can satisfy a broken rule", []approval.Policy{policy("prod", users("qa", 0, "bob"))}, known, "bob", nil, "no user can satisfy any rule"},
	} {
		t.Run(name, func(t *testing.T) {
			ok, explanation := approval.Eligibility(tc.policies, tc.subject, tc.user, tc.groups)
			why := explanation.String()
			if ok != (tc.why == "") || !strings.Contains(why, tc.why) || ok && why != "" {
				t.Errorf("%s: got %v, %q, want %q", tc.reason, ok, why, tc.why)
			}
		})
	}
}

func TestMayReject(t *testing.T) {
	prod := with(policy("prod", group("qa", 1, "oidc:qa"), users("sec", 1, "carol"), veto(group("ops", 1, "oidc:ops"))),
		same("d", "dev", "dev2"), same("c", "carol", "carol2"), same("z", "zoe"))
	known := approval.Subject{Authors: []string{"dev"}, AuthorsKnown: true}
	for name, tc := range map[string]struct {
		reason   string
		policies []approval.Policy
		subject  approval.Subject
		user     string
		groups   []string
		why      string
	}{
		"Author":         {"authors can always reject", []approval.Policy{prod}, known, "dev", nil, ""},
		"AuthorAccount":  {"authors can reject with another account", []approval.Policy{prod}, known, "dev2", nil, ""},
		"AuthorUnnamed":  {"authors can reject even if no policy names them", []approval.Policy{prod}, approval.Subject{Authors: []string{"ada", "dev"}, AuthorsKnown: true}, "ada", nil, ""},
		"AuthorUnproven": {"known authors can reject while the list of authors is incomplete", []approval.Policy{prod}, approval.Subject{Authors: []string{"dev"}}, "dev", nil, ""},
		"Veto":           {"people with a veto can reject", []approval.Policy{prod}, known, "eve", []string{"oidc:ops"}, ""},
		"VetoUnproven":   {"a veto counts as soon as the list of authors is complete", []approval.Policy{prod}, approval.Subject{}, "eve", []string{"oidc:ops"}, ""},
		"Seat":           {"a rejection cancels the voter's own approval", []approval.Policy{prod}, known, "bob", []string{"oidc:qa"}, ""},
		"OtherAccount":   {"a rejection cancels the approval by another account of the person", []approval.Policy{prod}, known, "carol2", nil, ""},
		"NotNamed":       {"a rejection by other users has no effect", []approval.Policy{prod}, known, "eve", []string{"oidc:dev"}, "no rule names eve"},
		"OneAccount":     {"a listed person with one account has no other account to cancel", []approval.Policy{prod}, known, "zoe", nil, "no rule names zoe"},
		"NoPolicy":       {"without a policy, no rejection has an effect", nil, known, "dev", nil, "no ApprovalPolicy with rules covers the namespace"},
		"NoName":         {"a vote needs a user", []approval.Policy{prod}, known, "", []string{"oidc:ops"}, "the user has no name"},
		"Program":        {"programs cannot vote", []approval.Policy{prod}, approval.Subject{Authors: []string{"system:a"}, AuthorsKnown: true}, "system:a", nil, "is not a person"},
	} {
		t.Run(name, func(t *testing.T) {
			ok, explanation := approval.MayReject(tc.policies, tc.subject, tc.user, tc.groups)
			why := explanation.String()
			if ok != (tc.why == "") || !strings.Contains(why, tc.why) || ok && why != "" {
				t.Errorf("%s: got %v, %q, want %q", tc.reason, ok, why, tc.why)
			}
		})
	}
}
