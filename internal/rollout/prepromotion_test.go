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
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/mirror"
)

func stepsNamed(names ...string) (jobs []v1alpha2.PrePromotionJob) {
	raw := `{"spec":{"containers":[{"name":"step","image":"` + template("tool").Spec.Containers[0].Image + `"}]}}`
	for _, name := range names {
		jobs = append(jobs, v1alpha2.PrePromotionJob{Name: name, Job: v1alpha2.JobSpec{Template: runtime.RawExtension{Raw: []byte(raw)}, TimeoutSeconds: 7200}})
	}
	return jobs
}

func (w *model) runningStep() *world.Job {
	for _, job := range w.jobs {
		if job.PrePromotionJob != "" && !job.Suspended && !job.Done {
			return job
		}
	}
	return nil
}

// finish lets the running step succeed.
func (w *model) finish(name string) {
	w.t.Helper()
	job := w.runningStep()
	if job == nil || job.PrePromotionJob != name {
		w.t.Fatalf("step %s does not run, but %+v; it waits for %s", name, job, w.rel.Status.WaitingFor)
	}
	job.Done, job.Succeeded = true, true
	w.run()
}

// wantsSteps checks the status, and how often the operator has started a step.
func (w *model) wantsSteps(want string, starts int) {
	w.t.Helper()
	var got []string
	for _, job := range w.rel.Status.PrePromotionJobs {
		got = append(got, job.Name+"="+string(job.State))
	}
	if n := strings.Count(strings.Join(w.did, " "), "StartStep"); strings.Join(got, " ") != want || n != starts {
		w.t.Errorf("the steps are %q after %d starts, want %q after %d; it waits for %s", got, n, want, starts, w.rel.Status.WaitingFor)
	}
}

// withSteps applies a second revision with two steps to a stable world. Nobody has voted yet.
func withSteps(t tester, changes ...func(*model)) *model {
	w := stable(t, withChecks, onCall)
	w.edit("v2")
	w.rel.Spec.PrePromotionJobs = stepsNamed("migrate", "seed")
	for _, change := range changes {
		change(w)
	}
	w.run()
	return w
}

// migrating is such a world while its first step runs.
func migrating(t tester, changes ...func(*model)) *model {
	t.Helper()
	w := withSteps(t, changes...)
	w.approve("bob")
	w.run()
	w.wantsSteps("migrate=Running", 1)
	return w
}

func (w *model) askOfCandidate(key string) { w.ask(key, w.rel.Status.Candidate.Digest, "dev") }

func TestStepsRunInOrder(t *testing.T) {
	for name, tc := range map[string]struct {
		preview *int32
		pods    int32
	}{"full size": {nil, 3}, "a preview": {ptr(int32(1)), 1}, "no Pods before the approval": {ptr(int32(0)), 0}} {
		t.Run(name, func(t *testing.T) {
			w := withSteps(t, func(w *model) { w.rel.Spec.PreviewReplicas = tc.preview })
			w.wants(v1alpha2.PhaseAwaitingApproval)
			if len(w.jobs) > 0 {
				t.Fatalf("before the approval, there are the Jobs %v", w.jobs)
			}
			w.approve("bob")
			w.pass(time.Hour) // longer than the progress deadline
			w.wants(v1alpha2.PhaseRunningJobs)
			w.wantsWaiting("pre-promotion Job migrate to finish")
			w.wantsCondition(v1alpha2.ConditionReconciling, metav1.ConditionTrue, v1alpha2.ReasonProgressing)
			w.finish("migrate")
			w.wantsSteps("migrate=Succeeded seed=Running", 2)
			w.wantsReplicas(green, tc.pods)
			if runs := ofSpec(w.last.Checks); len(runs) > 0 {
				t.Errorf("checks run during a step: %+v", runs)
			}
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.finish("seed")
			w.wants(v1alpha2.PhaseTesting) // the result from before the steps does not count
			w.wantsReplicas(green, 3)
			w.wantsTraffic(blue)
			delete(w.outcomes, "smoke")
			w.run()
			w.wantsTraffic(green)
			w.wantsSteps("migrate=Succeeded seed=Succeeded", 2)
			w.wantsNotice(effect.EventJobStarted)
			w.wantsNotice(effect.EventJobSucceeded)
		})
	}
}

