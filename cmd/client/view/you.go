// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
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

// You says what the user can do, and what their vote would cause. It is advice: admission decides about each vote.
type You struct {
	User string `json:"user"`
	// Open is true if people can vote on a candidate.
	Open bool `json:"-"`
	// MayApprove is true if the candidate needs an approval that the user can give. Otherwise, Why has the reason.
	MayApprove bool   `json:"mayApprove"`
	Why        string `json:"why,omitempty"`
	// Seat is the rule that needs the approval. ValidFor is how long the approval would count, and Effect what would follow.
	Seat     string `json:"seat,omitempty"`
	ValidFor string `json:"validFor,omitempty"`
	Effect   string `json:"effect,omitempty"`
	// MayReject is true if the user can reject the candidate. Veto is true if that would stop it now.
	MayReject bool `json:"mayReject"`
	Veto      bool `json:"veto,omitempty"`
	// MayBreakGlass is true if the user can promote the candidate in an emergency.
	MayBreakGlass bool `json:"mayBreakGlass,omitempty"`
	// Own is the vote of the user on this candidate, or nil.
	Own *Vote `json:"own,omitempty"`
	// Reviews are the uses of break-glass that the user can review.
	Reviews []v1alpha1.PendingReview `json:"reviews,omitempty"`
	// Expires is when the approvals expire, if that is before the next change window.
	Expires time.Time `json:"expires,omitzero"`
	// Unsure is true if the user may not read the policies.
	Unsure bool `json:"unsure,omitempty"`
	// Ineligible is true if the policies would not count any approval of the user.
	Ineligible bool `json:"-"`
}

// Rejected reports whether the user has rejected the candidate.
func (y *You) Rejected() bool { return y.Own != nil && y.Own.Decision == string(approval.Reject) }

// YouOf evaluates the votes again, with one of the user added. The World needs its Person and its policies.
func YouOf(w *World) *You {
	rel, c, who, policies := &w.Release, w.status().Candidate, w.Person, w.Applicable()
	y := &You{User: who.User, Reviews: w.reviewable(policies), Unsure: w.PoliciesHidden}
	for _, v := range CandidateVotes(rel) {
		if v.User == who.User {
			y.Own = &v
		}
	}
	switch {
	case c == nil:
	case c.Halted != nil:
		y.Why = "The candidate is halted, so nobody can vote on it"
	case c.Digest == "":
		y.Why = "You can vote when the candidate has started"
	default:
		if y.Open, y.Why = true, who.LoginProblem(w.Logins, w.People); y.Why == "" {
			w.weigh(y, policies)
		}
	}
	return y
}

