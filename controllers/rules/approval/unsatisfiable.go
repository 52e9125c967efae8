// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/controllers/rules/identity"
)

// Unsatisfiable lists the requirements that nobody can ever satisfy. Each is a sentence without a
// full stop that says who has to fix the policy. The members of a group are not known here, so each
// group is assumed to have enough of them. The same is true of users who may approve by RBAC.
//
// The subject needs neither a digest nor a complete list of authors, so people can see these
// mistakes before they vote.
func Unsatisfiable(policies []Policy, subject Subject) []string {
	b := newBallot(policies, subject, nil)
	return b.unsatisfiable()
}

// MaxVotes is how many votes a Release can have.
const MaxVotes = 32

// unsatisfiable simulates that everybody who can approve does, and returns what is still missing.
// The time for that grows fast with the number of seats, and the owner of a policy must not be able
// to slow down the operator. So it does not simulate more seats than there can be votes.
//
//guard:i18
func (b *ballot) unsatisfiable() []string {
	if needed := b.needed(); needed > MaxVotes {
		return []string{fmt.Sprintf("the policies require %d approvals in total, and a Release can have only %d votes: ask the owners of the policies to require fewer",
			needed, MaxVotes)}
	}
	all := b.everybody()
	all.cast = len(all.votes)
	all.classify()
	missing := all.fill(time.Time{}).missing()
	for i := range missing { // all members have approved already
		missing[i].Groups, missing[i].ByRBAC = nil, nil
	}
	return sentences(missing)
}

// needed returns how many people have to approve at least.
func (e *electorate) needed() (seats int) {
	for _, where := range e.places {
		seats += where.seats
	}
	return seats
}

// everybody returns a ballot in which everybody approves. Rules with groups, RBAC or many users are
// assumed to have enough people, and the same invented voters match all of them.
//
//guard:i18
func (e *electorate) everybody() *ballot {
	const digest, member = "any", "member of any group"
	all := &ballot{electorate: *e, subject: Subject{Digest: digest}, rejects: map[string]string{}}
	all.places, all.people = slices.Clone(e.places), identity.Rule{} // the invented voters have no real names
	all.attested.unlisted = ""
	approve := func(user string, groups ...string) {
		all.votes = append(all.votes, ExplainedVote{Vote: Vote{Decision: Approve, Digest: digest, User: user, Groups: groups}})
	}
	var named []string
	for i := range all.places {
		among := slices.Clone(all.places[i].among)
		for j, r := range among {
			if len(r.Groups) > 0 || r.RBAC || len(r.Users) > MaxVotes {
				among[j].Users, among[j].Groups, among[j].RBAC = nil, []string{member}, false
			} else {
				named = append(named, r.Users...)
			}
		}
		all.places[i].among = among
	}
	for _, user := range set(named) {
		if e.people.IsPerson(user) && e.excludedByAttestation(user).Reason == "" {
			approve(user)
		}
	}
	for _, user := range e.members() {
		approve(user, member)
	}
	return all
}

// members returns the users who may be in any group. They are invented, unless only a few listed people can approve.
//
//guard:i18
func (e *electorate) members() (users []string) {
	if e.attested.unlisted != "" && len(e.persons.key) <= 2*MaxVotes {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(e.persons.key)), func(user string) bool { return e.excluded(user).Reason != "" })
	}
	for i := range e.needed() {
		users = append(users, fmt.Sprintf("member %d", i))
	}
	return users
}
