// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// Each Job, of a check or of a step, starts with two decisions:
//
//	write its name to the status, and create it suspended
//	write its UID to the status, and resume it
//
// So a Job whose UID is not in the status has never run, and the operator can create it again after a crash. The
// operator never creates a Job again once the status has its UID.

// MaxJobRuns is how often the operator runs the Job of a check that gives no valid result.
const MaxJobRuns = 5

// jobStartsWithin is how long the containers of a Job may take to start before its check is inconclusive.
const jobStartsWithin = time.Minute

// NetworkPolicyAdvice is the advice for a check that a NetworkPolicy may block.
const NetworkPolicyAdvice = "If the namespace denies traffic by default, apply Countersign's config/network/allow-checks.yaml"

// CreateJob creates the Job of a check or step, suspended. Its Pods use the copies in Config and the digests in Images.
type CreateJob struct {
	Name string
	world.Task
	Spec *v1alpha1.JobCheck
	// Stage is empty for a step.
	Stage v1alpha1.CheckStage
	// Color and Services are those of the revision.
	Color    v1alpha1.Color
	Services []v1alpha1.ServiceRef
	// Targets are the Pods that a check tests.
	Targets []speccheck.JobTarget
	Config  []v1alpha1.ConfigCopy
	Images  []string
}

// Label returns the label that says which check or step a Job and its Pods run.
func (c CreateJob) Label() (key, value string) {
	if c.Step != "" {
		return v1alpha1.StepLabel, c.Step
	}
	return v1alpha1.CheckLabel, c.Check
}

// StartJob resumes a suspended Job, but not another Job with the same name.
type StartJob struct {
	Name, UID string
	world.Task
}

// JobPlan says how to run a check or step.
type JobPlan struct {
	// CreateJob has no name yet.
	CreateJob
	// Attempt is that of the candidate, and Epoch is that of the switch. They distinguish the Jobs of one digest.
	Attempt int32
	Epoch   int64
	// WaitingFor says what the operator waits for before it starts the Job, or is empty.
	WaitingFor string
}

// NewJobStatus returns the status of a Job that does not exist yet. number is 0 for a step.
func (plan JobPlan) NewJobStatus(rel *v1alpha1.Release, number int32) v1alpha1.JobStatus {
	run := speccheck.JobRun{
		Release: rel.Name, UID: string(rel.UID), Check: cmp.Or(plan.Step, plan.Check), Digest: plan.Digest, Attempt: plan.Attempt, Epoch: plan.Epoch, Number: number,
	}
	return v1alpha1.JobStatus{Name: run.Name(), Run: number}
}

// NextJobWrite returns the next write that starts the Job in run, and puts its UID there before the Job can run. Instead of a
// write, it returns a problem if people have to fix something first.
//
//guard:i20
func (s *Output) NextJobWrite(plan JobPlan, run *v1alpha1.JobStatus) (write Action, problem string) {
	job := s.in.JobNamed(run.Name)
	if problem = s.serviceForJobPods(plan.CreateJob); job != nil && !job.IsRunOf(plan.Task, *run) {
		problem = fmt.Sprintf("Another Job has the name that the operator needs. Delete it: kubectl delete job %s -n %s", job.Name, s.in.Release.Namespace)
	}
	switch {
	case problem != "":
		s.WakeBy(s.in.Now.Add(world.PollInterval))
		return nil, problem
	case job == nil:
		plan.Name = run.Name
		return plan.CreateJob, ""
	}
	run.UID = job.UID
	return StartJob{Name: job.Name, UID: job.UID, Task: plan.Task}, ""
}

// serviceForJobPods says which Service would send traffic to the Pods of a Job, or is empty. A Service that
// the operator does not own yet can have any selector.
func (s *Output) serviceForJobPods(job CreateJob) string {
	template, err := job.Spec.PodTemplate()
	if err != nil {
		return "job.template is not a valid Pod template"
	}
	label, name := job.Label()
	labels := map[string]string{v1alpha1.ReleaseLabel: s.in.Release.Name, label: name}
	maps.Copy(labels, template.Labels)
	for _, svc := range s.in.Services {
		if svc.Exists && world.SelectorMatches(svc.Selector, labels) {
			return fmt.Sprintf("Service %s would send traffic to the Pods of this Job. Remove the labels that it selects from job.template.metadata.labels of %s %s", svc.Name, path.Base(label), name)
		}
	}
	return ""
}

// RunCheck takes the next step of a check that is a Job, before or after the switch, and writes its result to now.
//
//guard:i8
func (s *Output) RunCheck(plan JobPlan, now *v1alpha1.CheckStatus) {
	if now.State, now.Message = v1alpha1.CheckRunning, plan.WaitingFor; now.Job == nil {
		if plan.WaitingFor == "" {
			s.RepeatCheck(plan, now, "")
		}
		return
	}
	switch job := s.in.JobOf(plan.Task, *now.Job); {
	case job == nil && now.Job.UID != "":
		s.RepeatCheck(plan, now, "was deleted before it had a result")
	case job != nil && job.Terminating:
		now.Message = fmt.Sprintf("Kubernetes is deleting Job %s", job.Name)
	case job == nil || job.Suspended:
		s.launchCheck(plan, now)
	default:
		s.readCheck(plan, job, now)
	}
}

