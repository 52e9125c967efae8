// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/jobrun"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

const noPodToTest = "The Job starts when a Pod to test is ready"

// dueJobChecks lists the checks of a promoted revision that are Jobs. Only listed Jobs run, so a rollback starts none.
// Their failure would have no remedy, and people do not expect tests during an incident.
//
//guard:i3
func (s *State) dueJobChecks() checklist.List {
	var due checklist.List
	for _, check := range s.Active.AfterSwitch {
		if check.Job != nil {
			due.Set(v1alpha1.CheckStatus{
				Stage:   v1alpha1.StageAfterSwitch,
				Name:    check.Name,
				Digest:  s.Active.Digest,
				State:   v1alpha1.CheckRunning,
				Message: noPodToTest,
				Time:    s.in.Timestamp(),
			})
		}
	}
	return due
}

// jobResults returns the results of the checks that are Jobs. Unlike other results, they cannot be found again.
//
//guard:i3
func (s *State) jobResults() checklist.List {
	var results checklist.List
	for _, check := range s.Active.AfterSwitch {
		if result := s.Checks.Find(s.Active.Digest, check.Name); check.Job != nil && result != nil {
			results.Set(*result)
		}
	}
	return results
}

// JobCheckInState names a check of the active revision that is a Job and has a state, or is empty.
func (s *State) JobCheckInState(state v1alpha1.CheckState) string {
	if result := s.jobResults().First(s.Active.Digest, state); result != nil {
		return result.Name
	}
	return ""
}

// runJobChecks starts and follows the checks that are Jobs. A fault of both revisions, such as a broken database, can fail
// a Job. So the operator repeats such a Job once the previous revision has recovered. It also repeats a Job that
// a lost node has failed.
//
//guard:i11
func (s *State) runJobChecks(previous previousHealth) {
	for _, check := range s.Active.AfterSwitch {
		result := s.Checks.Find(s.Active.Digest, check.Name)
		if check.Job == nil || result == nil || result.State == v1alpha1.CheckPassed {
			continue
		}
		if result.Job != nil && previous.problem != "" {
			result.Job.PreviousUnhealthy = true
		}
		previousWasUnhealthy := result.Job != nil && result.Job.PreviousUnhealthy
		previousHasRecovered := previousWasUnhealthy && previous.problem == "" && !previous.awaitsResults

		plan := s.planJob(check)
		if result.State != v1alpha1.CheckFailed {
			s.out.RunCheck(plan, result) // can change the state to Failed
		}
		switch {
		case result.State != v1alpha1.CheckFailed:
		case previousHasRecovered:
			s.out.RepeatCheck(plan, result, "failed while the previous revision was unhealthy too")
		case s.testedPodOnLostNode(check, result):
			s.out.RepeatCheck(plan, result, "failed while a tested Pod lost its node")
		}
		result.Message = text.Clip(result.Message, 512)
		result.Time = s.in.Timestamp()
		s.Checks.Set(*result)
	}
}

// planJob describes the Job of a check. The Job starts only when the Services send all new connections to the active revision.
//
//guard:i11
func (s *State) planJob(check v1alpha1.Check) effect.JobPlan {
	active := s.Active
	pods := checklist.JobTargets(s.deploymentToTest(check), 1)
	isRemoved := func(ref v1alpha1.ServiceRef) bool { return slices.Contains(active.RemovedServices, ref.Name) }
	plan := effect.JobPlan{
		Epoch: active.Epoch,
		CreateJob: effect.CreateJob{
			Task:     world.Task{Check: check.Name, Digest: active.Digest},
			Spec:     check.Job,
			Stage:    v1alpha1.StageAfterSwitch,
			Color:    active.Color,
			Services: slices.DeleteFunc(active.ServiceRefs(), isRemoved),
			Targets:  pods,
			Config:   active.Config,
			Images:   active.Images,

			HasDefaults: check.WorkloadRef != nil,
		},
	}

	start := active.StartTime.Add(world.Seconds(check.InitialDelaySeconds))
	s.out.WakeBy(start)
	switch {
	case !s.in.HasPassed(start):
		plan.WaitingFor = fmt.Sprintf("The Job starts %s after the switch", wording.Seconds(check.InitialDelaySeconds))
	case len(pods) == 0:
		plan.WaitingFor = noPodToTest
	case !s.trafficIsSettled() || s.traffic.IsOverlapping() || len(s.driftedServices()) > 0:
		plan.WaitingFor = "The Job starts when the Services select only " + string(active.Color)
	case slices.ContainsFunc(s.Parts.Status, s.servesOldContent):
		plan.WaitingFor = "The Job starts when the workers behind the Services have replaced their Pods"
	}
	return plan
}

