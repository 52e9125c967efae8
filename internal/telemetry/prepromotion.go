// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// jobPhases returns a phase RunningJobs for each Job that has just ended.
func jobPhases(before, now *v1alpha2.ReleaseStatus) (phases []revisionPhase) {
	for _, job := range now.PrePromotionJobs {
		endedBefore := slices.ContainsFunc(before.PrePromotionJobs, func(s v1alpha2.PrePromotionJobStatus) bool {
			return s.Job.Name == job.Job.Name && s.CompletionTime != nil
		})
		if job.CompletionTime == nil || endedBefore {
			continue
		}
		p := revisionPhase{
			phase:   v1alpha2.PhaseRunningJobs,
			from:    job.StartTime.Time,
			to:      job.CompletionTime.Time,
			outcome: outcomeFailed,
		}
		if job.State == v1alpha2.JobSucceeded {
			p.outcome = outcomePassed
		}
		if c := before.Candidate; c != nil && c.Digest == job.Digest {
			p.revisionNumber = c.RevisionNumber
		}
		phases = append(phases, p)
	}
	return phases
}

// lastJob returns the last Job that began for the candidate, or nil.
func lastJob(st *v1alpha2.ReleaseStatus) *v1alpha2.PrePromotionJobStatus {
	if n := len(st.PrePromotionJobs); n > 0 && st.Candidate != nil && st.PrePromotionJobs[n-1].Digest == st.Candidate.Digest {
		return &st.PrePromotionJobs[n-1]
	}
	return nil
}

// withoutJobTime shortens the phases of a candidate, so that the time of its Jobs does not count as waiting for people.
func withoutJobTime(before *v1alpha2.ReleaseStatus, phases []revisionPhase) []revisionPhase {
	job := lastJob(before)
	if job == nil {
		return phases
	}
	for i := range phases {
		p := &phases[i]
		if p.revisionNumber != before.Candidate.RevisionNumber {
			continue
		}
		switch {
		case job.CompletionTime == nil:
			p.from = p.to
		case job.CompletionTime.After(p.from):
			p.from = job.CompletionTime.Time
		}
	}
	return phases
}
