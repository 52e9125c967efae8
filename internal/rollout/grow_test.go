// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// withPreview runs candidates with one Pod of three until they are approved.
func withPreview(w *model) { w.preview(1) }

func (w *model) preview(n int32) {
	w.respec(func(s *v1alpha2.ReleaseSpec) { s.PreviewReplicas = &n })
}

// small is a world whose second revision was tested on one Pod and waits for approval.
func small(t tester, changes ...func(*model)) *model {
	t.Helper()
	w := awaiting(t, append([]func(*model){withChecks, withPreview}, changes...)...)
	w.wantsReplicas(green, 1)
	return w
}

// growing is a world whose second revision is approved, has all of its Pods, and is
// tested on them.
func growing(t tester, changes ...func(*model)) *model {
	t.Helper()
	w := small(t, changes...)
	w.outcomes["smoke"] = v1alpha2.CheckRunning
	w.approve("bob")
	w.run()
	w.wants(v1alpha2.PhaseTesting)
	w.wantsReplicas(green, 3)
	w.wantsTraffic(blue)
	return w
}

// wantsTested checks the number of tested Pods and the round. 0 Pods means not tested yet.
func (w *model) wantsTested(size v1alpha2.CandidateSize, round, pods int32) {
	w.t.Helper()
	c := w.rel.Status.Candidate
	tested := int32(0)
	if c.TestTime != nil {
		tested = c.TestedReplicas
	}
	if c.Size != size || c.Attempt != round || tested != pods {
		w.t.Errorf("it is %s and was tested in round %d on %d Pods; want %s, %d, %d", c.Size, c.Attempt, tested, size, round, pods)
	}
}

func TestPreviewReplicas(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a candidate has few Pods until approval, and all of them before the switch": func(t *testing.T) {
			w := stable(t, withChecks, withPreview)
			w.edit("v2")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsActions("ApplyDeployment green 1", "RoutePreview shop-preview green")
			w.wantsNotice("CandidateReady")
			w.wantsNotice("ChecksPassed")
			w.wantsTested(v1alpha2.PreviewSize, 0, 1)
			w.pass(100 * time.Hour)
			w.wantsReplicas(green, 1)
			w.approve("bob")
			w.run()
			w.wantsActions("Scale green 3", "Shift green epoch 2")
			w.wants(v1alpha2.PhaseObserving)
			w.wantsNotice("CandidateScaledUp")
			w.wantsReplicas(green, 3)
			w.wantsReplicas(blue, 3)
		},
		"the first revision behaves the same way": func(t *testing.T) {
			w := newModel(t, withPreview)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(blue, 1)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsReplicas(blue, 3)
		},
		"missing Pods are reported while the candidate grows, and the votes stay": func(t *testing.T) {
			w := small(t)
			digest := w.rel.Status.Candidate.Digest
			w.approve("bob")
			w.step()
			w.colors[green].missing = 2
			w.step()
			w.colors[green].missing = 2
			w.run()
			w.wants(v1alpha2.PhasePreparing)
			w.wantsWaiting("the candidate to scale up to 3 Pods")
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionTrue, v1alpha2.ReasonQuorumMet)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonProgressing)
			w.wantsCondition(v1alpha2.ConditionStalled, "", "")
			w.wantsTested(v1alpha2.FullSize, 1, 0)
			w.colors[green].missing, w.outcomes["smoke"] = 0, v1alpha2.CheckRunning
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsWaiting("the pre-promotion checks on all 3 Pods")
			w.colors[green].missing = 1 // after it had grown
			w.run()
			w.wantsWaiting("the candidate's Pods")
			if got := w.rel.Status.Candidate.Digest; got != digest {
				t.Errorf("the digest was %s and is %s", digest, got)
			}
			w.wantsTraffic(blue)
		},
		"the checks probe all Pods": func(t *testing.T) {
			w := growing(t)
			r := ofSpec(w.last.Checks)
			if len(r) != 1 || r[0].Attempt != 1 || len(r[0].Targets) != 3 {
				t.Errorf("these run: %+v", r)
			}
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(green)
		},
		"results from the few Pods do not count": func(t *testing.T) {
			w := growing(t)
			for round, tested := range []bool{false, true} {
				s := w.observe()
				s.CheckResults[0].Attempt, s.CheckResults[0].State = int32(round), v1alpha2.CheckPassed
				if d := rollout.Decide(s); (d.Status.Switch.Epoch == 2) != tested {
					t.Errorf("with a result of round %d: %+v", round, d.Status.Checks)
				}
			}
		},
		"a check that fails on all of them halts": func(t *testing.T) {
			w := growing(t)
			w.outcomes["smoke"] = v1alpha2.CheckFailed
			w.run()
			w.wants(v1alpha2.PhaseFailed)
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "Check smoke failed")
			w.wantsTraffic(blue)
		},
		"a Job is run once more, as another Job": func(t *testing.T) {
			w := jobbed(t)
			w.preview(1)
			w.edit("v3")
			w.run()
			first := *w.theJob()
			w.succeed()
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsTraffic(blue)
			again := w.theJob()
			if again.Name == first.Name || strings.Count(first.Targets, "=") != 1 || strings.Count(again.Targets, "=") != 3 {
				t.Errorf("it ran %+v, and then %+v", first, again)
			}
			w.succeed()
			w.run()
			w.wantsTraffic(green)
		},
		"the deadline starts again, and halts the candidate with a message": func(t *testing.T) {
			w := small(t)
			w.pass(100 * time.Hour) // of people, which does not count
			w.approve("bob")
			w.step()
			w.colors[green].slow = true
			w.run()
			w.pass(599 * time.Second)
			w.wants(v1alpha2.PhasePreparing)
			w.pass(time.Second)
			w.wants(v1alpha2.PhaseFailed)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "The candidate in green was not ready and tested on all 3 Pods within 10 minutes. ")
			w.wantsTraffic(blue)
		},
		"the gate is not verified": func(t *testing.T) {
			w := small(t)
			w.frozen = "a guard is gone"
			w.approve("bob")
			w.run()
			w.wantsReplicas(green, 1)
			w.frozen = ""
			w.run()
			w.wantsTraffic(green)
		},
		"it grows when the window opens": func(t *testing.T) {
			w := small(t)
			w.policy(func(p *approval.Policy) {
				p.Windows = approval.Windows{Allow: []approval.Window{{Schedule: "0 14 * * *", Duration: time.Hour}}}
			})
			w.approve("bob")
			w.run()
			w.wantsReplicas(green, 1)
			w.pass(3 * time.Hour)
			w.wantsReplicas(green, 3)
			w.wantsTraffic(green)
		},
		"images have to be known of all of its Pods, few or many": func(t *testing.T) {
			w := newModel(t, withPreview, func(w *model) {
				w.policies[0].RequireImageDigests, w.rel.Spec.Template = true, template(pinned)
			})
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"break-glass lets it grow, too": func(t *testing.T) {
			w := small(t, onCall)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.breakGlass()
			w.run()
			w.wantsTraffic(blue)
			w.wantsReplicas(green, 3)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(green)
		},
	})
}

