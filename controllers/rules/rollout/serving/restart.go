// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// restart restarts the active Pods on request and reports when all are new. The status records
// the restart before any Pod is replaced. Old Pods serve until new ones are ready.
//
//guard:i2
func (s *State) restart() {
	active := s.Active
	if active == nil || s.busy() {
		return
	}
	w := s.in.Deployment(active.Color)
	// A restart does not begin before the endpoints follow a switch. A running restart
	// continues: if no Pod becomes ready, the endpoints never follow, and people must know.
	if r := cmp.Or(s.requestedRestart(&active.RevisionStatus), s.restartByDeployment(w)); r != nil && s.settled() && (!w.Exists || s.in.DeploymentIsUnchanged(active.RevisionStatus)) {
		active.Restart = r
		if s.IsObserving() { // new Pods are observed as long as the first ones
			active.ObservedSeconds, active.ObservedTime = 0, nil
		}
		s.out.RecordEvent(effect.EventRestartStarted, fmt.Sprintf("%s requested restart %d of the Pods in %s. The current Pods serve until the new ones are ready", r.AskedBy, r.Number, text.Describe(active.RevisionStatus)))
	}
	if !active.Restart.InProgress() {
		return
	}
	if w.Restarts == active.Restart.Number && w.IsComplete(s.in.Replicas()) || w.NotNeeded && s.Parts.WorkersHaveRestarted(active.Restart) {
		active.Restart.CompletionTime = s.in.TimestampPtr()
		s.out.RecordEvent(effect.EventRestarted, fmt.Sprintf("The operator restarted all Pods in %s (restart %d)", text.Describe(active.RevisionStatus), active.Restart.Number))
		return
	}
	deadline := active.Restart.RequestTime.Add(world.Seconds(active.ProgressDeadlineSeconds))
	if s.out.WakeBy(deadline); active.ProgressDeadlineSeconds > 0 && s.in.HasPassed(deadline) {
		s.out.Alarm(v1alpha1.ReasonRestartStuck, "The restart that %s requested is not finished after %d seconds", active.Restart.AskedBy, active.ProgressDeadlineSeconds).
			Advise("Old Pods in %s serve until the new ones are ready. Check the Pods: %s", active.Color, s.in.PodsCommand(active.Color))
	}
}

// requestedRestart is a new request to restart the Pods of a revision, or nil.
//
//guard:i2
func (s *State) requestedRestart(c *v1alpha1.RevisionStatus) *v1alpha1.RestartStatus {
	request := s.in.Release.Annotations[v1alpha1.RestartAnnotation]
	number := c.RestartNumber(request)
	if number == 0 {
		return nil
	}
	return &v1alpha1.RestartStatus{Number: number, AskedBy: s.in.Requester(v1alpha1.RestartAnnotation, request), RequestTime: s.in.Timestamp()}
}

// restartByDeployment is a new restart for a request on a Deployment, or nil. It waits for the rotation that caused the request.
//
//guard:i2
func (s *State) restartByDeployment(w world.Deployment) *v1alpha1.RestartStatus {
	last := s.Active.Restart
	if w.RestartRequest.User == "" || last.InProgress() && w.Restarts != last.Number || s.in.RotationPending(s.Active.Config) {
		return nil
	}
	return &v1alpha1.RestartStatus{Number: last.LastNumber() + 1, AskedBy: w.RestartRequest.User, RequestTime: s.in.Timestamp()}
}

// replacePods makes the active Deployment replace its Pods, if a restart is recorded. It never
// does that to a changed Deployment, whose new Pods would run what nobody approved.
//
//guard:i2
func (s *State) replacePods(w world.Deployment) {
	active := s.Active
	if active.Restart.InProgress() && s.settled() && s.in.DeploymentIsUnchanged(active.RevisionStatus) && w.Restarts != active.Restart.Number {
		s.out.Do(effect.Restart{Color: active.Color, Generation: w.Generation, Number: active.Restart.Number, Requested: w.RestartRequest.Time})
	}
}

// cancelRestart cancels the restart of a revision that traffic leaves or returns to. A rollback
// needs the Pods that are ready now.
//
//guard:i2
func (s *State) cancelRestart(c *v1alpha1.RevisionStatus) {
	r := s.requestedRestart(c)
	if r == nil {
		if !c.Restart.InProgress() {
			return
		}
		r = c.Restart.DeepCopy()
	}
	r.CancelTime = s.in.TimestampPtr()
	c.Restart = r
	s.out.RecordWarningEvent(effect.EventRestartCanceled, fmt.Sprintf(
		"The operator canceled restart %d of the Pods in %s, requested by %s, because traffic moved. Request it again if you still need it", r.Number, text.Describe(*c), r.AskedBy))
}
