// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"slices"
	"time"
)

// ClockSkew is how far in the future the time of an approval may be.
const ClockSkew = time.Minute

// voter is a person with their valid approvals, the earliest first.
type voter struct {
	votes []int // indexes into ballot.votes
}

// filling assigns voters to seats at one point in time.
type filling struct {
	ballot  *ballot
	at      time.Time
	voters  []voter // sorted by earliest approval
	holders [][]int // the voters with a seat, by place
	// changes has the filling of each change that has code reviews. This one has the fewest seats of them.
	changes []*filling
}

// valid reports whether an approval is valid for a place.
//
//guard:i6
func (b *ballot) valid(vote, at int, now time.Time) bool {
	v, where := &b.votes[vote], &b.places[at]
	review := vote >= b.cast // it is for a commit, and does not expire
	return b.admitted[vote][at] && (review || !v.At.After(now.Add(ClockSkew)) && now.Before(v.At.Add(b.policies[where.policy].ValidFor)))
}

// fill assigns the seats. With code reviews, it returns the filling of the change that lacks the most approvals.
//
//guard:i6
func (b *ballot) fill(now time.Time) *filling {
	if len(b.reviews) == 0 {
		return b.match(now, b.approvals)
	}
	var changes []*filling
	for _, reviews := range b.reviews {
		changes = append(changes, b.matchReviews(now, reviews))
	}
	worst := slices.MinFunc(changes, byFilledSeats)
	worst.changes = changes
	return worst
}

func byFilledSeats(a, b *filling) int {
	x, _ := a.count()
	y, _ := b.count()
	return x - y
}

// match assigns as many seats as possible. A voter who matches several rules gets the seat that
// helps most. This is a maximum bipartite matching of people and seats over all policies. People
// who approved earlier get their seats first.
func (b *ballot) match(now time.Time, approvals []int) *filling {
	f := &filling{ballot: b, at: now, holders: make([][]int, len(b.places))}
	f.gather(approvals)
	for i := range f.voters {
		f.seat(i, make([]bool, len(b.places)))
	}
	return f
}

// gather groups the valid approvals by person.
//
//guard:i6
func (f *filling) gather(approvals []int) {
	byPerson := map[string]int{}
	for _, vote := range approvals { // earliest first
		if !f.validAnywhere(vote) {
			continue
		}
		key := f.ballot.persons.of(f.ballot.votes[vote].User)
		i, ok := byPerson[key]
		if !ok {
			i = len(f.voters)
			byPerson[key] = i
			f.voters = append(f.voters, voter{})
		}
		f.voters[i].votes = append(f.voters[i].votes, vote)
	}
}

func (f *filling) validAnywhere(vote int) bool {
	for at := range f.ballot.places {
		if f.ballot.valid(vote, at, f.at) {
			return true
		}
	}
	return false
}

// seat finds a seat for a voter. If all are taken, it moves other voters to other seats where
// possible. None of them loses a seat. In terms of the matching, this is one augmenting path.
//
//guard:i6
func (f *filling) seat(who int, asked []bool) bool {
	for at := range f.ballot.places {
		if asked[at] || f.approvalFor(who, at) < 0 {
			continue
		}
		asked[at] = true
		if len(f.holders[at]) < f.ballot.places[at].seats {
			f.holders[at] = append(f.holders[at], who)
			return true
		}
		for k, holder := range f.holders[at] {
			if f.seat(holder, asked) {
				f.holders[at][k] = who
				return true
			}
		}
	}
	return false
}

// approvalFor returns the voter's earliest approval that is valid for a place, or -1.
func (f *filling) approvalFor(who, at int) int {
	for _, vote := range f.voters[who].votes {
		if f.ballot.valid(vote, at, f.at) {
			return vote
		}
	}
	return -1
}

// complete reports whether every policy is satisfied and there is at least one.
//
//guard:i6
func (f *filling) complete() bool {
	filled, total := f.count()
	return filled == total && total > 0
}

// until returns when the quorum will be lost because approvals expire. Not every expiry has this
// effect, because another approver may take over the seat.
//
//guard:i6
func (b *ballot) until(now time.Time) time.Time {
	if len(b.policies) == 0 {
		return time.Time{} // no approval is required, so none can expire
	}
	var ends []time.Time
	for _, vote := range b.approvals {
		for p := range b.policies {
			if end := b.votes[vote].At.Add(b.policies[p].ValidFor); end.After(now) {
				ends = append(ends, end)
			}
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	for _, end := range slices.CompactFunc(ends, time.Time.Equal) {
		if !b.fill(end).complete() {
			return end
		}
	}
	if len(b.reviews) > 0 {
		return time.Time{} // code reviews fill all seats
	}
	return now
}
