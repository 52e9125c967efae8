// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/internal/rollout/effect"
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
// status needs no field.

const (
	// connectionsMoveAfter leaves the first minute to the new revision. If it fails in that time, open connections never met it.
	connectionsMoveAfter = time.Minute
	// successorRunsFor is how long a successor has to exist before it replaces a Pod. Without a readiness probe, a Pod is
	// ready until it crashes.
	successorRunsFor = 5 * time.Second
)

// endOfSwitch is when the Services stopped selecting the previous Pods.
func (s *State) endOfSwitch() time.Time {
	overlap := s.Active.OverlapSeconds
	if s.Previous != nil {
		overlap = max(overlap, s.Previous.OverlapSeconds)
	}
	return s.Active.StartTime.Add(world.Seconds(overlap))
}

// timeToMoveConnections is when the first Pod may end that had the traffic before the last promotion.
func (s *State) timeToMoveConnections() time.Time { return s.endOfSwitch().Add(connectionsMoveAfter) }

// mayMoveConnections reports whether the operator may end such Pods, once timeToMoveConnections has passed.
//
//guard:i2
func (s *State) mayMoveConnections() bool {
	active := s.Active
	content := s.in.ContentOf(&active.RevisionStatus)
	isTurnedOff := content == nil || content.Spec.KeepPreviousPods || s.in.Spec.Written.KeepPreviousPods
	if isTurnedOff || !s.trafficIsSettled() {
		return false
	}
	activeIsFailing := active.UnreadyTime != nil || active.FailureTime != nil || active.Failed != ""
	return !activeIsFailing && s.HasReadyPods() && s.ServiceWithoutActivePods() == ""
}

// mayReplacePreviousPods reports whether new Pods of the previous revision may start. After an irreversible revision, their
// init containers could damage the data.
//
//guard:i2
func (s *State) mayReplacePreviousPods(idleUse effect.IdleColorUse) bool {
	previous := s.Previous
	candidateTakesColor := idleUse.Candidate == previous.Color && idleUse.MayChange
	if s.Active.Irreversible || previous.Failed || candidateTakesColor {
		return false
	}
	activeNeedsRoom := s.Active.Shortage != nil
	return !activeNeedsRoom && !s.traffic.CanReach(previous.Color) && s.mayMoveConnections()
}

// replaceNextPreviousPod deletes one Pod that had the traffic, if its successor is ready. replicas is the usual size of the
// previous revision. It reports whether the Deployment needs one more Pod than that.
//
//guard:i2
func (s *State) replaceNextPreviousPod(deployment *world.Instance, replicas int32) (needsSuccessor bool) {
	if due := s.timeToMoveConnections(); !s.in.HasPassed(due) {
		s.out.WakeBy(due)
		return false
	}

	var old, successors []world.Pod
	for _, pod := range deployment.Pods {
		switch {
		case pod.Terminating || pod.Ended:
		case pod.CreationTime.After(s.endOfSwitch()):
			successors = append(successors, pod)
		default:
			old = append(old, pod)
		}
	}
	isScalingDown := deployment.Replicas == replicas && int32(len(old)+len(successors)) > replicas
	if len(old) == 0 || replicas == 0 || isScalingDown {
		return false
	}

	if problem := s.whySuccessorsFail(deployment, successors); problem != nil {
		s.out.Report(effect.Warning, problem).Advise("So the operator keeps the previous Pods, and open connections stay with them")
		return true
	}
	if deployment.Replicas != replicas+1 || !deployment.IsComplete(replicas+1) {
		return true
	}
	for _, pod := range successors {
		if provenAt := pod.CreationTime.Add(successorRunsFor); !s.in.HasPassed(provenAt) {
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
		Because:   "clients with open connections to this Pod have to move to the active revision",
	})
	return len(old) > 1
}

// whySuccessorsFail says why the new Pods of the previous revision cannot replace the old ones, or is nil.
//
//guard:i2
func (s *State) whySuccessorsFail(deployment *world.Instance, successors []world.Pod) *effect.Wait {
	onlySuccessors := *deployment
	onlySuccessors.Pods = successors
	health := s.in.HealthOf(&onlySuccessors, s.Previous.ProgressDeadlineSeconds, time.Time{})
	s.out.WakeBy(health.ValidUntil)
	cause := text.Clip(cmp.Or(health.Trouble, "its new Pod does not stay ready"), 256)

	isTerminating := func(pod world.Pod) bool { return pod.Terminating }
	hasCrashed := func(pod world.Pod) bool { return pod.Crashes > 0 }
	failsToRun := health.HasPodAtFault || health.StartTimedOut || slices.ContainsFunc(successors, hasCrashed)
	switch {
	case deployment.PodsWithoutCapacity() > 0 && slices.ContainsFunc(deployment.Pods, isTerminating):
		return nil // the Pod that was deleted last is about to free its room
	case deployment.PodsWithoutCapacity() > 0:
		return effect.NewWait("", "There is no room for one more Pod of the previous revision: %s", cause)
	case failsToRun || health.Trouble != "":
		return effect.NewWait("", "The previous revision no longer starts: %s", cause)
	}
	return nil
}
