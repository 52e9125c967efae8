// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// trackRestart adds a requested restart of the active Pods to the status, and reports when all Pods are new. The status
// has the restart before replacePodsForRestart replaces any Pod. Old Pods serve until new ones are ready.
//
//guard:i2
func (s *State) trackRestart() {
	if s.Active == nil || s.isSwitching() {
		return
	}
	deployment := s.in.Deployment(s.Active.Color)
	// A restart does not begin before the endpoints follow a switch. But a running restart continues: if no Pod becomes
	// ready, the endpoints never follow, and people must know.
	if s.trafficIsSettled() {
		s.beginRestartIfRequested(deployment)
	}
	if s.Active.Restart.InProgress() {
		s.watchRestart(deployment)
	}
}

//guard:i2
func (s *State) beginRestartIfRequested(deployment world.Deployment) {
	active := s.Active
	restart := cmp.Or(s.restartRequestedOnRelease(&active.RevisionStatus), s.restartRequestedOnDeployment(deployment))
	templateWasChanged := deployment.Exists && !s.in.DeploymentIsUnchanged(active.RevisionStatus)
	if restart == nil || templateWasChanged {
		return
	}
	active.Restart = restart
	if s.IsObserving() { // new Pods are observed as long as the first ones
		s.resetObservedTime()
	}
	s.out.RecordEvent(effect.EventRestartStarted, fmt.Sprintf(
		"%s requested restart %d of the Pods in %s. The current Pods serve until the new ones are ready",
		restart.AskedBy, restart.Number, text.Describe(active.RevisionStatus)))
}

// watchRestart completes the restart in progress when all Pods are new, and reports if that takes too long.
//
//guard:i2
func (s *State) watchRestart(deployment world.Deployment) {
	active := s.Active
	restart := active.Restart
	colorHasRestarted := deployment.Restarts == restart.Number && deployment.IsComplete(s.Replicas())
	// A Release without colors has only its workers to restart.
	workersHaveRestarted := deployment.NotNeeded && s.Parts.WorkersHaveRestarted(restart)
	if colorHasRestarted || workersHaveRestarted {
		restart.CompletionTime = s.in.TimestampPtr()
		s.out.RecordEvent(effect.EventRestarted,
			fmt.Sprintf("The operator restarted all Pods in %s (restart %d)", text.Describe(active.RevisionStatus), restart.Number))
		return
	}

	deadline := restart.RequestTime.Add(world.Seconds(active.ProgressDeadlineSeconds))
	s.out.WakeBy(deadline)
	if active.ProgressDeadlineSeconds > 0 && s.in.HasPassed(deadline) {
		s.out.Alarm(v1alpha1.ReasonRestartStuck,
			"The restart that %s requested is not finished after %s", restart.AskedBy, wording.Seconds(active.ProgressDeadlineSeconds)).
			Advise("Old Pods in %s serve until the new ones are ready. Check the Pods: %s", active.Color, s.in.PodsCommand(active.Color))
	}
}

// restartRequestedOnRelease returns the new restart that an annotation of the Release requests for a revision, or nil.
//
//guard:i2
func (s *State) restartRequestedOnRelease(of *v1alpha1.RevisionStatus) *v1alpha1.RestartStatus {
	request := s.in.Release.Annotations[v1alpha1.RestartAnnotation]
	number := of.RestartNumber(request)
	if number == 0 {
		return nil
	}
	return &v1alpha1.RestartStatus{
		Number:      number,
		AskedBy:     s.in.Requester(v1alpha1.RestartAnnotation, request),
		RequestTime: s.in.Timestamp(),
	}
}

// restartRequestedOnDeployment returns the new restart for a request such as kubectl rollout restart, or nil. If the
// rotation of a Secret has caused the request, the restart waits until the copy has the new values.
//
//guard:i2
func (s *State) restartRequestedOnDeployment(deployment world.Deployment) *v1alpha1.RestartStatus {
	requester := deployment.RestartRequest.User
	last := s.Active.Restart
	lastHasYetToBegin := last.InProgress() && deployment.Restarts != last.Number
	if requester == "" || lastHasYetToBegin || s.in.RotationPending(s.Active.Config) {
		return nil
	}
	return &v1alpha1.RestartStatus{Number: last.LastNumber() + 1, AskedBy: requester, RequestTime: s.in.Timestamp()}
}

// replacePodsForRestart makes the active Deployment replace its Pods, if the status has a restart. It never does that to a
// changed Deployment, whose new Pods would run what nobody approved.
//
//guard:i2
func (s *State) replacePodsForRestart(deployment world.Deployment) {
	active := s.Active
	hasYetToBegin := active.Restart.InProgress() && deployment.Restarts != active.Restart.Number
	if hasYetToBegin && s.trafficIsSettled() && s.in.DeploymentIsUnchanged(active.RevisionStatus) {
		s.out.Do(effect.Restart{
			Color:      active.Color,
			Generation: deployment.Generation,
			Number:     active.Restart.Number,
			Requested:  deployment.RestartRequest.Time,
		})
	}
}

// cancelRestart cancels the restart of a revision that traffic leaves or returns to. A rollback
// needs the Pods that are ready now.
//
//guard:i2
func (s *State) cancelRestart(of *v1alpha1.RevisionStatus) {
	restart := s.restartRequestedOnRelease(of)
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
		restart.Number, text.Describe(*of), restart.AskedBy))
}
