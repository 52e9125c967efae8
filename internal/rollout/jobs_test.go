// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/jobrun"
	"github.com/countersign/countersign/internal/rollout/world"
)

const testTemplate = `{"metadata":{"labels":{"app":"test"}},"spec":{"containers":[{"name":"test","image":"test:1"}]}}`

// withJob declares a check that is a Job.
func withJob(w *model) {
	w.rel.Spec.Checks = &v1alpha2.Checks{PrePromotion: []v1alpha2.Check{{
		Name: "e2e", Job: &v1alpha2.JobCheck{Template: runtime.RawExtension{Raw: []byte(testTemplate)}, TimeoutSeconds: 300},
	}}}
}

// createJob creates a suspended Job as the API server does, and reports whether to continue.
func (w *model) createJob(a effect.CreateJob) bool {
	if a.PrePromotionJob != "" && !w.last.StartsCode() {
		w.t.Errorf("I20: nothing verifies the gate before the Job of step %s is created", a.PrePromotionJob)
	}
	if w.jobs[a.Name] != nil {
		return false
	}
	w.version++
	w.jobs[a.Name] = &world.Job{
		Name: a.Name, UID: fmt.Sprint("job-", w.version), ResourceVersion: "1", Task: a.Task, Targets: jobrun.FormatTargets(a.Targets), CreationTime: w.now, Suspended: true,
	}
	return true
}

// startJob resumes a Job. The status must have its UID, and a step needs the open gate and runs alone (I20).
func (w *model) startJob(a effect.StartJob) {
	jobs, job := w.rel.Status.PrePromotionJobs, w.jobs[a.Name]
	if a.PrePromotionJob != "" && (!w.last.StartsCode() || len(jobs) == 0 || jobs[len(jobs)-1].Job.UID != a.UID || w.runningStep() != nil) {
		w.t.Errorf("I20: %s with the status %+v, beside %+v", spell(a), jobs, w.runningStep())
	}
	if a.PrePromotionJob == "" && !slices.ContainsFunc(w.rel.Status.Checks, func(c v1alpha2.CheckStatus) bool { return c.Job != nil && c.Job.UID == a.UID }) {
		w.t.Errorf("I9: %s with the status %+v", spell(a), w.rel.Status.Checks)
	}
	job.Suspended, job.ResourceVersion = false, "2"
}

func (w *model) deleteJob(a effect.Delete) bool {
	job := w.jobs[a.Name]
	if job == nil || job.UID != a.UID || a.ResourceVersion != "" && a.ResourceVersion != job.ResourceVersion {
		return false
	}
	if job.PrePromotionJob != "" && !job.Done && !job.Suspended && !job.CannotCreatePod {
		w.t.Errorf("I20: the operator stops step %s", job.PrePromotionJob)
	}
	delete(w.jobs, a.Name)
	return true
}

// theJob returns the only Job.
func (w *model) theJob() *world.Job {
	w.t.Helper()
	if len(w.jobs) != 1 {
		w.t.Fatalf("there are %d Jobs: %v; it did %v", len(w.jobs), w.jobs, w.did)
	}
	for _, job := range w.jobs {
		return job
	}
	return nil
}

func (w *model) succeed() { job := w.theJob(); job.Done, job.Succeeded = true, true }

func (w *model) fail(reason string) { job := w.theJob(); job.Done, job.Reason = true, reason }

// wantsCheck checks the state of the check.
func (w *model) wantsCheck(state v1alpha2.CheckState, part string) {
	w.t.Helper()
	for _, c := range w.rel.Status.Checks {
		if c.Name == "e2e" && (c.State != state || !strings.Contains(c.Message, part)) {
			w.t.Errorf("the check is %s: %s; want %s, saying %q", c.State, c.Message, state, part)
		}
	}
	if len(w.rel.Status.Checks) == 0 {
		w.t.Errorf("there is no check")
	}
}

// jobbed is a world whose second revision is being tested.
func jobbed(t tester) *model {
	w := newModel(t, withJob)
	w.run()
	w.succeed()
	w.approve("bob")
	w.run()
	w.pass(600 * time.Second)
	w.wants(v1alpha2.PhaseStable)
	w.wantsTraffic(blue)
	w.jobs = map[string]*world.Job{} // its time to live is over
	w.run()
	w.edit("v2")
	w.did, w.reported = nil, nil
	w.run()
	return w
}

