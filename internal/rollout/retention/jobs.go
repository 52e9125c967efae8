// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// deleteJobs deletes obsolete Jobs: those of old revisions, earlier runs, and running Jobs of
// a halted candidate.
func (u *Planner) deleteJobs() {
	for _, job := range u.in.Jobs {
		switch {
		case job.Foreign || job.Terminating:
		case job.PrePromotionJob != "":
			u.deletePrePromotionJobIfUnused(&job)
		case !u.keepsJob(job):
			u.out.CleanUp(effect.Ref{Kind: effect.Job, Name: job.Name, UID: job.UID}, "the Release no longer needs the Job of this check")
		}
	}
}

// keepsJob reports whether the Release still needs the Job of a check, for its result or for its logs.
func (u *Planner) keepsJob(job world.Job) bool {
	if u.in.IsDeleting() {
		return false
	}
	if job.OnlyPins {
		return u.candidate.NeedsPinJob(job.Name)
	}

	check := cmp.Or(u.candidate.Checks.OfJob(job), u.promoted.Checks.OfJob(job))
	if job.SidecarStillRuns && job.Succeeded && (check == nil || check.State == v1alpha2.CheckPassed) {
		return false // Kubernetes would let it run until its deadline, and then call it failed
	}

	if active := u.promoted.Active; active != nil && active.Digest == job.Digest {
		observationNeedsIt := u.promoted.IsObserving() && u.promoted.Checks.OfJob(job) != nil && check.State != v1alpha2.CheckFailed
		return job.Done || observationNeedsIt
	}
	if rolledBack := u.candidate.RolledBack; rolledBack != nil && rolledBack.Digest == job.Digest && job.TestFailed {
		return true // its logs explain the rollback
	}

	if job.Suspended && !u.candidate.MayContinue() {
		return false // nothing would start it, and the operator creates it again when the candidate continues
	}
	cand := u.candidate.Status
	if cand == nil || cand.Digest == "" || cand.Digest != job.Digest {
		return false
	}
	if cand.Halted != nil && !job.Done {
		return false
	}
	return u.candidate.Checks.OfJob(job) != nil
}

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
			Kind: effect.Job, Name: job.Name, UID: job.UID, ResourceVersion: job.ResourceVersion,
			Because: "this pre-promotion Job must no longer start",
		})
	}
}
