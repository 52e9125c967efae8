// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

func TestTargetsOfACheck(t *testing.T) {
	ask := func(p *plan) any { return len(targets(v1alpha1.Check{}, p.Blue, 2)) }
	testAnswer(t, asIs, ask, []row{
		{"all Pods", asIs, "3"},
		{"a Pod is not ready", func(p *plan) { p.Blue.Pods[0].Ready = false }, "2"},
		{"a Pod has no address", func(p *plan) { p.Blue.Pods[0].IP = "" }, "2"},
		{"a Pod has another revision", func(p *plan) { p.Blue.Pods[0].Revision = "r0" }, "2"},
		{"too few Pods", func(p *plan) { p.Blue.Pods = p.Blue.Pods[:1] }, "0"},
	})
}

func liveCheck(state v1alpha1.CheckState) func(*plan) {
	return func(p *plan) {
		p.serving.active.AfterSwitch = []v1alpha1.Check{{Name: "live"}}
		p.Results = []CheckResult{{Stage: v1alpha1.StageAfterSwitch, Name: "live", Digest: "d1", State: state, At: noon}}
	}
}

func TestRecordingResults(t *testing.T) {
	step := func(p *plan) {
		p.serving.checks.record(p.World, v1alpha1.StageAfterSwitch, "d1", 0, p.serving.active.AfterSwitch)
	}
	testStep(t, liveCheck(v1alpha1.CheckPassed), step, []row{
		{"a new result", asIs, "+checks"},
		{"a result of another stage", func(p *plan) { p.Results[0].Stage = v1alpha1.StageBeforeSwitch }, noEffect},
		{"a result of another digest", func(p *plan) { p.Results[0].Digest = "d0" }, noEffect},
		{"a result of another attempt", func(p *plan) { p.Results[0].Attempt = 1 }, noEffect},
		{"a record of another digest", func(p *plan) { p.Results, p.serving.checks = nil, checkList{{Name: "live", Digest: "d0"}} }, "-checks"},
		{"a record of a removed check", func(p *plan) { p.Results, p.serving.checks = nil, checkList{{Name: "old", Digest: "d1"}} }, "-checks"},
	})
}

// withJob adds a candidate whose check e2e has a running Job.
func withJob(p *plan) {
	withCandidate(p)
	check := v1alpha1.Check{Name: "e2e", Job: &v1alpha1.JobCheck{}}
	check.Job.Template.Raw = []byte(`{"spec":{"containers":[{"name":"test","image":"test"}]}}`)
	p.Release.Spec.Checks = &v1alpha1.Checks{BeforeSwitch: []v1alpha1.Check{check}}
	p.Jobs = []Job{{Name: "job", UID: "u1", Check: "e2e", Digest: "d2", Targets: speccheck.FormatTargets(aims(targets(check, p.Green, 3)))}}
	p.candidate.checks = checkList{{Name: "e2e", Digest: "d2", State: v1alpha1.CheckRunning, Job: &v1alpha1.CheckJob{Name: "job", UID: "u1", Run: 1}}}
}

func jobGone(p *plan) { p.Jobs = nil }

func jobDone(p *plan) { p.Jobs[0].Done = true }

func jobNotSeen(p *plan) { p.candidate.checks[0].Job.UID = "" }

func jobNotRecorded(p *plan) { p.candidate.checks[0].Job = nil }

// stepOfJob returns the state of the check and the main phrase of its message.
func stepOfJob(p *plan) string {
	check := p.candidate.checks[0].DeepCopy()
	p.candidate.runJob(p.Release.Spec.Checks.BeforeSwitch[0], aims(targets(v1alpha1.Check{}, p.Green, 3)), check)
	p.candidate.checks[0].Job = check.Job
	return string(check.State) + ": " + says(check.Message,
		"gives up", "was deleted", "have changed", "(run", "starts Job", "does not belong", "deleting", "running: quota", "running (kubectl logs job/job -n prod -f)",
		"waits to confirm", "succeeded", "did not finish", "failed", "would send traffic", "seconds after", "not ready", "not complete")
}

