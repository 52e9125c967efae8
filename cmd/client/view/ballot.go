// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
)

// Ballot says what a vote of the user would do.
type Ballot struct {
	// Open is true if people can vote on a candidate.
	Open bool
	// Seat is the rule for which the approval of the user is needed. If it is empty, Why has the reason.
	Seat, Why string
	// ValidFor is how long the approval would count, for example 24h.
	ValidFor string
	// Effect says what would happen after the approval.
	Effect string
	// Reviews are the uses of break-glass that the user can review.
	Reviews []v1alpha1.PendingReview
	// Expires is when the approvals expire, if that is before the next change window.
	Expires time.Time
	// MayReject is true if the user can reject the candidate. Veto is true if that would stop it now.
	MayReject, Veto bool
	// Unsure is true if the user may not read the policies. Admission then decides whether the user can vote.
	Unsure bool
	// Own is the vote of the user on this candidate, or nil.
	Own *Vote
}

// Rejected reports whether the user has rejected the candidate.
func (b Ballot) Rejected() bool { return b.Own != nil && b.Own.Decision == string(approval.Reject) }

// BallotOf evaluates the votes again, with one of the user added. accepted are the logins that can vote, or nil if they are unknown.
func BallotOf(w *World, accepted identity.Logins) (b Ballot) {
	c, who, policies := w.status().Candidate, w.Person, w.Applicable()
	if b.Reviews = w.reviewable(policies, accepted); c == nil {
		return b
	}
	for _, v := range CandidateVotes(&w.Release) {
		if v.User == who.User {
			b.Own = &v
		}
	}
	if b.Open = c.Halted == nil && digest.Rejectable(&w.Release) != ""; !b.Open {
		if b.Why = "You can vote when the candidate has started"; c.Halted != nil {
			b.Why = "The candidate is halted, so nobody can vote on it"
		}
		return b
	}
	if b.Why = who.LoginProblem(accepted, w.People); b.Why != "" {
		return b
	}
	you, now := w.you(policies), approval.Evaluate(policies, w.subject(), verifiedVotes(&w.Release), w.Now)
	approved, vote := w.withOwnVote(policies, approval.Approve)
	_, rejection := w.withOwnVote(policies, approval.Reject)
	if now.ExpireEarly() {
		b.Expires = now.ValidUntil
	}
	b.MayReject, b.Veto, b.Unsure = you.MayReject && !who.ReadOnly && !b.Rejected(), rejection.Counted, w.PoliciesHidden
	switch {
	case b.Rejected():
		b.Why = "You rejected this candidate. Withdraw your vote before you approve it"
	case slices.Contains(c.Authors, who.User):
		b.Why = "You changed this release, so you cannot approve it"
	case digest.OfCandidate(&w.Release) == "":
		b.Why = "The author has changed the release again, so nobody can approve this candidate at the moment"
	case !you.MayApprove:
		b.Why = "You cannot approve it: " + you.Why
	case len(now.Vetoes) > 0:
		b.Why = strings.Join(now.Vetoes, ", ") + " rejected this candidate, so no approval can promote it"
	case you.Approved || b.Own != nil && b.Own.Why == "":
	case b.Unsure && c.VetoTime != nil:
		b.Why = "Somebody rejected this candidate, so no approval can promote it"
	case b.Unsure && !condition(&w.Release, v1alpha1.ConditionApproved, v1alpha1.ReasonQuorumMet) && !condition(&w.Release, v1alpha1.ConditionApproved, v1alpha1.ReasonOutsideWindow):
		b.Seat, b.ValidFor, b.Effect = "a missing approval", "the time that the policy allows", "Your approval counts if a policy names you"
	case approved.Filled <= now.Filled:
		b.Why = "Your approval is not needed, because others have filled the seats that you can fill"
	default:
		validFor := shortestValidity(policies)
		b.Seat, b.ValidFor, b.Effect = cmp.Or(vote.Rule, "an additional approver"), hours(validFor), w.effect(policies, approved, validFor)
	}
	return b
}