// closings are the ways in which the gate closes for an approved candidate.
func closings() map[string]func(*model) {
	return map[string]func(*model){
		"a veto":             func(w *model) { w.reject("carol") },
		"an abort":           func(w *model) { w.askOfCandidate(v1alpha2.AbortAnnotation) },
		"a change freeze":    func(w *model) { w.policy(func(p *approval.Policy) { p.ChangeFreeze = "INC-1" }) },
		"expired votes":      func(w *model) { w.now = w.now.Add(25 * time.Hour) },
		"a withdrawal":       func(w *model) { w.withdraw("bob") },
		"a pause":            func(w *model) { w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true }) },
		"a broken gate":      func(w *model) { w.frozen = "a policy is missing" },
		"a window that ends": func(w *model) { w.policy(noonToOne); w.now = w.now.Add(time.Hour) },
	}
}

func TestStepsNeedTheOpenGate(t *testing.T) {
	for name, closes := range closings() {
		t.Run(name+" before the step", func(t *testing.T) {
			w := withSteps(t)
			w.approve("bob")
			w.step() // it creates the suspended Job
			closes(w)
			w.run()
			if w.runningStep() != nil || slices.Contains(w.reported, effect.EventJobStarted) {
				t.Errorf("the step has started: %v", w.did)
			}
		})
		t.Run(name+" during the step", func(t *testing.T) {
			w := migrating(t)
			closes(w)
			w.run()
			w.pass(time.Minute)
			w.wantsWaiting("pre-promotion Job migrate to finish")
			w.finish("migrate")
			w.wantsSteps("migrate=Succeeded", 1)
			w.wantsWaiting("pre-promotion Jobs that ran: migrate")
			w.wantsTraffic(blue)
			if len(w.jobs) != 1 {
				t.Errorf("there are the Jobs %v", w.jobs)
			}
		})
	}
}

// TestStepsSurviveACrash loses the actions of each decision in turn, after its commit.
func TestStepsSurviveACrash(t *testing.T) {
	for at := range 8 {
		w := withSteps(t)
		w.approve("bob")
		for i := range 16 {
			if i == at {
				w.rel.Status = rollout.Decide(w.observe()).Status
			} else if job := w.runningStep(); !w.step() && job != nil {
				job.Done, job.Succeeded = true, true
			}
		}
		w.run()
		w.wantsSteps("migrate=Succeeded seed=Succeeded", 2)
		w.wantsTraffic(green)
	}
}

