// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// A failed revision can hold what the target of its rollback needs to become ready, such as all connections of a database. A workload
// without any ready Pod has no users to lose, so the operator scales it to zero before the switch. If that does not help the target,
// or the request is withdrawn, the workload starts again.

// stopFailedWorkloads updates status.active.stopped. syncActiveDeployments then scales the Deployments.
func (s *State) stopFailedWorkloads() {
	active := s.Active
	if active == nil || s.isSwitching() {
		return
	}
	if s.pendingRollback == nil {
		// Pods that are ready only briefly must not cause one stop after another.
		hasRecovered := s.HasReadyPods() && (!s.IsObserving() || active.ObservedSeconds > 0)
		if hasRecovered || s.in.IsScaledToZero() {
			active.Stopped = nil
		}
		return
	}
	mayHelp := s.in.InColors(active.Color.Other()).Any(mayLackResource)
	for _, deployment := range s.environment() {
		if !mayHelp || deployment.HasServingPod() || !slices.ContainsFunc(deployment.CurrentPods(), world.Pod.HasFailed) {
			continue
		}
		if active.Stopped == nil {
			active.Stopped = &v1alpha2.StoppedWorkloads{Time: s.in.Timestamp(), Replicas: map[string]int32{}, Evidence: *s.pendingRollback}
		}
		active.Stopped.Replicas[deployment.Slot.Workload] = s.Replicas(deployment.Slot.Workload)
	}
	if stopped := s.environment().Find(s.isStopped); stopped != nil {
		s.out.WakeBy(s.endOfStop())
		s.out.Warn("The operator scales Deployment %s to zero, because it has no ready Pod, and may hold what the rollback needs",
			stopped.Name).
			Advise("It starts again if the previous revision still fails after %s", wording.Duration(health.SharedFailureLimit))
		resetCrashBackoff(&s.out, s.in.InColors(active.Color.Other()), active.Stopped.Time.Time)
	}
}

// resetCrashBackoff replaces the crashed Pods from before a time, because the kubelet can delay their next start by five minutes.
func resetCrashBackoff(out *effect.Output, target world.Environment, before time.Time) {
	hasCrashed := func(fault world.Fault) bool { return !fault.IsOver && fault.Exits > 0 }
	for _, pod := range target.Pods() {
		if pod.CreationTime.Before(before) && slices.ContainsFunc(pod.Faults, hasCrashed) {
			out.Delete(effect.Pod, pod.Name, pod.UID, "a rollback needs this Pod, which is in a crash back-off")
		}
	}
}

// mayLackResource is false if the Pods of a rollback's target cannot even start, for example without their image or ServiceAccount.
func mayLackResource(target *world.Instance) bool {
	runsUnready := func(pod world.Pod) bool { return !pod.Ready && (pod.HasFailed() || pod.Trouble == "") }
	return target.PodsWithoutCapacity() > 0 || slices.ContainsFunc(target.CurrentPods(), runsUnready)
}

// endOfStop gives the target the progress deadline only while it is still starting.
func (s *State) endOfStop() time.Time {
	limit := world.Seconds(s.Active.ProgressDeadlineSeconds)
	if slices.ContainsFunc(s.in.InColors(s.Active.Color.Other()).Pods(), world.Pod.HasFailed) {
		limit = min(limit, health.SharedFailureLimit)
	}
	return s.Active.Stopped.Time.Add(limit)
}

// isStopped reports whether an active Deployment should have no Pods, until the traffic has left it.
func (s *State) isStopped(deployment *world.Instance) bool {
	stopped := s.Active.Stopped
	if stopped == nil || stopped.Replicas[deployment.Slot.Workload] == 0 || s.in.HasPassed(s.endOfStop()) {
		return false
	}
	if s.isSwitching() {
		return deployment.Replicas == 0
	}
	return s.pendingRollback != nil && !deployment.HasServingPod()
}

// failuresOfStoppedWorkloads keeps an automatic rollback due, although the Pods that showed the failure are gone.
func (s *State) failuresOfStoppedWorkloads() []health.Failure {
	stopped := s.Active.Stopped
	if stopped == nil || stopped.Evidence.Message == "" || s.in.IsScaledToZero() {
		return nil
	}
	if s.in.ExceptScaledToZero(s.environment()).WantsPods() {
		return nil
	}
	return []health.Failure{{Cause: stopped.Evidence.Message, Extent: health.Total, Time: s.in.Now}}
}
