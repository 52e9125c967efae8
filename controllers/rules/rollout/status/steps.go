// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// runsSteps reports whether a step of the candidate runs, or the gate is open for the next one.
func (r *report) runsSteps() bool {
	own := r.candidate.OwnSteps()
	return r.candidate.GateIsOpenForStep || len(own) > 0 && own[len(own)-1].State == v1alpha1.StepRunning
}

// stepPhrase names the step that the Release waits for, in any phase. It is empty if there is none.
func (r *report) stepPhrase() string {
	if own := r.candidate.OwnSteps(); len(own) > 0 {
		step, detail := own[len(own)-1], ""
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
	if job := r.candidate.UnfinishedStep(""); job != nil && (!job.Suspended || r.candidate.GateIsOpenForStep) {
		phrase := fmt.Sprintf("step %s of %s to finish", job.Step, text.Short(job.Digest))
		if trouble := r.candidate.StepTrouble(job); trouble != "" {
			phrase += " (" + trouble + ")"
		}
		return phrase
	}
	return ""
}

// stepsRan names the steps that succeeded for a candidate that people have stopped. It is empty if there are none.
func (r *report) stepsRan() string {
	var names []string
	for _, step := range r.candidate.OwnSteps() {
		if step.State == v1alpha1.StepSucceeded {
			names = append(names, step.Name)
		}
	}
	if phase := r.st.Phase; len(names) == 0 || phase != v1alpha1.PhaseHalted && phase != v1alpha1.PhaseAwaitingApproval && phase != v1alpha1.PhasePaused {
		return ""
	}
	return "steps that ran: " + text.List(names)
}
