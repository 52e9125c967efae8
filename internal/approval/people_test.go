// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// TestWithoutApproval checks that only a policy that says so allows promotions without approval.
func TestWithoutApproval(t *testing.T) {
	staging := approval.Policy{Name: "staging", WithoutApproval: true}
	qa := policy("prod", users("qa", 1, "bob"))
	cases(t, map[string]evaluation{
		"Alone": {reason: "the policy is enough", policies: []approval.Policy{staging}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "0/0", message: "require no approval"},
		"WithRules": {reason: "approvals of other policies are still required", policies: []approval.Policy{staging, qa},
			because: v1alpha2.ReasonAwaitingApproval, filled: "0/1"},
		"Frozen": {reason: "a change freeze applies", policies: []approval.Policy{staging, {Name: "freeze", ChangeFreeze: "an incident"}}, because: v1alpha2.ReasonChangeFreeze},
		"OnlyFreeze": {reason: "a policy without rules does not allow promotions", policies: []approval.Policy{{Name: "freeze", ChangeFreeze: "an incident"}},
			outcome: approval.Blocked, because: v1alpha2.ReasonNoPolicy},
		"AuthorsUnknown": {reason: "the webhook has to record the authors", policies: []approval.Policy{staging}, subject: approval.Subject{Digest: candidate},
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown},
		"Program": {reason: "no approval means that no extra one is required", policies: []approval.Policy{staging},
			subject: approval.Subject{Digest: candidate, Authors: []string{"system:serviceaccount:argocd:argocd"}, AuthorsKnown: true}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet},
	})
	if v := approval.Evaluate([]approval.Policy{staging}, approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}, nil, noon()); !v.ValidUntil.IsZero() {
		t.Errorf("it ends at %s", v.ValidUntil)
	}
}

// TestNamesOfPeople checks that a person always has the same name, whatever the order of the policies.
func TestNamesOfPeople(t *testing.T) {
	a := with(policy("a", users("qa", 1, "alice")), same("", "alice", "x"), same("Zed", "x", "y"))
	b := with(policy("b", users("qa", 1, "alice")), same("Amy", "y", "z"), same("Bea", "z", "alice"))
	for _, policies := range [][]approval.Policy{{a, b}, {b, a}} {
		got := approval.Evaluate(policies, approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}, []approval.Vote{yes("alice")}, noon())
		if len(got.Approvals) == 0 || got.Approvals[0].Person != "Amy" {
			t.Errorf("the seats are %+v", got.Approvals)
		}
	}
}

// TestAuthors checks that authors cannot approve their own change, with any of their accounts.
func TestAuthors(t *testing.T) {
	qa := policy("prod", users("qa", 1, "alice", "alice-admin", "bob"))
	by := func(authors ...string) approval.Subject {
		return approval.Subject{Digest: candidate, Authors: authors, AuthorsKnown: true}
	}
	cases(t, map[string]evaluation{
		"sec/01 author": {reason: "sec/01: authors do not approve", policies: []approval.Policy{qa}, subject: by("alice"), votes: []approval.Vote{yes("alice")},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"alice": "alice changed this release, so they cannot approve it"}, message: "from alice-admin or bob"},
		"sec/31 second account of an author": {reason: "sec/31: authors do not approve with another account", policies: []approval.Policy{with(qa, same("alice", "alice", "alice-admin"))}, subject: by("alice"), votes: []approval.Vote{yes("alice-admin")},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"alice-admin": "alice-admin is the same person as alice, who changed this release"}, message: "from bob"},
		"sec/31 first account of an author": {reason: "it does not matter which account made the change", policies: []approval.Policy{with(qa, same("alice", "alice", "alice-admin"))}, subject: by("alice-admin"), votes: []approval.Vote{yes("alice")},
			because: v1alpha2.ReasonAwaitingApproval, why: map[string]string{"alice": "alice is the same person as alice-admin, who changed this release"}, message: "from bob"},
		"sec/163 listed by a policy without rules": {reason: "each policy can list the accounts of a person", policies: []approval.Policy{qa, with(approval.Policy{Name: "company", ChangeFreeze: "x"}, same("alice", "alice", "alice-admin"))},
			subject: by("alice"), votes: []approval.Vote{yes("alice-admin")}, because: v1alpha2.ReasonChangeFreeze, filled: "0/1"},
		"AccountOfAccount": {reason: "the accounts that several policies list for a person are combined", policies: []approval.Policy{with(qa, same("a", "alice", "x")), with(policy("other", users("qa", 1, "carol")), same("b", "x", "alice-admin"))},
			subject: by("alice"), votes: []approval.Vote{yes("alice-admin"), yes("carol")}, because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"other/qa=carol"},
			why: map[string]string{"alice-admin": "same person as alice"}},
		"sec/35 an approver who edits is an author": {reason: "each author is excluded", policies: []approval.Policy{qa}, subject: by("dev", "bob"), votes: []approval.Vote{yes("bob")}, because: v1alpha2.ReasonAwaitingApproval},
		"OtherApproves": {reason: "other people can approve", policies: []approval.Policy{qa}, subject: by("alice"), votes: []approval.Vote{yes("bob")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: []string{"prod/qa=bob"}},
		"Unknown": {reason: "if the list of authors may be incomplete, nobody can approve", policies: []approval.Policy{qa}, subject: approval.Subject{Digest: candidate, Authors: []string{"dev"}}, votes: []approval.Vote{yes("bob")},
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown, why: map[string]string{"bob": "it is unknown who changed this release"}, message: "it is unknown who changed this release"},
		"None":     {reason: "every change has an author, so an empty list is incomplete", policies: []approval.Policy{qa}, subject: by(), votes: []approval.Vote{yes("bob")}, outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown},
		"Nameless": {reason: "an author without a name is unknown", policies: []approval.Policy{qa}, subject: by("dev", ""), votes: []approval.Vote{yes("bob")}, outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown},
		"UnknownAuthor": {reason: "a ConfigMap with an unknown author makes one more approval necessary", policies: []approval.Policy{qa}, subject: approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true, UnknownAuthors: v1alpha2.UnknownAuthors{{Kind: v1alpha2.ConfigMap, Name: "settings"}}}, votes: []approval.Vote{yes("bob")},
			outcome: approval.Pending, because: v1alpha2.ReasonAwaitingApproval, message: "a change has an unknown author, so policy", needed: []string{"prod/qa=bob"}},
		"UnknownAuthorRefused": {reason: "a policy can refuse ConfigMaps with an unknown author", policies: []approval.Policy{with(qa, func(p *approval.Policy) { p.DenyUnknownAuthor = true })}, subject: approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true, UnknownAuthors: v1alpha2.UnknownAuthors{{Kind: v1alpha2.ConfigMap, Name: "settings"}}}, votes: []approval.Vote{yes("bob")},
			outcome: approval.Blocked, because: v1alpha2.ReasonAuthorsUnknown, message: "it is unknown who changed ConfigMap settings, and policy"},
	})
}

