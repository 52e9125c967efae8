// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// lends checks I3: a candidate takes the color of the rollback target only while the observed revision has no Pods.
func (o *oracle) lends(actor string, now *v1alpha2.ReleaseStatus) {
	a := now.Active
	if !o.readZero(actor) || now.Candidate == nil || o.sim.clock.Before(a.StartTime.Add(seconds(a.ObservationSeconds))) {
		o.sim.violate("I3", "the rollback target of %s loses its color", o.offered[a.Digest].image)
	}
}

// failAfterZero checks I11: a revision that fails with its first Pods is rolled back, also if a candidate has the idle color.
func (s *sim) failAfterZero() {
	s.promoteHealthy()
	before := s.release().Status.Active.Digest
	s.scaleTo(0)
	image := s.newImage(good)
	s.promoteChecked(image, 30)
	s.apply(s.newImage(good), 30)
	s.expect("the idle color", func(st *v1alpha2.ReleaseStatus) bool {
		return st.Active.IdleColor == v1alpha2.IdleColorLent && st.Candidate.Digest != ""
	})
	status := s.release().Status
	s.ail(named(image), world.WrongAnswer, time.Hour)
	s.scaleTo(2)
	s.expect("a rollback after zero", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest == before })
	s.rest("after a rollback after zero")
	if now := s.release().Status.Candidate; now == nil || now.Digest != status.Candidate.Digest {
		s.violate("I11", "the candidate has lost its digest: %s", s.whyNot())
	}
	s.seen.add("lent colors taken back")
}

// requestEndOfObservation sometimes asks for that while a candidate waits, as a person or a program.
func (s *sim) requestEndOfObservation() {
	p, rel := s.parts.undo, s.release()
	if rel == nil || rel.Status.Blockers.Find(v1alpha2.BlockerObservation) == nil || !p.chance(300) {
		return
	}
	const key = v1alpha2.EndObservationAnnotation
	request := rel.Status.Active.EndObservationRequest()
	u := []user{olga, oscar, alice, bob, dave, mallory, argocd}[p.rng.IntN(7)]
	if rel.Annotations[key] == request || s.edit(u, func(r *v1alpha2.Release) { annotate(r, key, request) }) != nil {
		return
	}
	if q := (question{policies: live[*v1alpha2.ApprovalPolicy](s, kindPolicy, nil)}); !q.mayReinstate(u) {
		s.violate("I3", "the webhook lets %s end an observation, who may neither approve nor break glass", u.name)
	}
}

// endedByPerson checks I3: a person who is no author has asked for the end of this observation, and a newer revision waits.
func (o *oracle) endedByPerson(actor string, now *v1alpha2.ReleaseStatus) {
	o.sim.seen.add("observations ended by people")
	a, asked := now.Active, o.asked[v1alpha2.EndObservationAnnotation]
	isRequested := asked.user == a.EndedBy && strings.HasPrefix(asked.value, a.Digest+"/") && asked.user != argocd.name
	if !isRequested && !o.excused(actor, o.editedAt, kindRelease) || !o.hasNewer(actor, now) {
		o.sim.violate("I3", "the observation ends for %s, but the request is %+v", a.EndedBy, asked)
	}
	hasRules := len(question{policies: o.policiesSeen(actor)}.demanding()) > 0
	if promotion := o.promoted[a.Digest]; hasRules && promotion != nil && promotion.authors[a.EndedBy] {
		o.sim.violate("I3", "the observation ends for the author %s", a.EndedBy)
	}
}
