// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// ballot has the votes on a subject while Evaluate judges them.
type ballot struct {
	electorate
	subject Subject
	// votes has the votes that people have cast, sorted by slot, and then one entry for each code review.
	votes []ExplainedVote
	cast  int
	// reviews has the positions in votes of the code reviews, for each change.
	reviews [][]int
	// admitted says whether the voter matches the rule, by vote and place. It is false for all
	// voters if nobody can satisfy the rule.
	admitted [][]bool
	// approvals are the votes that count unless they have expired, the earliest first.
	approvals []int
	// rejects has the slot of a rejection, by person.
	rejects map[string]string
}

// Evaluate judges the votes on a subject. It returns a verdict for any input. The outcome is
// Approved only if all of this is true:
//
//   - At least one policy has rules or needs no approval, and the digest and the
//     authors are known.
//   - Each seat of each policy is filled by a different person. A maximum
//     matching over all policies assigns the seats.
//   - If an author is unknown, each policy has one more seat.
//   - Each approver is a person, not a program. They match the rule, and no
//     account of theirs is an author or rejects the candidate.
//   - Each approval has a valid receipt for this digest and has not expired.
//     Clocks may differ by one minute.
//   - Instead of votes, a rule can have code reviews of each change (CountReviews).
//   - No author and no voter with a veto rejects this digest. A rejection never
//     expires, but the voter can withdraw it.
//   - Each image and manifest has the attestations that the policies require.
//   - No policy has a change freeze, and the windows of all policies are open.
//
//guard:i6
func Evaluate(policies []Policy, subject Subject, votes []Vote, now time.Time) Verdict {
	b := newBallot(policies, subject, votes)
	if outcome, reason, message := b.whyNotReady(); reason != "" {
		return b.unjudged(outcome, reason, message)
	}
	b.classify()
	b.addReviews()
	filling := b.fill(now)
	b.explainApprovals(filling)
	verdict := Verdict{
		Outcome: Pending, Reason: v1alpha1.ReasonAwaitingApproval,
		Seats: filling.seats(), Reviewers: b.reviewers(), Votes: b.votes[:b.cast], Missing: filling.missing(), Vetoes: b.vetoes(),
	}
	verdict.Filled, verdict.Total = filling.count()
	// No policy with rules is left only if one needs no approval.
	verdict.QuorumMet = (filling.complete() || len(b.policies) == 0) && len(verdict.Vetoes) == 0
	b.conclude(&verdict, policies, now)
	return verdict
}

// conclude computes the outcome from the votes, the change freezes and the windows.
//
//guard:i6
func (b *ballot) conclude(v *Verdict, policies []Policy, now time.Time) {
	freeze := ChangeFreeze(policies)
	closed, changes := Closed(policies, now)
	unattested := b.subject.unattested(policies)
	switch {
	case len(v.Vetoes) > 0:
		v.Outcome, v.Reason, v.Message = Rejected, v1alpha1.ReasonRejected, b.rejectedMessage()
	case freeze.Reason != "":
		v.Reason, v.Message = v1alpha1.ReasonChangeFreeze, freeze.String()
		if !v.QuorumMet {
			v.Message += "; people can vote meanwhile: " + missingMessage(v.Missing)
		}
	case unattested != "":
		v.Reason, v.Message = v1alpha1.ReasonAttestationMissing, unattested
	case !v.QuorumMet:
		v.Message = missingMessage(v.Missing)
		if never := b.unsatisfiable(); len(never) > 0 {
			v.Reason, v.Message = v1alpha1.ReasonUnsatisfiable, atMost(maxSentences, never)
		}
		v.Message += b.attestationNotes()
	case closed.Reason != "":
		v.Reason, v.Message, v.OpensAt, v.ValidUntil = v1alpha1.ReasonOutsideWindow, closed.String(), changes, b.until(now)
	default:
		v.Outcome, v.Reason, v.Message = Approved, v1alpha1.ReasonQuorumMet, v.approvedMessage()
		v.ValidUntil = Earliest(b.until(now), changes)
	}
}

func newBallot(policies []Policy, subject Subject, votes []Vote) *ballot {
	b := &ballot{electorate: newElectorate(policies, subject), subject: subject, rejects: map[string]string{}, cast: len(votes)}
	for _, v := range votes {
		b.votes = append(b.votes, ExplainedVote{Vote: v})
	}
	slices.SortFunc(b.votes, func(a, b ExplainedVote) int { return compareVotes(a.Vote, b.Vote) })
	return b
}

