// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/stepjob"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// readStepResults copies the state of the Job of the latest step to the status, also if its candidate is gone.
// It halts the candidate if one of its steps fails.
//
//guard:i20
func (c *State) readStepResults() {
	// A step that has no Job yet will never run if its candidate is gone or halted.
	c.Steps = slices.DeleteFunc(c.Steps, func(step v1alpha2.PrePromotionJobStatus) bool {
		neverRan := step.State == v1alpha2.JobPending && step.Job.Run == 0
		return neverRan && c.in.JobOf(world.TaskOf(&step), step.Job) == nil && !c.AwaitsStep(&step)
	})
	if len(c.Steps) == 0 {
		c.Steps = nil
		return
	}
	step := &c.Steps[len(c.Steps)-1] // All earlier steps have succeeded.
	if step.CompletionTime != nil {
		return
	}

	job := c.in.JobOf(world.TaskOf(step), step.Job)
	switch {
	case job == nil && step.State == v1alpha2.JobPending && !c.AwaitsStep(step): // Nothing needs its next run.
		c.failStep(step, v1alpha2.JobUnknown, describeInterruption(step), "")
	case job == nil && step.Job.UID == "": // The operator has not started a Job yet.
	case job == nil:
		why := fmt.Sprintf("Pre-promotion Job %s: result unknown, because Job %s disappeared", step.Name, step.Job.Name)
		c.failStep(step, v1alpha2.JobUnknown, why, "")
	case job.HasNoResult:
		c.repeatStep(step)
	case job.Done && job.Succeeded:
		step.State = v1alpha2.JobSucceeded
		step.Job.UID = job.UID
		step.Message = ""
		step.CompletionTime = c.in.TimestampPtr()
		c.stepHasJustSucceeded = true
		c.out.RecordEvent(effect.EventStepSucceeded, fmt.Sprintf("Pre-promotion Job %s "+
			"of %s succeeded", step.Name, wording.ShortDigest(step.Digest)))
	case job.Done:
		step.Job.UID = job.UID
		c.failStep(step, v1alpha2.JobFailed, describeStepFailure(step, job), job.Logs)
	case job.Suspended, job.CannotCreatePod && !c.AwaitsStep(step):
		step.State = v1alpha2.JobPending
	default:
		step.State = v1alpha2.JobRunning
		step.Job.UID = job.UID
		step.Job.Trouble = text.Clip(job.Trouble, 384)
		step.Message = c.StepTrouble(job)
		if job.InitContainer != "" {
			c.out.WakeBy(job.CreationTime.Add(usualInitTime))
		}
	}
}

// repeatStep gives a step a new Job after its Pod was deleted or evicted. So the drain of a node costs no votes. The new Job starts
// like the first one, only while the gate is open.
//
//guard:i20
func (c *State) repeatStep(step *v1alpha2.PrePromotionJobStatus) {
	runs := max(step.Job.Run, 1)
	if runs == effect.MaxJobRuns || !c.AwaitsStep(step) {
		c.failStep(step, v1alpha2.JobUnknown, describeInterruption(step), "")
		return
	}
	plan := effect.JobPlan{CreateJob: effect.CreateJob{Task: world.TaskOf(step)}}
	step.Job = plan.NewJobStatus(&c.in.Release, runs+1)
	step.State = v1alpha2.JobPending
	step.Message = ""
	c.out.RecordWarningEvent(effect.EventStepInterrupted, text.Sentences(describeInterruption(step), "The operator reruns the Job"))
}

func describeInterruption(step *v1alpha2.PrePromotionJobStatus) string {
	return fmt.Sprintf("Pre-promotion Job %s has no result, because its Pod was deleted or evicted", step.Name)
}

// usualInitTime is how long the init containers of a step may run before the status names them.
const usualInitTime = 15 * time.Second

// StepTrouble says why a started pre-promotion Job does not run, and how to stop it. Such a Job needs no deadline, so it could
// otherwise keep the next revision waiting forever.
func (c *State) StepTrouble(job *world.Job) string {
	deletePod := fmt.Sprintf("To stop it, abort or apply a fix, and run: kubectl delete pod -n %s -l %s=%s",
		c.in.Release.Namespace, v1alpha2.JobLabel, job.Name)
	switch {
	case job.CannotCreatePod:
		return fmt.Sprintf("Kubernetes cannot create its Pod. To see why: kubectl describe job %s -n %s", job.Name, c.in.Release.Namespace)
	case job.Trouble != "" && !job.Started && !job.Interrupted:
		return fmt.Sprintf("%s. %s", text.Clip(job.Trouble, 384), deletePod)
	case job.InitContainer != "" && c.in.HasPassed(job.CreationTime.Add(usualInitTime)):
		isThisCommand := func(step v1alpha2.PrePromotionJob) bool { return step.Name == job.Step && step.IsCommand() }
		advice := ""
		if slices.ContainsFunc(c.in.Spec.Steps(), isThisCommand) {
			advice = ". If that container waits for this Job, add it to the Job's skipInitContainers"
		}
		return fmt.Sprintf("its init container %s still runs%s. %s", job.InitContainer, advice, deletePod)
	}
	return text.Clip(job.Trouble, 384)
}

