// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/jobrun"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

const noPodToTest = "The Job starts when a Pod to test is ready"

// dueJobChecks lists the checks of a promoted revision that are Jobs. Only listed Jobs run, so a rollback starts none.
// Their failure would have no remedy, and people do not expect tests during an incident.
func (s *State) dueJobChecks() checklist.List {
	var due checklist.List
	for _, check := range s.Active.PostPromotion {
		if check.Job != nil {
			due.Set(v1alpha2.CheckStatus{
				Stage:   v1alpha2.StagePostPromotion,
				Name:    check.Name,
				Digest:  s.Active.Digest,
				State:   v1alpha2.CheckRunning,
				Message: noPodToTest,
				Time:    s.in.Timestamp(),
			})
		}
	}
	return due
}

// jobResults returns the results of the checks that are Jobs. Unlike other results, they cannot be found again.
func (s *State) jobResults() checklist.List {
	var results checklist.List
	for _, check := range s.Active.PostPromotion {
		if result := s.Checks.Find(s.Active.Digest, check.Name); check.Job != nil && result != nil {
			results.Set(*result)
		}
	}
	return results
}

// JobCheckInState names a check of the active revision that is a Job and has a state, or is empty.
func (s *State) JobCheckInState(state v1alpha2.CheckState) string {
	if result := s.jobResults().First(s.Active.Digest, state); result != nil {
		return result.Name
	}
	return ""
}

// runJobChecks starts and follows the checks that are Jobs. A Job runs only once, so the operator repeats it if its failure may have
// another cause than the revision. others are the remaining checks of the active revision.
func (s *State) runJobChecks(others []health.Check) (checks []health.Check) {
	for _, check := range s.Active.PostPromotion {
		result := s.Checks.Find(s.Active.Digest, check.Name)
		if check.Job == nil || result == nil || result.State == v1alpha2.CheckPassed || s.in.IsScaledToZero() {
			continue
		}
		tested := s.deploymentToTest(check)
		missesPod, round := reachabilityOf(tested, others)
		plan := s.planJob(check)
		if missesPod {
			plan.WaitingFor = "The Job starts when the operator can reach all Pods to test"
		}
		if result.State != v1alpha2.CheckFailed {
			s.out.RunCheck(plan, result) // can change the state to Failed
		}
		record := s.Active.Health
		switch {
		case result.State != v1alpha2.CheckFailed:
		case record.PreviousRecoveryTime != nil && record.PreviousRecoveryTime.After(startOfJob(s.in, result)):
			s.out.RepeatCheck(plan, result, "failed while the previous revision was unhealthy too")
		case missesPod || s.testedPodOnLostNode(check, result):
			s.out.RepeatCheck(plan, result, "failed while a tested Pod was unreachable")
		}
		result.Message = text.Clip(result.Message, 512)
		result.Time = s.in.Timestamp()
		s.Checks.Set(*result)

		outcome := world.CheckResult{Name: result.Name, State: result.State, Message: result.Message, At: startOfJob(s.in, result)}
		confirmedAt := s.Checks.Find(result.Digest, result.Name).Time.Add(round)
		if result.State == v1alpha2.CheckFailed && !s.in.HasPassed(confirmedAt) {
			s.out.WakeBy(confirmedAt)
			outcome.State = v1alpha2.CheckRunning
			check.Job = nil // Like a check below its threshold, it pauses the observation.
		}
		checks = append(checks, health.Check{Spec: check, Result: outcome, Tested: tested})
	}
	return checks
}

// reachabilityOf reports whether a check cannot reach a Pod of a Deployment, and how long the checks need to notice that.
func reachabilityOf(deployment *world.Instance, checks []health.Check) (missesPod bool, round time.Duration) {
	for _, check := range checks {
		if port, _ := check.Spec.Port(); port != nil && check.Tested.Slot == deployment.Slot {
			missesPod = missesPod || check.Result.MissesPod
			round = max(round, world.Seconds(min(check.Spec.PeriodSeconds, watchPeriod)+check.Spec.TimeoutSeconds+1))
		}
	}
	return missesPod, round
}

// startOfJob returns when the Job of a check was created, or else when its result last changed.
func startOfJob(in *world.World, result *v1alpha2.CheckStatus) time.Time {
	if result.Job != nil {
		if job := in.JobOf(world.Task{Check: result.Name, Digest: result.Digest}, *result.Job); job != nil {
			return job.CreationTime
		}
	}
	return result.Time.Time
}

// planJob describes the Job of a check. The Job starts only when the Services send all new connections to the active revision.
func (s *State) planJob(check v1alpha2.Check) effect.JobPlan {
	active := s.Active
	pods := checklist.JobTargets(s.deploymentToTest(check), 1)
	isRemoved := func(ref v1alpha2.ServiceRef) bool { return slices.Contains(active.RemovedServices, ref.Name) }
	plan := effect.JobPlan{
		Epoch: active.Epoch,
		CreateJob: effect.CreateJob{
			Task:     world.Task{Check: check.Name, Digest: active.Digest},
			Spec:     check.Job,
			Stage:    v1alpha2.StagePostPromotion,
			Color:    active.Color,
			Services: slices.DeleteFunc(active.ServiceRefs(), isRemoved),
			Targets:  pods,
			Config:   active.Config,
			Images:   active.Images,

			HasDefaults: check.JobRef != nil,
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
	case slices.ContainsFunc(s.InPlace.Status, s.servesOldContent):
		plan.WaitingFor = "The Job starts when the in-place workloads behind the Services have replaced their Pods"
	}
	return plan
}

// servesOldContent reports whether a Service of the active revision reaches an in-place workload that is not up to date and available yet.
func (s *State) servesOldContent(entry v1alpha2.InPlaceStatus) bool {
	hasService := v1alpha2.ServesTraffic(s.Active.Services, entry.Name)
	return hasService && (!entry.UpToDate || entry.AvailableReplicas < min(1, entry.Replicas))
}

// testedPodOnLostNode reports whether a Pod that the Job of a check has tested is on a lost node.
func (s *State) testedPodOnLostNode(check v1alpha2.Check, result *v1alpha2.CheckStatus) bool {
	if result.Job == nil {
		return false
	}
	job := s.in.JobOf(world.Task{Check: check.Name, Digest: result.Digest}, *result.Job)
	return job != nil && slices.ContainsFunc(s.deploymentToTest(check).Pods, func(pod world.Pod) bool {
		return pod.OnLostNode && slices.Contains(jobrun.TargetPods(job.Targets), pod.Name)
	})
}
