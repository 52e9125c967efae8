// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const cronJobController = "cronjob-controller"

// isScheduled reports whether a CronJob has started a Job.
func isScheduled(j *batchv1.Job) bool {
	return len(j.OwnerReferences) > 0 && j.OwnerReferences[0].Kind == "CronJob"
}

func finished(j *batchv1.Job) bool { return len(j.Status.Conditions) > 0 }

// cronJobs returns the CronJobs, except for the sources of parts.
func (s *sim) cronJobs() []*batchv1.CronJob {
	return live(s, kindCronJob, func(c *batchv1.CronJob) bool { return !s.isSource(keyOf(c)) })
}

// runningJobsOf returns the Jobs of a CronJob that have not finished.
func (s *sim) runningJobsOf(c *batchv1.CronJob) []*batchv1.Job {
	return live(s, kindJob, func(j *batchv1.Job) bool { return metav1.IsControlledBy(j, c) && !finished(j) })
}

// scheduleJobs starts the Jobs of CronJobs at random times. It starts none in the final phase, in which all writes
// must stop.
func (s *sim) scheduleJobs() {
	for _, c := range s.cronJobs() {
		if !s.calm && !*c.Spec.Suspend && len(s.runningJobsOf(c)) == 0 && s.parts.app.chance(60) {
			j := &batchv1.Job{ObjectMeta: *c.Spec.JobTemplate.ObjectMeta.DeepCopy(), Spec: c.Spec.JobTemplate.Spec}
			j.Namespace, j.Name = namespace, fmt.Sprintf("%s-%d", c.Name, s.steps)
			j.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(c, batchv1.SchemeGroupVersion.WithKind("CronJob"))}
			created, err := s.server.create(cronJobController, j)
			s.must(err)
			s.jobs.facts[created.GetUID()] = &jobFacts{endsAt: s.clock.Add(seconds(5 + s.parts.app.rng.IntN(90)))}
			s.seen.add("Jobs of CronJobs")
		}
		var active []corev1.ObjectReference
		for _, j := range s.runningJobsOf(c) {
			active = append(active, corev1.ObjectReference{Kind: "Job", Namespace: namespace, Name: j.Name, UID: j.UID})
		}
		if !slices.Equal(active, c.Status.Active) {
			next := c.DeepCopy()
			next.Status.Active = active
			_, err := s.server.updateStatus(cronJobController, next)
			s.must(err)
		}
	}
}

// runScheduled ends the Job of a CronJob, and deletes it one step later.
func (s *sim) runScheduled(j *batchv1.Job) {
	switch {
	case finished(j):
		s.must(s.server.remove(cronJobController, keyOf(j), nil))
	case !s.clock.Before(s.jobs.facts[j.UID].endsAt):
		s.finish(j, batchv1.JobCondition{Type: batchv1.JobComplete, Status: corev1.ConditionTrue})
	}
}

func isPrePromotion(j *batchv1.Job) bool { return j.Labels[v1alpha2.PrePromotionJobLabel] != "" }

func suspended(j *batchv1.Job) bool { return j.Spec.Suspend != nil && *j.Spec.Suspend }

// runPrePromotionJob runs the Job of a step. It can fail or hang, and somebody can delete it.
func (s *sim) runPrePromotionJob(j *batchv1.Job) {
	app := s.parts.app
	switch facts := s.jobs.facts[j.UID]; {
	case !s.calm && s.weather.mischief+s.weather.intrusion > 0 && !finished(j) && app.chance(25):
		s.seen.add("Jobs of steps deleted by others")
		s.must(s.server.remove(intruder, keyOf(j), nil))
	case suspended(j) || finished(j):
	case facts == nil:
		facts = &jobFacts{endsAt: s.clock.Add(app.stepTakes)}
		if !s.calm {
			facts.endsAt, facts.fails, facts.hangs = s.clock.Add(seconds(1+app.rng.IntN(14))), app.chance(150), app.chance(80)
		}
		facts.hangs = facts.hangs && j.Spec.ActiveDeadlineSeconds != nil // a hook needs no deadline, and would then never end
		if facts.hangs {
			facts.endsAt = s.clock.Add(seconds(int(*j.Spec.ActiveDeadlineSeconds)))
		}
		s.jobs.facts[j.UID] = facts
	case !s.calm && app.chance(30):
		s.evictStep(j)
	case s.clock.Before(facts.endsAt):
	case facts.hangs:
		s.finish(j, batchv1.JobCondition{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, Reason: batchv1.JobReasonDeadlineExceeded})
	case facts.fails:
		s.finish(j, batchv1.JobCondition{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, Reason: batchv1.JobReasonBackoffLimitExceeded})
	default:
		s.finish(j, batchv1.JobCondition{Type: batchv1.JobComplete, Status: corev1.ConditionTrue})
	}
}

// evictStep ends the Job of a step with a Pod that is gone. That Pod can have exited with 0. The other Jobs of the model count no Pods.
func (s *sim) evictStep(j *batchv1.Job) {
	s.seen.add("Pods of steps evicted")
	s.jobs.facts[j.UID].evicted = true
	j = j.DeepCopy()
	if s.parts.app.chance(500) {
		j.Status.Succeeded = 1
		s.finish(j, batchv1.JobCondition{Type: batchv1.JobComplete, Status: corev1.ConditionTrue})
		return
	}
	j.Status.Failed = 1
	s.finish(j, batchv1.JobCondition{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, Reason: batchv1.JobReasonBackoffLimitExceeded})
}
