// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"math/rand/v2"
	"time"
)

// weather has the rates of faults and other events in one simulation, in events per thousand
// chances.
type weather struct {
	steps int
	// guards is true if the admission policies are installed.
	guards bool
	// Rates of faults in an operator's requests.
	crash, conflict, serverError, timeout int
	// pause is how often an operator pauses during a request.
	pause int
	// lag is how often a step does not update a kind in the cache.
	lag int
	// Rates of users' actions and other events, for each step.
	edit, vote, breakGlass, mischief, policy, intrusion, churn, jump, takeover, outage, deletion, request int
	// plots is how often something disturbs a recorded promotion.
	plots int
}

// newWeather returns few faults, many faults of one kind, or many faults of all kinds.
func newWeather(rng *rand.Rand) weather {
	w := weather{
		steps: 260 + rng.IntN(200), guards: rng.IntN(4) > 0,
		lag: 100, pause: 5, edit: 6 + rng.IntN(25), vote: 300, breakGlass: 15, request: 8, mischief: 20, policy: 3, churn: 5, jump: 2, takeover: 2, deletion: 1, plots: 50,
	}
	switch rng.IntN(6) {
	case 0: // few faults
		w.mischief, w.policy, w.churn, w.takeover = 0, 0, 0, 0
	case 1: // crashes
		w.crash, w.timeout, w.takeover = 40, 30, 15
	case 2: // paused leaders
		w.pause, w.takeover, w.lag, w.plots = 90, 25, 400, 400
	case 3: // users and attacks
		w.mischief, w.policy, w.edit, w.intrusion, w.plots, w.breakGlass, w.request = 150, 25, 30, 15, 400, 60, 30
	case 4: // faults in the cluster
		w.churn, w.jump, w.outage, w.intrusion, w.conflict, w.serverError = 40, 10, 4, 10, 30, 30
	case 5: // everything
		w.crash, w.timeout, w.conflict, w.serverError = 12, 12, 12, 12
		w.pause, w.takeover, w.lag, w.plots = 40, 12, 250, 300
		w.mischief, w.policy, w.intrusion, w.churn, w.jump, w.outage, w.deletion = 70, 12, 8, 12, 5, 2, 2
	}
	return w
}

// faults starts and ends faults of the cluster.
func (s *sim) faults() {
	w := &s.weather
	if s.calm {
		s.outage = false
		return
	}
	switch {
	case s.outage:
		s.outage = s.rng.IntN(12) > 0
	case s.chance(w.outage):
		s.outage = true
		s.logf("the API server stops answering")
	}
	if s.chance(w.jump) {
		s.jump()
	}
	if s.chance(w.takeover) {
		s.takeover()
	}
	if s.chance(w.churn) && !s.outage {
		s.churn()
	}
}

// jump moves the clock far forward, or back a little.
func (s *sim) jump() {
	by := []time.Duration{-20 * time.Second, time.Minute, 5 * time.Minute, 20 * time.Minute, 2 * time.Hour}[s.rng.IntN(5)]
	s.clock = s.clock.Add(by)
	s.oracle.clock = s.clock
	for _, o := range s.operators {
		if by > 0 {
			o.runner.since = s.clock // a process cannot tell this from a break
		}
		for _, p := range o.runner.probes {
			p.next = p.next.Add(by) // timers are monotonic
		}
	}
	s.oracle.elapse()
	s.logf("the clock jumps by %s", by)
}
