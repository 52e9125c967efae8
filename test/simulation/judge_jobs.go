// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// jobPassed records that a Job passed, if the Pods that it tested run its revision.
func (o *oracle) jobPassed(j *batchv1.Job, addresses []string) {
	digest := environment(j, v1alpha2.EnvDigest)
	for _, p := range live[*corev1.Pod](o.sim, kindPod, nil) {
		if slices.Contains(addresses, p.Status.PodIP) && imageOf(p) != o.offered[digest].image {
			return
		}
	}
	o.passedOn(digest, j.Labels[v1alpha2.CheckLabel], len(addresses), o.createdAt[j.UID])
}

// observeJob checks I10: the operator does not create a Job again after it has seen it, unless
// another writer deleted the Job. A former leader may still create one. The new leader deletes it
// and ignores its result.
func (o *oracle) observeJob(r record) {
	j := cmp.Or(r.after, r.before).(*batchv1.Job)
	if isHook(j) {
		o.observeHook(r, j)
		return
	}
	if isPin(j) {
		o.pinRunsNothing(j)
		return
	}
	if r.before == nil && !isPrePromotion(j) && !isScheduled(j) {
		o.createdAt[j.UID] = r.version
		o.checkStarts(r.actor, j)
		if !suspended(j) {
			o.sim.violate("I10", "Job %s can run before the status has its UID", j.Name)
		}
	}
	if was, is := r.before.(*batchv1.Job); is && !isPrePromotion(j) && suspended(was) && !suspended(j) {
		o.checkStarts(r.actor, j)
	}
	switch {
	case isScheduled(j):
		if isOperator(r.actor) && !finished(j) {
			o.sim.violate("I19", "the operator changes or deletes Job %s of a CronJob while it runs", j.Name)
		}
	case isPrePromotion(j):
		o.observeStep(r, j)
	case r.after == nil && !isOperator(r.actor):
		delete(o.known, r.key.Name)
	case r.before == nil && isOperator(r.actor) && o.known[r.key.Name] && !o.asleep(r.actor):
		o.sim.violate("I10", "the operator creates Job %s again", r.key.Name)
	case r.before == nil && r.after.GetLabels()[v1alpha2.ColorLabel] != "":
		o.sim.violate("I4", "Job %s has a color label", r.key.Name)
	}
}

// asleep reports whether a process is no longer the leader and has not noticed it.
func (o *oracle) asleep(actor string) bool {
	by := o.sim.operatorNamed(actor)
	return by == nil || by.deposed
}

// jobsSeen records which Jobs the status has as seen.
func (o *oracle) jobsSeen(now *v1alpha2.ReleaseStatus) {
	for _, c := range now.Checks {
		if c.Job != nil && c.Job.UID != "" && o.sim.server.get(jobKey(c.Job.Name)) != nil {
			o.known[c.Job.Name] = true
		}
	}
}

// systemTested checks I3: a promoted revision passes its observation only after its Job has succeeded.
func (o *oracle) systemTested(a *v1alpha2.ActiveStatus) {
	if a.Replaced == "" || !slices.ContainsFunc(a.PostPromotion, func(c v1alpha2.Check) bool { return c.Job != nil }) {
		return
	}
	if o.sim.seen.add("observations passed with a Job"); !o.sim.jobs.passed[a.Digest] {
		o.sim.violate("I3", "%s is verified, but its Job after the switch has not succeeded", o.offered[a.Digest].image)
	}
}

// jobsAtRest checks I13: no Job is left.
func (s *sim) jobsAtRest(rel *v1alpha2.Release) {
	for _, j := range live[*batchv1.Job](s, kindJob, nil) {
		if isHook(j) {
			continue // it belongs to Helm
		}
		if isPrePromotion(j) {
			s.stepAtRest(rel, j)
			continue
		}
		digest, st := environment(j, v1alpha2.EnvDigest), rel.Status
		if len(j.Status.Conditions) == 0 {
			s.violate("I13", "Job %s does not end", j.Name)
		}
		explains := st.RolledBack != nil && st.RolledBack.Digest == digest && j.Labels[v1alpha2.CheckLabel] == systemTest
		if !explains && (st.Active == nil || st.Active.Digest != digest) && (st.Candidate == nil || st.Candidate.Digest != digest) {
			s.violate("I13", "Job %s is not needed, but still exists", j.Name)
		}
	}
}
