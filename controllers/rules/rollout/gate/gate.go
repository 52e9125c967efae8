// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package gate is the stage that decides whether the candidate may get traffic. Judge counts the votes. Promote
// asks for a switch unless there is an Obstacle, such as a missing approval or a check that has not passed:
//
//	ruling := gate.PromoteIfOpen(gate.CountVotes(in, flow, active, cand), cand)
//	if ruling.Move != nil {
//
// Steps, and Pods that start only after the approval, run new code before the switch. So they need the same
// approvals, and the gate gives them a permit. A permit is the action VerifyGate, which makes the reconciler
// check the approvals against the API server, as it does before a switch.
package gate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/utils/ptr"
)

// State is the result of the votes and break-glass requests for the candidate.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	votes     []v1alpha1.VoteStatus
	approvals string
	rejected  map[string]string
	Verdict   approval.Verdict
	// BreakGlass is the valid break-glass request for the candidate, or nil. Ignored are the invalid requests for its digest.
	BreakGlass      *approval.BreakGlassRequest
	IgnoredRequests []effect.IgnoredRequest
	// SwitchRequest is the promotion that this stage asks for, or nil.
	SwitchRequest *effect.SwitchRequest

	traffic   traffic.State
	serving   serving.State
	candidate candidate.State
}

// FromStatus returns the votes that the status records.
func FromStatus(in *world.World, flow traffic.State, active serving.State, cand candidate.State) State {
	st := &in.Release.Status
	return State{
		in: in, out: effect.NewOutput(in), traffic: flow, serving: active, candidate: cand,
		votes: st.Votes, approvals: st.Approvals, rejected: st.Rejected,
	}
}

// Output returns the writes, events and faults that this stage has decided so far.
func (g *State) Output() effect.Output { return g.out }

// FillStatus sets the fields of the status that this stage owns.
func (g *State) FillStatus(st *v1alpha1.ReleaseStatus) {
	st.Votes, st.Approvals, st.Rejected = g.votes, g.approvals, g.rejected
}

// CountVotes evaluates the votes on the candidate and explains each of them.
func CountVotes(in *world.World, flow traffic.State, active serving.State, cand candidate.State) State {
	g := FromStatus(in, flow, active, cand)
	g.votes, g.approvals, g.rejected = nil, "", g.stillRejected()
	c := cand.Status
	if c == nil {
		for _, v := range g.in.Votes {
			g.explain(approval.ExplainedVote{Vote: v, Why: cmp.Or(g.record(v), "There is no candidate to vote on, so the vote has no effect")})
		}
		return g
	}
	g.Verdict = g.in.EvaluateVotes(c)
	g.judgeBreakGlass(c)
	for _, v := range g.Verdict.Votes {
		if was := g.record(v.Vote); was != "" && !v.Counted {
			v.Why = was + ". The current candidate needs new votes"
		}
		g.explain(v)
	}
	if g.Verdict.Total > 0 {
		g.approvals = fmt.Sprintf("%d/%d", g.Verdict.Filled, g.Verdict.Total)
	}
	g.wakeForVotes(c)
	return g
}

// stillRejected returns the revisions of the candidates that have a rejection, by their digests. It reads the
// recorded candidate, because this decision may have replaced it.
//
//guard:i6
func (g *State) stillRejected() (revisions map[string]string) {
	if sw := g.traffic.CompletedSwitch; sw != nil && sw.Reason.Promotes() && sw.Reason != v1alpha1.SwitchUndo { // an author can roll back, and undo that
		return nil
	}
	for _, v := range g.in.Votes {
		revision := g.rejected[v.Digest]
		if c := g.in.Release.Status.Candidate; c != nil && c.Digest == v.Digest {
			revision = c.RevisionHash
		}
		if v.Decision == approval.Reject && revision != "" {
			if revisions == nil {
				revisions = map[string]string{}
			}
			revisions[v.Digest] = revision
		}
	}
	return revisions
}

// wakeForVotes schedules a new decision for when an approval starts or stops counting. The
// status shows that even if the candidate is not ready.
func (g *State) wakeForVotes(c *v1alpha1.CandidateStatus) {
	g.out.WakeBy(g.Verdict.ValidUntil)
	g.out.WakeBy(g.Verdict.OpensAt)
	for _, v := range g.in.Votes {
		if v.Decision != approval.Approve || v.Digest != c.Digest {
			continue
		}
		g.out.WakeBy(v.At.Add(-approval.ClockSkew)) // a vote from a clock that is ahead counts later
		for _, policy := range g.in.Policies {
			g.out.WakeBy(v.At.Add(policy.ValidFor))
		}
	}
}

