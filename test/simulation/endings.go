// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
	batchv1 "k8s.io/api/batch/v1"
)

// applyWith applies a healthy version with a step, and returns the images of its template and of its worker.
func (s *sim) applyWith(observe int32) (image, worker string) {
	image = s.newImage(good)
	s.apply(image, observe)
	s.mustEdit(func(rel *v1alpha2.Release) {
		rel.Spec.PrePromotionJobs = s.withHookStep(s.stepsNamed("migrate"))
		findWorkload(&rel.Spec, isWorker).Replicas = ptr(int32(1))
	})
	return named(image), imagesOf(s.resolved(&s.release().Spec).Workers)["mail"]
}

// approveUntil approves each candidate until the status fulfills a condition.
func (s *sim) approveUntil(what string, done func(*v1alpha2.ReleaseStatus) bool) {
	s.expect(what, func(st *v1alpha2.ReleaseStatus) bool {
		if done(st) {
			return true
		}
		s.approveAll()
		return false
	})
}

// rollBackCrashingWorker promotes a revision whose worker crashes. The operator must roll everything back.
func (s *sim) rollBackCrashingWorker() {
	before := activeIn(s.release())
	image, worker := s.applyWith(200)
	s.ail(worker, world.Refused, 24*time.Hour)
	s.approveUntil("a promotion", func(st *v1alpha2.ReleaseStatus) bool { return s.oracle.offered[st.Active.Digest].image == image })
	s.expect("the rollback of a crashing worker", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest == before })
	s.rest("after the rollback of a crashing worker")
	s.seen.add("rollbacks of crashing workers at the end")
}

// rollbackWithin is how long a rollback may take that has to start the Pods of its target first.
const rollbackWithin = 12 * time.Minute

// rollBackDuringStep checks I19: a rollback waits neither for a running step, nor for a worker that cannot start and takes over no Service.
func (s *sim) rollBackDuringStep() {
	target, worker := activeIn(s.release()), held(s.workerNamed("mail"))
	s.promoteHealthy()
	usual := s.parts.app.stepTakes
	s.parts.app.stepTakes = 3 * rollbackWithin
	s.applyWith(0)
	s.approveUntil("the start of a step", func(*v1alpha2.ReleaseStatus) bool {
		return len(live(s, kindJob, func(j *batchv1.Job) bool { return isPrePromotion(j) && !finished(j) && s.jobs.facts[j.UID] != nil })) > 0
	})
	s.parts.app.stepTakes = usual
	s.withdrawAll()
	s.ail(worker, world.Refused, time.Hour)
	asked := s.clock
	s.must(s.edit(olga, func(r *v1alpha2.Release) {
		annotate(r, v1alpha2.RollbackAnnotation, s.oracle.rollbackRequest(activeIn(r)))
	}))
	s.expect("a rollback during a step", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest == target })
	if took := s.clock.Sub(asked); took > rollbackWithin {
		s.violate("I19", "a rollback took %s while a step ran and a worker could not start", took)
	}
	s.ail(worker, 0, 0)
	s.rest("after a rollback during a step")
	s.seen.add("rollbacks during a step at the end")
}

// withdrawAfterStart withdraws the approvals of a candidate that has just started. It must lose its Pods, and people
// must be able to approve it again.
func (s *sim) withdrawAfterStart() {
	image := s.newImage(good)
	s.apply(image, 0)
	started := func(st *v1alpha2.ReleaseStatus) bool {
		return st.Candidate != nil && st.Candidate.Digest != "" && s.oracle.offered[st.Candidate.Digest].image == named(image) && !s.oracle.stopped(st.Candidate.Color)
	}
	s.approveUntil("the start of a candidate", started)
	s.withdrawAll()
	s.rest("after a candidate lost its approval")
	if st := &s.release().Status; st.Candidate == nil || len(s.oracle.podsIn(st.Candidate.Color)) > 0 {
		s.violate("I21", "a candidate keeps its Pods without an approval: %s", s.whyNot())
	}
	s.approveUntil("a promotion after a second approval", func(*v1alpha2.ReleaseStatus) bool { return s.serves(image) })
	s.rest("after a second approval")
	s.seen.add("approvals withdrawn after the start at the end")
}

// partsLeft checks I17 after the deletion of a Release: no worker or CronJob still has its label.
func (s *sim) partsLeft() {
	for _, o := range s.partObjects() {
		s.violate("I17", "%s still has the operator's labels", keyOf(o))
	}
}

// stopCandidate stops a candidate with a veto, or leaves its checks without data until its deadline. Both are rare in
// the random phase. The next revision must be promoted as usual.
func (s *sim) stopCandidate(veto bool) {
	s.apply(s.newImage(good), 0)
	if !veto {
		s.goBlind(noData, 10*time.Minute)
	}
	s.rest("before anybody votes")
	if digest := onOffer(s.release()); veto && digest != "" {
		suffix, _ := s.suffixOf(s.release(), dave) // an author always has a veto
		s.cast(dave, suffix, v1alpha2.RejectPrefix+digest)
		s.rest("after a veto")
	}
	s.promoteHealthy()
}
