// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/configcopy"
)

// Explanation is the report of kubectl countersign explain: the result of the votes on a
// candidate.
type Explanation struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	// Digest is the full digest of the candidate.
	Digest string `json:"digest,omitempty"`
	// Halted is the reason if the candidate is halted.
	Halted string `json:"halted,omitempty"`
	// Ahead says what an approval starts.
	Ahead []string `json:"ahead,omitempty"`
	// Provenance has the commits of the candidate, whose authors cannot approve it.
	Provenance []Part `json:"provenance,omitempty"`
	// Outcome explains the result of the votes.
	Outcome  string          `json:"outcome"`
	Seats    string          `json:"seats,omitempty"`
	Votes    []Vote          `json:"votes,omitempty"`
	Missing  []Missing       `json:"missing,omitempty"`
	Authors  []string        `json:"authors,omitempty"`
	You      *You            `json:"you,omitempty"`
	Policies []PolicySummary `json:"policies,omitempty"`
	Next     []Command       `json:"next,omitempty"`
	Notes    []string        `json:"notes,omitempty"`
}

// Vote is the operator's record of a vote, with the voter's comment.
type Vote struct {
	v1alpha1.VoteStatus
	Comment string `json:"comment,omitempty"`
}

// Missing is a rule that needs more approvals, and the people who can give them.
type Missing struct {
	Rule   string   `json:"rule"`
	Count  int      `json:"count"`
	Users  []string `json:"users,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// ByRBAC has the names of the approvalrules on which RBAC must allow approve.
	ByRBAC []string `json:"byRBAC,omitempty"`
	// Broken explains why nobody can satisfy the rule.
	Broken string `json:"broken,omitempty"`
}

// You describes how the user can vote.
type You struct {
	User       string `json:"user"`
	MayApprove bool   `json:"mayApprove"`
	MayReject  bool   `json:"mayReject"`
	// MayBreakGlass is true if the user can promote the candidate in an emergency.
	MayBreakGlass bool `json:"mayBreakGlass,omitempty"`
	// Approved is true if an approval of the user counts.
	Approved bool `json:"approved,omitempty"`
	// Why explains why the user cannot approve.
	Why string `json:"why,omitempty"`
}

func ExplanationOf(w *World) Explanation {
	st := w.status()
	e := Explanation{Name: w.Release.Name, Namespace: w.Release.Namespace, Seats: st.Approvals, Next: w.next("explain"), Notes: append(missingFields(&w.Release), w.Unread...)}
	e.Outcome, _ = mainReason(&w.Release)
	e.Notes = append(e.Notes, st.Warnings...)
	for _, v := range st.Votes {
		e.Votes = append(e.Votes, Vote{v, w.Release.Annotations[v1alpha1.CommentPrefix+v.Slot]})
	}
	c := st.Candidate
	if c == nil {
		return e
	}
	e.Digest, e.Authors, e.Ahead, e.Provenance = c.Digest, c.Authors, Ahead(&w.Release), w.provenance()
	_, live := configcopy.Split(w.spec())
	if what := c.UnknownAuthor; what != nil && len(live) == 0 && !what.Is(v1alpha1.CauseProgram) {
		e.Notes = append(e.Notes, fmt.Sprintf("It is unknown who changed %s. Countersign records authors only since a policy covers namespace %s, and it has the label %s",
			what, w.Release.Namespace, v1alpha1.GovernedLabel))
	}
	e.Notes = append(e.Notes, rotationNotes(c)...)
	if c.Halted != nil {
		e.Halted = c.Halted.Reason
	}
	policies := w.Applicable()
	e.Policies = summaries(w.Policies, w.Release.Namespace, w.Now)
	if len(policies) == 0 && len(w.Unread) > 0 {
		return e
	}
	if c.Halted == nil {
		e.Missing = w.missing(policies)
		e.You = w.you(policies)
	}
	if you := e.You; you != nil {
		e.Next = slices.DeleteFunc(e.Next, func(c Command) bool {
			return c.Verb == "approve" && (you.Approved || !you.MayApprove) || c.Verb == "reject" && !you.MayReject
		})
		vetoed := condition(&w.Release, v1alpha1.ConditionApproved, v1alpha1.ReasonRejected)
		if you.MayBreakGlass && !vetoed && (len(e.Missing) > 0 || condition(&w.Release, v1alpha1.ConditionApproved, v1alpha1.ReasonOutsideWindow) ||
			condition(&w.Release, v1alpha1.ConditionApproved, v1alpha1.ReasonAttestationMissing)) {
			e.Next = append(e.Next, Command{"break-glass", Line(&w.Release, "break-glass", "--ticket", "TICKET", "--reason", "REASON"), "promote in an emergency, without the missing approvals"})
		}
	}
	return e
}

// subject returns the candidate as the operator recorded it.
func (w *World) subject() approval.Subject {
	st := w.status()
	c := st.Candidate
	subject := approval.SubjectOf(w.status(), c)
	subject.People = w.People
	subject.AuthorsKnown = !condition(&w.Release, v1alpha1.ConditionApproved, v1alpha1.ReasonAuthorsUnknown)
	return subject
}

// missing uses only votes that the operator verified.
func (w *World) missing(policies []approval.Policy) (all []Missing) {
	for _, m := range approval.Evaluate(policies, w.subject(), verifiedVotes(&w.Release), w.Now).Missing {
		rule := m.Policy
		if m.Rule != "" {
			rule += "/" + m.Rule
		}
		all = append(all, Missing{Rule: rule, Count: m.Count, Users: m.Users, Groups: m.Groups, ByRBAC: m.ByRBAC, Broken: m.Broken})
	}
	return all
}

func (w *World) you(policies []approval.Policy) *You {
	if w.Person == nil {
		return nil
	}
	who, subject := w.Person, w.subject()
	you := &You{User: who.User}
	var why approval.Explanation
	you.MayApprove, why = approval.Eligibility(policies, subject, who.User, who.Groups, who.Permitted...)
	if !you.MayApprove && who.Unrestricted && approval.LacksRole(policies, subject, who.User, who.Groups) {
		why = approval.Unrestricted(who.User, w.Release.Namespace)
	}
	you.Why = why.String()
	you.Approved = slices.ContainsFunc(w.status().Votes, func(v v1alpha1.VoteStatus) bool {
		return v.User == who.User && v.Counted && v.Decision == string(approval.Approve)
	})
	you.MayBreakGlass, _ = approval.MayBreakGlass(policies, subject, who.User, who.Groups)
	you.MayReject, _ = approval.MayReject(policies, subject, who.User, who.Groups, who.Permitted...)
	if w.PoliciesHidden { // only admission knows the rules
		you.MayApprove, you.MayReject = true, true
	}
	if who.ReadOnly && you.MayApprove {
		return &You{User: who.User, Approved: you.Approved, Why: fmt.Sprintf("%s may not write Releases in namespace %s; ask an administrator to run: "+
			"kubectl create rolebinding approvers -n %s --clusterrole=release-approver --user=%s", who.User, w.Release.Namespace, w.Release.Namespace, who.User)}
	}
	return you
}

// Text prints the report.
func (e Explanation) Text(style Style) string {
	p := &page{Style: style}
	if e.Digest == "" && e.Halted == "" && len(e.Authors) == 0 {
		p.line(cell{fmt.Sprintf("Release %s in namespace %s has no candidate.", e.Name, e.Namespace), strong})
	} else {
		p.line(cell{fmt.Sprintf("Release %s in namespace %s, candidate %s", e.Name, e.Namespace, cmp.Or(e.Digest, "without a digest")), strong})
	}
	p.message(e.Outcome, plain)
	p.ahead(e.Ahead)
	p.explained(e)
	if len(e.Missing) > 0 {
		p.section("Missing approvals")
		var rows [][]cell
		for _, l := range e.Missing {
			rows = append(rows, []cell{text("%s", l.Rule), {fmt.Sprintf("%d more", l.Count), doubtful}, text("%s", l.People())})
		}
		p.table(rows)
	}
	if len(e.Authors) > 0 {
		p.section("Authors")
		p.line(text("  %s", strings.Join(e.Authors, ", ")))
	}
	for _, part := range e.Provenance {
		p.part(part)
	}
	if e.You != nil {
		p.section("You")
		p.message(e.You.summary(), plain)
	}
	p.policies(e.Policies)
	p.commands(e.Next)
	p.notes(e.Notes)
	return p.String()
}

func (p *page) explained(e Explanation) {
	p.section(votesTitle(e.Seats))
	if len(e.Votes) == 0 {
		p.line(text("  No votes yet."))
	}
	var rows [][]cell
	for _, v := range e.Votes {
		if v.Rule != "" && v.Decision == string(approval.Reject) { // the explanation of an approval names its rule
			v.Why += " (" + v.Rule + ")"
		}
		rows = append(rows, voteRow(v.VoteStatus))
		if v.Comment != "" {
			rows = append(rows, []cell{{}, {}, {}, {}, text("comment: %q", v.Comment)})
		}
	}
	p.table(rows)
}

// People lists the people who can approve.
func (l Missing) People() string {
	if l.Broken != "" {
		return "nobody: " + l.Broken
	}
	var who []string
	who = append(who, l.Users...)
	for _, g := range l.Groups {
		who = append(who, "members of "+g)
	}
	for _, id := range l.ByRBAC {
		who = append(who, "users with RBAC verb approve on approvalrules/"+id)
	}
	if len(who) == 0 {
		return "nobody: ask the owners of the policy to add people"
	}
	return strings.Join(who, ", ")
}

func (y You) summary() string {
	switch {
	case y.Approved:
		return y.User + " has approved this candidate."
	case y.MayApprove:
		return y.User + " can approve this candidate."
	case y.MayReject:
		return fmt.Sprintf("%s can reject this candidate, but cannot approve it. Reason: %s", y.User, y.Why)
	}
	return fmt.Sprintf("%s cannot vote on this candidate. Reason: %s", y.User, y.Why)
}