// effect describes the verdict that an approval would cause.
func (w *World) effect(policies []approval.Policy, v approval.Verdict, validFor time.Duration) string {
	closed, opens := approval.Closed(policies, w.Now)
	next, verb := "The traffic", "switch"
	switch steps := StepsAhead(&w.Release); {
	case len(steps) > 0:
		next, verb = "Step "+steps[0], "start"
	case Unstarted(&w.Release):
		next, verb = "The candidate", "start"
	}
	last := "Yours is the last approval. " + next + map[string]string{"switch": " switches", "start": " starts"}[verb]
	switch freeze := approval.ChangeFreeze(policies); {
	case freeze.Reason != "":
		return next + " will not " + verb + " yet, because " + freeze.Reason
	case closed.Reason != "" && opens.After(w.Now.Add(validFor)):
		return "Your approval would expire before the next change window. Approve after " + clock(opens.Add(-validFor))
	case !v.QuorumMet:
		return "After yours, the release needs " + plural(v.Total-v.Filled, "more approval")
	case v.Reason == v1alpha1.ReasonAttestationMissing:
		return last + " as soon as the missing attestation arrives"
	case len(w.status().Reviews) > 0:
		return last + " after the review of an earlier break-glass"
	case closed.Reason != "":
		return last + " in the next change window"
	case w.Release.Spec.Paused:
		return last + " unless a pause, a change freeze or a closed window delays it"
	}
	return "Yours is the last approval. " + next + " can " + verb + " as soon as you approve"
}

// reviewable returns the pending reviews that the user can confirm. Without the policies, only admission knows the rules.
func (w *World) reviewable(policies []approval.Policy, accepted identity.Logins) []v1alpha1.PendingReview {
	who := w.Person
	return slices.DeleteFunc(slices.Clone(w.status().Reviews), func(r v1alpha1.PendingReview) bool {
		may, _ := approval.MayReview(policies, approval.Subject{Authors: r.Authors, People: w.People}, r.By, who.User, who.Groups, who.Permitted...)
		if w.PoliciesHidden {
			may = r.By != who.User && !slices.Contains(r.Authors, who.User)
		}
		return !may || who.ReadOnly || who.LoginProblem(accepted, w.People) != ""
	})
}

// CandidateVotes returns the votes on the current candidate. It begins with the annotations, so that people can
// see and withdraw a vote while the operator is stopped. A vote has no Why until the operator has seen it.
func CandidateVotes(rel *v1alpha1.Release) (all []Vote) {
	c := rel.Status.Candidate
	for _, key := range slices.Sorted(maps.Keys(rel.Annotations)) {
		slot, isVote := strings.CutPrefix(key, v1alpha1.VotePrefix)
		decision, voted, err := approval.ParseVote(rel.Annotations[key])
		if !isVote || err != nil || c == nil || !approval.SubjectOf(&rel.Status, c).Concerns(approval.Vote{Decision: decision, Digest: voted}) {
			continue
		}
		vote := v1alpha1.VoteStatus{Slot: slot, Decision: string(decision)}
		for _, v := range rel.Status.Votes {
			if v.Slot == slot && v.Decision == vote.Decision && (v.Counted || !v.Time.Before(&c.StartTime)) {
				vote = v
			}
		}
		vote.User, _ = receipt.Owner(rel.Annotations[v1alpha1.ReceiptPrefix+slot])
		all = append(all, Vote{vote, rel.Annotations[v1alpha1.CommentPrefix+slot]})
	}
	return all
}

// withOwnVote evaluates the votes as if the user voted now, and also returns that vote.
func (w *World) withOwnVote(policies []approval.Policy, decision approval.Decision) (approval.Verdict, approval.ExplainedVote) {
	who := w.Person
	votes := slices.DeleteFunc(verifiedVotes(&w.Release), func(v approval.Vote) bool { return v.User == who.User })
	verdict := approval.Evaluate(policies, w.subject(), append(votes, approval.Vote{
		Decision: decision, Digest: w.subject().Digest, User: who.User, Groups: who.Groups, Permitted: who.Permitted, At: w.Now,
	}), w.Now)
	return verdict, verdict.Votes[0] // votes are sorted by slot, and only this one has none
}

func shortestValidity(policies []approval.Policy) (shortest time.Duration) {
	for _, p := range policies {
		if len(p.Rules) > 0 && (shortest == 0 || p.ValidFor < shortest) {
			shortest = p.ValidFor
		}
	}
	return shortest
}

// LoginProblem says why the login of the user cannot vote. It is empty if no problem is known.
func (p *Person) LoginProblem(accepted identity.Logins, rule identity.Rule) string {
	const unproven = "You cannot vote, because your login does not prove that you signed in personally. "
	switch {
	case !rule.IsPerson(p.User):
		return "Only people can vote, and " + p.User + " is not a person"
	case accepted != nil && !accepted.Prove(p.Extra):
		return unproven + "It lacks " + accepted.Wanted() + ". Ask the platform team (docs/identity.md)"
	case len(p.Extra) == 0:
		return unproven + "Do not use --as, or ask the platform team (docs/identity.md)"
	}
	return ""
}
