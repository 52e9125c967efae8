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
	ballot    *ballot
	at        time.Time
	voters    []voter // sorted by earliest approval
	holders   [][]int // the voters with a seat, by place
	approvers [][]int // the voters who approve under any rule, by policy
}

// valid reports whether an approval is valid for a place. For the extra seat, it has to be valid for
// any other place of an ApprovalPolicy.
//
//guard:i6
func (b *ballot) valid(vote, at int, now time.Time) bool {
	v, where := &b.votes[vote], &b.places[at]
	if where.extra {
		for other := range b.places {
			if at := b.places[other]; !at.extra && !b.policies[at.policy].added() && b.valid(vote, other, now) {
				return true
			}
		}
		return false
	}
	return b.admitted[vote][at] &&
		!v.At.After(now.Add(ClockSkew)) &&
		now.Before(v.At.Add(b.policies[where.policy].ValidFor))
}

// fill assigns as many seats as possible. A voter who matches several rules gets the seat that
// helps most. This is a maximum bipartite matching of people and seats over all policies. People
// who approved earlier get their seats first.
func (b *ballot) fill(now time.Time) *filling {
	f := &filling{ballot: b, at: now,
		holders: make([][]int, len(b.places)), approvers: make([][]int, len(b.policies))}
	f.gather()
	for i := range f.voters {
		f.seat(i, make([]bool, len(b.places)))
		for p := range b.policies {
			if f.approvalUnder(i, p) >= 0 {
				f.approvers[p] = append(f.approvers[p], i)
			}
		}
	}
	return f
}

// gather groups the valid approvals by person.
//
//guard:i6
func (f *filling) gather() {
	byPerson := map[string]int{}
	for _, vote := range f.ballot.approvals { // earliest first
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

// approvalUnder returns the voter's earliest approval that is valid under any rule of a policy, or -1.
//
//guard:i6
func (f *filling) approvalUnder(who, policy int) int {
	for at := range f.ballot.places {
		if where := f.ballot.places[at]; where.policy == policy && !where.extra {
			if vote := f.approvalFor(who, at); vote >= 0 {
				return vote
			}
		}
	}
	return -1
}

// lacking returns how many seats of a policy are free, and how many more people it needs even after
// these seats are filled.
//
//guard:i6
func (f *filling) lacking(policy int) (seats, more int) {
	for at, where := range f.ballot.places {
		if where.policy == policy {
			seats += where.seats - len(f.holders[at])
		}
	}
	return seats, max(0, f.ballot.policies[policy].MinDistinctApprovers-len(f.approvers[policy])-seats)
}

// complete reports whether every policy is satisfied and there is at least one.
//
//guard:i6
func (f *filling) complete() bool {
	for p := range f.ballot.policies {
		if seats, more := f.lacking(p); seats > 0 || more > 0 {
			return false
		}
	}
	return len(f.ballot.places) > 0
}

// seated reports which voters have a seat.
func (f *filling) seated() []bool {
	sits := make([]bool, len(f.voters))
	for _, holders := range f.holders {
		for _, who := range holders {
			sits[who] = true
		}
	}
	return sits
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
	return now
}
