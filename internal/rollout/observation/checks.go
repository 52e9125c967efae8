// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/jobrun"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/standby"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// runChecks runs the checks of the active revision that are no Jobs, except those of workloads at zero replicas.
func runChecks(
	in *world.World, out *effect.Output, r promoted.Revisions, inPlace inplace.Workloads,
) (results checklist.List, checks []health.Check) {
	const attempt = 0 // only the checks of a candidate can be repeated
	active := r.Active
	results = slices.Clone(r.Checks)
	results.UpdateResults(in, v1alpha2.StagePostPromotion, active.Digest, attempt, active.PostPromotion)
	for _, check := range active.PostPromotion {
		tested := deploymentToTest(in, r, inPlace, check)
		switch {
		case check.Job != nil:
		case isSkipped(in, check, tested):
			results = slices.DeleteFunc(results, func(result v1alpha2.CheckStatus) bool { return result.Name == check.Name })
		default:
			out.DeclareChecks(v1alpha2.StagePostPromotion, active.Digest, attempt,
				[]v1alpha2.Check{check}, []*world.Instance{tested}, world.Uniform(1), results)
			run := effect.CheckRun{Stage: v1alpha2.StagePostPromotion, Digest: active.Digest, Check: check}
			checks = append(checks, health.Check{Spec: check, Result: run.Result(in), Tested: tested})
		}
	}
	out.DescribeRevision(active.Digest, active.Color, active.StartTime.Time)
	return results, checks
}

// isSkipped reports whether a check would query the Pods of a workload at zero replicas.
func isSkipped(in *world.World, check v1alpha2.Check, tested *world.Instance) bool {
	return check.Job == nil && tested.Exists && in.WantsNoPods(tested.Slot.Workload)
}

// deploymentToTest returns the Deployment that a check of the active revision tests. The result has no Pods until an in-place update
// has written that revision.
func deploymentToTest(in *world.World, r promoted.Revisions, inPlace inplace.Workloads, check v1alpha2.Check) *world.Instance {
	tested := world.TestedBy(check, r.Instances(in))
	if tested.Slot.IsInPlace() && !inPlace.HasActiveContent(tested.Slot) {
		return &world.Instance{}
	}
	return tested
}

// RequiredCheckWithoutPods names a check that a policy requires, and whose workload is at zero replicas, or is empty. Scaling needs no
// approval, so an author could otherwise skip the check.
func RequiredCheckWithoutPods(in *world.World, r promoted.Revisions, inPlace inplace.Workloads) string {
	for _, check := range r.Active.PostPromotion {
		isRequired := check.TemplateRef != nil && slices.Contains(approval.RequiredTemplates(in.Policies), check.TemplateRef.Name)
		if isRequired && isSkipped(in, check, deploymentToTest(in, r, inPlace, check)) {
			return check.Name
		}
	}
	return ""
}

// A monitoring system knows nothing about Pods without traffic. So if a query has caused a rollback, the operator could not compare the
// two revisions, and a database that fails for both may have been the cause. measureAfterRollback runs that query for the
// restored revision, as long as the failed one would have been observed. The query may not fit that revision, so only a
// clear failure counts.
func measureAfterRollback(in *world.World, out *effect.Output, r promoted.Revisions, inPlace inplace.Workloads) {
	rolledBack := cmp.Or(in.Release.Status.RolledBack, &v1alpha2.RolledBackStatus{})
	isFailedQuery := func(check v1alpha2.Check) bool { return check.Name == rolledBack.Evidence.Check && check.IsQuery() }
	i := slices.IndexFunc(rolledBack.PostPromotion, isFailedQuery)
	observationRunsIt := r.IsObserving() && slices.ContainsFunc(r.Active.PostPromotion, isFailedQuery)
	if i < 0 || observationRunsIt {
		return
	}

	run := effect.CheckRun{Stage: effect.StagePrevious, Digest: r.Active.Digest, Check: rolledBack.PostPromotion[i]}
	run.Targets = checklist.Targets(run.Check, deploymentToTest(in, r, inPlace, run.Check), 1)
	result := run.Result(in)
	if out.IsDue(rolledBack.Time.Add(world.Seconds(rolledBack.ObservationSeconds))) && result.State != v1alpha2.CheckFailed {
		return
	}
	out.CheckRuns = append(out.CheckRuns, run)
	out.DescribeRevision(r.Active.Digest, r.Active.Color, r.Active.StartTime.Time)
	if result.State == v1alpha2.CheckFailed {
		out.Alarm(v1alpha2.ReasonRollbackImpossible,
			"The rollback did not help, because the restored revision also fails check %s", result.Name).
			Advise("Look for a cause that both revisions share, such as a database")
	}
}

// RunningJobCheck names a check of the active revision whose Job has no result yet, or is empty.
func RunningJobCheck(r promoted.Revisions) string {
	for _, result := range r.Checks {
		isItsJob := func(check v1alpha2.Check) bool { return check.Name == result.Name && check.Job != nil }
		isRunning := result.Digest == r.Active.Digest && result.State == v1alpha2.CheckRunning
		if isRunning && slices.ContainsFunc(r.Active.PostPromotion, isItsJob) {
			return result.Name
		}
	}
	return ""
}

