// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
)

// undoFor is how long people can undo a rollback.
const undoFor = 24 * time.Hour

// undone is a rollback with the promotion that it took back.
type undone struct {
	of *commitment
	at time.Time
	// requested is true unless the rollback was automatic.
	requested bool
	// vetoedBy is a person whose veto on that revision has counted since.
	vetoedBy string
}

func (o *oracle) noteVetoOfReinstatement(now *v1alpha2.ReleaseStatus) {
	if o.undone.of == nil || now.Candidate == nil || now.Candidate.Digest != o.undone.of.to.Digest {
		return
	}
	for _, vote := range now.Votes {
		if vote.Counted && vote.Decision == "reject" {
			o.undone.vetoedBy = vote.User
		}
	}
}

// mayReinstate reports whether a user may approve or break glass. Without rules, everybody may undo a rollback.
func (q question) mayReinstate(u user) bool {
	mayApprove := slices.ContainsFunc(q.rules(), func(rule requiredRule) bool { return admits(rule.ApprovalRule, u.name) })
	refusesBreakGlass := func(p *v1alpha2.ApprovalPolicy) bool {
		return p.Spec.BreakGlass == nil || !sets.New(p.Spec.BreakGlass.Groups...).HasAny(u.groups...)
	}
	return mayApprove || !slices.ContainsFunc(q.demanding(), refusesBreakGlass)
}

// requestReinstatement sometimes undoes the last rollback, as a person or a program, or withdraws that request. Some requests
// bypass the webhook, so that the operator has to refuse them itself.
func (s *sim) requestReinstatement() {
	p, rel := s.parts.undo, s.release()
	if rel == nil || rel.Status.RolledBack == nil || !p.chance(80) {
		return
	}
	u := []user{olga, oscar, alice, bob, dave, mallory, argocd}[p.rng.IntN(7)]
	switch n := p.rng.IntN(8); {
	case n == 0:
		_ = s.edit(u, func(r *v1alpha2.Release) { delete(r.Annotations, v1alpha2.ReinstateAnnotation) })
	case n == 1:
		s.forceReinstatement()
	case s.edit(u, func(r *v1alpha2.Release) { annotate(r, v1alpha2.ReinstateAnnotation, rel.Status.RolledBack.Digest) }) != nil:
		s.seen.add("requests refused")
	case rel.Annotations[v1alpha2.ReinstateAnnotation] != rel.Status.RolledBack.Digest:
		if q := (question{policies: live[*v1alpha2.ApprovalPolicy](s, kindPolicy, nil)}); !q.mayReinstate(u) {
			s.violate("I1", "the webhook lets %s undo a rollback, who may neither approve nor break glass", u.name)
		}
	}
}

// forceReinstatement stores a request for an undo, even if the webhook would refuse it.
func (s *sim) forceReinstatement() {
	inStorage(s, s.releaseKey(), func(r *v1alpha2.Release) {
		annotate(r, v1alpha2.ReinstateAnnotation, r.Status.RolledBack.Digest)
		annotate(r, v1alpha2.ReinstateAnnotation+v1alpha2.RequesterSuffix, olga.name)
	})
}

// undo checks I1 and I11: a person undoes the last rollback, once for each promotion, in time and without a veto.
// Like a promotion, it needs passing checks and a verified gate.
func (o *oracle) undo(actor string, sw *v1alpha2.SwitchStatus, c *commitment) {
	o.sim.seen.add("rollbacks undone")
	back, asked := o.undone, o.asked[v1alpha2.ReinstateAnnotation]
	switch {
	case back.of == nil || back.of.to.Digest != c.to.Digest:
		o.sim.violate("I1", "epoch %d switches to %s without votes, but the last rollback did not replace it", c.epoch, c.to.Digest)
	case back.of.reason == v1alpha2.SwitchReinstate:
		o.sim.violate("I11", "epoch %d undoes a rollback of %s for the second time", c.epoch, c.to.Digest)
	case c.at.Sub(back.at) > undoFor:
		o.sim.violate("I1", "epoch %d undoes a rollback after %s", c.epoch, c.at.Sub(back.at))
	case asked.value != c.to.Digest || asked.user == argocd.name || asked.user != sw.RequestedBy && asked.user != intruder:
		o.sim.violate("I1", "epoch %d undoes a rollback for %q, but the request is %+v", c.epoch, sw.RequestedBy, asked)
	}
	hasRules := len(question{policies: o.policiesSeen(actor)}.demanding()) > 0
	needsOtherPerson := hasRules || back.requested || back.of.reason == v1alpha2.SwitchBreakGlass
	if needsOtherPerson && (back.of.authors[sw.RequestedBy] || slices.Contains(back.of.to.Authors, sw.RequestedBy)) {
		o.sim.violate("I1", "epoch %d undoes a rollback for the author %s", c.epoch, sw.RequestedBy)
	}
	if back.vetoedBy != "" {
		o.sim.violate("I1", "epoch %d undoes a rollback after a veto of %s", c.epoch, back.vetoedBy)
	}
	if veto := o.ask(c, o.policiesSeen(actor)).veto(urgent); veto != "" {
		o.sim.violate("I1", "epoch %d undoes a rollback, but %s", c.epoch, veto)
	}
}

// reinstateAtEnd undoes the rollback of a revision that has recovered. That must succeed also during a change freeze, but
// only once, and not after 24 hours or against a veto.
func (s *sim) reinstateAtEnd(image string) {
	rng, digest := s.parts.undo.rng, s.release().Status.RolledBack.Digest
	s.sickAt[image] = time.Time{}
	inStorage(s, policyKey("production"), func(p *v1alpha2.ApprovalPolicy) {
		p.Spec.ChangeFreeze, p.Spec.Rules[0].CanVeto = &v1alpha2.ChangeFreeze{Reason: "an incident"}, new(true)
	})
	refused := func(why string) {
		s.forceReinstatement()
		s.rest("after a request for an undo " + why)
		s.seen.add("undos refused " + why)
	}
	switch rng.IntN(4) {
	case 0:
		s.clock = s.clock.Add(undoFor)
		refused("too late")
	case 1:
		suffix, _ := s.suffixOf(s.release(), erin)
		inStorage(s, s.releaseKey(), func(r *v1alpha2.Release) { delete(r.Annotations, v1alpha2.ReinstateAnnotation) })
		s.cast(erin, suffix, v1alpha2.RejectPrefix+digest)
		refused("against a veto")
		s.must(s.edit(erin, func(r *v1alpha2.Release) { delete(r.Annotations, v1alpha2.VotePrefix+suffix) }))
		refused("after a veto")
	default:
		s.must(s.edit(olga, func(r *v1alpha2.Release) { annotate(r, v1alpha2.ReinstateAnnotation, digest) }))
		s.expect("the undo of a rollback", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest == digest })
		s.sickAt[image] = s.clock
		s.expect("a rollback after an undo", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != digest })
		s.rest("after a second rollback")
		s.sickAt[image] = time.Time{}
		refused("for the second time")
	}
	inStorage(s, policyKey("production"), func(p *v1alpha2.ApprovalPolicy) { p.Spec = s.basePolicy().Spec })
	s.rest("after a change freeze")
}