// TestPersons checks that a person counts once, regardless of their accounts and keys.
func TestPersons(t *testing.T) {
	two := policy("prod", users("qa", 2, "bob", "bob-admin", "carol"))
	one := policy("prod", users("qa", 1, "bob-admin"))
	bob := same("bob", "bob", "bob-admin")
	cases(t, map[string]evaluation{
		"TwoSlots": {reason: "two votes by one account count once", policies: []approval.Policy{two}, votes: []approval.Vote{in("a", yes("bob")), in("b", yes("bob"))},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"prod/qa=bob"}, missing: []string{"prod/qa:1"},
			why: map[string]string{"a": "+it counts for", "b": "the same person also votes as a"}, message: "from bob-admin or carol"},
		"sec/31 two accounts of one person": {reason: "sec/31: two accounts of one person count once", policies: []approval.Policy{with(two, bob)}, votes: []approval.Vote{yes("bob"), yes("bob-admin")},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"prod/qa=bob"}, message: "from carol"},
		"EarliestCounts": {reason: "the earlier of two votes counts", policies: []approval.Policy{with(two, bob)}, votes: []approval.Vote{yes("bob"), aged(2*time.Hour, yes("bob-admin")), yes("carol")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, filled: "2/2", needed: []string{"prod/qa=bob-admin", "prod/qa=carol"},
			why: map[string]string{"bob": "the same person also votes as bob-admin"}},
		"AccountThatIsNamed": {reason: "the vote of the account that the rule names counts, even if another account voted earlier", policies: []approval.Policy{with(one, bob)}, votes: []approval.Vote{aged(2*time.Hour, yes("bob")), yes("bob-admin")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: []string{"prod/qa=bob-admin"}, why: map[string]string{"bob": "no rule names bob"}},
		"OnlyOtherAccount": {reason: "a rule for one account does not accept another account of the person", policies: []approval.Policy{with(one, bob)}, votes: []approval.Vote{yes("bob")}, because: v1alpha2.ReasonAwaitingApproval},
		"OwnRejection": {reason: "a person cannot reject with one account and approve with another", policies: []approval.Policy{with(two, bob)}, votes: []approval.Vote{in("a", no("bob")), in("b", yes("bob-admin")), yes("carol")},
			because: v1alpha2.ReasonAwaitingApproval, filled: "1/2", needed: []string{"prod/qa=carol"}, why: map[string]string{"a": "does not block the candidate", "b": "the same person rejects as a"}},
		"OwnRejectionOfOtherContent": {reason: "a rejection of another revision does not matter", policies: []approval.Policy{one}, votes: []approval.Vote{in("a", of(another, no("bob-admin"))), in("b", yes("bob-admin"))},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: []string{"prod/qa=bob-admin"}},
		"NameOfThePerson": {reason: "messages use the person's name", policies: []approval.Policy{with(one, bob)}, votes: []approval.Vote{yes("bob-admin")},
			outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet, needed: []string{"prod/qa=bob-admin"}, message: "all approvals are there: bob"},
		"SameNameIsNotSamePerson": {reason: "the same name in two policies can belong to two people", policies: []approval.Policy{with(two, same("bob", "bob")), with(policy("z", users("r", 1, "dora")), same("bob", "carol"))},
			votes: []approval.Vote{yes("bob"), yes("carol"), yes("dora")}, outcome: approval.Approved, because: v1alpha2.ReasonQuorumMet,
			needed: []string{"prod/qa=bob", "prod/qa=carol", "z/r=dora"}},
	})
}

// A chain of lists that overlap is one person, whatever its length. With 4,096 accounts, this test would
// take minutes if each account were looked up along the chain.
func TestChainOfAccounts(t *testing.T) {
	p := policy("prod", group("qa", 2, "qa"))
	const accounts = 4096
	name := func(i int) string { return fmt.Sprintf("u%04d", i) }
	for i := range accounts - 1 {
		p.Persons = append(p.Persons, approval.Person{Name: "p", Users: []string{name(i + 1), name(i)}})
	}
	t.Run("sec/148", func(t *testing.T) {
		for range 50 {
			ok, why := approval.MayReview([]approval.Policy{p}, approval.Subject{}, []string{name(0)}, name(accounts-1), []string{"qa"})
			if ok || !strings.Contains(why.String(), "used break-glass") {
				t.Fatalf("the last account is another person than the first: %s", why)
			}
		}
	})
}
