// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
)

// gate is the stage that evaluates the votes and break-glass requests for the candidate.
type gate struct {
	stage
	traffic   *traffic
	serving   *serving
	candidate *candidate
	votes     []v1alpha1.VoteStatus
	approvals string
	verdict   approval.Verdict
	// breakGlass is the valid break-glass request for the candidate, or nil. ignored are others.
	breakGlass *approval.BreakGlassRequest
	ignored    []ignored
	rejected   map[string]string
}

// judge evaluates the votes on the candidate and explains each of them.
func (g *gate) judge() {
	g.votes, g.approvals, g.rejected = nil, "", g.stillRejected()
	c := g.candidate.status
	if c == nil {
		for _, v := range g.Votes {
			g.explain(approval.ExplainedVote{Vote: v, Why: cmp.Or(g.record(v), "There is no candidate to vote on. The vote stays as a record")})
		}
		return
	}
	g.verdict = g.evaluate(c)
	g.judgeBreakGlass(c)
	for _, v := range g.verdict.Votes {
		if was := g.record(v.Vote); was != "" && !v.Counted {
			v.Why = was + ". The current candidate needs new votes"
		}
		g.explain(v)
	}
	if g.verdict.Total > 0 {
		g.approvals = fmt.Sprintf("%d/%d", g.verdict.Filled, g.verdict.Total)
	}
	g.wakeForVotes(c)
}