// runJobChecks starts and follows the checks that are Jobs, and appends them to the other checks of the active revision. A Job runs only
// once, so the operator repeats it if its failure may have another cause than the revision.
func runJobChecks(
	in *world.World, out *effect.Output, r promoted.Revisions, inPlace inplace.Workloads, hasAllTraffic bool, others []health.Check,
) (results checklist.List, checks []health.Check) {
	results = slices.Clone(r.Checks)
	checks = slices.Clone(others)
	for _, check := range r.Active.PostPromotion {
		result := results.Find(r.Active.Digest, check.Name)
		if check.Job == nil || result == nil || result.State == v1alpha2.CheckPassed || in.IsScaledToZero() {
			continue
		}
		tested := deploymentToTest(in, r, inPlace, check)
		missesPod, round := reachabilityOf(tested, others)
		plan := planJob(r.Active, check, tested).WithAliases(in, in.RevisionServicesOf(&r.Active.RevisionStatus))
		isDelayed := !out.IsDue(r.Active.StartTime.Add(world.Seconds(check.InitialDelaySeconds)))
		switch {
		case missesPod:
			plan.WaitingFor = "The Job starts when the operator can reach all Pods to test"
		case isDelayed:
			plan.WaitingFor = fmt.Sprintf("The Job starts %s after the switch", wording.Seconds(check.InitialDelaySeconds))
		case len(plan.Targets) == 0:
			plan.WaitingFor = promoted.NoPodToTest
		case !hasAllTraffic:
			plan.WaitingFor = "The Job starts when the Services select only " + string(r.Active.Color)
		case servesOldContent(r.Active, inPlace.Status):
			plan.WaitingFor = "The Job starts when the in-place workloads behind the Services have replaced their Pods"
		}
		if result.State != v1alpha2.CheckFailed {
			out.RunCheck(plan, result) // can change the state to Failed
		}
		switch recovery := r.Active.Health.PreviousRecoveryTime; {
		case result.State != v1alpha2.CheckFailed:
		case recovery != nil && recovery.After(startOfJob(in, result)):
			out.RepeatCheck(plan, result, "failed while the previous revision was unhealthy too")
		case missesPod || testedPodOnLostNode(jobOf(in, result), tested):
			out.RepeatCheck(plan, result, "failed while a tested Pod was unreachable")
		}
		result.Message = text.Clip(result.Message, 512)
		result.Time = in.Timestamp()
		results.Set(*result)

		outcome := world.CheckResult{Name: result.Name, State: result.State, Message: result.Message, At: startOfJob(in, result)}
		if result.State == v1alpha2.CheckFailed && !out.IsDue(results.Find(result.Digest, result.Name).Time.Add(round)) {
			outcome.State = v1alpha2.CheckRunning
			check.Job = nil // Like a check below its threshold, it pauses the observation.
		}
		checks = append(checks, health.Check{Spec: check, Result: outcome, Tested: tested})
	}
	return results, checks
}

// reachabilityOf reports whether a check cannot reach a Pod of a Deployment, and how long the checks need to notice that.
func reachabilityOf(deployment *world.Instance, checks []health.Check) (missesPod bool, round time.Duration) {
	for _, check := range checks {
		if port, _ := check.Spec.Port(); port != nil && check.Tested.Slot == deployment.Slot {
			missesPod = missesPod || check.Result.MissesPod
			round = max(round, world.Seconds(min(check.Spec.PeriodSeconds, standby.CheckPeriodSeconds)+check.Spec.TimeoutSeconds+1))
		}
	}
	return missesPod, round
}

// jobOf returns the Job of a check, or nil.
func jobOf(in *world.World, result *v1alpha2.CheckStatus) *world.Job {
	if result.Job == nil {
		return nil
	}
	return in.JobOf(world.Task{Check: result.Name, Digest: result.Digest}, *result.Job)
}

// startOfJob returns when the Job of a check was created, or else when its result last changed.
func startOfJob(in *world.World, result *v1alpha2.CheckStatus) time.Time {
	if job := jobOf(in, result); job != nil {
		return job.CreationTime
	}
	return result.Time.Time
}

func planJob(active *v1alpha2.ActiveStatus, check v1alpha2.Check, tested *world.Instance) effect.JobPlan {
	isRemoved := func(ref v1alpha2.ServiceRef) bool { return slices.Contains(active.RemovedServices, ref.Name) }
	return effect.JobPlan{Epoch: active.Epoch, CreateJob: effect.CreateJob{
		Task:        world.Task{Check: check.Name, Digest: active.Digest},
		Spec:        check.Job,
		HasDefaults: check.JobRef != nil,
		Stage:       v1alpha2.StagePostPromotion,
		Color:       active.Color,
		Services:    slices.DeleteFunc(active.ServiceRefs(), isRemoved),
		Targets:     checklist.JobTargets(tested, 1),
		Config:      active.Config,
		Images:      active.Images,
	}}
}

// servesOldContent reports whether a Service of the active revision reaches an in-place workload that is not up to date and available yet.
func servesOldContent(active *v1alpha2.ActiveStatus, workloads []v1alpha2.InPlaceStatus) bool {
	return slices.ContainsFunc(workloads, func(entry v1alpha2.InPlaceStatus) bool {
		return v1alpha2.ServesTraffic(active.Services, entry.Name) && (!entry.UpToDate || entry.AvailableReplicas < min(1, entry.Replicas))
	})
}

// testedPodOnLostNode reports whether a Job has tested a Pod whose node is lost. job can be nil.
func testedPodOnLostNode(job *world.Job, tested *world.Instance) bool {
	return job != nil && slices.ContainsFunc(tested.Pods, func(pod world.Pod) bool {
		return pod.OnLostNode && slices.Contains(jobrun.TargetPods(job.Targets), pod.Name)
	})
}
