// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	. "github.com/countersign/countersign/controllers/rules/rollout/internal/stagetest"
)

func jobGone(p *Case) { p.Jobs = nil }

// stepOfJob returns the state of the check and the main phrase of its message.
func stepOfJob(p *Case, s *State) string {
	check := p.BeforeSwitch[0].DeepCopy()
	s.runJob(p.Release.Spec.Checks.BeforeSwitch[0], checklist.JobTargets(p.Green, 3), check)
	p.BeforeSwitch[0].Job = check.Job
	return string(check.State) + ": " + Says(check.Message,
		"gives up", "was deleted", "have changed", "(run", "starts Job", "does not belong", "deleting", "running: quota", "running (kubectl logs job/job -n prod -f)",
		"waits to confirm", "succeeded", "did not finish", "failed", "would send traffic", "seconds after", "not ready", "not complete")
}

func TestRunningAJob(t *testing.T) {
	ask := func(p *Case, s *State) any { return stepOfJob(p, s) }
	tables.Answer(t, WithJob, ask, []Row{
		{"it runs", AsIs, "Running: running (kubectl logs job/job -n prod -f)"},
		{"the first run", All(jobGone, JobNotRecorded), "Running: starts Job, StartJob(green), +checks.e2e.job"},
		{"recorded but not created", All(jobGone, JobNotSeen), "Running: starts Job, StartJob(green)"},
		{"seen for the first time", JobNotSeen, "Running: running (kubectl logs job/job -n prod -f), checks.e2e.job.uid=u1"},
		{"deleted", jobGone, "Running: was deleted, StartJob(green), checks.e2e.job.name=..., checks.e2e.job.run=2, -checks.e2e.job.uid"},
		{"replaced", func(p *Case) { p.Jobs[0].UID = "u2" },
			"Running: was deleted, StartJob(green), checks.e2e.job.name=..., checks.e2e.job.run=2, -checks.e2e.job.uid"},
		{"deleted too often", All(jobGone, func(p *Case) { p.BeforeSwitch[0].Job.Run = effect.MaxJobRuns }), "Inconclusive: gives up"},
		{"foreign", func(p *Case) { p.Jobs[0].Foreign = true }, "Inconclusive: does not belong, wake 30s"},
		{"of another check", func(p *Case) { p.Jobs[0].Check = "other" }, "Inconclusive: does not belong, wake 30s"},
		{"of another digest", func(p *Case) { p.Jobs[0].Digest = "d0" }, "Inconclusive: does not belong, wake 30s"},
		{"terminating", func(p *Case) { p.Jobs[0].Leaving = true }, "Running: deleting"},
		{"the Pods changed", func(p *Case) { p.Green.Pods[0].Name = "new" },
			"Running: have changed, StartJob(green), checks.e2e.job.name=..., checks.e2e.job.run=2, -checks.e2e.job.uid"},
		{"its Pod cannot start", func(p *Case) { p.Jobs[0].Trouble = "quota" }, "Running: running: quota, checks.e2e.job.trouble=quota"},
		{"the cause stays recorded", func(p *Case) { p.BeforeSwitch[0].Job.Trouble = "quota" }, "Running: running: quota"},
		{"finished while Pods are missing", All(JobDone, func(p *Case) { p.Green.Pods = nil }), "Running: waits to confirm"},
		{"succeeded", All(JobDone, func(p *Case) { p.Jobs[0].Succeeded = true }), "Passed: succeeded"},
		{"timed out", All(JobDone, func(p *Case) { p.Jobs[0].Reason = reasonDeadline }), "Failed: did not finish"},
		{"failed", All(JobDone, func(p *Case) { p.Jobs[0].Trouble = "quota" }), "Failed: failed, checks.e2e.job.trouble=quota"},
		{"a Service would select its Pod", All(jobGone, func(p *Case) { p.Services[0].Selector = map[string]string{v1alpha1.ReleaseLabel: "shop"} }),
			"Inconclusive: would send traffic"},
		{"the initial delay", All(jobGone, func(p *Case) { p.Release.Spec.Checks.BeforeSwitch[0].InitialDelaySeconds = 30 }),
			"Running: seconds after"},
		{"no Pod was ready yet", All(jobGone, func(p *Case) { p.Green.Pods, p.Status.Candidate.ReadyTime = nil, nil }), "Running: not ready"},
		{"the preview lacks endpoints", All(jobGone, func(p *Case) { p.Services[0].Preview.Endpoints.Green = 2 }), "Running: not complete"},
	})
}
