// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// A switch moves only new connections. A proxy or a pool of connections keeps using the previous Pods for as long as they
// run, so the observation would watch a revision that has no users yet. In a rolling update, the end of the old Pods moves
// such clients. So the operator replaces the previous Pods too, but keeps that revision ready for a rollback all the time.
//
// For example, blue has the Pods A and B, and the traffic has moved to green:
//
//	replicas  Pods of blue  what the operator does
//	2         A B           It waits for a minute, and then scales blue to 3.
//	3         A B c         It waits until the successor c is ready.
//	3         A B C         It deletes A, and Kubernetes creates another Pod.
//	3         B C d         It waits until d is ready.
//	3         B C D         It marks B as the first Pod to end, and scales blue to 2.
//	2         C D           Nothing is left to do.
//
// The operator does not start a rolling update for this, because other admission controllers can change a template with each
// write, and because a rollback could not cancel that update. The creation times of the Pods show how far it got, so the
// status needs no field. The observation waits for the last of these Pods, so the pauses end when its time is complete.

const (
	// connectionsMoveAfter leaves the first minute to the new revision. If it fails in that time, open connections never met it.
	connectionsMoveAfter = time.Minute
	// successorRunsFor is how long a successor has to exist before it replaces a Pod. Without a readiness probe, a Pod is
	// ready until it crashes.
	successorRunsFor = 5 * time.Second
)

const movesConnections = "clients with open connections to this Pod have to move to the active revision"

// endOfSwitch is when the Services stopped selecting the previous Pods.
func (s *State) endOfSwitch() time.Time {
	overlap := s.Active.OverlapSeconds
	if s.Previous != nil {
		overlap = max(overlap, s.Previous.OverlapSeconds)
	}
	return s.Active.StartTime.Add(world.Seconds(overlap))
}

// timeToMoveConnections is when the first Pod of some Deployments may terminate that had the traffic before the last promotion.
func (s *State) timeToMoveConnections(deployments ...*world.Instance) time.Time {
	switch {
	case s.Active.Irreversible || s.previousIsBroken(deployments...):
		return s.endOfAbortDelay(s.Active.StartTime.Time)
	case s.observedTimeIsComplete():
		return s.endOfSwitch()
	}
	return s.endOfSwitch().Add(connectionsMoveAfter)
}

func (s *State) observedTimeIsComplete() bool {
	return s.Active.ObservedSeconds >= s.Active.ObservationSeconds
}

// previousIsBroken reports whether the previous revision had failed, or one of some of its Deployments has failed since its first check.
// Their clients then need the fix urgently. The other Deployments stay warm, because the active revision can be the cause.
func (s *State) previousIsBroken(deployments ...*world.Instance) bool {
	since := s.Active.Health.PreviousFailureTime
	failsSinceSwitch := since != nil && since.Sub(s.Active.StartTime.Time) <= world.Seconds(watchPeriod)
	isFailing := func(deployment *world.Instance) bool {
		return slices.ContainsFunc(s.previousFailures, func(failure health.Failure) bool { return failure.Slot == deployment.Slot })
	}
	return s.Previous != nil && (s.Previous.Failed || (failsSinceSwitch && slices.ContainsFunc(deployments, isFailing)))
}

func (s *State) teamKeepsPreviousPods() bool {
	content := s.in.ContentOf(&s.Active.RevisionStatus)
	return content == nil || content.Spec.KeepPreviousPods || s.in.Spec.Written.KeepPreviousPods
}

// hadTraffic reports whether a previous Pod can still have open connections that nothing has asked to close.
func (s *State) hadTraffic(pod world.Pod) bool {
	return !pod.Terminating && !pod.Ended && !pod.CreationTime.After(s.endOfSwitch())
}

// AwaitsOpenConnections reports whether the operator has yet to terminate previous Pods that had the traffic.
func (s *State) AwaitsOpenConnections() bool {
	previous := s.Previous
	if previous == nil || !s.in.EnvironmentIsUnchanged(previous.RevisionStatus) || s.teamKeepsPreviousPods() {
		return false
	}
	return slices.ContainsFunc(s.in.EnvironmentOf(&previous.RevisionStatus).Pods(), s.hadTraffic)
}

// retireAfterIrreversibleRevision keeps no standby, because the previous revision may no longer work with the data.
func (s *State) retireAfterIrreversibleRevision() {
	if due := s.timeToMoveConnections(); !s.in.HasPassed(due) {
		s.out.WakeBy(due)
		return
	}
	s.out.RecordEvent(effect.EventColorRetired,
		fmt.Sprintf("The operator scales %s to zero, so that open connections move to the irreversible revision", s.Previous.Color))
	s.retirePrevious()
}

// mayMoveConnections reports whether the operator may end such Pods, once timeToMoveConnections has passed.
func (s *State) mayMoveConnections() bool {
	active := s.Active
	if s.teamKeepsPreviousPods() || !s.trafficIsSettled() || s.traffic.IsOverlapping() {
		return false
	}
	activeIsFailing := active.UnreadyTime != nil || active.FailureTime != nil || active.Failed != ""
	return !activeIsFailing && s.HasReadyPods() && s.ServiceWithoutActivePods() == ""
}

