// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// trackRestart adds a requested restart of the active Pods to the status, and reports when all Pods are new. The status
// has the restart before syncActiveDeployments replaces any Pod. Old Pods serve until new ones are ready.
func (s *State) trackRestart() {
	if s.Active == nil || s.isSwitching() {
		return
	}
	// A restart does not begin before the endpoints follow a switch. But a running restart continues: if no Pod becomes
	// ready, the endpoints never follow, and people must know.
	if s.trafficIsSettled() {
		s.beginRestartIfRequested()
	}
	if s.Active.Restart.InProgress() {
		s.watchRestart()
	}
}

func (s *State) beginRestartIfRequested() {
	active := s.Active
	restart := cmp.Or(restartRequestedOnRelease(s.in, &active.RevisionStatus), s.restartRequestedOnDeployment())
	if restart == nil {
		return
	}
	restart.Mark = s.in.Now.UnixMicro()
	for _, deployment := range s.deploymentsToRestart(restart) { // The clocks of the webhook and of earlier leaders can be ahead.
		restart.Mark = max(restart.Mark, deployment.Restarts+1, s.in.PendingRestart(deployment).Time)
	}
	active.Restart = restart
	if s.IsObserving() { // new Pods are observed as long as the first ones
		s.resetObservedTime()
	}
	s.out.RecordEvent(effect.EventRestartStarted, fmt.Sprintf(
		"%s requested restart %d of the Pods in %s. The current Pods serve until the new ones are ready",
		restart.RequestedBy, restart.Number, s.describeRestarted(restart)))
}

// watchRestart completes the restart in progress when all Pods are new, and reports if that takes too long.
func (s *State) watchRestart() {
	active := s.Active
	restart := active.Restart
	pending := slices.DeleteFunc(s.deploymentsToRestart(restart), func(d *world.Instance) bool {
		return d.Restarts >= restart.Mark && d.IsComplete(s.Replicas(d.Slot.Workload))
	})
	if len(pending) == 0 {
		restart.CompletionTime = s.in.TimestampPtr()
		s.out.RecordEvent(effect.EventRestarted,
			fmt.Sprintf("The operator restarted all Pods in %s (restart %d)", s.describeRestarted(restart), restart.Number))
		return
	}

	deadline := restart.RequestTime.Add(world.Seconds(active.ProgressDeadlineSeconds))
	s.out.WakeBy(deadline)
	// The restart does not reach a missing or modified Deployment, whose own alarm names the cause.
	stuck := slices.DeleteFunc(pending, func(d *world.Instance) bool { return !s.hasActiveContent(d) })
	if len(stuck) > 0 && active.ProgressDeadlineSeconds > 0 && s.in.HasPassed(deadline) {
		s.out.Alarm(v1alpha2.ReasonRestartStuck,
			"The restart that %s requested is not finished after %s", restart.RequestedBy, wording.Seconds(active.ProgressDeadlineSeconds)).
			Advise("Old Pods in %s serve until the new ones are ready. Check the Pods: %s",
				stuck[0].Slot, s.in.PodsCommandOf(stuck[0].Slot))
	}
}

// restartRequestedOnRelease returns the new restart that an annotation of the Release requests for a revision, or nil.
func restartRequestedOnRelease(in *world.World, of *v1alpha2.RevisionStatus) *v1alpha2.RestartStatus {
	request := in.Release.Annotations[v1alpha2.RestartAnnotation]
	number := of.RestartNumber(request)
	if number == 0 {
		return nil
	}
	return &v1alpha2.RestartStatus{
		Number:      number,
		RequestedBy: in.Requester(v1alpha2.RestartAnnotation, request),
		RequestTime: in.Timestamp(),
	}
}

// restartRequestedOnDeployment returns the new restart of one workload for a request such as kubectl rollout restart, or nil. If the
// rotation of a Secret has caused the request, the restart waits until the copy has the new values.
func (s *State) restartRequestedOnDeployment() *v1alpha2.RestartStatus {
	instances := s.activeInstances()
	if slices.ContainsFunc(instances, s.restartIsDue) || s.in.RotationPending(s.Active.Config) {
		return nil
	}
	for _, deployment := range instances {
		if requester := s.in.PendingRestart(deployment).User; requester != "" && s.hasActiveContent(deployment) {
			return &v1alpha2.RestartStatus{
				Number:      s.Active.Restart.LastNumber() + 1,
				RequestedBy: requester,
				Workload:    deployment.Slot.Workload,
				RequestTime: s.in.Timestamp(),
			}
		}
	}
	return nil
}

func (s *State) deploymentsToRestart(restart *v1alpha2.RestartStatus) []*world.Instance {
	return slices.DeleteFunc(s.activeInstances(), func(d *world.Instance) bool { return !restart.Covers(d.Slot) })
}

// restartIsDue reports whether the restart in the status has yet to reach a Deployment. It never reaches a modified Deployment,
// whose new Pods would run unapproved content.
func (s *State) restartIsDue(deployment *world.Instance) bool {
	restart := s.Active.Restart
	return restart.InProgress() && restart.Covers(deployment.Slot) && deployment.Restarts < restart.Mark && s.hasActiveContent(deployment)
}

// describeRestarted completes the words "the Pods in".
func (s *State) describeRestarted(restart *v1alpha2.RestartStatus) string {
	if restarted := s.deploymentsToRestart(restart); restart.Workload != "" && len(restarted) == 1 {
		return "Deployment " + restarted[0].Name
	}
	return text.Describe(s.Active.RevisionStatus)
}

// cancelRestart cancels the restart of a revision that traffic leaves or returns to. A rollback
// needs the Pods that are ready now.
func (s *State) cancelRestart(of *v1alpha2.RevisionStatus) {
	restart := restartRequestedOnRelease(s.in, of)
	if restart == nil {
		if !of.Restart.InProgress() {
			return
		}
		restart = of.Restart.DeepCopy()
	}
	restart.CancelTime = s.in.TimestampPtr()
	of.Restart = restart
	s.out.RecordWarningEvent(effect.EventRestartCanceled, fmt.Sprintf(
		"The operator canceled restart %d of the Pods in %s, requested by %s, because traffic moved. Request it again if you still need it",
		restart.Number, text.Describe(*of), restart.RequestedBy))
}
