// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
)

func TestChecks(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D06 checks probe the candidate's own ready Pods": func(t *testing.T) {
			w := stable(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsWaiting("the pre-promotion checks")
			if len(ofSpec(w.last.Checks)) != 1 {
				t.Fatalf("these run: %+v", w.last.Checks)
			}
			r := w.last.Checks[0]
			if r.Stage != v1alpha2.StagePrePromotion || r.Digest != w.rel.Status.Candidate.Digest || len(r.Targets) != 3 ||
				r.Targets[0].Pod != "shop-green-0" || r.Targets[0].Port != 8080 {
				t.Errorf("it runs %+v", r)
			}
		},
		"checks probe only Pods that are ready, are not terminating and have an address": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			s := w.observe()
			deploymentIn(s, green).Pods[0].Terminating, deploymentIn(s, green).Pods[1].IP = true, ""
			deploymentIn(s, green).Pods = append(deploymentIn(s, green).Pods, deploymentIn(s, green).Pods[2], deploymentIn(s, green).Pods[2])
			deploymentIn(s, green).Pods[3].Ready, deploymentIn(s, green).Pods[4].RevisionHash = false, "older"
			if c := ofSpec(rollout.Decide(s).Checks); len(c) != 1 || len(c[0].Targets) != 1 || c[0].Targets[0].Pod != "shop-green-2" {
				t.Errorf("these run: %+v", c)
			}
		},
		"a failed check halts the candidate": func(t *testing.T) {
			w := stable(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckFailed
			w.edit("v2")
			w.run()
			w.wants(v1alpha2.PhaseFailed)
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "Check smoke failed: as told. Apply a fixed template, or retry")
			w.approve("bob")
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(blue)
			w.pass(3600 * time.Second)
			w.wantsReplicas(green, 0)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.release("v3")
			w.wantsTraffic(green)
		},
		"a check that never finishes exceeds the deadline": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.forward()
			w.edit("v1") // its Pods are there from the start
			w.run()
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseTesting)
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseFailed)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "or retry: kubectl annotate release shop -n prod --overwrite countersign.dev/retry=")
		},
		"a check that fails during the vote halts the candidate": func(t *testing.T) {
			w := stable(t, withChecks)
			w.edit("v2")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.outcomes["smoke"] = v1alpha2.CheckFailed
			w.run()
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "Check smoke failed")
			w.wantsTraffic(blue)
		},
		"D02 a Pod is lost while the candidate waits for approval": func(t *testing.T) {
			w := stable(t, withChecks)
			w.edit("v2")
			w.run()
			w.colors[green].missing = 1
			w.run()
			w.wants(v1alpha2.PhasePreparing)
			w.approve("bob")
			w.pass(1000 * time.Second)
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha2.ConditionStalled, "", "") // D18, I15
			w.colors[green].missing = 0
			w.run()
			w.wantsTraffic(green)
		},
		"D02 a Pod lost during the tests": func(t *testing.T) {
			w := stable(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.colors[green].missing = 1
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(blue)
			if w.rel.Status.Candidate.TestTime != nil {
				t.Errorf("it counts as tested, and it is not complete")
			}
		},
		"a check that passed before an operator restart does not run again": func(t *testing.T) {
			w := stable(t, withChecks, func(w *model) {
				w.rel.Spec.Checks.PrePromotion = append(w.rel.Spec.Checks.PrePromotion, check("slow"))
			})
			w.outcomes["slow"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.outcomes["smoke"] = v1alpha2.CheckRunning // as after a restart
			w.run()
			i := slices.IndexFunc(w.rel.Status.Checks, func(c v1alpha2.CheckStatus) bool { return c.Name == "smoke" })
			if w.rel.Status.Checks[i].State != v1alpha2.CheckPassed {
				t.Errorf("the checks are %+v", w.rel.Status.Checks)
			}
		},
		"the checks after the switch are the approved ones": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Checks = nil })
			w.run()
			if len(ofSpec(w.last.Checks)) != 1 || w.last.Checks[0].Check.Name != "live" {
				t.Errorf("these run: %+v", w.last.Checks)
			}
			w.outcomes["live"] = v1alpha2.CheckFailed
			w.run()
			w.wantsTraffic(blue)
		},
		"the observation is as long as approved": func(t *testing.T) {
			w := secondObserved(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.ObservationSeconds = 1 })
			w.pass(599 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
		},
		"a port that the template does not name has no number": func(t *testing.T) {
			w := stable(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Checks.PrePromotion[0].HTTP.Port.StrVal = "nope" })
			w.run()
			if p := w.last.Checks[0].Targets[0].Port; p != 0 {
				t.Errorf("the port is %d", p)
			}
		},
	})
}

// A change of size in every phase (D03, D16, D17).
func TestSize(t *testing.T) {
	phases := map[string]func(tester, ...func(*model)) *model{
		"Stable": stable, "Observing": secondObserved, "Promoting": decided, "RolledBack": rolledBack,
		"AwaitingApproval": func(t tester, changes ...func(*model)) *model {
			w := stable(t, changes...)
			w.edit("v2")
			w.run()
			return w
		},
		"Preparing": func(t tester, changes ...func(*model)) *model {
			w := stable(t, changes...)
			w.edit("v2")
			w.colors[green].missing = 1
			w.run()
			return w
		},
	}
	for name, in := range phases {
		for _, n := range []int32{7, 1} {
			t.Run("D03 D16 scaling in phase "+name, func(t *testing.T) {
				w := in(t)
				w.scale(n)
				w.run()
				w.pass(30 * time.Second)
				w.wantsReplicas(w.rel.Status.Active.Color, n)
				if f := w.rel.Status.Previous; f != nil {
					w.wantsReplicas(f.Color, n)
				}
				if c := w.rel.Status.Candidate; c != nil && c.Halted == nil {
					w.wantsReplicas(c.Color, n)
				}
				if !w.rel.Status.Phase.IsHalted() && slices.Contains(w.reported, "RollbackStarted") {
					t.Errorf("scaling caused a rollback")
				}
			})
		}
	}
	scenarios(t, map[string]func(*testing.T){
		"D03 Pods that were just requested do not count as missing": func(t *testing.T) {
			w := secondObserved(t)
			w.scale(10)
			w.step()
			w.colors[green].missing, w.colors[green].starting = 7, w.now
			w.run()
			w.pass(60 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
			w.wantsTraffic(green)
			w.colors[green].missing, w.colors[green].starting = 0, time.Time{}
			w.run()
			w.colors[green].missing = 1
			w.run()
			w.pass(15 * time.Second)
			w.wantsTraffic(blue)
		},
		"D17 the candidate has at least as many Pods as the active color will have": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.scale(5)
			w.approve("bob")
			w.step()
			w.wantsTraffic(blue)
			w.run()
			w.wantsTraffic(green)
			w.wantsReplicas(green, 5)
		},
		"D16 scaling needs no new votes": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			d := w.rel.Status.Candidate.Digest
			w.scale(5)
			w.run()
			if w.rel.Status.Candidate.Digest != d {
				t.Errorf("another size is another digest")
			}
		},
	})
}
