// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// seats returns the filled seats, sorted by policy and rule.
func (f *filling) seats() (seats []Seat) {
	b := f.ballot
	for at, holders := range f.holders {
		for _, who := range holders {
			v := &b.votes[f.approvalFor(who, at)]
			seats = append(seats, Seat{
				Policy: b.policies[b.places[at].policy].Name, Rule: b.places[at].rule.Name,
				Person: b.persons.nameOf(v.User), User: v.User, Slot: v.Slot,
			})
		}
	}
	slices.SortStableFunc(seats, func(a, b Seat) int {
		return cmp.Or(strings.Compare(a.Policy, b.Policy), strings.Compare(a.Rule, b.Rule),
			strings.Compare(a.User, b.User), strings.Compare(a.Slot, b.Slot))
	})
	return seats
}

// missing returns what the policies still need, sorted by policy.
func (f *filling) missing() (missing []Missing) {
	for at, where := range f.ballot.places {
		if free := where.seats - len(f.holders[at]); free > 0 {
			m := Missing{Policy: f.ballot.policies[where.policy].Name, Rule: where.rule.Name, Count: free, Broken: where.broken, ByRBAC: where.byRBAC()}
			missing = append(missing, f.lack(m, where.rule))
		}
	}
	slices.SortStableFunc(missing, func(a, b Missing) int { return strings.Compare(a.Policy, b.Policy) })
	return missing
}

// lack adds the people who could still approve. Authors cannot, and people with a seat already count.
func (f *filling) lack(m Missing, rule Rule) Missing {
	if m.Broken != "" {
		m.ByRBAC = nil
		return m
	}
	b := f.ballot
	taken := map[string]bool{}
	for _, who := range slices.Concat(f.holders...) {
		taken[b.persons.of(b.votes[f.voters[who].votes[0]].User)] = true
	}
	m.Groups = set(rule.Groups)
	for _, user := range set(rule.Users) {
		if b.people.IsPerson(user) && b.excluded(user).Reason == "" && !taken[b.persons.of(user)] {
			m.Users = append(m.Users, user)
		}
	}
	return m
}

// byRBAC returns the IDs of the rules that accept approvers by RBAC.
func (p place) byRBAC() (ids []string) {
	for _, r := range p.among {
		if r.RBAC {
			ids = append(ids, RuleID(r.policy, r.Name))
		}
	}
	return set(ids)
}

// count returns how many seats are filled, and how many there are.
//
//guard:i6
func (f *filling) count() (filled, total int) {
	for at, where := range f.ballot.places {
		filled, total = filled+len(f.holders[at]), total+where.seats
	}
	return filled, total
}

// who names the people who could still approve.
func (m Missing) who() string {
	names := slices.Clone(m.Users)
	for _, g := range m.Groups {
		names = append(names, "a member of "+g)
	}
	for _, id := range m.ByRBAC {
		names = append(names, "a user with the RBAC permission to approve approvalrules/"+id)
	}
	if len(names) > 0 {
		if last := len(names) - 1; last > 0 && last < maxListed {
			names = append(names[:last-1], names[last-1]+" or "+names[last])
		}
		return "from " + list(names)
	}
	return fmt.Sprintf("but nobody else can approve: ask the owners of policy %s to add people", m.Policy)
}

func (m Missing) sentence() string {
	switch {
	case m.Broken != "" && m.Rule == "":
		return fmt.Sprintf("nobody can satisfy policy %s, because %s: ask its owners to fix it", m.Policy, m.Broken)
	case m.Broken != "":
		return fmt.Sprintf("nobody can satisfy rule %s/%s, because %s: ask the owners of the policy to fix it", m.Policy, m.Rule, m.Broken)
	case m.Rule == RuleUnknownAuthor:
		return fmt.Sprintf("a change has an unknown author, so policy %s needs %s, %s", m.Policy, more(m.Count), m.who())
	}
	return fmt.Sprintf("%s/%s needs %s, %s", m.Policy, m.Rule, more(m.Count), m.who())
}

func more(n int) string {
	if n == 1 {
		return "1 more approval"
	}
	return fmt.Sprintf("%d more approvals", n)
}

// maxSentences limits how many rules a message lists.
const maxSentences = 3

// Needs returns one sentence for each approval that the candidate still needs.
func (v Verdict) Needs() (needs []string) {
	for _, m := range v.Missing {
		if m.Broken != "" || m.Rule == RuleUnknownAuthor || len(m.Users)+len(m.Groups)+len(m.ByRBAC) == 0 {
			needs = append(needs, m.sentence())
			continue
		}
		approvals := "1 approval"
		if m.Count > 1 {
			approvals = fmt.Sprintf("%d approvals", m.Count)
		}
		needs = append(needs, fmt.Sprintf("%s %s (rule %s/%s)", approvals, m.who(), m.Policy, m.Rule))
	}
	return needs
}

func missingMessage(missing []Missing) string { return atMost(maxSentences, sentences(missing)) }

func sentences(missing []Missing) (texts []string) {
	for _, m := range missing {
		texts = append(texts, m.sentence())
	}
	return texts
}

// atMost joins the first n sentences and says how many more rules need approvals.
func atMost(n int, sentences []string) string {
	if left := len(sentences) - n; left > 0 {
		sentences = append(slices.Clone(sentences[:n]), fmt.Sprintf("%d more rules need approvals", left))
	}
	return strings.Join(sentences, "; ")
}

func (v *Verdict) approvedMessage() string {
	var people []string
	for _, s := range v.Seats {
		if s.Slot != "" || len(v.Reviewers) == 0 {
			people = append(people, s.Person)
		}
	}
	switch {
	case len(v.Seats) == 0:
		return "the policies require no approval"
	case len(v.Reviewers) == 0:
		return "every seat is filled: " + list(people)
	case len(people) == 0:
		return "this is a standard change, which needs no votes; its commits were reviewed by " + list(v.Reviewers)
	}
	return "every seat is filled: " + list(people) + ", and the code reviews of " + list(v.Reviewers)
}

func (b *ballot) rejectedMessage() string {
	var by []string
	for i := range b.votes {
		if v := &b.votes[i]; v.Counted && v.Decision == Reject {
			by = append(by, fmt.Sprintf("%s (%s)", v.User, cmp.Or(v.Rule, "an author")))
		}
	}
	return fmt.Sprintf("rejected by %s; it stays blocked until they withdraw the vote or the release changes", list(set(by)))
}
