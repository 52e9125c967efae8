// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// followSteps records the results of steps, also of those whose candidate is gone. It halts the candidate if one of
// its steps fails.
//
//guard:i20
func (c *State) followSteps() {
	c.Steps = slices.DeleteFunc(c.Steps, func(step v1alpha1.StepStatus) bool {
		return step.State == v1alpha1.StepPending && c.in.JobOf(world.TaskOf(&step), step.Job) == nil && !c.AwaitsStep(&step)
	})
	if len(c.Steps) == 0 {
		c.Steps = nil
		return
	}
	step := &c.Steps[len(c.Steps)-1] // all earlier ones have succeeded
	if step.CompletionTime != nil {
		return
	}
	switch job := c.in.JobOf(world.TaskOf(step), step.Job); {
	case job == nil && step.Job.UID == "":
	case job == nil:
		c.failStep(step, v1alpha1.StepUnknown, fmt.Sprintf("Step %s: result unknown, because Job %s disappeared", step.Name, step.Job.Name), "")
	case job.Done && job.Succeeded:
		step.State, step.Job.UID, step.Message, step.CompletionTime, c.stepEnded = v1alpha1.StepSucceeded, job.UID, "", c.in.TimestampPtr(), true
		c.out.RecordEvent(effect.EventStepSucceeded, fmt.Sprintf("Step %s of %s succeeded", step.Name, text.Short(step.Digest)))
	case job.Done:
		step.Job.UID = job.UID
		c.failStep(step, v1alpha1.StepFailed, whyFailed(step, job), job.Logs)
	case job.Suspended, job.CannotCreatePod && !c.AwaitsStep(step):
		step.State = v1alpha1.StepPending
	default:
		step.State, step.Job.UID, step.Job.Trouble = v1alpha1.StepRunning, job.UID, text.Clip(job.Trouble, 384)
		step.Message = c.StepTrouble(job)
	}
}

// StepTrouble says why a started step does not run, and how to end it. A step needs no deadline, so it could otherwise
// keep the next revision waiting forever.
func (c *State) StepTrouble(job *world.Job) string {
	switch {
	case job.CannotCreatePod:
		return fmt.Sprintf("Kubernetes cannot create its Pod. To see why: kubectl describe job %s -n %s", job.Name, c.in.Release.Namespace)
	case job.Trouble != "" && !job.Started:
		return fmt.Sprintf("%s. To let it fail: kubectl delete pod -n %s -l %s=%s", text.Clip(job.Trouble, 384), c.in.Release.Namespace, v1alpha1.JobLabel, job.Name)
	}
	return text.Clip(job.Trouble, 384)
}

// whyFailed describes the failure of a step, without its logs. Kubernetes deletes the Pods of a Job at its deadline,
// so only the status may still know what was wrong with them.
func whyFailed(step *v1alpha1.StepStatus, job *world.Job) string {
	why := fmt.Sprintf("Step %s failed", step.Name)
	if job.Reason == batchv1.JobReasonDeadlineExceeded {
		why = fmt.Sprintf("Step %s did not finish within job.timeoutSeconds", step.Name)
	}
	if cause := cmp.Or(job.Trouble, step.Job.Trouble); cause != "" {
		why += ": " + text.Clip(cause, 256)
	}
	return why
}

// failStep ends a step without success. Logs can hold secrets, and events leave the cluster, so only the status gets them.
//
//guard:i20
func (c *State) failStep(step *v1alpha1.StepStatus, state v1alpha1.StepState, why, logs string) {
	if logs != "" {
		logs = "Its last log lines: " + text.Clip(logs, 512)
	}
	step.State, step.Message, step.CompletionTime = state, text.Sentences(why, logs), c.in.TimestampPtr()
	c.out.RecordWarningEvent(effect.EventStepFailed, why)
	if c.AwaitsStep(step) {
		next := "Find out what the step has changed. " + retryByAnnotation
		c.halt(v1alpha1.ReasonStepFailed, text.Sentences(why, next))
		c.Status.Halted.Message = text.Clip(text.Sentences(why, next, logs), 1024)
	}
}

// AwaitsStep reports whether a step belongs to a candidate that can still be promoted.
func (c *State) AwaitsStep(step *v1alpha1.StepStatus) bool {
	return c.Status != nil && c.Status.Digest == step.Digest && c.Status.Halted == nil && !c.in.IsDeleting()
}

