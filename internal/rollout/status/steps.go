// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/internal/text"
)

// succeededStepsPhrase names the steps that succeeded for a candidate that people have stopped. It is empty if no step did.
func (r *report) succeededStepsPhrase() string {
	var names []string
	for _, step := range r.candidate.OwnSteps() {
		if step.State == v1alpha2.JobSucceeded {
			names = append(names, step.Name)
		}
	}
	phase := r.status.Phase
	waitsForPeople := phase.IsHalted() || phase == v1alpha2.PhaseAwaitingApproval || phase == v1alpha2.PhasePaused
	if len(names) == 0 || !waitsForPeople {
		return ""
	}
	return "pre-promotion Jobs that ran: " + text.List(names)
}
