// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/internal/approval"
)

// oracle is a second, simple implementation of Evaluate, which tests compare it with. It tries
// every way to assign people to required approvals and shares no code with Evaluate.
type oracle struct {
	policies []approval.Policy
	subject  approval.Subject
	votes    []approval.Vote
	now      time.Time
}

// requiringApproval returns the policies that require approvals.
func (o oracle) requiringApproval() []approval.Policy {
	return slices.DeleteFunc(slices.Clone(o.policies), func(p approval.Policy) bool {
		return len(p.Rules) == 0
	})
}

// one reports whether two accounts belong to one person.
func (o oracle) one(a, b string) bool {
	reached := []string{a}
	for i := 0; i < len(reached); i++ {
		for _, p := range o.policies {
			for _, person := range p.Persons {
				if !slices.Contains(person.Users, reached[i]) {
					continue
				}
				for _, u := range person.Users {
					if u != "" && !slices.Contains(reached, u) {
						reached = append(reached, u)
					}
				}
			}
		}
	}
	return slices.Contains(reached, b)
}

func (o oracle) author(user string) bool {
	return slices.ContainsFunc(o.subject.Authors, func(a string) bool { return o.one(a, user) })
}

func (o oracle) proven(v approval.Vote) bool {
	return v.Invalid == "" && v.Digest == o.subject.Digest && v.User != "" && !strings.HasPrefix(v.User, "system:")
}

func (o oracle) named(p approval.Policy, r approval.Rule, v approval.Vote) bool {
	if r.RBAC && slices.Contains(v.Permitted, p.Name+"."+r.Name) {
		return true
	}
	for _, g := range v.Groups {
		if g != "" && slices.Contains(r.Groups, g) {
			return true
		}
	}
	return slices.Contains(r.Users, v.User)
}

// good reports whether a vote is an approval that counts under a rule.
func (o oracle) good(p approval.Policy, r approval.Rule, v approval.Vote) bool {
	for _, other := range o.votes {
		if other.Decision == approval.Reject && o.proven(other) && o.one(other.User, v.User) {
			return false
		}
	}
	age := o.earliestSwitch().Sub(v.At)
	return o.proven(v) && v.Decision == approval.Approve && !o.author(v.User) &&
		o.named(p, r, v) && r.RequiredApprovals >= 1 && r.RequiredApprovals <= 64 && p.ValidFor > 0 && age < p.ValidFor && age >= -time.Minute
}

// earliestSwitch is when an approval has to be valid. All generated exclusions end a minute after noon.
func (o oracle) earliestSwitch() time.Time {
	if slices.ContainsFunc(o.policies, func(p approval.Policy) bool { return len(p.Windows.Exclude) > 0 }) {
		return o.now.Add(time.Minute)
	}
	return o.now
}

func (o oracle) vetoed() bool {
	for _, v := range o.votes {
		if v.Decision != approval.Reject || !o.proven(v) {
			continue
		}
		if o.author(v.User) {
			return true
		}
		for _, p := range o.requiringApproval() {
			for _, r := range p.Rules {
				self := func(u string) bool { return u != "" && o.one(u, v.User) }
				if r.CanVeto && (o.named(p, r, v) || slices.ContainsFunc(r.Users, self)) {
					return true
				}
			}
		}
	}
	return false
}

// people returns one account for each person who voted.
func (o oracle) people() (users []string) {
	for _, v := range o.votes {
		if v.User != "" && !slices.ContainsFunc(users, func(u string) bool { return o.one(u, v.User) }) {
			users = append(users, v.User)
		}
	}
	return users
}

// may reports whether a person has an approval that counts under a rule.
func (o oracle) may(person string, p approval.Policy, r approval.Rule) bool {
	return slices.ContainsFunc(o.votes, func(v approval.Vote) bool { return o.one(person, v.User) && o.good(p, r, v) })
}

// assigned returns how many required approvals can be filled at the same time, and how many there are. For each
// set of people, it stores how many required approvals they can fill.
func (o oracle) assigned() (filled, required int) {
	people := o.people()
	best := map[uint64]int{0: 0}
	sit := func(may func(person string) bool) {
		required++
		next := map[uint64]int{}
		for set, n := range best {
			next[set] = max(next[set], n)
			for i, person := range people {
				if with := set | 1<<i; with != set && may(person) {
					next[with] = max(next[with], n+1)
				}
			}
		}
		best = next
	}
	for _, p := range o.requiringApproval() {
		for _, r := range p.Rules {
			required := r.RequiredApprovals
			if required < 1 || required > 64 {
				required = 1
			}
			for range required {
				sit(func(person string) bool { return o.may(person, p, r) })
			}
		}
		if o.needsExtra() {
			sit(func(person string) bool {
				return slices.ContainsFunc(p.Rules, func(r approval.Rule) bool { return o.may(person, p, r) })
			})
		}
	}
	for _, n := range best {
		filled = max(filled, n)
	}
	return filled, required
}

// needsExtra reports whether an unknown author makes an extra approval necessary.
func (o oracle) needsExtra() bool {
	return len(o.requiringApproval()) > 0 && o.refused() == "" && o.unknownAuthor()
}

func (o oracle) unknownAuthor() bool {
	return len(o.subject.UnknownAuthors) > 0 || slices.ContainsFunc(o.subject.Authors, o.program)
}

func (o oracle) program(author string) bool {
	return strings.HasPrefix(author, "system:")
}

// refused returns the policy that refuses the unknown author, or an empty string.
func (o oracle) refused() string {
	for _, p := range o.policies {
		if p.DenyUnknownAuthor && o.unknownAuthor() {
			return p.Name
		}
	}
	return ""
}

func (o oracle) outcome() approval.Outcome {
	filled, required := o.assigned()
	switch {
	case len(o.requiringApproval()) == 0:
		return approval.Blocked
	case o.subject.Digest == "":
		return approval.Pending
	case !o.subject.AuthorsKnown || slices.Contains(o.subject.Authors, ""):
		return approval.Blocked
	case len(o.subject.Authors) == 0 && len(o.subject.UnknownAuthors) == 0: // every change has an author, who can be unknown
		return approval.Blocked
	case o.vetoed(): // break-glass can override a refused author, but no veto
		return approval.Rejected
	case o.refused() != "":
		return approval.Blocked
	case filled == required && required > 0 && !o.frozen():
		return approval.Approved
	}
	return approval.Pending
}

// frozen reports whether there is a change freeze or a closed window at noon. All generated
// exclusions include noon.
func (o oracle) frozen() bool {
	return slices.ContainsFunc(o.policies, func(p approval.Policy) bool { return p.ChangeFreeze != "" || len(p.Windows.Exclude) > 0 })
}
