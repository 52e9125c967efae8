// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// askOf makes a request about the candidate.
func (w *model) askOf(key, by string) {
	w.t.Helper()
	if w.rel.Status.Candidate == nil {
		w.t.Fatalf("there is no candidate to ask about")
	}
	w.ask(key, w.rel.Status.Candidate.Name(), by)
}

// awaiting is a world whose second revision waits for approval.
func awaiting(t tester, changes ...func(*model)) *model {
	w := stable(t, changes...)
	w.edit("v2")
	w.run()
	w.wants(v1alpha2.PhaseAwaitingApproval)
	w.did, w.reported = nil, nil
	return w
}

func TestAbort(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"while the candidate waits for approval": func(t *testing.T) {
			w := awaiting(t)
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
			w.wantsActions()
			w.wantsTraffic(blue)
			w.wantsNotice("ReleaseHalted")
			w.wantsStalled(v1alpha2.ReasonAborted, "olga aborted the release. Apply a fixed template, or retry: kubectl annotate release shop -n prod --overwrite countersign.dev/retry=")
			w.wantsWaiting("a new version or a retry (aborted)")
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"before there is a digest": func(t *testing.T) {
			w := stable(t)
			w.colors[green].leaving = true
			w.edit("v2")
			w.run()
			w.ask(v1alpha2.AbortAnnotation, "2", "olga")
			w.run()
			w.wantsStalled(v1alpha2.ReasonAborted, "kubectl annotate release shop -n prod --overwrite countersign.dev/retry=")
		},
		"a request by revision number still applies once there is a digest": func(t *testing.T) {
			w := awaiting(t)
			w.ask(v1alpha2.AbortAnnotation, "2", "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
		},
		"a request for another revision is ignored": func(t *testing.T) {
			w := awaiting(t)
			w.ask(v1alpha2.AbortAnnotation, w.rel.Status.Active.Digest, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"the next revision is not affected": func(t *testing.T) {
			w := awaiting(t)
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			w.edit("v3")
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.wants(v1alpha2.PhaseObserving)
		},
		"the active revision cannot be aborted": func(t *testing.T) {
			w := secondObserved(t)
			w.ask(v1alpha2.AbortAnnotation, w.rel.Status.Active.Digest, "olga")
			w.run()
			w.wants(v1alpha2.PhaseObserving)
		},
		"while it is paused": func(t *testing.T) {
			w := awaiting(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
		},
		"the switch is decided and nothing has moved": func(t *testing.T) {
			w := awaiting(t)
			w.approve("bob")
			w.writes = 0
			w.step()
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.step()
			w.writes = 1 << 30
			w.run()
			w.wantsTraffic(blue)
			w.wantsNotice("SwitchCanceled")
			w.wantsStalled(v1alpha2.ReasonAborted, "olga aborted the release")
		},
		"half of the Services have moved": func(t *testing.T) {
			w := halfSwitched(t)
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "olga aborted the release while the operator was switching the Services")
			if h := w.rel.Status.History; h[0].Reason != v1alpha2.SwitchRollback || h[1].Reason != v1alpha2.SwitchPromote || h[1].Epoch != 2 {
				t.Errorf("the history lacks the promotion, whose revision had traffic: %+v", h)
			}
			if h := w.rel.Status.History[0]; h.RequestedBy != "olga" {
				t.Errorf("on record is %+v, want olga", h)
			}
		},
		"half of the Services have switched to another revision": func(t *testing.T) {
			w := halfSwitched(t)
			w.rel.Status.Candidate.Digest = "sha256:other"
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.writes = 0
			w.step()
			w.wants(v1alpha2.PhasePromoting)
		},
		"the first revision, after half of the Services have switched": func(t *testing.T) {
			w := newModel(t, withTwoServices)
			w.run()
			w.approve("bob")
			w.writes = 1
			w.step()
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.step()
			if c := w.rel.Status.Candidate; c.Halted != nil {
				t.Errorf("the switch was aborted halfway, without a rollback target: %+v", c.Halted)
			}
			w.writes = 1 << 30
			w.run()
			w.wants(v1alpha2.PhaseObserving)
		},
		"the first revision, while no revision is active": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonAborted)
		},
	})
}

