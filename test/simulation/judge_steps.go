// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	batchv1 "k8s.io/api/batch/v1"
)

// stepOf is a step of a digest.
type stepOf struct{ digest, name string }

// stepLog records what the Jobs of steps really did.
type stepLog struct {
	// recordedAt is the version at which the status first had a step as running.
	recordedAt map[stepOf]int64
	started    map[stepOf]bool
	// succeededAt is the version at which its Job succeeded.
	succeededAt map[stepOf]int64
	// migrated are the digests that were active when a step of an irreversible candidate started.
	migrated map[string]bool
	// starts is the number of Jobs of steps that started, and repeats the number of those that were not the first.
	starts, repeats int
}

func newStepLog() stepLog {
	return stepLog{recordedAt: map[stepOf]int64{}, started: map[stepOf]bool{}, succeededAt: map[stepOf]int64{}, migrated: map[string]bool{}}
}

// stepsRecorded checks I20: the status says that a step succeeded only if it did.
func (o *oracle) stepsRecorded(now *v1alpha2.ReleaseStatus) {
	for _, st := range now.PrePromotionJobs {
		step := stepOf{st.Digest, st.Name}
		o.sim.seen.add("steps in state " + string(st.State))
		if st.State == v1alpha2.JobRunning && o.recordedAt[step] == 0 {
			o.recordedAt[step] = o.sim.server.version
			if now.Active != nil && o.offered[st.Digest].spec.Irreversible {
				o.migrated[now.Active.Digest] = true
			}
		}
		if st.State == v1alpha2.JobSucceeded && o.succeededAt[step] == 0 {
			o.sim.violate("I20", "the status says that step %s of %s succeeded, but its Job did not", st.Name, st.Digest)
		}
	}
}

// observeStep checks I20 for a write of the Job of a step.
func (o *oracle) observeStep(r record, j *batchv1.Job) {
	step := stepOf{j.Annotations[v1alpha2.DigestAnnotation], j.Labels[v1alpha2.PrePromotionJobLabel]}
	was, _ := r.before.(*batchv1.Job)
	now, _ := r.after.(*batchv1.Job)
	ran, runs := was != nil && !suspended(was) && !finished(was), now != nil && !suspended(now) && !finished(now)
	switch {
	case runs && !ran:
		o.stepStarts(r.actor, step, now)
	case runs || !ran:
	case now != nil && finished(now) && o.sim.jobs.facts[now.UID].evicted: // it has no result, so it may start once more
		delete(o.started, step)
	case now != nil && finished(now):
		if now.Status.Conditions[0].Type == batchv1.JobComplete {
			o.succeededAt[step] = r.version
		}
		if rel := o.sim.release(); rel != nil && (onOffer(rel) != step.digest || rel.Status.Candidate.Halted != nil || rel.Status.Candidate.VetoTime != nil) {
			o.sim.seen.add("steps that finish for a stopped candidate")
		}
	case r.actor != intruder:
		o.sim.violate("I20", "%s stops step %s of %s before its timeout", r.actor, step.name, step.digest)
	}
}

// stepStarts checks I20: a step starts once, after its record and after the steps before it, while the gate is open.
func (o *oracle) stepStarts(actor string, step stepOf, j *batchv1.Job) {
	s, by := o.sim, o.sim.operatorNamed(actor)
	s.seen.add("steps started")
	if o.starts++; o.started[step] {
		o.repeats++
		s.violate("I20", "step %s of %s starts twice", step.name, step.digest)
	}
	o.started[step] = true
	rel := by.run.read
	if at := o.recordedAt[step]; at == 0 || at > by.readVersion {
		s.violate("I20", "step %s of %s starts, but the operator did not record it before it read the policies", step.name, step.digest)
	}
	if why := o.closedFor(by, step.digest); why != "" {
		s.violate("I20", "step %s of %s starts, but %s", step.name, step.digest, why)
	}
	if sw := rel.Status.Switch; sw != nil && sw.To.Digest == step.digest || o.promoted[step.digest] != nil {
		s.violate("I20", "step %s of %s starts after its promotion", step.name, step.digest)
	}
	jobs := o.stepsOf(step.digest)
	i := slices.IndexFunc(jobs, func(x v1alpha2.PrePromotionJob) bool { return x.Name == step.name })
	if i < 0 {
		s.violate("I20", "step %s starts, but %s has no such step", step.name, step.digest)
	}
	if namesHook(jobs[i]) {
		o.runsStoredHook(step.digest, j)
	} else {
		o.runsApprovedJob(step, jobs[i].Job, j)
	}
	if i == 0 {
		return
	}
	if s.seen.add("second steps started"); o.succeededAt[stepOf{step.digest, jobs[i-1].Name}] == 0 {
		s.violate("I20", "step %s of %s starts before step %s has succeeded", step.name, step.digest, jobs[i-1].Name)
	}
}

// runsApprovedJob checks I20 for a step that has its Job in the spec.
func (o *oracle) runsApprovedJob(step stepOf, job v1alpha2.JobSpec, j *batchv1.Job) {
	approved, err := job.PodTemplate()
	o.sim.must(err)
	runs, deadline := podLine(&j.Spec.Template), *j.Spec.ActiveDeadlineSeconds
	if podLine(&approved) != runs || deadline < int64(job.TimeoutSeconds) {
		o.sim.violate("I20", "step %s of %s runs %s for at most %d seconds, which nobody approved", step.name, step.digest, runs, deadline)
	}
}

// afterSteps reports whether all steps of a digest had succeeded at a version.
func (o *oracle) afterSteps(digest string, version int64) bool {
	return !slices.ContainsFunc(o.stepsOf(digest), func(job v1alpha2.PrePromotionJob) bool {
		at := o.succeededAt[stepOf{digest, job.Name}]
		return at == 0 || at > version
	})
}

// stepsDone checks I20: a promotion follows all steps of its revision.
func (o *oracle) stepsDone(rel *v1alpha2.Release, c *commitment) {
	if !o.afterSteps(c.to.Digest, c.version) {
		o.sim.violate("I20", "epoch %d promotes %s, but not all of its steps have succeeded", c.epoch, c.to.Digest)
	}
	if len(rel.Spec.PrePromotionJobs) > 0 {
		o.sim.seen.add("promotions after steps")
	}
}

// stepAtRest checks I13 and I20: a step has ended or has not started, and the status has its Job and its result.
func (s *sim) stepAtRest(rel *v1alpha2.Release, j *batchv1.Job) {
	i := slices.IndexFunc(rel.Status.PrePromotionJobs, func(st v1alpha2.PrePromotionJobStatus) bool { return st.Job.Name == j.Name })
	switch {
	case !finished(j) && !suspended(j):
		s.violate("I13", "Job %s does not end", j.Name)
	case i < 0:
		s.violate("I13", "Job %s is not needed, but still exists", j.Name)
	case finished(j) && rel.Status.PrePromotionJobs[i].State == v1alpha2.JobRunning:
		s.violate("I20", "Job %s has ended, but the status says that it runs", j.Name)
	}
}
