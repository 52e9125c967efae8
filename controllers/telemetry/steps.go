// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// stepStages returns a stage for each step that has just ended.
func stepStages(before, now *v1alpha1.ReleaseStatus) (stages []stage) {
	for _, step := range now.Steps {
		known := slices.ContainsFunc(before.Steps, func(s v1alpha1.StepStatus) bool { return s.Job.Name == step.Job.Name && s.CompletionTime != nil })
		if step.CompletionTime == nil || known {
			continue
		}
		s := stage{phase: v1alpha1.PhaseRunningSteps, from: step.StartTime.Time, to: step.CompletionTime.Time, outcome: failed}
		if step.State == v1alpha1.StepSucceeded {
			s.outcome = passed
		}
		if c := before.Candidate; c != nil && c.Digest == step.Digest {
			s.revisionNumber = c.RevisionNumber
		}
		stages = append(stages, s)
	}
	return stages
}

// lastStep returns the last step that began for the candidate, or nil.
func lastStep(st *v1alpha1.ReleaseStatus) *v1alpha1.StepStatus {
	if n := len(st.Steps); n > 0 && st.Candidate != nil && st.Steps[n-1].Digest == st.Candidate.Digest {
		return &st.Steps[n-1]
	}
	return nil
}

// afterSteps shortens the stages of a candidate, so that the time of its steps does not count as waiting for people.
func afterSteps(before *v1alpha1.ReleaseStatus, stages []stage) []stage {
	step := lastStep(before)
	for i := range stages {
		switch s := &stages[i]; {
		case step == nil || s.revisionNumber != before.Candidate.RevisionNumber:
		case step.CompletionTime == nil:
			s.from = s.to
		case step.CompletionTime.After(s.from):
			s.from = step.CompletionTime.Time
		}
	}
	return stages
}
