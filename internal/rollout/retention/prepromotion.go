// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// deletePrePromotionJobIfUnused deletes a pre-promotion Job if nothing needs it. It never deletes a Job that has a Pod and has not
// finished. A finished Job stays for its logs while the status lists it, unless a sidecar keeps its Pod alive.
func (u *Planner) deletePrePromotionJobIfUnused(job *world.Job) {
	jobs := u.candidate.PrePromotionJobs
	i := slices.IndexFunc(jobs, func(entry v1alpha2.PrePromotionJobStatus) bool {
		return job.IsRunOf(world.TaskOf(&entry), entry.Job)
	})
	isListed := i >= 0

	if job.Done {
		if !isListed || job.SidecarStillRuns || u.in.IsDeleting() {
			u.out.Delete(effect.Job, job.Name, job.UID, "the Release no longer needs this pre-promotion Job")
		}
		return
	}

	hasNoPod := job.Suspended || job.CannotCreatePod
	isAbandoned := isListed && jobs[i].State == v1alpha2.JobPending && !u.candidate.AwaitsJob(&jobs[i])
	if hasNoPod && (!isListed || isAbandoned) {
		// The cache can miss that the Job has started, so the deletion tests its resourceVersion.
		u.out.Do(effect.Delete{
			Ref:     effect.Ref{Kind: effect.Job, Name: job.Name, UID: job.UID, ResourceVersion: job.ResourceVersion},
			Because: "this pre-promotion Job must no longer start",
		})
	}
}
