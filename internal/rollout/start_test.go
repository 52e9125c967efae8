// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

func approvalFirst(w *model) { w.policy(func(p *approval.Policy) { p.ApprovalBeforeStart = true }) }

// held is a world whose second revision has a Job check, and waits for its approval without Pods.
func held(t tester, changes ...func(*model)) *model {
	t.Helper()
	w := stable(t, changes...)
	w.preview(0)
	withJob(w)
	w.edit("v2")
	w.run()
	w.wantsNothingStarted(green)
	return w
}

// startedLate is such a world after the approval. The Job is running.
func startedLate(t tester, changes ...func(*model)) *model {
	t.Helper()
	w := held(t, changes...)
	w.approve("bob")
	w.run()
	w.wantsReplicas(green, 3)
	w.theJob()
	w.did, w.reported = nil, nil
	return w
}

func (w *model) wantsNothingStarted(c v1alpha2.Color) {
	w.t.Helper()
	runsCode := func(job *world.Job) bool { return !job.OnlyPins }
	if w.wantsReplicas(c, 0); slices.ContainsFunc(slices.Collect(maps.Values(w.jobs)), runsCode) || len(ofSpec(w.last.Checks)) > 0 {
		w.t.Errorf("there are the Jobs %v and the checks %v", w.jobs, w.last.Checks)
	}
}

func TestApprovalBeforeStart(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"I21 the order is digest, votes, Pods, checks, switch": func(t *testing.T) {
			w := held(t)
			w.wantsActions("ApplyDeployment green 0")
			w.wantsNotice(effect.EventApprovalRequested)
			w.wantsWaiting("1 approval from bob or carol")
			w.reported = nil
			w.pass(100 * time.Hour) // far beyond the progress deadline
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsNoNotice(effect.EventApprovalRequested)
			w.approve("bob")
			w.run()
			w.wantsActions("VerifyGate", "Scale green 3", "RoutePreview shop-preview green", "CreateJob", "StartJob e2e")
			w.wants(v1alpha2.PhaseTesting)
			w.succeed()
			w.run()
			w.wantsTraffic(green)
		},
		"I21 a policy holds a Release whatever its previewReplicas say": func(t *testing.T) {
			for _, preview := range []*int32{nil, ptr(int32(2))} {
				w := newModel(t, approvalFirst, withChecks, func(w *model) { w.rel.Spec.PreviewReplicas, w.postpones = preview, true })
				w.run()
				w.wants(v1alpha2.PhaseAwaitingApproval)
				w.wantsNotice(effect.EventApprovalRequested)
				w.wantsNothingStarted(blue)
				w.approve("bob")
				w.run()
				w.wantsTraffic(blue)
				w.wantsReplicas(blue, 3)
			}
		},
		"I21 a new template inherits no Pods of the previous revision": func(t *testing.T) {
			w := finished(t, approvalFirst)
			w.did = nil
			w.wantsReplicas(blue, 3)
			w.edit("v3")
			w.run()
			w.wantsActions("ApplyDeployment blue 0")
		},
		"I21 a new template inherits no Pods of an approved candidate": func(t *testing.T) {
			w := startedLate(t)
			w.edit("v3")
			w.step()
			w.wantsNothingStarted(green)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"I21 the start waits until Kubernetes has emptied the earlier ReplicaSets": func(t *testing.T) {
			w := held(t)
			w.approve("bob")
			s := w.observe()
			if !rollout.Decide(s).StartsCode() {
				t.Fatal("it does not start")
			}
			unseen, surplus, older := w.observe(), w.observe(), w.observe()
			deploymentIn(unseen, green).StatusIsCurrent = false
			deploymentIn(surplus, green).WantsExtraPods = true
			deploymentIn(older, green).Total = 1
			if rollout.Decide(unseen).StartsCode() || rollout.Decide(surplus).StartsCode() || rollout.Decide(older).StartsCode() {
				t.Error("it scales a Deployment that still has a ReplicaSet of another template")
			}
		},
		"I14 a gate that is not verified starts no Pod, and ends none": func(t *testing.T) {
			w := held(t)
			w.frozen = "a policy is missing"
			w.approve("bob")
			w.pass(time.Hour)
			w.wantsNothingStarted(green)
			w.frozen = ""
			w.run()
			w.untested = true
			w.run()
			w.wantsReplicas(green, 3)
		},
		"I15 the progress deadline begins with the start": func(t *testing.T) {
			w := held(t)
			w.pass(time.Hour)
			w.approve("bob")
			w.run()
			w.pass(599 * time.Second)
			w.wants(v1alpha2.PhaseTesting)
			w.pass(2 * time.Second)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "10 minutes")
		},
		"I21 a new policy stops a candidate that runs without an approval, and keeps its digest": func(t *testing.T) {
			w := awaiting(t, withChecks)
			digest := w.rel.Status.Candidate.Digest
			approvalFirst(w)
			w.run()
			w.wantsNothingStarted(green)
			if c := w.rel.Status.Candidate; c.Digest != digest || c.TestTime != nil {
				t.Errorf("the candidate is %+v", c)
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"a tag without a reported digest stops the candidate, and the status says what to write": func(t *testing.T) {
			for _, change := range []func(*model){approvalFirst, func(w *model) { w.preview(0) }} {
				w := newModel(t, change, func(w *model) { w.rel.Spec.Template = tagged("v1") })
				w.run()
				w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "Add the digest")
				w.wantsNothingStarted(blue)
			}
		},
		"a rollback and its undoing need no new approval": func(t *testing.T) {
			w := secondObserved(t, approvalFirst)
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(blue)
			w.pass(time.Minute)
			w.wantsReplicas(green, 0)
			w.withdraw("bob")
			w.askToReinstate("olga")
			w.run()
			w.wantsTraffic(green)
		},
		"I21 break-glass that only starts Pods needs a review too": func(t *testing.T) {
			w := held(t, onCall)
			w.breakGlass()
			w.run()
			w.wantsReplicas(green, 3)
			w.askOf(v1alpha2.AbortAnnotation, "erin")
			w.run()
			w.wantsCondition(v1alpha2.ConditionReviewPending, metav1.ConditionTrue, v1alpha2.ReasonReviewPending)
		},
		"the start and the switch by one break-glass need one review": func(t *testing.T) {
			w := held(t, onCall)
			w.breakGlass()
			w.run()
			w.succeed()
			w.run()
			w.wantsTraffic(green)
			if r := w.rel.Status.BreakGlassReviews; len(r) != 1 || r[0].ID != w.rel.Status.Switch.BreakGlass.ID {
				t.Errorf("the reviews are %+v", r)
			}
		},
	})
}