// OwnSteps returns the recorded steps if they are those of the candidate.
func (c *State) OwnSteps() []v1alpha1.StepStatus {
	if len(c.Steps) == 0 || c.Status == nil || c.Steps[0].Digest != c.Status.Digest {
		return nil
	}
	return c.Steps
}

// nextStep returns the first step of the spec that has not succeeded for the candidate, or nil. The undoing of a
// rollback runs none, because they succeeded before the promotion.
//
//guard:i20
func (c *State) nextStep() *v1alpha1.Step {
	if c.IsUndoingRollback() {
		return nil
	}
	return world.Find(c.in.Spec.Written.Steps, func(step *v1alpha1.Step) bool {
		return !slices.ContainsFunc(c.OwnSteps(), func(s v1alpha1.StepStatus) bool { return s.Name == step.Name && s.State == v1alpha1.StepSucceeded })
	})
}

// StepsDone reports whether no step keeps the candidate from its promotion.
func (c *State) StepsDone() bool { return c.nextStep() == nil }

// IsRunningSteps reports whether the candidate has begun its steps, and has not finished them.
func (c *State) IsRunningSteps() bool { return len(c.OwnSteps()) > 0 && !c.StepsDone() }

// UnfinishedStep returns the Job of a step that runs or can still start, other than the named one. It may be
// that of an earlier candidate, or of a deleted Release with the same name.
//
//guard:i20
func (c *State) UnfinishedStep(except string) *world.Job {
	return world.Find(c.in.Jobs, func(job *world.Job) bool {
		return job.Step != "" && !job.Foreign && !job.Done && (!job.Suspended || !job.Terminating) && job.Name != except
	})
}

// runSteps advances the steps of the candidate. verify is nil unless the gate is open for them. After the last step,
// the candidate gets its full size at once, so that its checks run only once more.
//
//guard:i20
func (c *State) runSteps(verify *effect.VerifyGate) {
	if verify == nil {
		return
	}
	switch step := c.nextStep(); {
	case step != nil:
		c.GateIsOpenForStep = true
		c.runStep(step, *verify)
	case len(c.OwnSteps()) > 0 && c.Status.Size == v1alpha1.PreviewSize && c.Status.TestTime == nil:
		c.grow()
	}
}

// runStep creates or resumes the Job of a step, if no other step can run at the same time.
//
//guard:i20
func (c *State) runStep(step *v1alpha1.Step, verify effect.Action) {
	st := c.Status
	job, _ := speccheck.StepJob(c.in.Spec, step) // a problem blocks the candidate
	plan := effect.JobPlan{CreateJob: effect.CreateJob{
		Task: world.Task{Step: step.Name, Digest: st.Digest}, Spec: job, Color: st.Color, Services: c.in.Spec.Written.Services, Config: st.Config, Images: st.Images,
	}}
	run := plan.NewJobStatus(&c.in.Release, 0)
	if c.UnfinishedStep(run.Name) != nil {
		return
	}
	if c.OwnSteps() == nil {
		if c.Steps = nil; !c.in.HasNoServices() {
			c.retest() // earlier results are about the data before the steps
			st.ProgressTime = nil
		}
	}
	if n := len(c.Steps); n == 0 || c.Steps[n-1].Name != step.Name {
		c.Steps = append(c.Steps, v1alpha1.StepStatus{
			Name: step.Name, Digest: st.Digest, State: v1alpha1.StepPending, Job: run, Irreversible: c.in.Spec.Written.Irreversible, StartTime: c.in.Timestamp(),
		})
	}
	now := &c.Steps[len(c.Steps)-1]
	if now.State != v1alpha1.StepPending {
		return
	}
	var write effect.Action
	first := now.Job.UID == ""
	if write, now.Message = c.out.NextJobWrite(plan, &now.Job); write == nil {
		return
	}
	c.out.Do(verify)
	if c.out.Do(write); now.Job.UID == "" {
		return
	}
	if now.State, c.startsIrreversibleStep = v1alpha1.StepRunning, now.Irreversible; first {
		now.StartTime = c.in.Timestamp()
		c.out.RecordEvent(effect.EventStepStarted, fmt.Sprintf("The operator starts step %s of %s as Job %s", step.Name, text.Short(st.Digest), run.Name))
	}
}
