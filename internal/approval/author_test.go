// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
)

const bot = "system:serviceaccount:argocd:app"

// TestUnknownAuthors checks the extra approval for changes by an unknown author. Any voter could be
// that author.
func TestUnknownAuthors(t *testing.T) {
	of := func() approval.Subject {
		return approval.Subject{Digest: candidate, Authors: []string{bot}, AuthorsKnown: true}
	}
	qa := policy("a", group("qa", 1, "qa"))
	ops := policy("b", group("ops", 1, "ops"))
	again := policy("c", group("qa", 1, "qa"))
	refusing := with(policy("d", group("qa", 1, "qa")), func(p *approval.Policy) { p.DenyUnknownAuthor = true })
	people := []approval.Vote{yes("alice", "qa"), yes("quinn", "qa"), yes("olga", "ops"), yes("oscar", "ops")}
	cases(t, map[string]evaluation{
		"sec/51 alone": {reason: "one person is not enough", policies: []approval.Policy{qa}, subject: of(), votes: people[:1],
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"a/qa=alice"}, missing: []string{"a/unknownAuthorPolicy:1"}, message: "a change has an unknown author"},
		"sec/51 one more": {reason: "two people are enough", policies: []approval.Policy{qa}, subject: of(), votes: people[:2],
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "2/2", needed: []string{"a/qa=quinn", "a/unknownAuthorPolicy=alice"}},
		"sec/51 of every policy": {reason: "each policy needs its own extra approver", policies: []approval.Policy{qa, ops}, subject: of(),
			votes: []approval.Vote{people[0], people[1], people[2]}, because: v1alpha2.ReasonAwaitingApproval, filled: "3/4",
			needed: []string{"a/qa=quinn", "a/unknownAuthorPolicy=alice", "b/ops=olga"}, missing: []string{"b/unknownAuthorPolicy:1"}},
		"sec/51 of every policy, the first too": {reason: "a person who matches no rule of a policy is not its extra approver", policies: []approval.Policy{qa, ops}, subject: of(),
			votes: []approval.Vote{people[0], people[2], people[3]}, because: v1alpha2.ReasonAwaitingApproval, filled: "3/4",
			needed: []string{"a/qa=alice", "b/ops=oscar", "b/unknownAuthorPolicy=olga"}, missing: []string{"a/unknownAuthorPolicy:1"}},
		"sec/51 of every policy, all": {reason: "each policy has its extra approver", policies: []approval.Policy{qa, ops}, subject: of(), votes: people,
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "4/4", needed: []string{"a/qa=quinn", "a/unknownAuthorPolicy=alice", "b/ops=oscar", "b/unknownAuthorPolicy=olga"}},
		"sec/51 with the same people": {reason: "a person with a seat of one policy is not the extra approver of another", policies: []approval.Policy{qa, again}, subject: of(), votes: people[:2],
			because: v1alpha2.ReasonAwaitingApproval, filled: "2/4", needed: []string{"a/qa=quinn", "c/qa=alice"}, missing: []string{"a/unknownAuthorPolicy:1", "c/unknownAuthorPolicy:1"}},
		"sec/51 refused": {reason: "a policy can refuse unknown authors", policies: []approval.Policy{qa, refusing}, subject: of(), votes: people,
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown, message: "policy d denies unknown authors; behind Argo CD, Flux or a pipeline, ask the platform team to require attestations"},
		"Expired": {reason: "an approval for the extra seat expires as under the rule that its voter matches", policies: []approval.Policy{ops, with(again, validFor(10*time.Hour))}, subject: of(),
			votes:   []approval.Vote{people[2], aged(11*time.Hour, yes("alice", "qa")), people[1]},
			because: v1alpha2.ReasonAwaitingApproval, needed: []string{"b/ops=olga", "c/qa=quinn"}},
	})
	silent := approval.Policy{Name: "company", Windows: nightly(), DenyUnknownAuthor: true}
	cases(t, map[string]evaluation{
		"sec/163 refused by a policy without rules": {reason: "each policy can refuse unknown authors", policies: []approval.Policy{qa, silent}, subject: of(), votes: people,
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown, message: "policy company denies unknown authors"},
	})
	if ok, why := approval.Eligibility([]approval.Policy{refusing}, of(), "alice", []string{"qa"}); ok || !strings.Contains(why.String(), "a person has to apply the active revision") {
		t.Errorf("alice is eligible: %v (%s)", ok, why)
	}
	deleted := v1alpha2.UnknownAuthors{{Cause: v1alpha2.CauseMissing, Kind: v1alpha2.Deployment, Name: "api"}}
	live := v1alpha2.UnknownAuthors{{Cause: v1alpha2.CauseNotCopied, Kind: v1alpha2.ConfigMap, Name: "flags"}}
	cases(t, map[string]evaluation{
		"a ConfigMap without a snapshot": {
			reason: "no apply gives it an author", policies: []approval.Policy{refusing}, votes: people,
			subject: approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true, UnknownAuthors: live},
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown, message: "remove it from spec.config.live",
		},
		"a deleted optional workload": {
			reason: "another apply cannot name the user who deleted it", policies: []approval.Policy{refusing}, votes: people,
			subject: approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true, UnknownAuthors: deleted},
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown, message: "remove the workload and its Services from the Release",
		},
	})
}

