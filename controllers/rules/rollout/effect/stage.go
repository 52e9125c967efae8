// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"time"

	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Stage collects what one stage decides: writes, events, checks, faults, and the time of the next decision. It does not
// write to the cluster. Package status joins the outputs of all stages to a Decision.
type Stage struct {
	// in is the input of the decision. A write tests the state that the stage saw there.
	in *world.World

	// Actions are the writes. The operator stops at the first write that the API server refuses.
	Actions []Action
	// Later are writes that a quota could refuse. They follow the writes for the active revision, so they cannot delay a rollback.
	Later []Action
	// Last are writes that nothing waits for, not even the next revision.
	Last []Action
	// Notices are the events to send.
	Notices []Notice
	// Runs are the checks that should be running.
	Runs []CheckRun
	// WakeAt is when the stage decides differently even if nothing else changes. Zero means never.
	WakeAt time.Time
	// Reported are the faults and risks that the stage has found, the most important one first.
	Reported []*Wait
}

// NewOutput returns the empty output of a stage.
func NewOutput(in *world.World) Stage { return Stage{in: in} }

// Do adds a write.
func (s *Stage) Do(a Action) { s.Actions = append(s.Actions, a) }

// DoLater adds a write that comes after those for the active revision.
func (s *Stage) DoLater(a Action) { s.Later = append(s.Later, a) }

// DoLast adds a write that comes after all others.
func (s *Stage) DoLast(a Action) { s.Last = append(s.Last, a) }

// Note adds an event of type Normal.
func (s *Stage) Note(reason, message string) {
	s.Notices = append(s.Notices, Notice{Reason: reason, Message: approval.OneLine(message)})
}

// RecordWarningEvent adds an event of type Warning.
func (s *Stage) RecordWarningEvent(reason, message string) {
	s.Notices = append(s.Notices, Notice{Warning: true, Reason: reason, Message: approval.OneLine(message)})
}

// WakeBy schedules another decision at t, if that is in the future.
func (s *Stage) WakeBy(t time.Time) {
	if t.After(s.in.Now) {
		s.WakeAt = approval.Earliest(s.WakeAt, t)
	}
}
