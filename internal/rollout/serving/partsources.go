// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"k8s.io/utils/ptr"
)

// warnOfMissedRuns names a CronJob that used to run, and that the operator has suspended but does not run.
func (s *State) warnOfMissedRuns() {
	for _, source := range s.in.PartSources {
		cronJob := s.in.Spec.Workload(v1alpha1.PartCronJob, source.Part)
		if cronJob == nil || ptr.Deref(cronJob.Suspend, false) {
			continue
		}
		wasSuspendedByOperator := source.InitialContent != nil && source.PausedByRelease()
		hasRevisionToRun := s.Active != nil || s.in.StoredRevision(s.initialDigest) != nil
		if wasSuspendedByOperator && hasRevisionToRun && !s.runsPart(source.Part) {
			s.out.Warn("CronJob %s is suspended, and misses its runs until its first promotion", source.Name).
				Advise("Approve the candidate soon, or run it once: kubectl create job %s-once --from=cronjob/%[1]s -n %s",
					source.Name, s.in.Release.Namespace)
		}
	}
}

// runsPart reports whether the operator runs a part.
func (s *State) runsPart(name string) bool {
	return slices.ContainsFunc(s.Parts.Status, func(part v1alpha1.PartStatus) bool { return part.Name == name })
}

// arrivesWithin is how long a tool may take from the creation of a worker's Deployment to its entry in the Release.
const arrivesWithin = time.Minute

// endOldWorkers deletes the ReplicaSets of the Deployments that the workers of the active revision come from. So a
// wrong name in the spec stops no Pod without an approval.
//
// Helm creates a new worker before it writes the Release, and Kubernetes starts its Pods at once. These Pods belong to
// the change that waits for approval, so they end too.
//
//guard:i19
func (s *State) endOldWorkers() {
	if s.isSwitching() {
		return
	}
	var content *revision.Revision
	if s.Active != nil {
		content = s.in.ContentOf(&s.Active.RevisionStatus)
	}
	for _, source := range s.in.PartSources {
		hasOldPods := len(source.ReplicaSets) > 0 || source.HasTerminatingReplicaSet
		if source.CronJob || !source.PausedByRelease() || !hasOldPods {
			continue
		}
		worker := content.Workload(v1alpha1.PartWorker, source.Part)
		isPromoted := worker != nil && worker.Source == source.Name
		// With the strategy Recreate, the worker starts only after the old Pods have ended.
		isReplaced := isPromoted && (source.UsesRecreate || s.workerHasTakenOver(worker.Name))
		switch {
		case s.wasJustAdded(source.Source):
			if len(source.ReplicaSets) > 0 {
				s.out.RecordWarningEvent(effect.EventWorkerStartedEarly,
					"Deployment "+source.Name+" started Pods before its approval. The operator ends them")
			}
			s.endOldPods(source.Source, true)
		case isReplaced:
			s.endOldPods(source.Source, true)
		case s.Active != nil && !isPromoted && len(source.ReplicaSets) > 0:
			s.out.Warn("Deployment %s ran before it became worker %s, so its old Pods keep running until the next promotion",
				source.Name, source.Part)
		}
	}
}

// wasJustAdded reports whether somebody has just added a Deployment to an application that already ran. If the whole
// application is new, its workers run beside its other Pods until the first promotion.
func (s *State) wasJustAdded(source world.Source) bool {
	isYoung := func(of world.Source) bool { return !s.in.HasPassed(of.CreationTime.Add(arrivesWithin)) }
	releaseRanBefore := s.Active != nil && source.CreationTime.After(s.in.Release.CreationTimestamp.Time)
	mainDeploymentRanBefore := s.in.Source.Name != "" && !isYoung(s.in.Source)
	return isYoung(source) && (releaseRanBefore || mainDeploymentRanBefore)
}

// workerHasTakenOver reports whether a worker is available, and no automatic rollback can remove it any more.
//
//guard:i11
func (s *State) workerHasTakenOver(worker string) bool {
	target := s.automaticRollbackTarget()
	mayRollBack := s.IsObserving() && target != nil
	if mayRollBack && s.in.ContentOf(&target.RevisionStatus).Workload(v1alpha1.PartWorker, worker) == nil {
		return false
	}
	return slices.ContainsFunc(s.in.Release.Status.Parts, func(part v1alpha1.PartStatus) bool {
		return part.Name == worker && part.UpToDate && part.AvailableReplicas >= part.Replicas
	})
}
