// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// warnOfMissedRuns names a CronJob that used to run, and that the operator has suspended but does not run.
func (s *State) warnOfMissedRuns() {
	for _, source := range s.PartSources {
		if source.Ran != nil && source.Held() && (s.Active != nil || s.Stored(s.arrived) != nil) && !s.runsPart(source.Part) && slices.ContainsFunc(s.Spec().CronJobs, func(c v1alpha1.CronJob) bool {
			return c.Name == source.Part && (c.Suspend == nil || !*c.Suspend)
		}) {
			s.Warn("CronJob %s is suspended, and misses its runs until its first promotion", source.Name).
				Advise("Approve the candidate soon, or run it once: kubectl create job %s-once --from=cronjob/%[1]s -n %s", source.Name, s.Release.Namespace)
		}
	}
}

// runsPart reports whether the operator runs a part.
func (s *State) runsPart(name string) bool {
	return slices.ContainsFunc(s.Parts.Status, func(p v1alpha1.PartStatus) bool { return p.Name == name })
}

// endOldWorkers deletes the ReplicaSets of the Deployments that the workers of the active revision come from. So a
// wrong name in the spec stops no Pod without an approval.
//
//guard:i19
func (s *State) endOldWorkers() {
	if s.Active == nil || s.busy() {
		return
	}
	content := s.Content(&s.Active.Revision)
	for _, source := range s.PartSources {
		worker := content.Workload(v1alpha1.PartWorker, source.Part)
		if worker == nil || worker.Source != source.Name || source.CronJob || !source.Held() || !s.OldPodsRemain(worker) || !source.Recreates && !s.tookOver(worker.Name) {
			continue
		}
		s.endOldPods(source.Source, true)
	}
}

// tookOver reports whether a worker is available, and no automatic rollback can remove it any more.
//
//guard:i11
func (s *State) tookOver(worker string) bool {
	if s.Observing() && s.Previous != nil && s.Content(&s.Previous.Revision).Workload(v1alpha1.PartWorker, worker) == nil {
		return false
	}
	return slices.ContainsFunc(s.Release.Status.Parts, func(p v1alpha1.PartStatus) bool {
		return p.Name == worker && p.UpToDate && p.AvailableReplicas >= p.Replicas
	})
}
