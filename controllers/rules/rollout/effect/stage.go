// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"time"

	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Stage is what all stages have in common. Each one reads the World, and collects its own effects.
type Stage struct {
	*world.World
	// Actions are writes, and the operator stops at the first one that is refused. Put a write into Later if a quota
	// could refuse it, so that it cannot delay a rollback.
	Actions, Later []Action
	// Last are writes that not even the next revision waits for.
	Last    []Action
	Notices []Notice
	Runs    []CheckRun
	WakeAt  time.Time
	// Reported are the faults and risks that the stage has found.
	Reported []*Wait
}

// Do adds a write.
func (s *Stage) Do(a Action) { s.Actions = append(s.Actions, a) }

// DoLater adds a write that comes after those for the active revision.
func (s *Stage) DoLater(a Action) { s.Later = append(s.Later, a) }

// Note adds an event.
func (s *Stage) Note(warning bool, reason, message string) {
	s.Notices = append(s.Notices, Notice{Warning: warning, Reason: reason, Message: approval.OneLine(message)})
}

// WakeBy schedules another decision at t, if that is in the future.
func (s *Stage) WakeBy(t time.Time) {
	if t.After(s.Now) {
		s.WakeAt = approval.Earliest(s.WakeAt, t)
	}
}