// After any interruption, the candidate does not shrink and grow again. It receives no traffic
// before it was tested in full.
func TestGrowingIsInterrupted(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a vote is withdrawn": func(t *testing.T) {
			w := growing(t)
			w.withdraw("bob")
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTested(v1alpha2.FullSize, 1, 3)
			w.pass(100 * time.Hour)
			w.wantsReplicas(green, 3)
			w.did = nil
			w.approve("carol")
			w.run()
			w.wantsActions("Shift green epoch 2")
		},
		"a window closes": func(t *testing.T) {
			w := small(t)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.policies[0].Windows = approval.Windows{Exclude: []approval.Window{{Schedule: "30 * * * *", Duration: 30 * time.Minute}}}
			w.now = w.now.Truncate(time.Hour).Add(85 * time.Minute)
			w.approve("bob")
			w.run()
			w.wantsReplicas(green, 3)
			w.pass(6 * time.Minute)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic(blue)
			w.did = nil
			w.pass(30 * time.Minute)
			w.wantsActions("Shift green epoch 2")
		},
		"the operator restarts": func(t *testing.T) {
			w := small(t)
			w.approve("bob")
			w.step() // on record, and not yet carried out
			w.wantsReplicas(green, 1)
			w.results = nil
			w.run()
			w.wantsTraffic(green)
			w.wantsReplicas(green, 3)
		},
		"a pause": func(t *testing.T) {
			w := growing(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.pass(100 * time.Minute)
			w.wants(v1alpha2.PhasePaused)
			w.wantsReplicas(green, 3)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = false })
			w.run()
			w.wantsTraffic(green)
		},
		"an aborted candidate is retried with few Pods": func(t *testing.T) {
			w := growing(t)
			w.askOf(v1alpha2.AbortAnnotation, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.askOf(v1alpha2.RetryAnnotation, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(green, 1)
			w.wantsTested(v1alpha2.PreviewSize, 0, 1)
		},
		"a request for another revision": func(t *testing.T) {
			w := growing(t)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.edit("v3")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(green, 1)
			w.wantsTested(v1alpha2.PreviewSize, 0, 1)
			w.wantsTraffic(blue)
		},
		"a policy that makes the votes void": func(t *testing.T) {
			w := growing(t)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.policy(func(p *approval.Policy) { p.Rules[0].Users = []string{"erin"} })
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(green, 3)
			w.wantsTested(v1alpha2.FullSize, 1, 3)
		},
		"all Pods of the active revision are lost after the switch": func(t *testing.T) {
			w := growing(t)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(green)
			w.colors[green].slow = true
			w.run()
			w.wantsTraffic(blue)
			w.wantsReplicas(blue, 3)
		},
		"the rollback target is not scaled down": func(t *testing.T) {
			w := secondObserved(t, withPreview)
			w.pass(600 * time.Second)
			w.did = nil
			w.forward()
			w.edit("v1")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(blue, 3)
			w.wantsTested(v1alpha2.FullSize, 0, 3)
			w.pass(2 * time.Hour)
			w.wantsReplicas(blue, 3)
		},
		"a rollback to an older revision replaces a small candidate, and starts all Pods": func(t *testing.T) {
			w, target := replaced(t, withPreview)
			w.edit("v4")
			w.run()
			w.wantsReplicas(green, 1)
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsReplicas(green, 3)
			w.wantsTraffic(green)
			w.pass(3 * time.Second)
			w.wantsReplicas(blue, 1)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTested(v1alpha2.PreviewSize, 0, 1)
		},
		"a record that does not say the size": func(t *testing.T) {
			w := awaiting(t, withChecks)
			c := w.rel.Status.Candidate
			c.Size, c.TestedReplicas = "", 0
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsTraffic(blue)
		},
	})
}

