// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func TestTrustedAutomation(t *testing.T) {
	rules := []v1alpha2.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}}}
	trusting := func(rules []v1alpha2.ApprovalRule, users ...string) (p v1alpha2.ApprovalPolicy) {
		p.Spec = v1alpha2.ApprovalPolicySpec{Namespaces: []string{"shop"}, Rules: rules}
		if rules == nil {
			p.Spec.Promotion = v1alpha2.WithoutApproval
		}
		for _, user := range users {
			p.Spec.TrustedAutomation = append(p.Spec.TrustedAutomation, v1alpha2.TrustedAutomation{User: user, May: []v1alpha2.AutomationAction{v1alpha2.RotateSecrets}})
		}
		return p
	}
	restricting := func(users ...string) v1alpha2.ApprovalPolicy {
		p := trusting(nil, users...)
		p.Spec.Promotion = ""
		return p
	}
	type policies = []v1alpha2.ApprovalPolicy
	for name, c := range map[string]struct {
		policies policies
		want     []string
	}{
		"no policy trusts nobody":                  {nil, nil},
		"a restriction alone trusts nobody":        {policies{restricting("a")}, nil},
		"a restriction adds nobody":                {policies{trusting(nil), restricting("a")}, nil},
		"a restriction without a list keeps all":   {policies{trusting(rules, "a"), restricting()}, []string{"a"}},
		"a restriction with a list removes others": {policies{trusting(rules, "a", "b"), restricting("b", "c")}, []string{"b"}},
		"one policy":                              {policies{trusting(rules, "b", "a")}, []string{"a", "b"}},
		"each policy with rules has to agree":     {policies{trusting(rules, "a", "b"), trusting(rules, "b", "c")}, []string{"b"}},
		"a policy without rules cannot add":       {policies{trusting(rules), trusting(nil, "a")}, nil},
		"a policy without rules need not agree":   {policies{trusting(rules, "a"), trusting(nil)}, []string{"a"}},
		"without any rules, one policy is enough": {policies{trusting(nil, "a"), trusting(nil)}, []string{"a"}},
	} {
		applicable := approval.Applicable(c.policies, "shop")
		if got := approval.TrustedTo(applicable, v1alpha2.RotateSecrets); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		if got := approval.TrustedTo(applicable, v1alpha2.RestartPods); got != nil {
			t.Errorf("%s: %v may do something that no policy lists", name, got)
		}
	}
}
