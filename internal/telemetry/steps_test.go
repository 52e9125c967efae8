// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
)

func TestStepsAreNoWaitForPeople(t *testing.T) {
	status := func(size v1alpha1.CandidateSize, steps ...v1alpha1.StepStatus) *v1alpha1.ReleaseStatus {
		c := candidate(1, 0, 0, 0)
		c.Digest, c.Size = "sha256:1", size
		return &v1alpha1.ReleaseStatus{Candidate: c, Steps: steps}
	}
	running := v1alpha1.StepStatus{Digest: "sha256:1", Job: v1alpha1.JobStatus{Name: "migrate"}, State: v1alpha1.StepRunning, StartTime: *second(10)}
	done := running
	done.State, done.CompletionTime = v1alpha1.StepSucceeded, second(70)
	all := []*v1alpha1.ReleaseStatus{status(v1alpha1.NoSize), status(v1alpha1.NoSize, running), status(v1alpha1.NoSize, done), status(v1alpha1.FullSize, done)}
	var got []string
	for i, now := range all[1:] {
		for _, s := range finishedPhases(all[i], now, second(71).Time) {
			got = append(got, describe(s))
		}
	}
	if want := []string{"1 AwaitingApproval 0-10 Started", "1 RunningSteps 10-70 Passed", "1 AwaitingApproval 70-71 Started"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