// I21: The author can neither delay that with abortScaleDownDelaySeconds, nor prevent it with a pause or a faulty spec.
func TestCandidateLosesItsPodsWithItsApproval(t *testing.T) {
	for name, closes := range map[string]func(*model){
		"a withdrawal":                func(w *model) { w.withdraw("bob") },
		"a veto":                      func(w *model) { w.reject("carol") },
		"an expiry":                   func(w *model) { w.now = w.now.Add(25 * time.Hour) },
		"a change freeze":             func(w *model) { w.policy(changeFreeze) },
		"a closed window":             func(w *model) { w.policy(noonToOne); w.now = w.now.Add(time.Hour) },
		"a withdrawal during a pause": func(w *model) { w.rel.Spec.Paused = true; w.withdraw("bob") },
		"a withdrawal during a fault": func(w *model) { w.problems = []string{"a fault"}; w.withdraw("bob") },
		"a withdrawal after an abort": func(w *model) { w.askOf(v1alpha2.AbortAnnotation, "dev"); w.run(); w.withdraw("bob") },
		"one more required approval":  func(w *model) { w.policy(func(p *approval.Policy) { p.Rules[0].RequiredApprovals++ }) },
	} {
		t.Run(name, func(t *testing.T) {
			w := startedLate(t, func(w *model) { w.rel.Spec.AbortScaleDownDelaySeconds = ptr(int32(3600)) })
			closes(w)
			w.run()
			w.wantsNothingStarted(green)
			w.wantsTraffic(blue)
			if h := w.rel.Status.Candidate.Halted; h != nil && h.Reason != v1alpha2.ReasonAborted {
				t.Errorf("it is halted: %+v", h)
			}
		})
	}
	t.Run("a new approval starts it again, with new checks", func(t *testing.T) {
		w := startedLate(t)
		first := w.theJob().Name
		w.withdraw("bob")
		w.run()
		w.wantsNotice(effect.EventCandidateStopped)
		w.wants(v1alpha2.PhaseAwaitingApproval)
		w.approve("bob")
		w.run()
		if w.wantsReplicas(green, 3); w.theJob().Name == first {
			t.Errorf("Job %s counts again", first)
		}
	})
}

func TestCopyOfAdoptedWaitsForTheApproval(t *testing.T) {
	oldTag := func(w *model) { w.adopted.template.Spec, w.adopted.runs = tagged("v0").Spec, inRegistry("v0", "a") }
	scenarios(t, map[string]func(*testing.T){
		"I21 it starts with the images of the old Pods, and stops with the candidate": func(t *testing.T) {
			w := newModel(t, approvalFirst, withAdopted, withChecks, oldTag)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsNothingStarted(green)
			if !w.colors[green].exists {
				t.Error("approvers cannot read the template of the copy")
			}
			w.approve("bob")
			w.run()
			w.wantsReplicas(green, 3)
			if got, want := w.running(green), "v0@sha256:"+strings.Repeat("a", 64); got != want {
				t.Errorf("the copy runs %s, want %s", got, want)
			}
			w.withdraw("bob")
			w.run()
			w.wantsNothingStarted(green)
			w.wantsNothingStarted(blue)
			w.wantsAdopted("shop")
			delete(w.outcomes, "smoke")
			w.approve("bob")
			w.run()
			if w.wantsTraffic(blue); w.rel.Status.Previous == nil {
				t.Error("there is no rollback target")
			}
		},
		"I21 old Pods that become ready after the approval start no Pod from a tag": func(t *testing.T) {
			w := newModel(t, approvalFirst, withAdopted, withChecks, oldTag)
			w.outcomes["smoke"], w.adopted.missing = v1alpha2.CheckRunning, 2
			w.run()
			w.approve("bob")
			w.run()
			w.wantsReplicas(blue, 3)
			w.adopted.missing, w.did = 0, nil
			w.run()
			if slices.ContainsFunc(w.did, func(did string) bool {
				return strings.HasPrefix(did, "ApplyDeployment green") && did != "ApplyDeployment green 0"
			}) {
				t.Errorf("it did %q", w.did)
			}
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
	})
}

func TestNewPolicyRequiresATemplateOfTheCandidate(t *testing.T) {
	w := awaiting(t, withChecks)
	w.policy(func(p *approval.Policy) { p.CheckTemplates = []string{"errors"} })
	w.approve("bob")
	w.run()
	w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "CheckTemplate errors")
	w.wantsTraffic(blue)
}
