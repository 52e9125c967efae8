// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// settleDown ends the simulation of a seed. All faults stop, and no write may follow once
// everything has settled. Then people make requests, and each of them must succeed.
func (s *sim) settleDown() {
	s.calm, s.outage, s.down = true, false, false
	s.logf("the final phase begins: no more faults")
	s.oneOperator()
	s.rest("after all faults stopped")
	s.fixEverything()
	s.rest("after people fixed everything")
	s.promoteHealthy()
	s.insistOnSelector()
	s.insistOnDeleting()
	s.spoilAtEnd()
	if s.rng.IntN(3) == 0 {
		s.rollBackUnhealthy()
	}
	if s.recorded() && s.records.rng.IntN(2) == 0 {
		s.rollBackFurther()
	}
	if s.rng.IntN(4) == 0 {
		s.deleteAtEnd()
	}
	s.stillQuiet()
}

// oneOperator stops all operators except the leader, and sometimes replaces it too.
func (s *sim) oneOperator() {
	for _, o := range slices.Clone(s.operators) {
		o.sleeps = 0
		for o.run != nil && !o.deposed {
			o.resume()
		}
	}
	replace := s.rng.IntN(3) == 0
	for _, o := range slices.Clone(s.operators) {
		if o.deposed || o.keyless || replace {
			o.kill("the faults are over")
		}
	}
	if len(s.operators) == 0 {
		s.startOperator()
	}
}

// rest lets time pass until nothing changes any more. It checks I13 and I10.
func (s *sim) rest(when string) {
	if !s.await(func() bool { return false }) {
		s.violate("I13", "writes do not stop %s", when)
	}
	s.atRest()
}

// await lets time pass until done returns true, or until nothing can change any more. It returns
// false if writes never stop.
func (s *sim) await(done func() bool) bool {
	began := s.steps
	for quiet := 0; quiet < 1000; quiet++ { // an observation with a check each second needs 600
		before := s.server.version
		s.calmStep()
		if done() {
			return true
		}
		if s.server.version != before {
			if s.steps-began > 5000 {
				return false
			}
			quiet = 0
			continue
		}
		if s.busy() {
			continue
		}
		next := s.nextEvent()
		if next.IsZero() {
			return true
		}
		if next.After(s.clock) {
			s.clock = next
		}
	}
	return true
}

func (s *sim) calmStep() {
	s.steps++
	s.clock = s.clock.Add(100 * time.Millisecond)
	s.controllers()
	for _, o := range slices.Clone(s.operators) {
		o.catchUp()
		o.runner.tick()
		o.step()
	}
	s.oracle.afterStep()
}

func (s *sim) busy() bool {
	return slices.ContainsFunc(s.operators, func(o *operator) bool { return o.queue.pending || o.run != nil })
}

// nextEvent returns the next time at which something happens without a write, or zero.
func (s *sim) nextEvent() (next time.Time) {
	earliest := func(t time.Time) {
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	for _, o := range s.operators {
		earliest(o.queue.due)
		for _, p := range o.runner.probes {
			if p.result.State != v1alpha1.CheckFailed && p.run.Targets != nil {
				earliest(p.next)
			}
		}
	}
	for _, facts := range s.pods {
		for _, at := range []time.Time{facts.readyAt, facts.endsAt} {
			if at.After(s.clock) {
				earliest(at)
			}
		}
	}
	for _, facts := range s.jobs.facts {
		if facts.endsAt.After(s.clock) {
			earliest(facts.endsAt)
		}
	}
	for _, d := range s.deployments() {
		if d.Status.ReadyReplicas > d.Status.AvailableReplicas {
			earliest(s.clock.Add(time.Second))
		}
	}
	for _, at := range s.sickAt {
		if at.After(s.clock) {
			earliest(at)
		}
	}
	return next
}

// stillQuiet runs the operator again, now and much later. It must not write anything.
func (s *sim) stillQuiet() {
	s.rest("at the end of the simulation")
	for _, later := range []time.Duration{0, time.Hour, 48 * time.Hour} {
		s.clock = s.clock.Add(later)
		s.rest("after a long time")
		before := s.server.version
		for _, o := range s.operators {
			o.queue.pending = true
		}
		for range 3 {
			s.calmStep()
		}
		if s.server.version != before {
			s.violate("I13", "the operator writes although nothing changed")
		}
	}
}