func (g *State) explain(v approval.ExplainedVote) {
	vs := v1alpha1.VoteStatus{
		Slot: text.Clip(v.Slot, 63), User: text.Clip(v.User, 253), Decision: text.Clip(string(v.Decision), 16), Counted: v.Counted,
		Rule: text.Clip(v.Rule, 320), Why: text.Clip(v.Why, 512),
	}
	if !v.At.IsZero() {
		vs.Time = world.WholeSeconds(v.At)
	}
	if len(g.votes) < 32 {
		g.votes = append(g.votes, vs)
	}
}

// record says what a vote did for a revision that was promoted. It is empty if the vote is not
// valid, or if the history does not have its revision.
func (g *State) record(v approval.Vote) string {
	if v.Invalid != "" || v.Digest == "" {
		return ""
	}
	i := slices.IndexFunc(g.traffic.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Digest == v.Digest && h.Reason == v1alpha1.SwitchPromote
	})
	if i < 0 {
		return ""
	}
	revision, promotion := "an earlier revision", g.traffic.History[i]
	if a := g.serving.Active; a != nil && a.Digest == v.Digest {
		revision = "the active revision"
	}
	if v.Decision == approval.Approve && slices.Contains(promotion.Approvers, v.User) {
		return fmt.Sprintf("The vote helped to promote %s (epoch %d)", revision, promotion.Epoch)
	}
	return fmt.Sprintf("The vote is for %s, which was promoted without it (epoch %d)", revision, promotion.Epoch)
}

// judgeBreakGlass finds the break-glass request that promotes the candidate.
func (g *State) judgeBreakGlass(c *v1alpha1.CandidateStatus) {
	g.BreakGlass, g.IgnoredRequests = g.validBreakGlass(c)
	if g.BreakGlass != nil {
		g.out.WakeBy(approval.BreakGlassExpiry(g.in.Policies, *g.BreakGlass))
	}
	for _, request := range g.in.BreakGlassRequests {
		g.out.WakeBy(request.At) // a request from a clock that is ahead counts later
	}
}

// validBreakGlass returns the first valid break-glass request by slot, and why earlier ones are not valid.
func (g *State) validBreakGlass(c *v1alpha1.CandidateStatus) (valid *approval.BreakGlassRequest, void []effect.IgnoredRequest) {
	subject := g.in.ApprovalSubject(c)
	for i := range g.in.BreakGlassRequests {
		request := &g.in.BreakGlassRequests[i]
		why := approval.BreakGlassInvalid(g.in.Policies, subject, *request, g.in.Now)
		if why == "" {
			return request, void
		}
		if request.Digest == c.Digest {
			void = append(void, effect.IgnoredRequest{Slot: request.Slot, Why: why})
		}
	}
	return nil, void
}

// PromotionReason is how people promote the candidate, or empty. Approvals wait for the review of a
// break-glass. Another break-glass does not. The undoing of a rollback waits only for a veto.
//
//guard:i1
func (g *State) PromotionReason() v1alpha1.SwitchReason {
	switch {
	case g.candidate.IsUndoingRollback():
		if !g.candidate.MayBeVetoed() {
			return v1alpha1.SwitchUndo
		}
	case g.Verdict.Outcome == approval.Approved && !g.awaitsReview():
		return v1alpha1.SwitchPromote
	case g.BreakGlass != nil && g.Verdict.BreakGlassHelps() && g.belowReviewLimit():
		return v1alpha1.SwitchBreakGlass
	}
	return ""
}

// ValidUntil is when the requested promotion or the one in progress expires, if nothing else changes. Zero means never.
//
//guard:i7
func (g *State) ValidUntil() time.Time {
	if g.SwitchRequest != nil {
		return g.openUntil(g.SwitchRequest.Reason)
	}
	return g.openUntil(ptr.Deref(g.traffic.PatchingSwitch(), v1alpha1.SwitchStatus{}).Reason)
}

// openUntil is when the votes, the request to undo or the break-glass expire. Zero means never.
//
//guard:i7
func (g *State) openUntil(reason v1alpha1.SwitchReason) time.Time {
	switch back := g.candidate.RolledBack; {
	case reason == v1alpha1.SwitchPromote:
		return g.Verdict.ValidUntil
	case reason == v1alpha1.SwitchUndo && back != nil && back.UndoDeadline != nil:
		return back.UndoDeadline.Time
	case g.BreakGlass != nil:
		return approval.BreakGlassExpiry(g.in.Policies, *g.BreakGlass)
	}
	return g.in.Now
}

// VoteIsForPromotedRevision reports whether the vote in a slot is for a promoted revision. Nobody needs an event that
// it does not count for the next one.
func (g *State) VoteIsForPromotedRevision(slot string) bool {
	return slices.ContainsFunc(g.in.Votes, func(v approval.Vote) bool { return v.Slot == slot && g.record(v) != "" })
}