// compareVotes sorts votes by slot. It compares all fields, so the order of the input never
// matters.
func compareVotes(a, b Vote) int {
	return cmp.Or(
		strings.Compare(a.Slot, b.Slot), a.At.Compare(b.At), strings.Compare(a.User, b.User),
		strings.Compare(string(a.Decision), string(b.Decision)), strings.Compare(a.Digest, b.Digest),
		strings.Compare(a.Invalid, b.Invalid), strings.Compare(a.Comment, b.Comment),
		slices.Compare(a.Groups, b.Groups), slices.Compare(a.Permitted, b.Permitted),
	)
}

// whyNotReady says why votes cannot be judged yet. The reason is empty if they can.
//
//guard:i6
func (b *ballot) whyNotReady() (Outcome, string, string) {
	switch {
	case !b.enabled:
		return Blocked, v1alpha1.ReasonNoPolicy, noPolicy.String()
	case b.subject.Digest == "":
		return Pending, v1alpha1.ReasonAwaitingApproval, noDigest
	case !b.subject.authorsKnown():
		return Blocked, v1alpha1.ReasonAuthorsUnknown, noAuthors.String()
	case b.refuses.Reason != "":
		return Blocked, v1alpha1.ReasonAuthorsUnknown, b.subject.explainRefusal(b.refuses)
	}
	return Pending, "", ""
}

// authorsKnown reports whether the list of authors is complete. Every change has an author, so an
// empty list is not complete.
//
//guard:i6
func (s Subject) authorsKnown() bool {
	return s.AuthorsKnown && !s.tooManyAuthors && len(s.Authors) > 0 && !slices.Contains(s.Authors, "")
}

// unjudged returns a verdict for votes that cannot be judged yet, and gives each of them the
// reason.
func (b *ballot) unjudged(outcome Outcome, reason, message string) Verdict {
	for i := range b.votes {
		b.votes[i].Why = cmp.Or(b.votes[i].Invalid, "it does not count yet: "+message)
	}
	return Verdict{Outcome: outcome, Reason: reason, Votes: b.votes, Message: message}
}

// classify finds the vetoes, and the approvals that count unless they have expired. It explains why
// each other vote has no effect.
func (b *ballot) classify() {
	proven := make([]int, 0, len(b.votes))
	for i := range b.votes {
		if b.votes[i].Why = b.whyInvalid(b.votes[i].Vote); b.votes[i].Why == "" {
			proven = append(proven, i)
		}
	}
	for _, i := range proven {
		if b.votes[i].Decision == Reject {
			b.reject(i)
		}
	}
	b.admitted = make([][]bool, len(b.votes))
	for _, i := range proven {
		if v := &b.votes[i]; v.Decision == Approve {
			b.admitted[i] = b.admission(v.User, v.Groups, v.Permitted)
			if v.Why = b.whyIneligible(i); v.Why == "" {
				b.approvals = append(b.approvals, i)
			}
		}
	}
	slices.SortStableFunc(b.approvals, func(x, y int) int { return b.votes[x].At.Compare(b.votes[y].At) })
}

// admission returns whether the voter matches the rule, by place.
//
//guard:i6
func (e *electorate) admission(user string, groups, permitted []string) []bool {
	admitted := make([]bool, len(e.places))
	for at, where := range e.places {
		admitted[at] = where.broken == "" && where.admits(user, groups, permitted)
	}
	return admitted
}

// reject records a rejection, and whether it is a veto.
//
//guard:i6
func (b *ballot) reject(i int) {
	v := &b.votes[i]
	b.rejects[b.persons.of(v.User)] = v.Slot
	if _, is := b.author(v.User); is {
		v.Counted, v.Why = true, vetoOfAuthor
		return
	}
	for _, where := range b.places {
		if b.mayVeto(where, v.User, v.Groups, v.Permitted) {
			v.Counted, v.Rule, v.Why = true, b.label(where), vetoOfRule
			return
		}
	}
	v.Why = noVeto
}

// vetoes returns the users whose rejections block the candidate.
//
//guard:i6
func (b *ballot) vetoes() []string {
	var users []string
	for i := range b.votes {
		if b.votes[i].Counted && b.votes[i].Decision == Reject {
			users = append(users, b.votes[i].User)
		}
	}
	return set(users)
}