// stillRejected returns the revisions of the candidates that have a rejection, by their digests. It reads the
// recorded candidate, because this decision may have replaced it.
//
//guard:i6
func (g *gate) stillRejected() (revisions map[string]string) {
	if sw := g.traffic.landed; sw != nil && sw.Reason.Promotes() {
		return nil
	}
	for _, v := range g.Votes {
		revision := g.rejected[v.Digest]
		if c := g.Release.Status.Candidate; c != nil && c.Digest == v.Digest {
			revision = c.Revision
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
func (g *gate) wakeForVotes(c *v1alpha1.CandidateStatus) {
	g.wake(g.verdict.ValidUntil)
	g.wake(g.verdict.OpensAt)
	for _, v := range g.Votes {
		if v.Decision != approval.Approve || v.Digest != c.Digest {
			continue
		}
		g.wake(v.At.Add(-approval.ClockSkew)) // a vote from a clock that is ahead counts later
		for _, policy := range g.Policies {
			g.wake(v.At.Add(policy.ValidFor))
		}
	}
}

func (s *World) evaluate(c *v1alpha1.CandidateStatus) approval.Verdict {
	return approval.Evaluate(s.Policies, s.subject(c), s.Votes, s.Now)
}

//guard:i1
func (s *World) subject(c *v1alpha1.CandidateStatus) approval.Subject {
	subject := approval.SubjectOf(&s.Release.Status, c)
	subject.AuthorsKnown, subject.People = s.Authors.Known, s.People
	return subject
}

func (g *gate) explain(v approval.ExplainedVote) {
	vs := v1alpha1.VoteStatus{
		Slot: clip(v.Slot, 63), User: clip(v.User, 253), Decision: clip(string(v.Decision), 16), Counted: v.Counted,
		Rule: clip(v.Rule, 320), Why: clip(v.Why, 512),
	}
	if !v.At.IsZero() {
		vs.Time = wholeSeconds(v.At)
	}
	if len(g.votes) < 32 {
		g.votes = append(g.votes, vs)
	}
}

// record says what a vote did for a revision that was promoted. It is empty if the vote is not
// valid, or if the history does not have its revision.
func (g *gate) record(v approval.Vote) string {
	if v.Invalid != "" || v.Digest == "" {
		return ""
	}
	i := slices.IndexFunc(g.traffic.history, func(h v1alpha1.HistoryEntry) bool {
		return h.Digest == v.Digest && h.Reason == v1alpha1.SwitchPromote
	})
	if i < 0 {
		return ""
	}
	revision, promotion := "an earlier revision", g.traffic.history[i]
	if a := g.serving.active; a != nil && a.Digest == v.Digest {
		revision = "the active revision"
	}
	if v.Decision == approval.Approve && slices.Contains(promotion.Approvers, v.User) {
		return fmt.Sprintf("The vote helped to promote %s (epoch %d)", revision, promotion.Epoch)
	}
	return fmt.Sprintf("The vote is for %s, which was promoted without it (epoch %d)", revision, promotion.Epoch)
}

// judgeBreakGlass finds the break-glass request that promotes the candidate.
func (g *gate) judgeBreakGlass(c *v1alpha1.CandidateStatus) {
	g.breakGlass, g.ignored = g.validBreakGlass(c)
	if g.breakGlass != nil {
		g.wake(approval.BreakGlassExpiry(g.Policies, *g.breakGlass))
	}
	for _, request := range g.BreakGlassRequests {
		g.wake(request.At) // a request from a clock that is ahead counts later
	}
}

// ignored is a break-glass request that does not count.
type ignored struct{ slot, why string }

func (i ignored) String() string {
	return fmt.Sprintf("The break-glass request in slot %s does not count: %s", i.slot, i.why)
}

// validBreakGlass returns the first valid break-glass request by slot, and why earlier ones are not valid.
func (s *World) validBreakGlass(c *v1alpha1.CandidateStatus) (valid *approval.BreakGlassRequest, void []ignored) {
	subject := s.subject(c)
	for i := range s.BreakGlassRequests {
		g := &s.BreakGlassRequests[i]
		why := approval.BreakGlassInvalid(s.Policies, subject, *g, s.Now)
		if why == "" {
			return g, void
		}
		if g.Digest == c.Digest {
			void = append(void, ignored{g.Slot, why})
		}
	}
	return nil, void
}

// maxIgnored is the limit of the status. There are as many slots.
const maxIgnored = 8

// reportIgnored reports each ignored break-glass request once, and again when the reason changes.
//
//guard:i1
func (c *candidate) reportIgnored(requests []ignored) {
	st := c.status
	told := st.Ignored
	st.Ignored = nil
	if st.Digest == "" {
		return
	}
	for _, i := range requests {
		entry := clip(i.slot+": "+i.why, 1024)
		if slices.Contains(st.Ignored, entry) || len(st.Ignored) == maxIgnored {
			continue
		}
		st.Ignored = append(st.Ignored, entry)
		if !slices.Contains(told, entry) {
			c.note(true, NoticeBreakGlassIgnored, sentences(i.String(), "To remove it: "+c.annotate(v1alpha1.BreakGlassPrefix+i.slot+"-")))
		}
	}
}

// method is how people promote the candidate, or empty. Approvals wait for the review of a
// break-glass. Another break-glass does not. The undoing of a rollback waits only for a veto.
//
//guard:i1
func (g *gate) method() v1alpha1.SwitchReason {
	switch {
	case g.candidate.undoing():
		if !g.candidate.mayBeVetoed() {
			return v1alpha1.SwitchUndo
		}
	case g.verdict.Outcome == approval.Approved && len(g.traffic.reviews) == 0:
		return v1alpha1.SwitchPromote
	case g.breakGlass != nil && g.verdict.BreakGlassHelps() && len(g.traffic.reviews) < approval.ReviewLimit:
		return v1alpha1.SwitchBreakGlass
	}
	return ""
}

// validUntil is when a promotion expires if nothing else changes. Zero means never.
//
//guard:i7
func (g *gate) validUntil(reason v1alpha1.SwitchReason) time.Time {
	if reason == v1alpha1.SwitchPromote {
		return g.verdict.ValidUntil
	}
	if back := g.candidate.rolledBack; reason == v1alpha1.SwitchUndo && back != nil && back.UndoDeadline != nil {
		return back.UndoDeadline.Time
	}
	if g.breakGlass != nil {
		return approval.BreakGlassExpiry(g.Policies, *g.breakGlass)
	}
	return g.Now
}

// contentDigest computes the digest of the candidate from its Deployment.
//
//guard:i1
func (s *World) contentDigest(sequence int64, w Workload, policies []approval.Policy, adopted string) (string, error) {
	services := make([]digest.Service, 0, len(s.Services))
	for _, ref := range s.Release.Spec.Services {
		if svc := s.service(ref.Name); svc != nil {
			services = append(services, digest.Service{Name: ref.Name, Preview: ref.PreviewServiceName(), Ports: ref.ApprovedPorts(svc.Ports)})
		}
	}
	return digest.Of(digest.Input{
		Cluster: s.Cluster, Namespace: s.Release.Namespace, Name: s.Release.Name, UID: string(s.Release.UID),
		RevisionNumber: sequence, Template: w.Template, Services: services, Config: s.Config.Wanted, Spec: s.Release.Spec, Policies: policies,
		Adopted: adopted,
	})
}

// policyJSONLimit is the size limit for policies in the status.
const policyJSONLimit = 32768

// covered are the policies that the digest of the candidate covers. A stricter policy does not
// change the digest, so votes stay valid, and the operator counts them by the current rules. Any
// other change of the policies changes the digest. So does a new veto right of somebody who has
// already rejected: the old receipt does not prove that right, so everybody has to vote again.
//
//guard:i14
func (s *World) covered(c *v1alpha1.CandidateStatus) []approval.Policy {
	now := approval.Requirements(s.Policies)
	if c.Digest == "" {
		return now
	}
	subject := s.subject(c)
	was, err := approval.DecodePolicies(c.Policies) // fails if they were too long to record
	if err != nil || !approval.Tightens(was, now, subject) || approval.GainsVeto(was, now, subject, s.Votes) {
		return now
	}
	return was
}

// votesEndedBy says what changed that the digest covers, if the spec and the configuration are the
// same. It names the policy that is new, gone or different.
func votesEndedBy(was string, now []approval.Policy) string {
	const others = "a CheckTemplate, a Service or a Deployment"
	before, err := approval.DecodePolicies(was)
	if err != nil {
		return "a policy, " + others
	}
	for _, p := range slices.Concat(now, before) {
		text := policyJSON([]approval.Policy{p})
		same := func(other approval.Policy) bool { return policyJSON([]approval.Policy{other}) == text }
		if !slices.ContainsFunc(before, same) || !slices.ContainsFunc(now, same) {
			return clip("policy "+p.Name, 320)
		}
	}
	return others
}

// policyJSON encodes policies for the status. It is empty if they are too long. Then every change of
// them invalidates the votes.
//
//guard:i14
func policyJSON(policies []approval.Policy) string {
	text, err := approval.EncodePolicies(policies)
	if err != nil || len(text) > policyJSONLimit {
		return ""
	}
	return text
}
