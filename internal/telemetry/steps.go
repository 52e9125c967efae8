// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// stepPhases returns a phase RunningJobs for each step that has just ended.
func stepPhases(before, now *v1alpha2.ReleaseStatus) (phases []revisionPhase) {
	for _, step := range now.PrePromotionJobs {
		endedBefore := slices.ContainsFunc(before.PrePromotionJobs, func(s v1alpha2.PrePromotionJobStatus) bool {
			return s.Job.Name == step.Job.Name && s.CompletionTime != nil
		})
		if step.CompletionTime == nil || endedBefore {
			continue
		}
		p := revisionPhase{
			phase:   v1alpha2.PhaseRunningJobs,
			from:    step.StartTime.Time,
			to:      step.CompletionTime.Time,
			outcome: outcomeFailed,
		}
		if step.State == v1alpha2.JobSucceeded {
			p.outcome = outcomePassed
		}
		if c := before.Candidate; c != nil && c.Digest == step.Digest {
			p.revisionNumber = c.RevisionNumber
		}
		phases = append(phases, p)
	}
	return phases
}

// lastStep returns the last step that began for the candidate, or nil.
func lastStep(st *v1alpha2.ReleaseStatus) *v1alpha2.PrePromotionJobStatus {
	if n := len(st.PrePromotionJobs); n > 0 && st.Candidate != nil && st.PrePromotionJobs[n-1].Digest == st.Candidate.Digest {
		return &st.PrePromotionJobs[n-1]
	}
	return nil
}

// withoutStepTime shortens the phases of a candidate, so that the time of its steps does not count as waiting for people.
func withoutStepTime(before *v1alpha2.ReleaseStatus, phases []revisionPhase) []revisionPhase {
	step := lastStep(before)
	if step == nil {
		return phases
	}
	for i := range phases {
		p := &phases[i]
		if p.revisionNumber != before.Candidate.RevisionNumber {
			continue
		}
		switch {
		case step.CompletionTime == nil:
			p.from = p.to
		case step.CompletionTime.After(p.from):
			p.from = step.CompletionTime.Time
		}
	}
	return phases
}