// mayReplacePreviousPods reports whether new Pods of the previous revision may start. After an irreversible revision, their
// init containers could damage the data.
func (s *State) mayReplacePreviousPods(idleUse effect.IdleColorUse) bool {
	previous := s.Previous
	candidateTakesColor := idleUse.Candidate == previous.Color && idleUse.MayChange
	if s.Active.Irreversible || candidateTakesColor {
		return false
	}
	activeNeedsRoom := s.Active.Shortage != nil && !s.observedTimeIsComplete()
	return !activeNeedsRoom && !s.traffic.CanReach(previous.Color) && s.mayMoveConnections()
}

// replaceNextPreviousPod deletes one Pod that had the traffic, if its successor is ready. replicas is the usual size of the
// previous revision. It reports whether the Deployment needs one more Pod than that.
func (s *State) replaceNextPreviousPod(deployment *world.Instance, replicas int32) (needsSuccessor bool) {
	if due := s.timeToMoveConnections(deployment); !s.in.HasPassed(due) {
		s.out.WakeBy(due)
		return false
	}

	var old, successors []world.Pod
	for _, pod := range deployment.Pods {
		switch {
		case s.hadTraffic(pod):
			old = append(old, pod)
		case !pod.Terminating && !pod.Ended:
			successors = append(successors, pod)
		}
	}
	isScalingDown := deployment.Replicas == replicas && int32(len(old)+len(successors)) > replicas
	if len(old) == 0 || replicas == 0 || isScalingDown {
		return false
	}

	problem := s.whySuccessorsFail(deployment, successors)
	if expendable := s.expendablePods(deployment, old, problem != nil); len(expendable) > 0 {
		for _, pod := range expendable {
			s.out.Delete(effect.Pod, pod.Name, pod.UID, movesConnections)
		}
		return false
	}
	if problem != nil {
		s.out.Report(effect.Warning, problem).
			Advise("So open connections stay with the previous Pods until the observation period is over").
			Advise("To move them now, and lose the warm standby: kubectl delete pods -n %s -l %s",
				s.in.Release.Namespace, s.in.SelectorOf(deployment.Slot))
		return true
	}
	if deployment.Replicas != replicas+1 || !deployment.IsComplete(replicas+1) {
		return true
	}
	for _, pod := range successors {
		if provenAt := pod.CreationTime.Add(successorRunsFor); !s.in.HasPassed(provenAt) && !s.observedTimeIsComplete() {
			s.out.WakeBy(provenAt)
			return true
		}
	}
	if deployment.Ready <= replicas { // this counts the Pods, because the status of the Deployment can be late
		return true
	}

	s.out.Do(effect.Delete{
		Ref:       effect.Ref{Kind: effect.Pod, Name: old[0].Name, UID: old[0].UID},
		ByScaling: len(old) == 1, // Kubernetes would replace a deleted Pod before it sees the lower replicas.
		Because:   movesConnections,
	})
	return len(old) > 1
}

// expendablePods returns the Pods that had the traffic, and terminate without a ready successor. An unready Pod is no standby, and its
// clients get errors. The others go once the observation waits only for them, unless successors are about to replace them.
func (s *State) expendablePods(deployment *world.Instance, old []world.Pod, successorsFail bool) []world.Pod {
	cannotKeepStandby := successorsFail || s.Active.Shortage != nil
	if since := s.Active.ObservedTime; since != nil && s.observedTimeIsComplete() {
		deadline := since.Add(world.Seconds(s.Active.ProgressDeadlineSeconds))
		s.out.WakeBy(deadline)
		cannotKeepStandby = cannotKeepStandby || s.in.HasPassed(deadline)
	}
	switch {
	case !s.Health.IsHealthy():
		return nil
	case s.previousIsBroken(deployment), cannotKeepStandby && s.observedTimeIsComplete():
		return old
	}
	return slices.DeleteFunc(slices.Clone(old), func(pod world.Pod) bool { return pod.Ready })
}

// whySuccessorsFail says why the new Pods of the previous revision cannot replace the old ones, or is nil.
func (s *State) whySuccessorsFail(deployment *world.Instance, successors []world.Pod) *effect.Wait {
	onlySuccessors := *deployment
	onlySuccessors.Pods = successors
	limits := health.Limits{SwitchTime: s.Active.StartTime.Time, ProgressDeadlineSeconds: s.Previous.ProgressDeadlineSeconds}
	pods := health.AssessPods(s.in, health.Workload{Instance: &onlySuccessors, HasService: true}, limits)
	s.out.WakeBy(pods.ValidUntil)
	trouble := onlySuccessors.DescribeTrouble()
	cause := text.Clip(cmp.Or(trouble, "its new Pod does not stay ready"), 256)

	isTerminating := func(pod world.Pod) bool { return pod.Terminating }
	hasCrashed := func(pod world.Pod) bool { return len(pod.Faults) > 0 }
	failsToRun := len(pods.Failures) > 0 || slices.ContainsFunc(successors, hasCrashed)
	switch {
	case deployment.PodsWithoutCapacity() > 0 && slices.ContainsFunc(deployment.Pods, isTerminating):
		return nil // the Pod that was deleted last is about to free its capacity
	case deployment.PodsWithoutCapacity() > 0:
		return effect.NewWait("", "There is no capacity for one more Pod of the previous revision: %s", cause)
	case failsToRun || trouble != "":
		return effect.NewWait("", "The previous revision no longer starts: %s", cause)
	}
	return nil
}