// describeStepFailure describes the failure of a step, without its logs. Kubernetes deletes the Pods of a Job at its deadline,
// so only the status may still know what was wrong with them.
func describeStepFailure(step *v1alpha2.PrePromotionJobStatus, job *world.Job) string {
	why := fmt.Sprintf("Pre-promotion Job %s failed", step.Name)
	if job.Reason == batchv1.JobReasonDeadlineExceeded {
		why = fmt.Sprintf("Pre-promotion Job %s exceeded job.timeoutSeconds", step.Name)
	}
	if cause := cmp.Or(job.Trouble, step.Job.Trouble); cause != "" {
		why += ": " + text.Clip(cause, 256)
	}
	return why
}

// failStep ends a step without success. Logs can hold secrets, and events leave the cluster, so only the status gets the logs.
//
//guard:i20
func (c *State) failStep(step *v1alpha2.PrePromotionJobStatus, state v1alpha2.JobState, why, logs string) {
	if logs != "" {
		logs = "Its last log lines: " + text.Clip(logs, 512)
	}
	step.State = state
	step.Message = text.Sentences(why, logs)
	step.CompletionTime = c.in.TimestampPtr()
	c.out.RecordWarningEvent(effect.EventStepFailed, why)

	if c.AwaitsStep(step) {
		advice := "Find out what the Job has changed. " + adviceToRetry
		c.haltCandidate(v1alpha2.ReasonJobFailed, text.Sentences(why, advice))
		c.Status.Halted.Message = text.Clip(text.Sentences(why, advice, logs), 1024)
	}
}

// AwaitsStep reports whether a pre-promotion Job belongs to a candidate that can still be promoted.
func (c *State) AwaitsStep(step *v1alpha2.PrePromotionJobStatus) bool {
	return c.Status != nil && c.Status.Digest == step.Digest && c.Status.Halted == nil && !c.in.IsDeleting()
}

// OwnSteps returns the pre-promotion Jobs in the status if they are those of the candidate. It is nil until the candidate starts its
// first one.
func (c *State) OwnSteps() []v1alpha2.PrePromotionJobStatus {
	if len(c.Steps) == 0 || c.Status == nil || c.Steps[0].Digest != c.Status.Digest {
		return nil
	}
	return c.Steps
}

// nextStep returns the first step of the spec that has not succeeded for the candidate, or nil. The undoing of a
// rollback runs no steps, because they succeeded before the promotion.
//
//guard:i20
func (c *State) nextStep() *v1alpha2.PrePromotionJob {
	if c.IsReinstating() {
		return nil
	}
	return world.Find(c.in.Spec.Steps(), func(step *v1alpha2.PrePromotionJob) bool {
		isItsSuccess := func(result v1alpha2.PrePromotionJobStatus) bool {
			return result.Name == step.Name && result.State == v1alpha2.JobSucceeded
		}
		return !slices.ContainsFunc(c.OwnSteps(), isItsSuccess)
	})
}

// StepsDone reports whether no pre-promotion Job blocks the promotion.
func (c *State) StepsDone() bool { return c.nextStep() == nil }

// IsRunningSteps reports whether the candidate has started its pre-promotion Jobs, and has not finished them.
func (c *State) IsRunningSteps() bool { return len(c.OwnSteps()) > 0 && !c.StepsDone() }

// StepRuns reports whether one of the candidate's pre-promotion Jobs has started, and has not finished.
func (c *State) StepRuns() bool {
	steps := c.OwnSteps()
	return len(steps) > 0 && steps[len(steps)-1].State == v1alpha2.JobRunning
}

// UnfinishedStep returns a pre-promotion Job that runs or can still start, other than the Job with the name in except. The Job may be
// that of an earlier candidate, or of a deleted Release with the same name.
//
//guard:i20
func (c *State) UnfinishedStep(except string) *world.Job {
	return world.Find(c.in.Jobs, func(job *world.Job) bool {
		isOtherStep := job.Step != "" && !job.Foreign && job.Name != except
		willNeverStart := job.Suspended && job.Terminating
		return isOtherStep && !job.Done && !willNeverStart
	})
}

// runStepsIfPermitted runs the next step of the candidate. permit is nil while the gate is closed for steps. After the last
// pre-promotion Job, the candidate scales to full size immediately, so that its checks run only once more.
//
//guard:i20
func (c *State) runStepsIfPermitted(permit *effect.VerifyGate) {
	if permit == nil {
		return
	}
	if step := c.nextStep(); step != nil {
		c.GateIsOpenForStep = true
		c.runStep(step, *permit)
		return
	}
	if len(c.OwnSteps()) > 0 && c.Status.Size == v1alpha2.PreviewSize && c.Status.TestTime == nil {
		c.growToFullSize()
	}
}