func TestJobs(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a Job runs once, against the candidate's own Pods": func(t *testing.T) {
			w := jobbed(t)
			w.wants(v1alpha2.PhaseTesting)
			job, digest := w.theJob(), w.rel.Status.Candidate.Digest
			if job.Targets != "shop-green-0=10.0.0.0,shop-green-1=10.0.0.1,shop-green-2=10.0.0.2" || job.Digest != digest || len(w.last.Checks) > 0 {
				t.Errorf("it runs %+v, and %+v", job, w.last.Checks)
			}
			w.wantsCheck(v1alpha2.CheckRunning, "Job "+job.Name+" is running (kubectl logs job/"+job.Name+" -n prod -f)")
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.succeed()
			w.run()
			w.wantsTraffic(green)
			if n := strings.Count(strings.Join(w.did, " "), "StartJob"); n != 1 {
				t.Errorf("it was run %d times: %q", n, w.did)
			}
		},
		"a Job is recorded first and created once, whenever the operator dies": func(t *testing.T) {
			w := jobbed(t)
			c := &w.rel.Status.Checks[0]
			made := w.theJob()
			w.jobs, c.Job.UID = map[string]*world.Job{}, "" // it died before it created the Job
			w.run()
			if again := w.theJob(); again.Name != made.Name || c.Job.Run != 1 {
				t.Errorf("the operator created %s, and then %s", made.Name, again.Name)
			}
		},
		"a failed Job halts the candidate, and a retry creates another Job": func(t *testing.T) {
			w := jobbed(t)
			first := w.theJob().Name
			w.theJob().Trouble = `its container test ended with exit code 1 and says "no answer"`
			w.failTest()
			w.run()
			w.wants(v1alpha2.PhaseFailed)
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "Check e2e failed: Job "+first+` failed: its container test ended with exit code 1 and says "no answer" (kubectl logs job/`+first+" -n prod). Apply a fixed template, or retry")
			if w.theJob().Name != first {
				t.Errorf("its logs are gone")
			}
			w.rel.Annotations = map[string]string{v1alpha2.RetryAnnotation: w.rel.Status.Candidate.Digest}
			w.run()
			if again := w.theJob(); again.Name == first {
				t.Errorf("it is the same Job")
			}
			w.succeed()
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"a Job that cannot start says why, and halts the candidate at its deadline": func(t *testing.T) {
			const why = "cannot run its test: its container test cannot start with image nope:1 (ImagePullBackOff)"
			w := jobbed(t)
			w.theJob().Trouble = "its container test cannot start with image nope:1 (ImagePullBackOff)"
			w.run()
			w.wantsCheck(v1alpha2.CheckInconclusive, why)
			w.approve("bob")
			w.pass(600 * time.Second)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, why)
			w.wantsTraffic(blue)
		},
		"a test that hangs halts the candidate": func(t *testing.T) {
			w := jobbed(t)
			w.startTest()
			w.pass(299 * time.Second)
			w.wants(v1alpha2.PhaseTesting)
			w.pass(time.Second)
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "did not finish within 5 minutes. Fix the cause, or increase job.timeoutSeconds")
			if len(w.jobs) > 0 {
				t.Errorf("it still runs: %v", w.jobs)
			}
		},
		"a test that somebody stops does not pass, even with exit code 0": func(t *testing.T) {
			w := jobbed(t)
			w.passTest()
			w.theJob().Interrupted = true
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsCheck(v1alpha2.CheckRunning, " is running")
		},
		"the operator retries a test whose sidecar keeps the Job running": func(t *testing.T) {
			w := jobbed(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Checks.PrePromotion[0].Job.BackoffLimit = 1 })
			for range 2 {
				w.run()
				w.wantsCheck(v1alpha2.CheckRunning, " is running")
				w.failTest()
				w.theJob().SidecarStillRuns = true
			}
			w.run()
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "Check e2e failed")
		},
		"a deleted Job runs again, up to a limit": func(t *testing.T) {
			w := jobbed(t)
			for n := 2; n <= 5; n++ {
				w.jobs = map[string]*world.Job{}
				w.run()
				w.theJob()
				if got := w.rel.Status.Checks[0].Job.Run; got != int32(n) {
					t.Errorf("it is run %d, want %d", got, n)
				}
			}
			w.jobs = map[string]*world.Job{}
			w.run()
			w.wantsCheck(v1alpha2.CheckInconclusive, "was deleted before it had a result. After 5 runs without a valid result, the operator gives up. Find out what")
			w.approve("bob")
			w.pass(600 * time.Second)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "Check e2e is inconclusive: Job ")
			w.wantsTraffic(blue)
		},
		"a result for Pods that are gone does not count": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().Targets = "shop-green-0=10.0.0.0,shop-green-1=10.0.0.1,shop-green-gone=10.0.0.2"
			w.succeed()
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			if job := w.theJob(); job.Done || w.rel.Status.Checks[0].Job.Run != 2 {
				t.Errorf("it is %+v", job)
			}
		},
		"a result does not count without any Pods": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().Targets = ""
			w.succeed()
			w.run()
			if w.rel.Status.Candidate.TestTime != nil || w.theJob().Done {
				t.Errorf("it counts: %+v", w.rel.Status.Checks)
			}
		},
		"a result does not count while some Pods are unknown": func(t *testing.T) {
			w := jobbed(t)
			w.succeed()
			s := w.observe()
			deploymentIn(s, green).Pods[1].IP = ""
			d := rollout.Decide(s)
			if c := d.Status.Checks[0]; c.State != v1alpha2.CheckRunning || !strings.Contains(c.Message, "waits to confirm that Job ") || len(d.Actions) > 0 {
				t.Errorf("it is %+v, %v", c, d.Actions)
			}
		},
		"more Pods do not void the result": func(t *testing.T) {
			w := jobbed(t)
			w.scale(5)
			w.run()
			w.succeed()
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"a Job of another revision does not count": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().Digest = "sha256:" + strings.Repeat("0", 64)
			w.succeed()
			s := w.observe()
			s.Release.Status.Checks[0].Job.UID = ""
			if d := rollout.Decide(s); d.Status.Candidate.TestTime != nil || d.Status.Checks[0].State != v1alpha2.CheckInconclusive {
				t.Errorf("it counts: %+v", d.Status.Checks)
			}
		},
		"a Job of another check does not count": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().Check = "other"
			w.succeed()
			if d := rollout.Decide(w.observe()); d.Status.Candidate.TestTime != nil {
				t.Errorf("it counts: %+v", d.Status.Checks)
			}
		},
		"another object of its name does not count": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().UID = "other"
			w.succeed()
			w.run()
			if w.rel.Status.Candidate.TestTime != nil || w.rel.Status.Checks[0].Job.Run != 2 {
				t.Errorf("it counts: %+v", w.rel.Status.Checks)
			}
		},
		"a foreign Job with the same name is reported": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().Foreign, w.rel.Status.Checks[0].Job.UID = true, ""
			w.succeed()
			w.run()
			w.wantsCheck(v1alpha2.CheckInconclusive, "Another Job has the name that the operator needs. Delete it: kubectl delete job "+w.theJob().Name+" -n prod")
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonChecksInconclusive)
		},
		"a foreign Job is left alone": func(t *testing.T) {
			w := stable(t)
			w.jobs["other"] = &world.Job{Name: "other", UID: "other", Foreign: true}
			w.run()
			w.theJob()
		},
		"a Job that is being deleted does not count": func(t *testing.T) {
			w := jobbed(t)
			w.theJob().Terminating = true
			w.succeed()
			w.run()
			w.wantsCheck(v1alpha2.CheckRunning, "Kubernetes is deleting Job")
		},
		"the Jobs of a replaced, aborted or deleted revision are deleted": func(t *testing.T) {
			for name, change := range map[string]func(*model){
				"replaced": func(w *model) { w.edit("v3"); w.colors[green].slow = true },
				"aborted": func(w *model) {
					w.rel.Annotations = map[string]string{v1alpha2.AbortAnnotation: w.rel.Status.Candidate.Digest}
				},
				"reverted": func(w *model) { w.edit("v1") },
				"deleted":  func(w *model) { w.rel.DeletionTimestamp = ptr(metav1.NewTime(w.now)) },
			} {
				w := jobbed(t)
				change(w)
				w.run()
				if len(w.jobs) > 0 {
					t.Errorf("%s: there is %v", name, w.jobs)
				}
			}
		},
		"it waits for its delay": func(t *testing.T) {
			w := stable(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) {
				withJob(w)
				s.Checks.PrePromotion[0].InitialDelaySeconds = 20
			})
			w.run()
			w.wantsCheck(v1alpha2.CheckRunning, "The Job starts 20 seconds after the Pods are ready")
			if len(w.jobs) > 0 {
				t.Errorf("it runs")
			}
			w.pass(20 * time.Second)
			w.theJob()
		},
		"it waits for the preview Services": func(t *testing.T) {
			w := stable(t)
			w.lag = true
			w.respec(func(*v1alpha2.ReleaseSpec) { withJob(w) })
			w.run()
			w.wantsCheck(v1alpha2.CheckRunning, "The endpoints of the preview Services are not complete")
			w.lag = false
			w.run()
			w.theJob()
		},
		"a Service that would select the Job's Pods blocks the Job": func(t *testing.T) {
			w := newModel(t, withJob, withTwoServices, func(w *model) {
				w.services["admin"].selector, w.services["admin"].owner = map[string]string{"app": "test"}, ""
			})
			w.run()
			s := w.observe()
			s.Services[1].Selector = map[string]string{"app": "test"}
			s.Release.Status.Checks, s.Jobs = nil, nil
			d := rollout.Decide(s)
			if c := d.Status.Checks; len(c) != 1 || c[0].State != v1alpha2.CheckInconclusive || !strings.Contains(c[0].Message, "Service admin would send traffic to the Pods of this Job") {
				t.Errorf("the checks are %+v", c)
			}
		},
		"a paused Release starts no Job": func(t *testing.T) {
			w := stable(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { withJob(w); s.Paused = true })
			w.run()
			if len(w.jobs) > 0 {
				t.Errorf("it runs")
			}
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = false })
			w.run()
			w.theJob()
		},
		"the Job runs again after a change is reverted": func(t *testing.T) {
			w := stable(t)
			w.respec(func(*v1alpha2.ReleaseSpec) { withJob(w) })
			w.run()
			first := w.theJob().Name
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Checks = nil })
			w.run()
			if len(w.jobs) > 0 || w.rel.Status.Candidate != nil {
				t.Errorf("it is not as before: %v, %+v", w.jobs, w.rel.Status.Candidate)
			}
			w.respec(func(*v1alpha2.ReleaseSpec) { withJob(w) })
			w.run()
			if again := w.theJob(); again.Name == first {
				t.Errorf("the operator uses the result of an earlier candidate's Job")
			}
		},
		"an unfinished Job is named after the deadline": func(t *testing.T) {
			w := jobbed(t)
			w.pass(400 * time.Second)
			w.startTest()
			w.pass(200 * time.Second)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "Check e2e has no result: Job ")
			if len(w.jobs) > 0 {
				t.Errorf("it still runs: %v", w.jobs)
			}
		},
	})
}

// A requirement for image digests also applies to the Jobs of checks.
func TestImagesOfJobs(t *testing.T) {
	w := stable(t)
	w.policies[0].RequireImageDigests = true
	pinned := "test@sha256:" + strings.Repeat("0a", 32)
	w.rel.Spec.Template.Spec.Containers[0].Image = pinned
	w.respec(func(*v1alpha2.ReleaseSpec) { withJob(w) })
	w.run()
	w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "spec.checks.prePromotion[name=e2e].job.template.spec.containers[name=test].image")
	w.respec(func(s *v1alpha2.ReleaseSpec) {
		s.Checks.PrePromotion[0].Job.Template.Raw = []byte(strings.ReplaceAll(testTemplate, "test:1", pinned))
	})
	w.run()
	w.theJob()
}
