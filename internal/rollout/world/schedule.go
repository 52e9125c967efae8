// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
)

// The ReplicaSets of a Deployment show what it ran before its Release. A CronJob leaves nothing of the kind, so the initial revision
// takes the CronJob and its configuration as the operator finds them. By then, the first apply can have changed them, or a later one
// while the Release was stalled. The signed changes tell such content from what ran before.

// firstApplyDuration is how long before its Release an apply can write another object. Helm writes custom resources last.
const firstApplyDuration = time.Minute

// UntriedObjectOf names the CronJob of a workload of the initial revision, or one of its ConfigMaps and Secrets, if that revision has
// content of it that came with or after the Release, and has never run. The result is empty if there is no such object.
func (w *World) UntriedObjectOf(initial *revision.Revision, workload *v1alpha2.Workload) string {
	source := w.SourceOf(workload.Name)
	for _, version := range initial.Sources {
		if version.ConfigRef == workload.SourceRef() && w.IsUntried(source, version.ConfigRef, version.Hash) {
			return string(version.Kind) + " " + version.Name
		}
	}
	used := configcopy.Sources(*workload.Pod())
	for _, c := range initial.Config {
		isUsed := slices.ContainsFunc(used, func(one configcopy.Source) bool { return one.ConfigRef == c.Original() })
		if isUsed && w.IsUntried(source, c.Original(), w.Secrets.Synced(c)) {
			return string(c.Kind) + " " + c.Name
		}
	}
	return ""
}

// IsUntried reports whether a CronJob, or an object that it uses, got the content with a hash too late for a run before the Release.
func (w *World) IsUntried(cronJob *Source, ref v1alpha2.ConfigRef, hash string) bool {
	changes := w.Changes[ref] // the oldest is first
	first := slices.IndexFunc(changes, func(change configcopy.Change) bool { return change.Hash == hash })

	// A write without a signed time can still show in the generation of the CronJob.
	changedAfterSuspension := ref.Kind == v1alpha2.CronJobKind && cronJob.Paused && !cronJob.Unchanged
	switch {
	case first < 0:
		return len(changes) > 0 || changedAfterSuspension
	case changes[first].Time == 0:
		return first == len(changes)-1 && changedAfterSuspension
	}

	writeTime := time.Unix(changes[first].Time, 0)
	releaseTime := w.Release.CreationTimestamp.Time
	if isCreation := first == 0; isCreation {
		return writeTime.After(releaseTime) // the CronJob has run, so with this content or without the object
	}
	hasRunSince := cronJob.LastScheduleTime.After(writeTime)
	return !hasRunSince && writeTime.After(releaseTime.Add(-firstApplyDuration))
}