func TestRetry(t *testing.T) {
	// failed is a world whose second revision failed its check.
	failed := func(t *testing.T) *model {
		w := stable(t, withChecks)
		w.edit("v2")
		w.outcomes["smoke"] = v1alpha2.CheckFailed
		w.run()
		w.wantsStalled(v1alpha2.ReasonCheckFailed, "or retry: kubectl annotate release shop -n prod --overwrite countersign.dev/retry=")
		w.outcomes["smoke"], w.did, w.reported = v1alpha2.CheckPassed, nil, nil
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"C23 after a check that failed": func(t *testing.T) {
			w := failed(t)
			was := *w.rel.Status.Candidate.DeepCopy()
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsActions() // the Pods are there
			w.wantsNotice("CandidateRetried")
			if c := w.rel.Status.Candidate; c.RevisionNumber != was.RevisionNumber+1 || c.Digest == was.Digest || !slices.Equal(c.Authors, was.Authors) {
				t.Errorf("the candidate is %+v, want one of its own after %+v", c, was)
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"votes are cast again": func(t *testing.T) {
			w := failed(t)
			w.approve("bob")
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic(blue)
		},
		"earlier authors remain authors": func(t *testing.T) {
			w := failed(t)
			w.authors.Names = []string{"carol"}
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			if a := w.rel.Status.Candidate.Authors; !slices.Equal(a, []string{"carol", "dev"}) {
				t.Errorf("the authors are %v, want carol and dev", a)
			}
		},
		"it fails again, and a request is carried out once": func(t *testing.T) {
			w := failed(t)
			w.outcomes["smoke"] = v1alpha2.CheckFailed
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wants(v1alpha2.PhaseFailed)
			if n := w.rel.Status.RevisionNumber; n != 3 {
				t.Errorf("the revision number is %d, want 3", n)
			}
		},
		"C24 after the deadline": func(t *testing.T) {
			w := stable(t)
			w.colors[green].slow = true
			w.edit("v2")
			w.run()
			w.pass(600 * time.Second)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "Apply a fixed template, or retry the candidate")
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wants(v1alpha2.PhasePreparing)
			w.pass(599 * time.Second)
			w.wants(v1alpha2.PhasePreparing)
			w.colors[green].slow = false
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"after it was scaled to zero": func(t *testing.T) {
			w := failed(t)
			w.pass(3600 * time.Second)
			w.wantsReplicas(green, 0)
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wantsReplicas(green, 3)
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"after an abort": func(t *testing.T) {
			w := awaiting(t)
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			was := w.rel.Annotations
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			for key, value := range was {
				w.rel.Annotations[key] = value // it stays where it is
			}
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"changes made in the meantime are reverted": func(t *testing.T) {
			w := failed(t)
			w.colors[green].template = template("evil")
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wantsActions("RoutePreview shop-preview blue", "ApplyDeployment green 3", "RoutePreview shop-preview green")
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"a request for another revision is ignored": func(t *testing.T) {
			w := failed(t)
			w.ask(v1alpha2.RetryAnnotation, w.rel.Status.Active.Digest, "dave")
			w.run()
			w.wants(v1alpha2.PhaseFailed)
		},
		"a revision that was rolled back is not retried": func(t *testing.T) {
			w := rolledBack(t)
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wants(v1alpha2.PhaseRolledBack)
			w.wantsActions()
		},
		"a rejected revision is not retried": func(t *testing.T) {
			w := awaiting(t)
			w.reject("bob")
			w.run()
			w.wants(v1alpha2.PhaseRejected)
			was := w.rel.Status.RevisionNumber
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.run()
			w.wants(v1alpha2.PhaseRejected)
			if w.rel.Status.RevisionNumber != was {
				t.Error("the rejected revision became a new candidate")
			}
		},
		"another revision arrives at the same moment": func(t *testing.T) {
			w := failed(t)
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.edit("v3")
			w.run()
			w.wantsNoNotice("CandidateRetried")
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"the spec is invalid in the meantime": func(t *testing.T) {
			w := failed(t)
			w.askOf(v1alpha2.RetryAnnotation, "dave")
			w.edit("v3")
			w.problems = []string{"spec.x is wrong. Fix it"}
			w.run()
			w.wantsNoNotice("CandidateRetried")
		},
	})
}
