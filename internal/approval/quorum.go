// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"slices"
	"time"
)

// ClockSkew is how far in the future the time of an approval may be.
const ClockSkew = time.Minute

// A `voter` is a person with their valid approvals, the earliest first.
type voter struct {
	votes []int // indexes into ballot.votes
}

// assignment assigns approvers to required approvals at one point in time.
type assignment struct {
	ballot *ballot
	// now is the time at which the approvals have to be valid.
	now time.Time
	// `voters` are the people with a valid approval, sorted by their earliest approval.
	voters []voter
	// holders has the assigned approvers as indexes into `voters`, by requirement.
	holders [][]int
	// searchOrder has the indexes of the requirements, in the order in which assignVoter tries them.
	searchOrder []int
	// perChange has the assignment of each change that has code reviews. Only the assignment that assignApprovers returns has this list.
	perChange []*assignment
}

// isCodeReview reports whether an entry of b.votes is a code review, and not a vote that a person has cast.
func (b *ballot) isCodeReview(vote int) bool { return vote >= b.castCount }

// isValidFor reports whether an approval is valid for a requirement.
func (b *ballot) isValidFor(vote, groupIndex int, now time.Time) bool {
	if !b.matchesRule[vote][groupIndex] {
		return false
	}
	if b.isCodeReview(vote) {
		return true // A code review is for a commit, and does not expire.
	}
	castAt := b.votes[vote].At
	policy := &b.policies[b.requirements[groupIndex].policyIndex]
	isFromFuture := castAt.After(now.Add(ClockSkew))
	hasExpired := !now.Before(castAt.Add(policy.ValidFor))
	return !isFromFuture && !hasExpired
}

// assignApprovers assigns approvers to the required approvals. With code reviews, it returns the assignment of the change that lacks the most
// approvals.
func (b *ballot) assignApprovers(now time.Time) *assignment {
	if len(b.reviewsByChange) == 0 {
		return b.assign(now, b.approvals)
	}
	var perChange []*assignment
	for i, reviews := range b.reviewsByChange {
		perChange = append(perChange, b.forChange(i).assignForChange(now, reviews))
	}
	worst := slices.MinFunc(perChange, byProgress)
	worst.perChange = perChange
	return worst
}

// byProgress puts the assignment with more missing approvals first, and then the one with fewer required
// approvals. So the Total of a complete verdict is a number that each change reaches, which the verification
// of its AuditRecord relies on.
func byProgress(a, b *assignment) int {
	filledInA, totalInA := a.countApprovals()
	filledInB, totalInB := b.countApprovals()
	return cmp.Or(cmp.Compare(totalInB-filledInB, totalInA-filledInA), cmp.Compare(totalInA, totalInB))
}

// assign satisfies as many required approvals as possible. An approver who matches several rules counts
// for the one that helps most. This is a maximum bipartite matching of approvers and required approvals over
// all policies. People who approved earlier are assigned first.
func (b *ballot) assign(now time.Time, approvals []int) *assignment {
	s := &assignment{ballot: b, now: now, holders: make([][]int, len(b.requirements)), searchOrder: narrowestFirst(b.requirements)}
	s.groupByPerson(approvals)
	for i := range s.voters {
		s.assignVoter(i, make([]bool, len(b.requirements)))
	}
	return s
}

// narrowestFirst sorts the indexes of groups by the number of names that they accept. The missing approvals are then those that the
// most people can give. For example, one rule accepts qa or security, and another only security. An approver from security counts
// for the second, so the status asks both groups for the other approval.
func narrowestFirst(groups []requirement) []int {
	order := make([]int, len(groups))
	names := make([]int, len(groups))
	for i, group := range groups {
		order[i] = i
		for _, rule := range group.acceptedRules {
			names[i] += len(rule.Users) + len(rule.Groups)
			if rule.RBAC {
				names[i]++
			}
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(names[a], names[b]) })
	return order
}

// groupByPerson groups the valid approvals by person.
func (s *assignment) groupByPerson(approvals []int) {
	voterIndexByPerson := map[string]int{}
	for _, vote := range approvals { // earliest first
		if !s.isValidForAnyRule(vote) {
			continue
		}
		person := s.ballot.persons.personID(s.ballot.votes[vote].User)
		i, ok := voterIndexByPerson[person]
		if !ok {
			i = len(s.voters)
			voterIndexByPerson[person] = i
			s.voters = append(s.voters, voter{})
		}
		s.voters[i].votes = append(s.voters[i].votes, vote)
	}
}

func (s *assignment) isValidForAnyRule(vote int) bool {
	for groupIndex := range s.ballot.requirements {
		if s.ballot.isValidFor(vote, groupIndex, s.now) {
			return true
		}
	}
	return false
}

// assignVoter assigns an approver to a required approval, and reports whether that was possible. If all are taken, it
// reassigns other approvers where possible. Each of them still counts. In terms of the matching, this is one
// augmenting path. visited has the requirements that this search has already tried.
//
// For example, the rules qa and security require one approval each. Alice matches both rules, and Bob matches only
// qa. Alice approves first, and counts for qa. For Bob, assignVoter finds qa satisfied, and calls itself for Alice. She
// moves to security, because qa is visited. Bob then counts for qa.
func (s *assignment) assignVoter(voterIndex int, visited []bool) bool {
	for _, groupIndex := range s.searchOrder {
		if visited[groupIndex] || s.approvalFor(voterIndex, groupIndex) < 0 {
			continue
		}
		visited[groupIndex] = true
		if len(s.holders[groupIndex]) < s.ballot.requirements[groupIndex].required {
			s.holders[groupIndex] = append(s.holders[groupIndex], voterIndex)
			return true
		}
		for position, holder := range s.holders[groupIndex] {
			holderMoved := s.assignVoter(holder, visited)
			if holderMoved {
				s.holders[groupIndex][position] = voterIndex
				return true
			}
		}
	}
	return false
}

// approvalFor returns the approver's earliest approval that is valid for a requirement, or -1.
func (s *assignment) approvalFor(voterIndex, groupIndex int) int {
	for _, vote := range s.voters[voterIndex].votes {
		if s.ballot.isValidFor(vote, groupIndex, s.now) {
			return vote
		}
	}
	return -1
}

// isComplete reports whether every policy is satisfied and there is at least one.
func (s *assignment) isComplete() bool {
	filled, total := s.countApprovals()
	return filled == total && total > 0
}

// quorumExpiry returns when the quorum will be lost because approvals expire. Not every expiry has this
// effect, because another approver may count instead.
func (b *ballot) quorumExpiry(now time.Time) time.Time {
	if len(b.policies) == 0 {
		return time.Time{} // no approval is required, so none can expire
	}

	var expiries []time.Time
	for _, vote := range b.approvals {
		for p := range b.policies {
			if expiry := b.votes[vote].At.Add(b.policies[p].ValidFor); expiry.After(now) {
				expiries = append(expiries, expiry)
			}
		}
	}
	slices.SortFunc(expiries, time.Time.Compare)

	for _, expiry := range slices.CompactFunc(expiries, time.Time.Equal) {
		if !b.assignApprovers(expiry).isComplete() {
			return expiry
		}
	}
	if len(b.reviewsByChange) > 0 {
		return time.Time{} // code reviews satisfy all rules
	}
	return now
}
