// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// maxJobRuns is how often the operator repeats a Job that gave no valid result.
const maxJobRuns = 5

// reasonDeadline is the reason of a Job that exceeded its timeout.
const reasonDeadline = "DeadlineExceeded"

// runJobs takes the next step of the checks that are Jobs. The status records a Job before it is
// created, so that a crash of the operator cannot create it twice.
func (c *State) runJobs(declared []v1alpha1.Check, w world.Workload) {
	pods := jobTargets(checklist.Targets(v1alpha1.Check{}, w, c.Size()))
	for _, d := range declared {
		if d.Job == nil {
			continue
		}
		now := v1alpha1.CheckStatus{Stage: v1alpha1.StageBeforeSwitch, Name: d.Name, Digest: c.Status.Digest, State: v1alpha1.CheckRunning, Time: c.Time()}
		if i := slices.IndexFunc(c.Checks, func(k v1alpha1.CheckStatus) bool { return k.Name == d.Name && k.Digest == now.Digest }); i >= 0 {
			had := c.Checks[i]
			if had.State == v1alpha1.CheckPassed || had.State == v1alpha1.CheckFailed {
				continue
			}
			if had.Job != nil {
				job := *had.Job
				now.Job = &job
			}
		}
		if ready := c.Status.ReadyTime; ready != nil {
			c.WakeBy(ready.Add(world.Seconds(d.InitialDelaySeconds)))
		}
		c.runJob(d, pods, &now)
		now.Message = text.Clip(now.Message, 512)
		c.Checks.Set(now)
	}
}

func jobTargets(known []world.CheckTarget) (pods []speccheck.JobTarget) {
	for _, t := range known {
		pods = append(pods, speccheck.JobTarget{Pod: t.Pod, IP: t.IP})
	}
	return pods
}

// runJob writes the current result of a check to now, and starts its Job if there is none.
//
//guard:i8
func (c *State) runJob(d v1alpha1.Check, pods []speccheck.JobTarget, now *v1alpha1.CheckStatus) {
	if now.Job == nil {
		c.startJob(d, pods, now, "")
		return
	}
	job := c.job(now.Job.Name)
	switch {
	case job == nil && now.Job.UID == "":
		c.createJob(d, pods, now)
	case job == nil || now.Job.UID != "" && job.UID != now.Job.UID:
		c.startJob(d, pods, now, "was deleted before it had a result")
	case job.Foreign || job.Check != d.Name || job.Digest != c.Status.Digest:
		c.WakeBy(c.Now.Add(world.PollInterval))
		now.State = v1alpha1.CheckInconclusive
		now.Message = fmt.Sprintf("Job %s has the name that the check needs, but does not belong to it. Delete the Job: kubectl delete job %s -n %s", job.Name, job.Name, c.Release.Namespace)
	case job.Leaving:
		now.Message = fmt.Sprintf("Kubernetes is deleting Job %s", job.Name)
	case len(pods) > 0 && !speccheck.TargetsExist(job.Targets, pods):
		c.startJob(d, pods, now, "tested Pods that have changed")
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
			"Job %s did not finish within %d seconds%s. Fix the cause, or increase job.timeoutSeconds", job.Name, d.Job.TimeoutSeconds, because)
	default:
		now.State, now.Message = v1alpha1.CheckFailed, fmt.Sprintf("Job %s failed%s (%s)", job.Name, because, logs)
	}
}

// startJob starts another run of a check if possible. why says what was wrong with the run before,
// and is empty for the first.
//
//guard:i8
func (c *State) startJob(d v1alpha1.Check, pods []speccheck.JobTarget, now *v1alpha1.CheckStatus, why string) {
	run := speccheck.JobRun{Release: c.Release.Name, UID: string(c.Release.UID), Check: d.Name, Digest: c.Status.Digest, Attempt: c.Status.Attempt, Number: 1}
	if now.Job != nil {
		run.Number = now.Job.Run + 1
	}
	if run.Number > maxJobRuns {
		now.State = v1alpha1.CheckInconclusive
		now.Message = fmt.Sprintf("Job %s %s. After %d runs without a valid result, the operator gives up. Find out what replaces the Pods or deletes the Jobs (kubectl get events -n %s)",
			now.Job.Name, why, maxJobRuns, c.Release.Namespace)
		return
	}
	if now.Message = c.serviceForJobPods(d); now.Message != "" {
		now.State = v1alpha1.CheckInconclusive
		return
	}
	if now.Message = c.jobWaits(d, pods); now.Message != "" {
		return
	}
	now.Job = &v1alpha1.CheckJob{Name: run.Name(), Run: run.Number}
	c.createJob(d, pods, now)
	if why != "" {
		now.Message += fmt.Sprintf(" (run %d, because run %d %s)", run.Number, run.Number-1, why)
	}
}

// createJob creates the recorded Job.
func (c *State) createJob(d v1alpha1.Check, pods []speccheck.JobTarget, now *v1alpha1.CheckStatus) {
	if now.Message = cmp.Or(c.serviceForJobPods(d), c.jobWaits(d, pods)); now.Message != "" {
		return
	}
	now.Message = fmt.Sprintf("The operator starts Job %s", now.Job.Name)
	c.Do(effect.StartJob{Name: now.Job.Name, Check: d, Color: c.Status.Color, Digest: c.Status.Digest, Targets: speccheck.FormatTargets(pods), Config: c.Status.Config})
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

// serviceForJobPods says which Service would send traffic to the Pods of a Job, or is empty. A Service that
// the operator does not own yet can have any selector.
func (c *State) serviceForJobPods(d v1alpha1.Check) string {
	template, err := d.Job.PodTemplate()
	if err != nil {
		return "job.template is not a valid Pod template"
	}
	labels := map[string]string{v1alpha1.ReleaseLabel: c.Release.Name, v1alpha1.CheckLabel: d.Name}
	maps.Copy(labels, template.Labels)
	for _, svc := range c.Services {
		if svc.Exists && world.Matches(svc.Selector, labels) {
			return fmt.Sprintf("Service %s would send traffic to the Pods of this Job. Remove the labels that it selects from spec.checks.beforeSwitch[name=%s].job.template.metadata.labels", svc.Name, d.Name)
		}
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

func (c *State) job(name string) *world.Job {
	for i := range c.Jobs {
		if c.Jobs[i].Name == name {
			return &c.Jobs[i]
		}
	}
	return nil
}