// servesOldContent reports whether a Service of the active revision reaches a worker that is not up to date and available yet.
func (s *State) servesOldContent(part v1alpha1.PartStatus) bool {
	hasService := v1alpha1.ServesTraffic(s.Active.Services, part.Name)
	return hasService && (!part.UpToDate || part.AvailableReplicas < min(1, part.Replicas))
}

// awaitsFreshResultsOfPrevious reports whether a Job has just failed, and the checks of the previous revision have yet to
// run again. A fault that hits both revisions would otherwise look like a fault of the active one.
//
//guard:i11
func (s *State) awaitsFreshResultsOfPrevious() (waits bool) {
	failed := s.Checks.First(s.Active.Digest, v1alpha1.CheckFailed)
	if failed == nil || failed.Job == nil {
		return false
	}
	for _, run := range s.out.CheckRuns {
		// The status has whole seconds, so the time of the failure can be a second early.
		freshAt := failed.Time.Add(world.Seconds(run.Check.PeriodSeconds + run.Check.TimeoutSeconds + 1))
		if run.Stage == effect.StagePrevious && !s.in.HasPassed(freshAt) {
			s.out.WakeBy(freshAt)
			waits = true
		}
	}
	return waits
}

// nodeIsMissedWithin is how long Kubernetes takes to notice a lost node. The default of --node-monitor-grace-period is 50 seconds.
const nodeIsMissedWithin = time.Minute

// awaitsStateOfNode reports whether a Job has just failed, while another check cannot reach an active Pod. Kubernetes will soon
// say whether that Pod has lost its node. If any check counts a failure of a Pod, the operator does not wait.
//
//guard:i11
func (s *State) awaitsStateOfNode() bool {
	failed := s.jobResults().First(s.Active.Digest, v1alpha1.CheckFailed)
	if failed == nil {
		return false
	}
	podIsOutOfReach := false
	for _, run := range s.out.CheckRuns {
		if run.Stage != v1alpha1.StageAfterSwitch {
			continue
		}
		result := run.Result(s.in)
		if result.Failures > 0 {
			return false
		}
		hasUncountedFailure := result.Pod != "" && !s.in.CheckedPodWasStopped(result)
		podIsOutOfReach = podIsOutOfReach || hasUncountedFailure
	}
	deadline := failed.Time.Add(nodeIsMissedWithin)
	if !podIsOutOfReach || s.in.HasPassed(deadline) {
		return false
	}
	s.out.WakeBy(deadline)
	return true
}

// testedPodOnLostNode reports whether a Pod that the Job of a check has tested is on a lost node.
//
//guard:i11
func (s *State) testedPodOnLostNode(check v1alpha1.Check, result *v1alpha1.CheckStatus) bool {
	if result.Job == nil {
		return false
	}
	job := s.in.JobOf(world.Task{Check: check.Name, Digest: result.Digest}, *result.Job)
	return job != nil && slices.ContainsFunc(s.deploymentToTest(check).Pods, func(pod world.Pod) bool {
		return pod.OnLostNode && slices.Contains(jobrun.TargetPods(job.Targets), pod.Name)
	})
}