// RepeatCheck begins another run of a check if possible. why says what was wrong with the run before, and is empty
// for the first run.
//
//guard:i8
func (s *Output) RepeatCheck(plan JobPlan, now *v1alpha1.CheckStatus, why string) {
	number := int32(1)
	if now.Job != nil {
		number = now.Job.Run + 1
	}
	if number > MaxJobRuns+now.Failures {
		now.State = v1alpha1.CheckInconclusive
		now.Message = fmt.Sprintf("Job %s %s. After %d runs without a valid result, the operator gives up. Find out what stops the Pods or deletes the Jobs (kubectl get events -n %s)",
			now.Job.Name, why, MaxJobRuns, s.in.Release.Namespace)
		return
	}
	now.Job = new(plan.NewJobStatus(&s.in.Release, number))
	if s.launchCheck(plan, now); why != "" {
		now.Message += fmt.Sprintf(" (run %d, because run %d %s)", number, number-1, why)
	}
}

// launchCheck creates or resumes the Job of a check. That write comes last, because a revision with a fix must still
// start if the API server refuses the Job.
//
//guard:i8
func (s *Output) launchCheck(plan JobPlan, now *v1alpha1.CheckStatus) {
	if now.State, now.Message = v1alpha1.CheckRunning, plan.WaitingFor; plan.WaitingFor != "" {
		return
	}
	write, problem := s.NextJobWrite(plan, now.Job)
	if write != nil {
		s.LastActions, now.Message = append(s.LastActions, write), fmt.Sprintf("The operator starts Job %s", now.Job.Name)
		if s.in.RefusedWrite != "" {
			problem = fmt.Sprintf("The operator cannot start Job %s: %s", now.Job.Name, s.in.RefusedWrite)
		}
	}
	if problem != "" {
		now.State, now.Message = v1alpha1.CheckInconclusive, problem
	}
}

// readCheck writes the result of a Job to now. Only the test itself can fail: its container ends with an error, or runs
// for too long. The operator repeats a Job that could not start, or that Kubernetes disturbed. Before the switch, a
// result counts only while all tested Pods still exist.
//
//guard:i11
func (s *Output) readCheck(plan JobPlan, job *world.Job, now *v1alpha1.CheckStatus) {
	now.Job.UID, now.Job.Trouble = job.UID, cmp.Or(text.Clip(job.Trouble, 384), now.Job.Trouble)
	because, limit := "", plan.Spec.TimeoutSeconds
	if now.Job.Trouble != "" {
		because = ": " + now.Job.Trouble
	}
	logs := fmt.Sprintf("kubectl logs job/%s -n %s", job.Name, s.in.Release.Namespace)
	running, end, late := !job.Done && !job.RunningSince.IsZero(), job.RunningSince.Add(world.Seconds(limit)), job.CreationTime.Add(jobStartsWithin)
	stopped := func(pod string) bool { return s.in.CheckedPodWasStopped(world.CheckResult{Pod: pod}) }
	outdated := plan.Stage == v1alpha1.StageBeforeSwitch && !speccheck.TargetsExist(job.Targets, plan.Targets)
	switch failed := job.TestFailed || running && s.in.HasPassed(end); {
	case outdated && len(plan.Targets) == 0:
		now.Message = fmt.Sprintf("Some Pods are not ready. The operator waits to confirm that Job %s tests the current Pods", job.Name)
	case outdated:
		s.RepeatCheck(plan, now, "tested Pods that have changed")
	case job.Interrupted:
		s.RepeatCheck(plan, now, "lost its Pod before it had a result"+because)
	case job.Succeeded:
		now.State, now.Message = v1alpha1.CheckPassed, fmt.Sprintf("Job %s succeeded", job.Name)
	case failed && slices.ContainsFunc(speccheck.TargetPods(job.Targets), stopped):
		s.RepeatCheck(plan, now, "failed while Kubernetes stopped a tested Pod")
	case failed && now.Failures < plan.Spec.BackoffLimit:
		now.Failures++
		s.RepeatCheck(plan, now, "failed")
	case job.TestFailed:
		now.State, now.Message = v1alpha1.CheckFailed, fmt.Sprintf("Job %s failed%s (%s)", job.Name, because, logs)
	case failed:
		now.State = v1alpha1.CheckFailed
		now.Message = fmt.Sprintf("Job %s did not finish within %d seconds. Fix the cause, or increase job.timeoutSeconds. %s", job.Name, limit, NetworkPolicyAdvice)
	case job.Done:
		s.RepeatCheck(plan, now, "could not run its test"+because)
	case !job.Started && (job.Trouble != "" || s.in.HasPassed(late)):
		now.State = v1alpha1.CheckInconclusive
		now.Message = fmt.Sprintf("Job %s cannot run its test%s (kubectl describe job %[1]s -n %[3]s)", job.Name, because, s.in.Release.Namespace)
	default:
		now.Message = fmt.Sprintf("Job %s is running (%s -f)", job.Name, logs)
		if running {
			s.WakeBy(end)
		} else if !job.Started {
			s.WakeBy(late)
		}
	}
}