// weigh finds out what a vote on an open candidate would do.
func (w *World) weigh(y *You, policies []approval.Policy) {
	rel, c, who, subject := &w.Release, w.status().Candidate, w.Person, w.subject()
	eligible, why := approval.Eligibility(policies, subject, who.User, who.Groups, who.Permitted...)
	if !eligible && who.Unrestricted && approval.LacksRole(policies, subject, who.User, who.Groups) {
		why = approval.ExplainWildcardRole(who.User, rel.Namespace)
	}
	mayReject, _ := approval.MayReject(policies, subject, who.User, who.Groups, who.Permitted...)
	mayBreakGlass, _ := approval.MayBreakGlass(policies, subject, who.User, who.Groups)
	now := approval.Evaluate(policies, subject, verifiedVotes(rel), w.Now)
	approved, vote := w.withOwnVote(policies, approval.Approve)
	_, rejection := w.withOwnVote(policies, approval.Reject)
	y.MayReject, y.Veto, y.MayBreakGlass = (mayReject || y.Unsure) && !who.ReadOnly && !y.Rejected(), rejection.Counted, mayBreakGlass && !who.ReadOnly
	if y.Ineligible = !eligible && !y.Unsure; now.ExpiresBeforeWindow() {
		y.Expires = now.ValidUntil
	}
	switch {
	case y.Rejected():
		y.Why = "You rejected this candidate. Withdraw your vote before you approve it"
	case slices.Contains(c.Authors, who.User):
		y.Why = "You changed this release, so you cannot approve it"
	case digest.OfCandidate(rel) == "":
		y.Why = "The author has changed the release again, so nobody can approve this candidate at the moment"
	case y.Ineligible:
		y.Why = "You cannot approve it: " + why.String()
	case who.ReadOnly:
		y.Why = fmt.Sprintf("You may not write Releases in namespace %s. Ask an administrator to run: "+
			"kubectl create rolebinding approvers -n %[1]s --clusterrole=release-approver --user=%s", rel.Namespace, who.User)
	case len(now.Vetoes) > 0:
		y.Why = strings.Join(now.Vetoes, ", ") + " rejected this candidate, so no approval can promote it"
	case y.Own != nil && (y.Own.Counted || y.Own.Why == ""):
	case y.Unsure && c.VetoTime != nil:
		y.Why = "Somebody rejected this candidate, so no approval can promote it"
	case y.Unsure && !approvedIs(rel, v1alpha1.ReasonQuorumMet, v1alpha1.ReasonOutsideWindow):
		y.Seat, y.ValidFor, y.Effect = "a missing approval", "the time that the policy allows", "Your approval counts if a policy names you"
	case approved.Filled <= now.Filled:
		y.Why = "Your approval is not needed, because others have filled the seats that you can fill"
	default:
		validFor := shortestValidity(policies)
		y.Seat, y.ValidFor, y.Effect = cmp.Or(vote.Rule, "an additional approver"), hours(validFor), w.effect(policies, approved, validFor)
	}
	y.MayApprove = y.Seat != ""
}

// subject returns the candidate as the operator recorded it.
func (w *World) subject() approval.Subject {
	subject := approval.SubjectOf(w.status(), w.status().Candidate)
	subject.People, subject.AuthorsKnown = w.People, !approvedIs(&w.Release, v1alpha1.ReasonAuthorsUnknown)
	return subject
}

// effect describes the verdict that an approval would cause.
func (w *World) effect(policies []approval.Policy, v approval.Verdict, validFor time.Duration) string {
	closed, opens := approval.WhyWindowsClosed(policies, w.Now)
	next, verb := "The traffic", "switch"
	switch steps := w.stepsAhead(); {
	case len(steps) > 0:
		next, verb = "Step "+steps[0], "start"
	case w.Unstarted():
		next, verb = "The candidate", "start"
	}
	last := "Yours is the last approval. " + next + map[string]string{"switch": " switches", "start": " starts"}[verb]
	switch freeze := approval.ChangeFreeze(policies); {
	case freeze.Reason != "":
		return next + " will not " + verb + " yet, because " + freeze.Reason
	case closed.Reason != "" && opens.After(w.Now.Add(validFor)):
		return "Your approval would expire before the next change window. Approve after " + clock(opens.Add(-validFor))
	case !v.QuorumMet:
		return "After yours, the release needs " + Plural(v.Total-v.Filled, "more approval")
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
func (w *World) reviewable(policies []approval.Policy) []v1alpha1.PendingReview {
	who := w.Person
	return slices.DeleteFunc(slices.Clone(w.status().Reviews), func(r v1alpha1.PendingReview) bool {
		may, _ := approval.MayReview(policies, approval.Subject{Authors: r.Authors, People: w.People}, r.By, who.User, who.Groups, who.Permitted...)
		if w.PoliciesHidden {
			may = r.By != who.User && !slices.Contains(r.Authors, who.User)
		}
		return !may || who.ReadOnly || who.LoginProblem(w.Logins, w.People) != ""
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
	switch {
	case !rule.IsPerson(p.User):
		return "Only people can vote, and " + p.User + " is not a person"
	case accepted != nil && !accepted.ProvePersonalLogin(p.Extra):
		return "You cannot vote, because your login does not prove that you signed in personally. It lacks " + accepted.DescribeAccepted() + ". Ask the platform team (docs/identity.md)"
	}
	return ""
}
