// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
)

// PolicySummary has a line for each rule and each other field of a policy.
type PolicySummary struct {
	Name         string   `json:"name"`
	Requirements []string `json:"requirements"`
}

func PoliciesOf(policies []v1alpha1.ApprovalPolicy, namespace string, now time.Time) Policies {
	applicable := approval.Applicable(policies, namespace)
	closed, _ := approval.WhyWindowsClosed(applicable, now)
	return Policies{Namespace: namespace, Policies: summaries(policies, namespace, now), ChangeFreeze: approval.ChangeFreeze(applicable).String(), Closed: closed.String()}
}

// Policies is the report of kubectl countersign policies.
type Policies struct {
	Namespace string          `json:"namespace"`
	Policies  []PolicySummary `json:"policies"`
	// ChangeFreeze and Closed explain why promotions are blocked at the moment.
	ChangeFreeze string `json:"changeFreeze,omitempty"`
	Closed       string `json:"closed,omitempty"`
}

// Text prints the report.
func (ps Policies) Text(style Style) string {
	p := &page{Style: style}
	if len(ps.Policies) == 0 {
		p.line(cell{fmt.Sprintf("No ApprovalPolicy covers namespace %s, so nothing can be promoted there.", ps.Namespace), bad})
		p.line(text("Ask the platform team to add the namespace to a policy: kubectl edit approvalpolicy default"))
		return p.String()
	}
	p.line(cell{"Releases in namespace " + ps.Namespace + " must satisfy all of these policies", strong})
	p.requirements("", ps.Policies)
	p.parts([]Part{{Name: "Promotions are blocked", Says: nonEmpty(ps.ChangeFreeze, ps.Closed), Level: bad}})
	return p.String()
}

func (p *page) requirements(title string, policies []PolicySummary) {
	var rows [][]cell
	for _, policy := range policies {
		for _, requirement := range policy.Requirements {
			rows, policy.Name = append(rows, cells(policy.Name, requirement)), ""
		}
	}
	list(p, title, rows, func(row []cell) []cell { return row })
}

// summaries describes the policies of a namespace. Only the rules get sentences. All other lines come from
// the JSON of the spec, so that a new field needs no code here.
func summaries(policies []v1alpha1.ApprovalPolicy, namespace string, now time.Time) (all []PolicySummary) {
	for _, p := range policies {
		if !approval.Covers(&p, namespace) {
			continue
		}
		policy := approval.FromSpec(p.Name, p.Spec)
		var lines []string
		for _, r := range policy.Rules {
			lines = append(lines, ruleText(p.Name, r))
		}
		p.Spec.Rules = nil
		for _, field := range jsondiff.Compare("", nil, p.Spec) {
			values := []string{field.After.String()}
			if field.After[0] == '[' {
				_ = json.Unmarshal([]byte(field.After), &values) // it is a list of texts
			}
			if !strings.HasSuffix(field.Path, "["+values[0]+"].name") { // the paths of the other fields have this name
				lines = append(lines, field.Path+": "+strings.Join(values, ", "))
			}
		}
		if at := approval.NextWindow([]approval.Policy{policy}, now); at != "" {
			lines = append(lines, "the next change window opens at "+at)
		}
		all = append(all, PolicySummary{Name: p.Name, Requirements: lines})
	}
	return all
}

func ruleText(policy string, r approval.Rule) string {
	var byRBAC []string
	if r.RBAC {
		byRBAC = []string{approval.RuleID(policy, r.Name)}
	}
	says := fmt.Sprintf("%s: %s from %s", r.Name, Plural(r.RequiredApprovals, "approval"), people(r.Users, r.Groups, byRBAC))
	if r.CanVeto {
		says += " (each can veto)"
	}
	if who := r.CodeReviews; who != nil {
		says += ", or as many code reviews of each commit from " + people(who.Accounts, who.Teams, nil)
	}
	return says
}

// hours omits zero minutes and seconds: 24h instead of 24h0m0s.
func hours(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
