// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
)

const jobController = "job-controller"

// jobs are the Jobs of checks, in simulations that have any. They use their own random numbers, so
// that the same seed without Jobs has the same events.
type jobs struct {
	on    bool
	rng   *rand.Rand
	facts map[types.UID]*jobFacts
	// passed has the digests whose Job after the switch has succeeded.
	passed map[string]bool
}

// jobFacts is the planned result of a Job.
type jobFacts struct {
	endsAt time.Time
	// fails is true for a Job that fails although the candidate is healthy.
	fails bool
	// hangs is true for a Job that does not end by itself.
	hangs bool
	// evicted is true if Kubernetes has stopped its Pod.
	evicted bool
}

func newJobs(seed uint64) *jobs {
	return &jobs{on: seed%5 == 4, rng: rand.New(rand.NewPCG(seed, 0x6a6f6273)), facts: map[types.UID]*jobFacts{}, passed: map[string]bool{}}
}

// tested reports whether checks can be Jobs in this simulation.
func (s *sim) tested() bool { return s.jobs.on && !s.starvesChecks() }

// hasJobs reports whether this simulation has Jobs of checks, steps, CronJobs, tags or hooks.
func (s *sim) hasJobs() bool {
	return s.tested() || s.parts.app.on || s.parts.tags.on || s.parts.chart.on
}

// systemTest is the name of the Job after the switch.
const systemTest = "system"

func (s *sim) jobChecks(name string) []v1alpha2.Check {
	if !s.tested() || s.jobs.rng.IntN(3) == 0 {
		return nil
	}
	return []v1alpha2.Check{{
		Name: name, InitialDelaySeconds: int32(s.jobs.rng.IntN(5)), Job: &v1alpha2.JobCheck{
			Template:       runtime.RawExtension{Raw: []byte(`{"spec":{"containers":[{"name":"test","image":"test:1@` + s.stored("test:1") + `"}]}}`)},
			TimeoutSeconds: int32(10 + s.jobs.rng.IntN(40)),
		},
	}}
}

// jobController runs all Jobs. Sometimes somebody deletes one.
func (s *sim) jobController() {
	for _, j := range live[*batchv1.Job](s, kindJob, nil) {
		switch facts := s.jobs.facts[j.UID]; {
		case isHook(j):
			s.runHook(j)
		case s.unowned(j):
			s.must(s.server.remove("garbage-collector", keyOf(j), nil))
		case isPin(j):
		case isScheduled(j):
			s.runScheduled(j)
		case isPrePromotion(j):
			s.runPrePromotionJob(j)
		case !s.calm && s.weather.mischief+s.weather.intrusion > 0 && s.jobs.rng.IntN(300) == 0:
			s.meddle(j)
		case suspended(j):
		case facts == nil:
			s.jobs.facts[j.UID] = s.newFacts(j)
		case len(j.Status.Conditions) > 0:
		case !s.clock.Before(facts.endsAt):
			s.endJob(j, facts)
		}
	}
}

func (s *sim) newFacts(j *batchv1.Job) *jobFacts {
	facts := &jobFacts{endsAt: s.clock.Add(time.Duration(1+s.jobs.rng.IntN(30)) * time.Second)}
	limit := s.clock.Add(time.Duration(*j.Spec.ActiveDeadlineSeconds) * time.Second)
	if s.calm {
		facts.endsAt = s.clock.Add(5 * time.Second)
	} else {
		facts.fails, facts.hangs = s.jobs.rng.IntN(10) == 0, s.jobs.rng.IntN(10) == 0
	}
	if facts.hangs || limit.Before(facts.endsAt) {
		facts.endsAt, facts.hangs = limit, true
	}
	return facts
}

// meddle tries to forge the result of a Job, which the admission policies must refuse. Otherwise it
// deletes the Job without admission.
func (s *sim) meddle(j *batchv1.Job) {
	if s.jobs.rng.IntN(2) == 0 && s.weather.guards && len(j.Status.Conditions) == 0 {
		next := j.DeepCopy()
		next.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}
		if _, err := s.server.updateStatus("mallory", next); err == nil {
			s.violate("I6", "mallory marks Job %s as complete, and no admission policy refuses it", j.Name)
		}
		return
	}
	s.seen.add("jobs deleted by others")
	s.must(s.server.remove(intruder, keyOf(j), nil))
}

// endJob writes the result of a Job. The Job passes if all Pods that it was given pass their
// checks.
func (s *sim) endJob(j *batchv1.Job, facts *jobFacts) {
	end := batchv1.JobCondition{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}
	addresses := strings.Split(environment(j, v1alpha2.EnvAddresses), ",")
	digest, after := environment(j, v1alpha2.EnvDigest), j.Labels[v1alpha2.CheckLabel] == systemTest
	image := s.oracle.offered[digest].image
	switch {
	case facts.hangs:
		end.Type, end.Reason = batchv1.JobFailed, "DeadlineExceeded"
	case after && (facts.fails || s.oracle.examine(image).fault != 0):
		end.Type, end.Reason = batchv1.JobFailed, batchv1.JobReasonPodFailurePolicy
	case after:
		s.jobs.passed[digest] = true
	case facts.fails || slices.ContainsFunc(addresses, func(ip string) bool { return s.answer(ip) != 0 }):
		end.Type, end.Reason = batchv1.JobFailed, batchv1.JobReasonPodFailurePolicy
	default:
		s.oracle.jobPassed(j, addresses)
	}
	// The test is a part of the revision. Kubernetes' deadline means that it never started.
	if facts.fails && !facts.hangs {
		s.oracle.recordFailure(image, 0)
	}
	s.seen.add(fmt.Sprintf("jobs that ended as %s", end.Type))
	s.finish(j, end)
}

func (s *sim) finish(j *batchv1.Job, end batchv1.JobCondition) {
	next := j.DeepCopy()
	next.Status.Conditions = []batchv1.JobCondition{end}
	_, err := s.server.updateStatus(jobController, next)
	s.must(err)
}

func environment(j *batchv1.Job, name string) string {
	for _, e := range j.Spec.Template.Spec.Containers[0].Env {
		if e.Name == name {
			return e.Value
		}
	}
	return ""
}

func jobKey(name string) key {
	return key{kindJob, types.NamespacedName{Namespace: namespace, Name: name}}
}
