// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// warnOfMissedRuns names a CronJob that used to run, and that the operator has suspended but does not run.
func (s *State) warnOfMissedRuns() {
	for _, source := range s.in.Sources {
		cronJob := s.in.Spec.Workload(source.Workload)
		if !source.CronJob || cronJob == nil || ptr.Deref(cronJob.Suspend, false) {
			continue
		}
		wasSuspendedByOperator := source.InitialContent != nil && source.PausedByRelease()
		hasRevisionToRun := s.Active != nil || s.in.StoredRevision(s.initialDigest) != nil
		if wasSuspendedByOperator && hasRevisionToRun && !s.runsInPlace(source.Workload) {
			s.out.Warn("CronJob %s is suspended, and misses its runs until its first promotion", source.Name).
				Advise("Approve the candidate soon, or run it once: kubectl create job %s-once --from=cronjob/%[1]s -n %s",
					source.Name, s.in.Release.Namespace)
		}
	}
}

// runsInPlace reports whether the operator manages the Deployment or CronJob of an in-place workload.
func (s *State) runsInPlace(name string) bool {
	return slices.ContainsFunc(s.Parts.Status, func(part v1alpha1.PartStatus) bool { return part.Name == name })
}

// arrivesWithin is how long a tool may take from the creation of a Deployment to its entry in the Release.
const arrivesWithin = time.Minute

// terminateAdoptedPods deletes the ReplicaSets of each source once the active revision has replaced their Pods. So a wrong name
// in the spec stops no Pod without an approval.
//
// Helm creates a new Deployment before it writes the Release, and Kubernetes starts its Pods immediately. These Pods belong to
// the change that waits for approval, so they terminate too.
//
//guard:i2
func (s *State) terminateAdoptedPods() {
	if s.isSwitching() {
		return
	}
	for i := range s.in.Sources {
		source := &s.in.Sources[i]
		hasReplicaSets := len(source.ReplicaSets) > 0
		isInStatus := s.Adopted != nil && s.Adopted.Name == source.Name
		needsAttention := hasReplicaSets || source.HasTerminatingReplicaSet || isInStatus
		if source.CronJob || !source.PausedByRelease() || !needsAttention {
			continue
		}

		switch successor := s.successorOf(source); {
		case successor == nil && !hasReplicaSets:
		case successor == nil && s.wasJustAdded(source):
			s.out.RecordWarningEvent(effect.EventWorkerStartedEarly,
				"Deployment "+source.Name+" started Pods before its approval. The operator ends them")
			s.deleteReplicaSets(source)
		case successor == nil && s.Active != nil:
			s.out.Warn("Deployment %s ran before the Release listed it, so its old Pods keep running until the next promotion", source.Name)
		case successor == nil || !s.hasTakenOver(successor):
		case !isInStatus || hasReplicaSets:
			s.deleteReplicaSets(source)
		case source.StatusIsCurrent: // Until it has seen the pause, Kubernetes can create a ReplicaSet.
			s.Adopted = nil
			s.out.RecordEvent(effect.EventAdoptedScaledDown,
				fmt.Sprintf("Deployment %s runs no Pods any more. It stays paused, and only has the template of the Release", source.Name))
		}
	}
}

// deleteReplicaSets begins with those that have no Pods, or Kubernetes would scale one of them up.
//
//guard:i2
func (s *State) deleteReplicaSets(source *world.Source) {
	for _, set := range source.ReplicaSets {
		s.out.DoLater(effect.Delete{
			Ref:        effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID},
			Foreground: true,
			Because:    "the Release has taken over from these old Pods",
		})
	}
	s.out.WakeBy(s.in.Now.Add(rolloutPoll)) // no watch reports ReplicaSets
}

// successorOf returns the workload that the active revision takes from a source, or nil.
//
//guard:i19
func (s *State) successorOf(source *world.Source) *v1alpha1.Workload {
	if s.Active == nil {
		return nil
	}
	content := cmp.Or(s.in.ContentOf(&s.Active.RevisionStatus), &revision.Revision{})
	return world.Find(content.Workloads, func(workload *v1alpha1.Workload) bool { return workload.SourceRef() == source.Ref().ConfigRef })
}

// wasJustAdded reports whether a Deployment has just been added to an application that already ran. If the whole application is
// new, all its Pods run until the first promotion.
func (s *State) wasJustAdded(source *world.Source) bool {
	isYoung := !s.in.HasPassed(source.CreationTime.Add(arrivesWithin))
	releaseRanBefore := s.Active != nil && source.CreationTime.After(s.in.Release.CreationTimestamp.Time)
	first := &s.in.Sources[0]
	applicationRanBefore := first.Name != "" && source.CreationTime.After(first.CreationTime.Add(arrivesWithin))
	return isYoung && (releaseRanBefore || applicationRanBefore)
}

// hasTakenOver reports whether neither users nor an automatic rollback need the adopted Pods of a workload.
//
//guard:i11
func (s *State) hasTakenOver(workload *v1alpha1.Workload) bool {
	if workload.Strategy == v1alpha1.BlueGreen {
		return s.trafficHasLeftAdoptedPods()
	}
	if workload.UsesRecreate() {
		return true // It starts only after they have terminated.
	}
	target := s.automaticRollbackTarget()
	rollbackRemovesIt := s.IsObserving() && target != nil && s.in.ContentOf(&target.RevisionStatus).Workload(workload.Name) == nil
	return !rollbackRemovesIt && slices.ContainsFunc(s.in.Release.Status.Parts, func(status v1alpha1.PartStatus) bool {
		return status.Name == workload.Name && status.UpToDate && status.AvailableReplicas >= status.Replicas
	})
}

// trafficHasLeftAdoptedPods is true after the observation. If their copy is ready for a rollback, it is true earlier, so that open
// connections move to the active revision.
//
//guard:i2
func (s *State) trafficHasLeftAdoptedPods() bool {
	if !s.trafficIsSettled() {
		return false
	}
	if s.IsObserving() {
		if s.RollbackTarget() == nil || !s.mayMoveConnections() {
			return false
		}
		if due := s.timeToMoveConnections(); !s.in.HasPassed(due) {
			s.out.WakeBy(due)
			return false
		}
	}
	s.out.WakeBy(s.in.Now.Add(world.PollInterval)) // the endpoints follow a selector later
	return !s.in.ColorIsInUse(v1alpha1.Adopted)
}
