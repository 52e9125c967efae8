// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// expect lets time pass until the status fulfills a condition, and fails if it never does.
func (s *sim) expect(what string, done func(*v1alpha2.ReleaseStatus) bool) {
	there := func() bool { s.followAdvice(); return done(&s.release().Status) }
	if !s.await(there) || !there() {
		s.violate("liveness", "people wait in vain for %s: %s", what, s.whyNot())
	}
}

func stalledBy(reason string) func(*v1alpha2.ReleaseStatus) bool {
	return func(st *v1alpha2.ReleaseStatus) bool {
		c := conditionOf(st, v1alpha2.ConditionStalled)
		return c != nil && c.Reason == reason
	}
}

// promoteChecked promotes an image with a check after the switch, and returns when it is active.
// In simulations that change ports, the application moves to another port.
func (s *sim) promoteChecked(image string, observe int32) {
	s.apply(image, observe)
	s.mustEdit(func(rel *v1alpha2.Release) {
		for rel.Spec.Checks == nil || len(rel.Spec.Checks.PostPromotion) == 0 {
			rel.Spec.Checks = s.checks()
		}
		if s.parts.ports.on {
			rel.Spec.Template.Spec.Containers[0].Ports[0].ContainerPort = 9090
		}
	})
	if s.parts.ports.on {
		s.retarget(dave, 9090)
	}
	s.expect("a promotion", func(st *v1alpha2.ReleaseStatus) bool {
		s.approveAll()
		return st.Active != nil && s.oracle.offered[st.Active.Digest].image == named(image)
	})
}

// storm brings the faults back for one observation, without people. By chance alone, few simulations have an
// observation with a previous revision while Pods are evicted, revisions get sick, or the operator cannot see.
func (s *sim) storm() {
	s.promoteChecked(s.newImage(good), 60)
	p := &s.parts
	p.blind.on, p.disruptions.on, p.ailments.on = s.chance(700), s.chance(700), s.chance(700)
	s.calm, s.storming = false, true
	for i := 0; i < 150 && s.release().Status.Active.CompletionTime == nil; i++ {
		s.step()
	}
	s.storming = false
	s.stopFaults()
}

// troubleHealthy disturbs the observation of a healthy revision. The revision must pass it, and the status must say
// meanwhile what the operator cannot see.
func (s *sim) troubleHealthy() {
	image := s.newImage(good)
	s.promoteChecked(image, 40)
	s.expect("an observation", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.ObservedTime != nil })
	switch s.rng.IntN(3) {
	case 0:
		s.slowUntil = s.clock.Add(30 * time.Second)
		for _, p := range s.oracle.podsIn(s.release().Status.Active.Color) {
			s.evict(p)
		}
	case 1:
		s.goBlind(networkCut, 45*time.Second)
		s.expect("an alert about the network", stalledBy(v1alpha2.ReasonChecksUnreachable))
	case 2:
		s.goBlind(frozen, 45*time.Second)
	}
	s.expect("the end of an observation", func(*v1alpha2.ReleaseStatus) bool { return s.serves(image) })
	s.rest("after a disturbed observation")
	s.seen.add("disturbed observations at the end")
}

// rollBackUnhealthy promotes a revision that becomes unhealthy during its observation. The operator must
// roll it back without a request, as soon as the previous revision is healthy, and also if it restarts all the time.
func (s *sim) rollBackUnhealthy() {
	before := s.release().Status.Active.Digest
	behaviour := pick(s, []string{sickLater, unreadyLater, hangsLater})
	image := s.newImage(behaviour)
	s.promoteChecked(image, 200)
	trouble := s.rng.IntN(3)
	if previous := s.oracle.offered[before].image; trouble == 0 {
		s.ail(previous, world.WrongAnswer, time.Hour)
		s.expect("an alert about both colors", func(st *v1alpha2.ReleaseStatus) bool {
			// The reason depends on which revision failed first.
			return stalledBy(v1alpha2.ReasonRollbackDelayed)(st) || stalledBy(v1alpha2.ReasonRollbackImpossible)(st)
		})
		s.ail(previous, 0, 0)
		s.seen.add("rollbacks after the previous revision recovered")
	}
	failures := int32(0)
	s.expect("the rollback of an unhealthy revision", func(st *v1alpha2.ReleaseStatus) bool {
		s.chatWhileObserved(before)
		for _, c := range st.Checks {
			if trouble == 1 && c.Stage == v1alpha2.StagePostPromotion && c.State == v1alpha2.CheckRunning && c.Failures != failures {
				failures = c.Failures
				s.operators[0].crashed("after a failed round")
			}
		}
		return st.Active.Digest == before
	})
	s.chatting = false
	s.rest("after a rollback")
	if st := s.release().Status; st.Candidate != nil && st.Candidate.RevisionHash == st.RolledBack.RevisionHash && st.Candidate.Digest != st.RolledBack.Digest {
		s.violate("I11", "the revision that was rolled back became a new candidate, although its content is the same")
	}
	s.seen.add("rollbacks at the end")
	if s.parts.undo.on {
		s.reinstateAtEnd(named(image))
	}
}
