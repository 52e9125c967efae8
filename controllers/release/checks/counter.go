// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"time"

	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Counter counts the rounds of one run as a Prober does, but has no clock and no network. The simulation uses it.
type Counter struct{ st *runState }

// Answer is the answer of a Pod. The zero value is a success.
type Answer struct {
	Fault world.CheckFault
	// Unclear is true if the answer says nothing about the Pod.
	Unclear bool
}

func (a Answer) err(t Target) error {
	switch {
	case a.Unclear:
		return unclear("there is no data about Pod " + t.Pod)
	case a.Fault == world.WrongAnswer:
		return errors.New("Pod " + t.Pod + " did not answer as expected")
	case a.Fault != 0:
		return noAnswer{"Pod " + t.Pod + " did not answer", a.Fault}
	}
	return nil
}

// NewCounter returns a Counter without a result.
func NewCounter(run Run, now time.Time) Counter { return Counter{newRunState(run, now)} }

// Run returns the run with its current targets.
func (c Counter) Run() Run { return c.st.run }

// Result returns the current result.
func (c Counter) Result() Result { return c.st.result }

// Retarget takes the targets from a newer declaration of the run.
func (c Counter) Retarget(run Run) { c.st.retarget(run) }

// Round asks each target, and reports whether a result changed. Like a Prober, it first repeats those of the other
// runs that the result depends on.
func (c Counter) Round(ask func(Run, Target) Answer, others []Counter, now time.Time) (changed bool) {
	run := c.st.run
	var errs []error
	for _, t := range run.Targets {
		errs = append(errs, unlessIgnored(run, ask(run, t).err(t)))
	}
	err := outcome(run, errs, run.Targets)
	for _, other := range others {
		if c.st.dependsOn(other.st, err) {
			changed = other.Round(ask, nil, now) || changed
		}
	}
	return c.st.count(err, now) || changed
}