func TestRunningAJob(t *testing.T) {
	ask := func(p *plan) any { return stepOfJob(p) }
	testAnswer(t, withJob, ask, []row{
		{"it runs", asIs, "Running: running (kubectl logs job/job -n prod -f)"},
		{"the first run", all(jobGone, jobNotRecorded), "Running: starts Job, StartJob(green), +checks.e2e.job"},
		{"recorded but not created", all(jobGone, jobNotSeen), "Running: starts Job, StartJob(green)"},
		{"seen for the first time", jobNotSeen, "Running: running (kubectl logs job/job -n prod -f), checks.e2e.job.uid=u1"},
		{"deleted", jobGone, "Running: was deleted, StartJob(green), checks.e2e.job.name=..., checks.e2e.job.run=2, -checks.e2e.job.uid"},
		{"replaced", func(p *plan) { p.Jobs[0].UID = "u2" },
			"Running: was deleted, StartJob(green), checks.e2e.job.name=..., checks.e2e.job.run=2, -checks.e2e.job.uid"},
		{"deleted too often", all(jobGone, func(p *plan) { p.candidate.checks[0].Job.Run = maxJobRuns }), "Inconclusive: gives up"},
		{"foreign", func(p *plan) { p.Jobs[0].Foreign = true }, "Inconclusive: does not belong, wake 30s"},
		{"of another check", func(p *plan) { p.Jobs[0].Check = "other" }, "Inconclusive: does not belong, wake 30s"},
		{"of another digest", func(p *plan) { p.Jobs[0].Digest = "d0" }, "Inconclusive: does not belong, wake 30s"},
		{"terminating", func(p *plan) { p.Jobs[0].Leaving = true }, "Running: deleting"},
		{"the Pods changed", func(p *plan) { p.Green.Pods[0].Name = "new" },
			"Running: have changed, StartJob(green), checks.e2e.job.name=..., checks.e2e.job.run=2, -checks.e2e.job.uid"},
		{"its Pod cannot start", func(p *plan) { p.Jobs[0].Trouble = "quota" }, "Running: running: quota, checks.e2e.job.trouble=quota"},
		{"the cause stays recorded", func(p *plan) { p.candidate.checks[0].Job.Trouble = "quota" }, "Running: running: quota"},
		{"finished while Pods are missing", all(jobDone, func(p *plan) { p.Green.Pods = nil }), "Running: waits to confirm"},
		{"succeeded", all(jobDone, func(p *plan) { p.Jobs[0].Succeeded = true }), "Passed: succeeded"},
		{"timed out", all(jobDone, func(p *plan) { p.Jobs[0].Reason = reasonDeadline }), "Failed: did not finish"},
		{"failed", all(jobDone, func(p *plan) { p.Jobs[0].Trouble = "quota" }), "Failed: failed, checks.e2e.job.trouble=quota"},
		{"a Service would select its Pod", all(jobGone, func(p *plan) { p.Services[0].Selector = map[string]string{v1alpha1.ReleaseLabel: "shop"} }),
			"Inconclusive: would send traffic"},
		{"the initial delay", all(jobGone, func(p *plan) { p.Release.Spec.Checks.BeforeSwitch[0].InitialDelaySeconds = 30 }),
			"Running: seconds after, wake 10s"},
		{"no Pod was ready yet", all(jobGone, func(p *plan) { p.Green.Pods, p.candidate.status.ReadyTime = nil, nil }), "Running: not ready"},
		{"the preview lacks endpoints", all(jobGone, func(p *plan) { p.Services[0].Preview.Endpoints.Green = 2 }), "Running: not complete"},
	})
}

func TestDeletingJobs(t *testing.T) {
	step := func(p *plan) { p.upkeep.deleteJobs() }
	testStep(t, withJob, step, []row{
		{"the current run", asIs, noEffect},
		{"before the first promotion", noActive, noEffect},
		{"seen for the first time", jobNotSeen, noEffect},
		{"the Release is deleted", releaseDeleted, "DeleteJob"},
		{"no candidate", noCandidate, "DeleteJob"},
		{"foreign", all(noCandidate, func(p *plan) { p.Jobs[0].Foreign = true }), noEffect},
		{"terminating", all(noCandidate, func(p *plan) { p.Jobs[0].Leaving = true }), noEffect},
		{"finished for the active revision", all(jobDone, func(p *plan) { p.Jobs[0].Digest = "d1" }), noEffect},
		{"the candidate has a new digest", func(p *plan) { p.candidate.status.Digest = "d3" }, "DeleteJob"},
		{"empty digests do not match", all(noDigest, func(p *plan) { p.Jobs[0].Digest, p.candidate.checks[0].Digest = "", "" }), "DeleteJob"},
		{"running for a halted candidate", aborted, "DeleteJob"},
		{"finished for a halted candidate", all(aborted, jobDone), noEffect},
		{"recorded for another digest", func(p *plan) { p.candidate.checks[0].Digest = "d0" }, "DeleteJob"},
		{"not recorded", jobNotRecorded, "DeleteJob"},
		{"an earlier run", all(jobNotSeen, func(p *plan) { p.Jobs[0].Name = "earlier" }), "DeleteJob"},
		{"created again", func(p *plan) { p.Jobs[0].UID = "u2" }, "DeleteJob"},
	})
}
