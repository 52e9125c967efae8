// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/explain/wording"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// stepRunsOrMayStart reports whether a step of the candidate runs, or the gate is open for the next one.
func (r *report) stepRunsOrMayStart() bool {
	steps := r.candidate.OwnSteps()
	lastStepRuns := len(steps) > 0 && steps[len(steps)-1].State == v1alpha1.StepRunning
	return r.candidate.GateIsOpenForStep || lastStepRuns
}

// stepPhrase names the step that the Release waits for, in any phase. It is empty if there is no such step.
func (r *report) stepPhrase() string {
	if steps := r.candidate.OwnSteps(); len(steps) > 0 {
		step := steps[len(steps)-1]
		detail := ""
		if step.Message != "" {
			detail = " (" + step.Message + ")"
		}
		switch {
		case step.State == v1alpha1.StepPending && r.candidate.GateIsOpenForStep:
			return "step " + step.Name + " to start" + detail
		case step.State == v1alpha1.StepRunning:
			return "step " + step.Name + " to finish" + detail
		}
	}

	// A step of an earlier candidate can still run.
	if job := r.candidate.UnfinishedStep(""); job != nil && (!job.Suspended || r.candidate.GateIsOpenForStep) {
		phrase := fmt.Sprintf("step %s of %s to finish", job.Step, wording.ShortDigest(job.Digest))
		if trouble := r.candidate.StepTrouble(job); trouble != "" {
			phrase += " (" + trouble + ")"
		}
		return phrase
	}
	return ""
}

// succeededStepsPhrase names the steps that succeeded for a candidate that people have stopped. It is empty if no step did.
func (r *report) succeededStepsPhrase() string {
	var names []string
	for _, step := range r.candidate.OwnSteps() {
		if step.State == v1alpha1.StepSucceeded {
			names = append(names, step.Name)
		}
	}
	phase := r.status.Phase
	waitsForPeople := phase == v1alpha1.PhaseHalted || phase == v1alpha1.PhaseAwaitingApproval || phase == v1alpha1.PhasePaused
	if len(names) == 0 || !waitsForPeople {
		return ""
	}
	return "steps that ran: " + text.List(names)
}