func TestStepsThatFail(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a failure halts the candidate, and the status has the command for the logs": func(t *testing.T) {
			w := migrating(t)
			job := w.runningStep()
			job.Done, job.Trouble = true, "its container step exited with code 1 (kubectl logs migrate-x -n prod -c step)"
			w.step()
			w.pass(3 * time.Hour)
			w.wantsStalled(v1alpha2.ReasonJobFailed, "exited with code 1 (kubectl logs migrate-x -n prod -c step)")
			w.wantsNotice(effect.EventJobFailed)
			w.wantsSteps("migrate=Failed", 1)
			w.wantsTraffic(blue)
		},
		"a timeout": func(t *testing.T) {
			w := migrating(t)
			job := w.runningStep()
			job.Trouble = "its Pod cannot be scheduled"
			w.run()
			job.Done, job.Reason, job.Trouble = true, "DeadlineExceeded", ""
			w.run()
			w.wantsStalled(v1alpha2.ReasonJobFailed, "Pre-promotion Job migrate exceeded job.timeoutSeconds: its Pod cannot be scheduled")
		},
		"the Job disappears": func(t *testing.T) {
			w := migrating(t)
			clear(w.jobs)
			w.run()
			w.wantsStalled(v1alpha2.ReasonJobFailed, "result unknown")
			w.wantsSteps("migrate=Unknown", 1)
		},
		"the Job disappears before the operator has seen it run": func(t *testing.T) {
			w := withSteps(t)
			w.approve("bob")
			for w.runningStep() == nil && w.step() {
				w.wantsTraffic(blue)
			}
			clear(w.jobs)
			w.run()
			w.wantsSteps("migrate=Unknown", 1)
		},
		"another Job with the same name gives no result": func(t *testing.T) {
			w := migrating(t)
			job := w.runningStep()
			job.UID, job.Done, job.Succeeded = "other", true, true
			w.run()
			w.wantsSteps("migrate=Unknown", 1)
		},
		"a foreign Job has the name": func(t *testing.T) {
			w := withSteps(t)
			w.approve("bob")
			w.step()
			job := w.theJob()
			*job = world.Job{Name: job.Name, UID: "other", Foreign: true, Done: true, Succeeded: true}
			w.run()
			w.wantsWaiting("kubectl delete job " + job.Name)
			clear(w.jobs)
			w.run()
			w.wantsSteps("migrate=Running", 1)
		},
		"a retry needs new votes, and runs all steps again": func(t *testing.T) {
			w := migrating(t)
			w.finish("migrate")
			w.runningStep().Done = true
			w.run()
			w.askOfCandidate(v1alpha2.RetryAnnotation)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsSteps("migrate=Succeeded seed=Failed", 2)
			w.approve("bob")
			w.run()
			w.wantsSteps("migrate=Running", 3)
		},
	})
}