// TestExtraApprovers checks whom the verdict names for the extra approval.
func TestExtraApprovers(t *testing.T) {
	subject := approval.Subject{Digest: candidate, Authors: []string{bot}, AuthorsKnown: true}
	byRBAC, broken := group("ops", 1), users("broken", 0, "eve")
	byRBAC.RBAC = true
	got := approval.Evaluate([]approval.Policy{policy("a", users("leads", 1, "lea"), group("qa", 1, "qa"), byRBAC, broken)}, subject, nil, noon())
	for _, m := range got.Missing {
		if m.Rule == approval.RuleUnknownAuthor {
			if !slices.Equal(m.Users, []string{"lea"}) || !slices.Equal(m.Groups, []string{"qa"}) || len(m.ByRBAC) != 1 || m.Broken != "" {
				t.Errorf("got %+v", m)
			}
			return
		}
	}
	t.Errorf("no extra approval is missing: %+v", got)
}

// A policy without rules gets the defaults of validFor and unknownAuthorPolicy. They must not affect other policies.
func TestDefaultsOfAPolicyWithoutRules(t *testing.T) {
	evaluation{
		reason:   "the policy shortens no approval, and needs no extra approver",
		policies: []approval.Policy{with(policy("a", group("qa", 1, "qa")), validFor(72*time.Hour)), policy("company")},
		subject:  approval.Subject{Digest: candidate, Authors: []string{bot}, AuthorsKnown: true},
		votes:    []approval.Vote{aged(48*time.Hour, yes("alice", "qa")), yes("quinn", "qa")},
		outcome:  approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "2/2", needed: []string{"a/qa=quinn", "a/unknownAuthorPolicy=alice"},
	}.run(t)
}

func TestUnknownAuthorsByDefault(t *testing.T) {
	if approval.FromSpec("p", v1alpha2.ApprovalPolicySpec{}).DenyUnknownAuthor {
		t.Error("a policy without unknownAuthorPolicy denies unknown authors")
	}
}

// The operator judges by the names of people itself, so a changed rule also applies to earlier votes and changes.
func TestOnlyNamedUsersArePeople(t *testing.T) {
	rule, err := identity.ParseRule("dev|alice|bob", "")
	if err != nil {
		t.Fatal(err)
	}
	p := policy("qa", group("qa", 1, "qa"))
	p.BreakGlass = &approval.BreakGlass{Groups: []string{"qa"}}
	policies := []approval.Policy{p}
	by := func(author string) approval.Subject {
		return approval.Subject{Digest: candidate, Authors: []string{author}, AuthorsKnown: true, People: rule}
	}
	for name, tc := range map[string]struct {
		author, voter string
		want          bool
	}{
		"two people": {"dev", "alice", true}, "sec/239 a pipeline votes": {"dev", "ci", false}, "sec/239 a pipeline is the author": {"ci", "alice", false},
	} {
		t.Run(name, func(t *testing.T) {
			votes := []approval.Vote{{Suffix: "a", Decision: approval.Approve, Digest: candidate, User: tc.voter, Groups: []string{"qa"}, At: noon()}}
			if got := approval.Evaluate(policies, by(tc.author), votes, noon()); got.QuorumMet != tc.want {
				t.Errorf("the verdict is %q", got.Message)
			}
			request := approval.BreakGlassRequest{Digest: candidate, Ticket: "INC-1", Reason: "down", User: tc.voter, Groups: []string{"qa"}, At: noon()}
			if got := approval.SelectBreakGlass(policies, by(tc.author), []approval.BreakGlassRequest{request}, noon()); (got.Use != nil) != tc.want {
				t.Errorf("one break-glass request gives %+v", got)
			}
		})
	}
	if ok, _ := approval.MayReview(policies, by("dev"), []string{"bob"}, "ci", []string{"qa"}); ok {
		t.Error("a pipeline may review a break-glass")
	}
	if got := approval.Unsatisfiable([]approval.Policy{p, policy("leads", users("leads", 1, "ci"))}, by("dev")); len(got) != 1 || !strings.Contains(got[0], "leads") {
		t.Errorf("nobody can satisfy %q, want only the rule that names the pipeline", got)
	}
	if got := approval.ChangedByAutomation(rule, []string{"dev", "system:certificate", "ci"}); got == nil || got.Cause != v1alpha2.CauseAutomation || got.Name != "ci" {
		t.Errorf("the status says %q", got)
	}
}

// The status cuts a longer list off, so a voter could be an author whom it does not name.
func TestNobodyApprovesWithTooManyAuthors(t *testing.T) {
	for n, blocked := range map[int]bool{approval.MaxAuthors: false, approval.MaxAuthors + 1: true} {
		c := &v1alpha2.CandidateStatus{Digest: candidate}
		for i := range n {
			c.Authors = append(c.Authors, fmt.Sprint("dev", i))
		}
		subject := approval.SubjectOf(&v1alpha2.ReleaseStatus{}, c)
		subject.AuthorsKnown = true
		policies := []approval.Policy{policy("prod", approval.Rule{Name: "qa", RequiredApprovals: 1, Users: []string{"bob"}})}
		if got := approval.Evaluate(policies, subject, []approval.Vote{yes("bob")}, noon()); (got.Reason == v1alpha2.ReasonAuthorsUnknown) != blocked {
			t.Errorf("with %d authors, the verdict is %+v", n, got)
		}
	}
}