// runStep creates or starts the Job of a step, if no other step can run at the same time.
//
// A migration must not run twice, even if the operator crashes and the Job is deleted. So the start takes two decisions.
// The first creates the Job suspended. The second stores the UID of that Job in the status, and then lets the Job run.
//
//guard:i20
func (c *State) runStep(step *v1alpha2.PrePromotionJob, permit effect.Action) {
	plan := c.planStepJob(step)
	job := plan.NewJobStatus(&c.in.Release, 0)
	if listed := world.Find(c.OwnSteps(), func(s *v1alpha2.PrePromotionJobStatus) bool { return s.Name == step.Name }); listed != nil {
		job = listed.Job // It can be a later run.
	}
	if c.UnfinishedStep(job.Name) != nil {
		return
	}
	current := c.ensureStepIsListed(step, job)
	if current.State != v1alpha2.JobPending {
		return
	}

	neverStarted := current.Job.UID == ""
	write, problem := c.out.NextJobWrite(plan, &current.Job) // sets the UID if the Job exists
	current.Message = problem
	if write == nil {
		return
	}
	c.out.Do(permit)
	c.out.Do(write)
	if current.Job.UID == "" {
		return // The write creates the Job suspended. A later decision starts it.
	}

	current.State = v1alpha2.JobRunning
	c.startsIrreversibleStep = current.Irreversible
	if neverStarted {
		current.StartTime = c.in.Timestamp()
		message := fmt.Sprintf("The operator starts pre-promotion Job %s of %s "+
			"as Job %s", step.Name, wording.ShortDigest(c.Status.Digest), job.Name)
		c.out.RecordEvent(effect.EventStepStarted, message)
	}
}

// planStepJob describes the Job that runs a step with the images and the configuration of the candidate.
func (c *State) planStepJob(step *v1alpha2.PrePromotionJob) effect.JobPlan {
	spec, _ := stepjob.Of(c.in.Spec, step) // A problem would have blocked the candidate.
	return effect.JobPlan{CreateJob: effect.CreateJob{
		Task:        world.Task{Step: step.Name, Digest: c.Status.Digest},
		Spec:        spec,
		HasDefaults: step.IsCommand() || step.JobRef != nil,
		Color:       c.Status.Color,
		Services:    c.in.PreviewedServices(),
		Config:      c.Status.Config,
		Images:      c.Status.Images,
	}}
}

// ensureStepIsListed returns the entry of a step in the status, and adds it if it is new. The first step of a candidate
// replaces the steps of an earlier digest.
//
//guard:i20
func (c *State) ensureStepIsListed(step *v1alpha2.PrePromotionJob, job v1alpha2.JobStatus) *v1alpha2.PrePromotionJobStatus {
	if c.OwnSteps() == nil {
		c.Steps = nil
		c.restartChecks() // The earlier results are about the data before the steps.
		c.Status.ProgressTime = nil
	}

	isListed := len(c.Steps) > 0 && c.Steps[len(c.Steps)-1].Name == step.Name
	if !isListed {
		c.Steps = append(c.Steps, v1alpha2.PrePromotionJobStatus{
			Name:         step.Name,
			Digest:       c.Status.Digest,
			State:        v1alpha2.JobPending,
			Job:          job,
			Irreversible: c.in.Spec.Written.Irreversible,
			StartTime:    c.in.Timestamp(),
		})
	}
	return &c.Steps[len(c.Steps)-1]
}

// StepPhrase names the pre-promotion Job that the Release waits for, in any phase. It is empty if there is no such Job.
func (c *State) StepPhrase() string {
	if steps := c.OwnSteps(); len(steps) > 0 {
		step := steps[len(steps)-1]
		detail := ""
		if step.Message != "" {
			detail = " (" + step.Message + ")"
		}
		switch {
		case step.State == v1alpha2.JobPending && c.GateIsOpenForStep:
			return "pre-promotion Job " + step.Name + " to start" + detail
		case step.State == v1alpha2.JobRunning:
			return "pre-promotion Job " + step.Name + " to finish" + detail
		}
	}

	// A step of an earlier candidate can still run.
	if job := c.UnfinishedStep(""); job != nil && (!job.Suspended || c.GateIsOpenForStep) {
		phrase := fmt.Sprintf("pre-promotion Job %s of %s to finish", job.Step, wording.ShortDigest(job.Digest))
		if trouble := c.StepTrouble(job); trouble != "" {
			phrase += " (" + trouble + ")"
		}
		return phrase
	}
	return ""
}

// WaitForSteps waits for the pre-promotion Jobs that have not succeeded for the candidate. It is nil if there are none.
//
//guard:i20
func (c *State) WaitForSteps() *effect.Wait {
	next := c.nextStep()
	if next == nil {
		return nil
	}
	return effect.NewWait(v1alpha2.BlockerSteps, "%s", cmp.Or(c.StepPhrase(), "pre-promotion Job "+next.Name)).
		By(v1alpha2.ActorOperator)
}