// The size can change in every phase, for example by an autoscaler.
func TestSizeOfPreviews(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"previewReplicas at or above the active size means all Pods": func(t *testing.T) {
			unset := awaiting(t, withChecks)
			for _, n := range []int32{3, 7} {
				w := awaiting(t, withChecks, func(w *model) { w.preview(n) })
				w.wantsReplicas(green, 3)
				w.approve("bob")
				w.run()
				w.wantsActions("Shift green epoch 2")
				w.wantsNoNotice("CandidateScaledUp")
				if len(unset.rel.Status.Conditions) != len(w.rel.Status.Conditions) {
					t.Errorf("the conditions are %+v", w.rel.Status.Conditions)
				}
			}
		},
		"D16 larger while it waits": func(t *testing.T) {
			w := small(t)
			w.scale(7)
			w.run()
			w.wantsReplicas(green, 1)
			w.wantsReplicas(blue, 7)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.wantsReplicas(green, 7)
		},
		"D16 smaller while it waits, so that all remaining Pods were tested": func(t *testing.T) {
			w := small(t)
			w.scale(1)
			w.run()
			w.did = nil
			w.approve("bob")
			w.run()
			w.wantsActions("Shift green epoch 2")
		},
		"D16 larger, or smaller, while it grows": func(t *testing.T) {
			for _, n := range []int32{5, 2} {
				w := growing(t)
				w.scale(n)
				w.run()
				w.wants(v1alpha2.PhaseTesting)
				w.wantsReplicas(green, n)
				w.outcomes["smoke"] = v1alpha2.CheckPassed
				w.run()
				w.wantsTraffic(green)
			}
		},
		"larger after it was tested in full": func(t *testing.T) {
			w := growing(t)
			w.withdraw("bob")
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.scale(5)
			w.run()
			w.wantsReplicas(green, 5)
			w.wantsTested(v1alpha2.FullSize, 1, 3)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"larger while it is tested, so that some Pods may not have been probed": func(t *testing.T) {
			w := stable(t, withChecks, func(w *model) { w.preview(5) })
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.scale(4)
			w.run()
			w.wantsReplicas(green, 4)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTested(v1alpha2.PreviewSize, 0, 3)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsTraffic(blue)
		},
		"smaller while it is tested, so that fewer Pods are probed": func(t *testing.T) {
			w := stable(t, withChecks, func(w *model) { w.preview(3) })
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.scale(2)
			w.run()
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTested(v1alpha2.PreviewSize, 0, 2)
		},
		"previewReplicas is changed while it waits": func(t *testing.T) {
			w := small(t)
			digest := w.rel.Status.Candidate.Digest
			w.preview(2)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(green, 2)
			w.wantsTested(v1alpha2.PreviewSize, 0, 1)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.PreviewReplicas = nil })
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsReplicas(green, 3)
			w.wantsTested(v1alpha2.FullSize, 1, 0)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.preview(1)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReplicas(green, 1)
			w.wantsTested(v1alpha2.PreviewSize, 1, 1)
			if got := w.rel.Status.Candidate.Digest; got != digest {
				t.Errorf("another previewReplicas is another digest")
			}
		},
		"previewReplicas is removed while it is tested": func(t *testing.T) {
			w := stable(t, withChecks, withPreview)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.pass(500 * time.Second)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.PreviewReplicas = nil })
			w.run()
			w.wantsReplicas(green, 3)
			w.pass(599 * time.Second)
			w.wants(v1alpha2.PhaseTesting)
			w.wantsTested(v1alpha2.FullSize, 1, 0)
			w.pass(time.Second)
			w.wants(v1alpha2.PhaseFailed)
		},
		"a Deployment that somebody scales": func(t *testing.T) {
			w := small(t)
			w.colors[green].replicas = 3
			w.run()
			w.wantsReplicas(green, 1)
			if n := slices.Index(w.did, "Scale green 1"); n < 0 {
				t.Errorf("it did %q", w.did)
			}
		},
	})
}
