// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"time"

	"github.com/countersign/countersign/internal/rollout/world"
)

// Counter counts the rounds of one run as a Prober does, but has no clock and no network. The simulation uses it.
type Counter struct{ state *runState }

// Answer is the answer of a Pod. The zero value is a success.
type Answer struct {
	Fault world.CheckFault
	// Unclear is true if the answer says nothing about the Pod.
	Unclear bool
}

func (a Answer) toError(t Target) error {
	switch {
	case a.Unclear:
		return unclearError("there is no data about Pod " + t.Pod)
	case a.Fault == world.WrongAnswer:
		return errors.New("Pod " + t.Pod + " did not respond as expected")
	case a.Fault != 0:
		return noAnswerError{"Pod " + t.Pod + " did not respond", a.Fault}
	}
	return nil
}

// NewCounter returns a Counter without a result.
func NewCounter(run Run, now time.Time) Counter { return Counter{newRunState(run, now)} }

// Run returns the run with its current targets.
func (c Counter) Run() Run { return c.state.run }

// Result returns the current result.
func (c Counter) Result() Result { return c.state.result }

// Retarget takes the targets from a newer declaration of the run.
func (c Counter) Retarget(run Run) { c.state.updateTargets(run) }

// Round asks each target, and reports whether a result changed.
func (c Counter) Round(ask func(Run, Target) Answer, now time.Time) (changed bool) {
	return c.runRound(ask, now, false)
}

// ExtraRound is like Round, but runs only if the last round was a total failure of the active revision.
func (c Counter) ExtraRound(ask func(Run, Target) Answer, now time.Time) (changed bool) {
	if !c.state.needsExtraRound() {
		return false
	}
	return c.runRound(ask, now, true)
}

func (c Counter) runRound(ask func(Run, Target) Answer, now time.Time, isExtra bool) (changed bool) {
	run := c.state.run
	var errs []error
	for _, t := range run.Targets {
		errs = append(errs, unlessIgnored(run, ask(run, t).toError(t)))
	}
	r := c.state.newRound(run, errs, now, isExtra)
	return c.state.count(r, now)
}

// AddAnswer counts one reply to a precondition. The zero value stands for a reply that is not clear.
func (c Counter) AddAnswer(answer world.Answer, now time.Time) {
	reply := apiReply{answer: answer}
	switch {
	case answer.Time.IsZero():
		reply.err = unclearError("the server did not respond in time")
	case !answer.Yes:
		reply.err = errSaysNo
	}
	c.state.addReply(reply, now)
}