func TestStepsAndOtherChanges(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"the switch waits for the next window, and no step runs again": func(t *testing.T) {
			w := migrating(t, func(w *model) { w.policy(noonToOne) })
			w.finish("migrate")
			w.pass(time.Hour)
			w.finish("seed")
			w.wantsWaiting("the next change window")
			w.wantsTraffic(blue)
			clear(w.jobs) // their time to live is over
			w.pass(23 * time.Hour)
			w.wantsTraffic(green)
			w.wantsSteps("migrate=Succeeded seed=Succeeded", 2)
		},
		"the steps of a new candidate wait for the running one": func(t *testing.T) {
			w := migrating(t)
			w.release("v3")
			w.wantsWaiting("pre-promotion Job migrate of ")
			w.wantsSteps("migrate=Running", 1)
			w.runningStep().Done = true // its failure does not halt the new candidate
			w.run()
			w.wantsSteps("migrate=Running", 2)
		},
		"an abort deletes a Job that has not started": func(t *testing.T) {
			w := withSteps(t)
			w.approve("bob")
			w.step()
			w.askOfCandidate(v1alpha2.AbortAnnotation)
			w.run()
			if w.wantsSteps("", 0); len(w.jobs) > 0 {
				t.Errorf("there are the Jobs %v", w.jobs)
			}
		},
		"a step whose Pod cannot start tells people how to end it, also when a fix waits": func(t *testing.T) {
			w := migrating(t)
			job := w.runningStep()
			job.Trouble = "its container step cannot start with image nope:1 (ImagePullBackOff)"
			w.pass(time.Hour)
			w.wantsWaiting("kubectl delete pod -n prod -l countersign.dev/job=" + job.Name)
			w.release("v3")
			w.wantsWaiting("kubectl delete pod -n prod -l countersign.dev/job=" + job.Name)
		},
		"a step for which Kubernetes creates no Pod does not keep a fix waiting": func(t *testing.T) {
			w := migrating(t)
			job := w.runningStep()
			job.CannotCreatePod = true
			w.pass(time.Hour)
			w.wantsWaiting("Kubernetes cannot create its Pod")
			w.wantsSteps("migrate=Running", 1)
			w.release("v3")
			if w.wantsSteps("migrate=Running", 2); w.jobs[job.Name] != nil || slices.Contains(w.reported, effect.EventJobFailed) {
				t.Errorf("there are the Jobs %v and the events %v", w.jobs, w.reported)
			}
		},
		"the deletion of the Release waits for the step": func(t *testing.T) {
			w := migrating(t)
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.pass(time.Minute)
			if w.wantsWaiting("pre-promotion Job migrate to finish"); len(w.rel.Finalizers) == 0 {
				t.Error("the finalizer is gone")
			}
			w.finish("migrate")
			if w.wantsSteps("migrate=Succeeded", 1); len(w.rel.Finalizers)+len(w.jobs) > 0 {
				t.Errorf("%v and %v remain", w.rel.Finalizers, w.jobs)
			}
		},
		"a sidecar that never ends is stopped after the result": func(t *testing.T) {
			w := migrating(t)
			job := w.runningStep()
			job.SidecarStillRuns = true
			w.finish("migrate")
			if w.wantsSteps("migrate=Succeeded seed=Running", 2); w.jobs[job.Name] != nil {
				t.Error("its Job remains")
			}
		},
		"break-glass runs the steps, and needs a review even without a switch": func(t *testing.T) {
			w := withSteps(t)
			w.breakGlass()
			w.run()
			w.finish("migrate")
			w.askOfCandidate(v1alpha2.AbortAnnotation)
			w.run()
			if w.wantsSteps("migrate=Succeeded seed=Running", 2); len(w.rel.Status.BreakGlassReviews) != 1 {
				t.Errorf("the reviews are %+v", w.rel.Status.BreakGlassReviews)
			}
		},
		"one review covers the steps and the switch of a use": func(t *testing.T) {
			w := withSteps(t)
			w.breakGlass()
			w.run()
			w.reviewFirstUse("bob")
			w.run()
			w.finish("migrate")
			w.finish("seed")
			if st := w.rel.Status; len(st.BreakGlassReviews) > 0 || st.History[0].BreakGlass == nil || st.History[0].BreakGlass.ReviewedBy != "bob" {
				t.Errorf("the reviews are %+v after %+v", st.BreakGlassReviews, st.History[0])
			}
		},
		"the review of one use does not count for the next use of that digest": func(t *testing.T) {
			w := withSteps(t)
			w.breakGlass()
			w.run()
			w.reviewFirstUse("bob")
			w.breakGlassRequests = nil
			w.breakGlass()
			w.run()
			w.finish("migrate")
			w.finish("seed")
			if st := w.rel.Status; st.Candidate != nil || len(st.BreakGlassReviews) != 1 || st.BreakGlassReviews[0].ID != w.breakGlassRequests[0].ID {
				t.Errorf("the reviews are %+v, and the candidate is %+v", st.BreakGlassReviews, st.Candidate)
			}
		},
		"the first promotion": func(t *testing.T) {
			w := newModel(t, irreversible, func(w *model) { w.rel.Spec.PrePromotionJobs = stepsNamed("migrate") })
			w.run()
			w.approve("bob")
			w.run()
			w.finish("migrate")
			w.wantsTraffic(blue)
		},
		"a Release without Services": func(t *testing.T) {
			w := newModel(t, func(w *model) { w.rel.Spec.Services, w.rel.Spec.PrePromotionJobs = nil, stepsNamed("migrate") })
			w.run()
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseRunningJobs)
			if w.finish("migrate"); w.rel.Status.Active == nil {
				t.Errorf("it waits for %s", w.rel.Status.WaitingFor)
			}
		},
		"a running step keeps the copies of a replaced candidate": func(t *testing.T) {
			w := migrating(t)
			ref := v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: "copy"}
			w.copies[ref] = &world.Copy{ConfigRef: ref}
			w.edit("v3")
			if w.run(); w.copies[ref] == nil {
				t.Error("the copy is gone")
			}
			if w.finish("migrate"); w.copies[ref] != nil {
				t.Error("the copy remains")
			}
		},
		"a rollback and its undoing run no steps": func(t *testing.T) {
			w := migrating(t)
			w.finish("migrate")
			w.finish("seed")
			w.askRollback("erin")
			w.run()
			w.wantsTraffic(blue)
			delete(w.rel.Annotations, v1alpha2.RollbackAnnotation)
			w.rel.Status.PrePromotionJobs = nil // the undoing does not depend on the record
			w.askToReinstate("erin")
			w.pass(time.Minute)
			w.wantsTraffic(green)
			w.wantsSteps("", 2)
		},
	})
}

