// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// plan has the stages of one decision. Each stage reads those before it, and owns some fields of
// the status, which no other stage writes (see status).
type plan struct {
	*World
	inspection *inspection
	traffic    *traffic
	serving    *serving
	candidate  *candidate
	gate       *gate
	upkeep     *upkeep
	// st is the new status, once all stages are done.
	st v1alpha1.ReleaseStatus
}

// recordedPlan has all stages as the status records them.
func recordedPlan(s *World) *plan {
	p := &plan{World: s}
	st := s.Release.Status.DeepCopy() // each stage changes only its own fields
	p.inspection = &inspection{stage: stage{World: s}, active: s.Release.Status.Active}
	p.traffic = recordedTraffic(s, st)
	p.serving = recordedServing(p.traffic, st)
	p.candidate = recordedCandidate(p.inspection, p.traffic, p.serving, st)
	p.gate = &gate{
		stage: stage{World: s}, traffic: p.traffic, serving: p.serving, candidate: p.candidate,
		votes: st.Votes, approvals: st.Approvals, rejected: st.Rejected,
	}
	p.upkeep = &upkeep{
		stage: stage{World: s}, traffic: p.traffic, serving: p.serving, candidate: p.candidate,
		budgets: st.Budgets,
	}
	return p
}

// Decide computes the next writes from a World. It handles every input and is deterministic.
// After all its actions are done, another call returns no actions.
func Decide(s World) Decision {
	s.Results = s.withoutStopped()
	p := recordedPlan(&s)
	if s.Release.DeletionTimestamp != nil {
		p.upkeep.remove()
		return p.report()
	}
	p.inspection.inspect()   // what do people have to fix?
	p.traffic.resume()       // how far did the recorded switch get?
	p.serving.watch()        // is the active revision healthy, or does it need a rollback?
	p.traffic.own(p.serving) // does this Release own its Services?
	p.candidate.advance()    // one step for the newest revision
	p.serving.copyAdopted(p.candidate)
	p.candidate.test()
	p.gate.judge() // who approved it?
	p.promote()
	p.serving.keep(p.candidate) // Deployments of the active and the previous revision
	p.traffic.move(p.serving, p.gate)
	p.upkeep.maintain(p.status())
	return p.report()
}

// stages are in the order in which their effects are carried out. The operator stops at the first error, so
// what an unapproved spec needs comes last: it must not delay a rollback, or the active revision. Only
// the finalizer of a new Release comes first.
func (p *plan) stages() []*stage {
	return []*stage{&p.inspection.stage, &p.traffic.stage, &p.serving.stage, &p.upkeep.stage, &p.traffic.later, &p.candidate.stage, &p.gate.stage}
}

// status is the new status. It shows which stage owns each field.
func (p *plan) status() v1alpha1.ReleaseStatus {
	t, a, c, g, u := p.traffic, p.serving, p.candidate, p.gate, p.upkeep
	return v1alpha1.ReleaseStatus{
		Writes: p.Release.Status.Writes, Conditions: slices.Clone(p.Release.Status.Conditions),
		ObservedGeneration: p.Release.Generation,
		Epoch:              t.epoch, Switch: t.current, History: t.history, Reviews: t.reviews,
		Active: a.active, Previous: a.previous, Revisions: a.revisions, Adopted: a.adopted,
		Candidate: c.status, RolledBack: c.rolledBack, Sequence: c.sequence, Checks: slices.Concat(c.checks, a.checks),
		Votes: g.votes, Approvals: g.approvals, Rejected: g.rejected,
		Budgets: u.budgets,
	}
}
