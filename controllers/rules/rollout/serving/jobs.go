// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

const noPodToTest = "The Job starts when a Pod to test is ready"

// dueJobs lists the Jobs of a promoted revision, and only listed Jobs run. So a rollback starts none: their
// failure would have no remedy, and people do not expect tests during an incident.
//
//guard:i3
func (s *State) dueJobs() (due checklist.List) {
	for _, d := range s.Active.AfterSwitch {
		if d.Job != nil {
			due.Set(v1alpha1.CheckStatus{Stage: v1alpha1.StageAfterSwitch, Name: d.Name, Digest: s.Active.Digest, State: v1alpha1.CheckRunning, Message: noPodToTest, Time: s.in.Timestamp()})
		}
	}
	return due
}

// jobResults returns the results of the checks that are Jobs. Unlike other results, they cannot be found again.
//
//guard:i3
func (s *State) jobResults() (results checklist.List) {
	for _, d := range s.Active.AfterSwitch {
		if c := s.Checks.Find(s.Active.Digest, d.Name); d.Job != nil && c != nil {
			results.Set(*c)
		}
	}
	return results
}

// JobCheckInState names a check of the active revision that is a Job and has a state, or is empty.
func (s *State) JobCheckInState(state v1alpha1.CheckState) string {
	if c := s.jobResults().First(s.Active.Digest, state); c != nil {
		return c.Name
	}
	return ""
}

// runJobs takes the next step of the checks that are Jobs.
//
//guard:i11
func (s *State) runJobs(previous health) {
	for _, d := range s.Active.AfterSwitch {
		now := s.Checks.Find(s.Active.Digest, d.Name)
		if d.Job == nil || now == nil || now.State == v1alpha1.CheckPassed {
			continue
		}
		if now.Job != nil && previous.why != "" {
			now.Job.PreviousUnhealthy = true
		}
		plan, failed := s.planJob(d), now.State == v1alpha1.CheckFailed
		// A fault of both revisions can have failed the test, and can be over now.
		recovered := now.Job != nil && now.Job.PreviousUnhealthy && previous.why == "" && !previous.pending
		if !failed {
			s.out.RunCheck(plan, now)
		}
		if now.State == v1alpha1.CheckFailed && recovered {
			s.out.RepeatCheck(plan, now, "failed while the previous revision was unhealthy too")
		}
		now.Message, now.Time = text.Clip(now.Message, 512), s.in.Timestamp()
		s.Checks.Set(*now)
	}
}

// planJob starts a Job only when the Services send all new connections to the active revision.
//
//guard:i11
func (s *State) planJob(d v1alpha1.Check) effect.JobPlan {
	active := s.Active
	pods, start := checklist.JobTargets(s.in.Deployment(active.Color), 1), active.StartTime.Add(world.Seconds(d.InitialDelaySeconds))
	services := slices.DeleteFunc(active.ServiceRefs(), func(ref v1alpha1.ServiceRef) bool { return slices.Contains(active.RemovedServices, ref.Name) })
	plan := effect.JobPlan{Epoch: active.Epoch, CreateJob: effect.CreateJob{
		Task: world.Task{Check: d.Name, Digest: active.Digest}, Spec: d.Job, Stage: v1alpha1.StageAfterSwitch,
		Color: active.Color, Services: services, Targets: pods, Config: active.Config,
	}}
	switch s.out.WakeBy(start); {
	case !s.in.HasPassed(start):
		plan.WaitingFor = fmt.Sprintf("The Job starts %d seconds after the switch", d.InitialDelaySeconds)
	case len(pods) == 0:
		plan.WaitingFor = noPodToTest
	case !s.settled() || s.traffic.IsOverlapping() || len(s.misrouted()) > 0:
		plan.WaitingFor = "The Job starts when the Services select only " + string(active.Color)
	}
	return plan
}

// awaitsPrevious reports whether a Job has just failed, and the checks of the previous revision have yet to run again.
// A fault that hits both revisions would otherwise look like a fault of one.
//
//guard:i11
func (s *State) awaitsPrevious() (waits bool) {
	failed := s.Checks.First(s.Active.Digest, v1alpha1.CheckFailed)
	if failed == nil || failed.Job == nil {
		return false
	}
	for _, run := range s.out.CheckRuns {
		// The recorded time can be a second early.
		if at := failed.Time.Add(world.Seconds(run.Check.PeriodSeconds + run.Check.TimeoutSeconds + 1)); run.Stage == effect.StagePrevious && !s.in.HasPassed(at) {
			s.out.WakeBy(at)
			waits = true
		}
	}
	return waits
}