func TestRollbackDuringAStep(t *testing.T) {
	for _, marked := range []bool{false, true} {
		t.Run(fmt.Sprint("irreversible is ", marked), func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.edit("v3")
			w.rel.Spec.PrePromotionJobs, w.rel.Spec.Irreversible = stepsNamed("migrate"), marked
			w.run()
			active := w.rel.Status.Active.Digest
			if w.rel.Status.Active.RollbackRequest() != active {
				t.Error("a rollback needs a confirmation before the step")
			}
			w.approve("bob")
			w.run()
			w.ask(v1alpha2.RollbackAnnotation, active, "erin")
			w.run()
			if marked {
				w.wantsTraffic(green)
				w.ask(v1alpha2.RollbackAnnotation, v1alpha2.IrreversiblePrefix+active, "erin")
				w.run()
			}
			w.wantsTraffic(blue)
			if w.wantsSteps("migrate=Running", 1); w.image(blue) != "v1" {
				t.Errorf("blue runs %s", w.image(blue))
			}
		})
	}
}

// The init container of the application waits for a schema that only the step creates.
func TestAStepWaitsInAnInitContainer(t *testing.T) {
	w := migrating(t, func(w *model) {
		w.rel.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "migrate", Args: []string{"migrate"}}}
	})
	w.runningStep().InitContainer = "wait-for-schema"
	w.pass(time.Minute)
	for _, advice := range []string{"init container wait-for-schema still runs", "skipInitContainers", "kubectl delete pod"} {
		if message := w.rel.Status.PrePromotionJobs[0].Message; !strings.Contains(message, advice) {
			t.Errorf("the status of the step lacks %q: %s", advice, message)
		}
	}
}

func TestAStepWhosePodWasDeletedRunsAgain(t *testing.T) {
	evict := func(w *model) {
		job := w.runningStep()
		job.Done, job.Succeeded, job.HasNoResult = true, true, true
		w.run()
	}
	scenarios(t, map[string]func(*testing.T){
		"with the same votes": func(t *testing.T) {
			w := migrating(t)
			evict(w)
			w.wantsNotice(effect.EventJobInterrupted)
			w.wantsSteps("migrate=Running", 2)
			w.finish("migrate")
			w.finish("seed")
			w.wantsTraffic(green)
		},
		"only while the gate is open": func(t *testing.T) {
			w := migrating(t)
			w.withdraw("bob")
			evict(w)
			w.wantsSteps("migrate=Pending", 1)
			w.askOfCandidate(v1alpha2.AbortAnnotation)
			w.run()
			w.wantsSteps("migrate=Unknown", 1)
		},
		"but not forever": func(t *testing.T) {
			w := migrating(t)
			for range effect.MaxJobRuns {
				evict(w)
			}
			w.wantsSteps("migrate=Unknown", effect.MaxJobRuns)
			w.wantsStalled(v1alpha2.ReasonJobFailed, "deleted or evicted")
		},
	})
}

func TestTheRolloutFailsAfterAFailedStep(t *testing.T) {
	w := migrating(t, withAdopted)
	w.runningStep().Done = true
	w.run()
	w.wantsStalled(v1alpha2.ReasonJobFailed, "migrate")
	if shown := w.shown["shop"]; shown.Rollout != mirror.Failed {
		t.Errorf("the Deployment shows %+v", shown)
	}
}
