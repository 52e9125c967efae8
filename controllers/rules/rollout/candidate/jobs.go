// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// reasonDeadline is the reason of a Job that exceeded its timeout.
const reasonDeadline = "DeadlineExceeded"

// runJobs takes the next step of the checks that are Jobs.
func (c *State) runJobs(declared []v1alpha1.Check, w world.Workload) {
	pods := checklist.JobTargets(w, c.Size())
	for _, d := range declared {
		if d.Job == nil {
			continue
		}
		now := v1alpha1.CheckStatus{Stage: v1alpha1.StageBeforeSwitch, Name: d.Name, Digest: c.Status.Digest, State: v1alpha1.CheckRunning, Time: c.Time()}
		if had := c.Checks.Find(now.Digest, d.Name); had != nil {
			if had.State == v1alpha1.CheckPassed || had.State == v1alpha1.CheckFailed {
				continue
			}
			now.Job, now.Failures = had.Job, had.Failures
		}
		if ready := c.Status.ReadyTime; ready != nil {
			c.WakeBy(ready.Add(world.Seconds(d.InitialDelaySeconds)))
		}
		c.runJob(d, pods, &now)
		now.Message = text.Clip(now.Message, 512)
		c.Checks.Set(now)
	}
}

// runJob writes the current result of a check to now, and starts its Job if there is none.
//
//guard:i8
func (c *State) runJob(d v1alpha1.Check, pods []speccheck.JobTarget, now *v1alpha1.CheckStatus) {
	st := c.Status
	plan := effect.JobPlan{Attempt: st.Attempt, Waits: c.jobWaits(d, pods), StartJob: effect.StartJob{
		Stage: v1alpha1.StageBeforeSwitch, Check: d, Color: st.Color, Digest: st.Digest, Services: c.Spec().Services, Targets: speccheck.FormatTargets(pods), Config: st.Config,
	}}
	switch job := c.FollowJob(plan, now); {
	case job == nil:
	case len(pods) > 0 && !speccheck.TargetsExist(job.Targets, pods):
		c.RepeatJob(plan, now, "tested Pods that have changed")
	case job.Lingers && job.TestFailed && c.RetryJob(plan, now):
	default:
		c.readJob(d, pods, job, now)
	}
}

// readJob writes the result of a valid Job to now.
//
//guard:i8
func (c *State) readJob(d v1alpha1.Check, pods []speccheck.JobTarget, job *world.Job, now *v1alpha1.CheckStatus) {
	now.Job.UID = job.UID
	if job.Trouble != "" {
		now.Job.Trouble = text.Clip(job.Trouble, 384)
	}
	logs := fmt.Sprintf("kubectl logs job/%s -n %s", job.Name, c.Release.Namespace)
	because := ""
	if now.Job.Trouble != "" {
		because = ": " + now.Job.Trouble
	}
	switch {
	case !job.Done && because != "":
		now.Message = fmt.Sprintf("Job %s is running%s", job.Name, because)
	case !job.Done:
		now.Message = fmt.Sprintf("Job %s is running (%s -f)", job.Name, logs)
	case len(pods) == 0:
		now.Message = fmt.Sprintf("Job %s has finished, but some Pods are not ready. The operator waits to confirm that the Job tested the current Pods", job.Name)
	case job.Succeeded:
		now.State, now.Message = v1alpha1.CheckPassed, fmt.Sprintf("Job %s succeeded", job.Name)
	case job.Reason == reasonDeadline:
		now.State, now.Message = v1alpha1.CheckFailed, fmt.Sprintf(
			"Job %s did not finish within %d seconds%s. Fix the cause, or increase job.timeoutSeconds. %s", job.Name, d.Job.TimeoutSeconds, because, effect.AllowChecks)
	default:
		now.State, now.Message = v1alpha1.CheckFailed, fmt.Sprintf("Job %s failed%s (%s)", job.Name, because, logs)
	}
}

// jobWaits says what the operator waits for before it starts a Job, or is empty.
//
//guard:i8
func (c *State) jobWaits(d v1alpha1.Check, pods []speccheck.JobTarget) string {
	switch {
	case c.Status.ReadyTime != nil && !c.Passed(c.Status.ReadyTime.Add(world.Seconds(d.InitialDelaySeconds))):
		return fmt.Sprintf("The Job starts %d seconds after the Pods are ready", d.InitialDelaySeconds)
	case len(pods) == 0:
		return "Some Pods to test are not ready"
	case !c.PreviewsComplete(c.Spec().Services, c.Status.Color, c.Size()):
		return "The endpoints of the preview Services are not complete"
	}
	return ""
}

// unfinishedJob says which Job has no result yet, or is empty.
func (c *State) unfinishedJob() string {
	for _, k := range c.Checks {
		if k.Digest == c.Status.Digest && k.Job != nil && k.State == v1alpha1.CheckRunning {
			return fmt.Sprintf("Check %s has no result: %s", k.Name, k.Message)
		}
	}
	return ""
}
