// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/identity"
)

// persons maps accounts to people. Each account that no policy lists is a separate person.
type persons struct {
	key  map[string]string // one account that represents the person, by account
	name map[string]string // the person's name, by that account
	// spelled has the people by each spelling of their accounts, and identified those who have an account with an ID.
	spelled    map[string][]string
	identified map[string]bool
}

// links has the next account of the same person for each account. The last one links to itself.
type links map[string]string

// last returns the account that represents the person.
//
//guard:i6
func (next links) last(user string) string {
	for next[user] != user {
		next[user] = next[next[user]] // shortens the path, so that long lists stay fast
		user = next[user]
	}
	return user
}

// merge combines the lists of people of all policies. If two policies list the same account, all
// accounts of both entries belong to one person.
//
//guard:i6
func merge(policies []Policy) persons {
	p := persons{key: map[string]string{}, name: map[string]string{}, spelled: map[string][]string{}, identified: map[string]bool{}}
	next := links{}
	for i := range policies {
		for _, person := range policies[i].Persons {
			for _, user := range person.Users {
				next[user] = cmp.Or(next[user], user)
				next[next.last(user)] = next.last(person.Users[0])
				if _, id := attestation.SplitAccount(user); id != "" { // two entries can have one account with different logins
					next[id] = cmp.Or(next[id], id)
					next[next.last(id)] = next.last(user)
				}
			}
		}
	}
	for user := range next {
		p.key[user] = next.last(user)
		for _, name := range spellings(user) {
			p.spelled[name] = append(p.spelled[name], p.key[user])
		}
		if _, id := attestation.SplitAccount(user); id != "" {
			p.identified[p.key[user]] = true
		}
	}
	for i := range policies {
		for _, person := range policies[i].Persons {
			for _, user := range person.Users {
				key := p.of(user)
				if was, ok := p.name[key]; person.Name != "" && (!ok || person.Name < was) {
					p.name[key] = person.Name
				}
			}
		}
	}
	return p
}

// of returns an ID of the person, which all their accounts share.
func (p persons) of(user string) string {
	login, id := attestation.SplitAccount(user)
	return cmp.Or(p.key[user], p.key[id], p.key[login], id, user)
}

// nameOf returns the person's name for messages, or the account if they have none.
func (p persons) nameOf(user string) string { return cmp.Or(p.name[p.of(user)], user) }

// place is a rule with its seats. The policy ExcessName has one that nobody can fill.
type place struct {
	policy int
	rule   Rule
	seats  int
	broken string // why nobody can ever fill a seat here
	// among are the rules whose people can fill a seat. The extra seat for an unknown author has several.
	among []namedRule
}

// namedRule is a rule and the name of its policy.
type namedRule struct {
	policy string
	Rule
}

// electorate says who may approve and who may reject. It knows neither votes nor the time.
type electorate struct {
	policies []Policy
	places   []place
	persons  persons
	people   identity.Rule
	authors  map[string]string // the author's account, by person
	attested contributors
	unknown  string      // describes a change by an unknown author, or is empty
	refuses  Explanation // why a policy refuses the unknown author, or empty
	enabled  bool        // whether any policy allows promotions
}

// newElectorate takes people and unknownAuthorPolicy from all policies, also from those without rules.
//
//guard:i6
func newElectorate(policies []Policy, subject Subject) electorate {
	e := electorate{authors: map[string]string{}, people: subject.People, unknown: cmp.Or(subject.unknown(), subject.unknownContributor())}
	all := byName(policies)
	for i := range all {
		all[i] = normal(all[i])
	}
	e.persons = merge(all)
	for _, p := range all {
		e.enabled = e.enabled || p.enables()
		if p.RefuseUnknownAuthor && e.unknown != "" {
			e.refuses = Explanation{Reason: fmt.Sprintf("%s, and policy %s refuses unknown authors", e.unknown, p.Name), Advice: "a person has to apply the change, or the policy has to allow an extra approval instead"}
		}
		if !p.seatless() {
			e.policies = append(e.policies, p)
		}
	}
	for _, author := range set(subject.Authors) {
		e.authors[e.persons.of(author)] = author
	}
	for i := range e.policies {
		e.places = append(e.places, placesOf(i, e.policies[i])...)
	}
	e.attested, e.unknown = e.persons.contributors(subject.Contributors), Unknown(subject)
	e.requireExtraApproval()
	return e
}

// maxCount is the largest number of seats of a rule. A Release cannot have more votes.
const maxCount = 64

//guard:i6
func placesOf(index int, p Policy) (places []place) {
	for _, rule := range p.Rules {
		at := place{policy: index, rule: rule, seats: rule.RequiredApprovals, among: []namedRule{{p.Name, rule}}}
		switch {
		case rule.RequiredApprovals < 1 || rule.RequiredApprovals > maxCount:
			at.seats, at.broken = 1, "its requiredApprovals is not from 1 to 64"
		case len(rule.Users) == 0 && len(rule.Groups) == 0 && !rule.RBAC:
			at.broken = "it names no users and no groups"
		case p.ValidFor <= 0:
			at.broken = "its policy has no validFor, so each approval expires at once"
		}
		places = append(places, at)
	}
	if p.Name == ExcessName {
		broken := fmt.Sprintf("the policies of this namespace together have more than %d rules, %d names or %d windows", MaxVotes, maxNames, maxWindows)
		places = append(places, place{policy: index, seats: 1, broken: broken})
	}
	return places
}

func (e *electorate) label(at place) string {
	return e.policies[at.policy].Name + "/" + at.rule.Name
}

// author returns the account with which this person changed the revision, if they did.
//
//guard:i6
func (e *electorate) author(user string) (account string, is bool) {
	if account, is = e.authors[e.persons.of(user)]; is {
		return account, true
	}
	c, is := e.contributor(user)
	return c.Account, is
}

// admits reports whether the voter matches a rule of this place.
func (p place) admits(user string, groups, permitted []string) bool {
	return slices.ContainsFunc(p.among, func(r namedRule) bool { return r.admits(user, groups, permitted) })
}

// admits reports whether the voter matches the rule. Its lists are sorted, and can be long.
//
//guard:i6
func (r namedRule) admits(user string, groups, permitted []string) bool {
	contains := func(names []string, name string) bool {
		_, found := slices.BinarySearch(names, name)
		return found
	}
	return contains(r.Users, user) || slices.ContainsFunc(groups, func(g string) bool { return contains(r.Groups, g) }) ||
		r.RBAC && slices.Contains(permitted, RuleID(r.policy, r.Name))
}

// mayVeto reports whether the rule gives the voter a veto. Unlike an approval, a veto also counts
// from another account of a person whom the rule names.
//
//guard:i6
func (e *electorate) mayVeto(at place, user string, groups, permitted []string) bool {
	same := func(named string) bool { return e.persons.of(named) == e.persons.of(user) }
	return at.rule.CanVeto && (at.admits(user, groups, permitted) || slices.ContainsFunc(at.rule.Users, same))
}
