// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestStepsAreNoWaitForPeople(t *testing.T) {
	status := func(size v1alpha2.CandidateSize, jobs ...v1alpha2.PrePromotionJobStatus) *v1alpha2.ReleaseStatus {
		c := candidate(1, 0, 0, 0)
		c.Digest, c.Size = "sha256:1", size
		return &v1alpha2.ReleaseStatus{Candidate: c, PrePromotionJobs: jobs}
	}
	running := v1alpha2.PrePromotionJobStatus{Digest: "sha256:1", Job: v1alpha2.JobStatus{Name: "migrate"}, State: v1alpha2.JobRunning, StartTime: *second(10)}
	done := running
	done.State, done.CompletionTime = v1alpha2.JobSucceeded, second(70)
	all := []*v1alpha2.ReleaseStatus{status(v1alpha2.NoSize), status(v1alpha2.NoSize, running), status(v1alpha2.NoSize, done), status(v1alpha2.FullSize, done)}
	var got []string
	for i, now := range all[1:] {
		for _, s := range finishedPhases(all[i], now, second(71).Time) {
			got = append(got, describe(s))
		}
	}
	if want := []string{"1 AwaitingApproval 0-10 Started", "1 RunningJobs 10-70 Passed", "1 AwaitingApproval 70-71 Started"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
