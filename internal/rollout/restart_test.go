// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
)

// askRestart requests a restart of the active revision's Pods.
func (w *model) askRestart(number any, by string) {
	w.ask(v1alpha2.RestartAnnotation, fmt.Sprintf("%s/%v", w.rel.Status.Active.Digest, number), by)
}

// restarts is the mark in the template of a color.
func (w *model) restarts(c v1alpha2.Color) string {
	return w.colors[c].template.Annotations[v1alpha2.RestartsAnnotation]
}

// wantsRestart checks the recorded restart of the active revision.
func (w *model) wantsRestart(number int64, finished bool) {
	w.t.Helper()
	r := w.rel.Status.Active.Restart
	if r.LastNumber() != number || r != nil && (r.CompletionTime != nil) != finished {
		w.t.Errorf("on record is %+v, want number %d, finished %t", r, number, finished)
	}
}

// wantsNothingToDo checks that no request changes the Pods.
func (w *model) wantsNothingToDo(number any) {
	w.t.Helper()
	w.askRestart(number, "olga")
	w.run()
	w.wantsActions()
	w.wantsRestart(0, false)
}

func TestRestart(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"the active revision restarts": func(t *testing.T) {
			w := stable(t)
			digest, hash := w.rel.Status.Active.Digest, w.rel.Status.Active.TemplateHash
			w.askRestart(1, "olga")
			w.step()
			if r := w.rel.Status.Active.Restart; r == nil || r.RequestedBy != "olga" || !r.RequestTime.Time.Equal(w.now) || r.CompletionTime != nil {
				t.Errorf("on record is %+v, want that olga asked now", r)
			}
			w.run()
			w.wantsActions("Restart blue")
			w.wantsNotice("RestartStarted")
			w.wantsNotice("Restarted")
			w.wantsRestart(1, true)
			w.wants(v1alpha2.PhaseStable)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			a := w.rel.Status.Active
			if a.Digest != digest || a.TemplateHash != hash || deploymentIn(w.observe(), blue).TemplateHash != hash {
				t.Errorf("the active revision is %s (%s), want the promoted one", a.Digest, deploymentIn(w.observe(), blue).TemplateHash)
			}
		},
		"sec/160 new Pods are observed as long as the first ones": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(590 * time.Second)
			w.askRestart(1, "olga")
			w.run()
			w.pass(590 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
			w.pass(10 * time.Second)
			w.wants(v1alpha2.PhaseStable)
		},
		"with a timestamp, and then a larger one": func(t *testing.T) {
			w := stable(t)
			for _, number := range []int64{1796000000, 1796000001} {
				w.askRestart(number, "olga")
				w.run()
				w.wantsActions("Restart blue")
				w.wantsRestart(number, true)
			}
		},
		"a request is carried out once": func(t *testing.T) {
			w := stable(t)
			w.askRestart(5, "olga")
			w.run()
			w.did = nil
			for _, number := range []int64{5, 4} {
				w.askRestart(number, "mallory")
				w.run()
				w.pass(time.Hour)
				w.wantsActions()
			}
			if r := w.rel.Status.Active.Restart; r.RequestedBy != "olga" || r.Number != 5 {
				t.Errorf("on record is %+v, want number 5 of olga", r)
			}
		},
		"a request without a revision number": func(t *testing.T) { stable(t).wantsNothingToDo("") },
		"with a value that is not a number":   func(t *testing.T) { stable(t).wantsNothingToDo("now") },
		"with zero":                           func(t *testing.T) { stable(t).wantsNothingToDo(0) },
		"with a negative number":              func(t *testing.T) { stable(t).wantsNothingToDo(-1) },
		"with a padded number":                func(t *testing.T) { stable(t).wantsNothingToDo("07") },
		"with a number that is too long":      func(t *testing.T) { stable(t).wantsNothingToDo("1000000000000000000") },
		"sec/96 with the largest number":      func(t *testing.T) { stable(t).wantsNothingToDo(999999999999999999) },
		"a request for another revision is ignored": func(t *testing.T) {
			w := finished(t)
			w.ask(v1alpha2.RestartAnnotation, w.rel.Status.Previous.Digest+"/1", "olga")
			w.run()
			w.wantsActions()
		},
		"of a record without a digest": func(t *testing.T) {
			w := stable(t)
			w.rel.Status.Active.Digest = ""
			w.wantsNothingToDo(1)
		},
		"before the first promotion": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.did = nil
			w.ask(v1alpha2.RestartAnnotation, w.rel.Status.Candidate.Digest+"/1", "olga")
			w.run()
			w.wantsActions()
		},
		"the request has no recorded person": func(t *testing.T) {
			w := stable(t)
			w.askRestart(1, "")
			w.run()
			if by := w.rel.Status.Active.Restart.RequestedBy; by != "an unknown user" {
				t.Errorf("asked has %q", by)
			}
		},
		"while it is observed": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.askRestart(1, "olga")
			w.run()
			w.wantsActions("Restart green")
			w.wants(v1alpha2.PhaseObserving)
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseStable)
			w.wantsTraffic(green)
		},
		"while a candidate waits": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.did = nil
			c := w.rel.Status.Candidate.DeepCopy()
			w.askRestart(1, "olga")
			w.run()
			w.wantsActions("Restart blue")
			w.wants(v1alpha2.PhaseAwaitingApproval)
			if now := w.rel.Status.Candidate; now.Digest != c.Digest || now.RevisionNumber != c.RevisionNumber {
				t.Errorf("the candidate is %+v, want it untouched", now)
			}
		},
		"a restart waits for no approval and no candidate": func(t *testing.T) {
			w := stable(t)
			w.policies, w.votes, w.frozen = nil, nil, "a policy is gone"
			w.problems = []string{"spec.x is wrong. Fix it"}
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.askRestart(1, "olga")
			w.run()
			w.wantsActions("Restart blue")
		},
		"at a size of its own": func(t *testing.T) {
			w := stable(t)
			w.scale(5)
			w.askRestart(1, "olga")
			w.run()
			w.wantsActions("Scale blue 5", "Restart blue")
		},
		"the operator dies before the Deployment is written": func(t *testing.T) {
			w := stable(t)
			w.askRestart(1, "olga")
			w.rel.Status = rollout.Decide(w.observe()).Status
			w.ask(v1alpha2.RestartAnnotation, "", "")
			w.run()
			w.wantsActions("Restart blue")
			w.wantsRestart(1, true)
		},
		"the Deployment has another number already": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].numbered(7)
			w.askRestart(7, "olga")
			w.run()
			w.wantsRestart(7, true)
		},
		"a changed Deployment is repaired instead": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].template = template("evil")
			w.askRestart(1, "olga")
			w.run()
			w.wantsRepairOfBlue()
			w.wantsRestart(1, true)
		},
		"a Deployment that changes in the meantime is repaired instead": func(t *testing.T) {
			w := stable(t)
			w.askRestart(1, "olga")
			w.rel.Status = rollout.Decide(w.observe()).Status
			w.colors[blue].template = template("evil")
			w.run()
			w.wantsRepairOfBlue()
			w.wantsRestart(1, true)
		},
		"a word instead of a number is drift": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].template.Annotations = map[string]string{v1alpha2.RestartsAnnotation: "evil"}
			w.run()
			w.wantsRepairOfBlue()
		},
		"the Deployment is deleted": func(t *testing.T) {
			w := stable(t)
			w.askRestart(5, "olga")
			w.run()
			w.colors[blue] = &color{}
			w.did = nil
			w.run()
			w.wantsActions("ApplyDeployment blue 3")
			w.wantsRestart(5, true)
		},
		"of a Deployment that is gone": func(t *testing.T) {
			w := stable(t)
			w.colors[blue] = &color{}
			w.askRestart(5, "olga")
			w.run()
			w.wantsActions("ApplyDeployment blue 3")
			w.wantsRestart(5, true)
		},
		"of a Release that is being deleted": func(t *testing.T) {
			w := stable(t)
			w.askRestart(1, "olga")
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			if n := w.restarts(blue); n != "" {
				t.Errorf("the Pods were restarted with number %s", n)
			}
		},
	})
}

func TestRestartThatIsStuck(t *testing.T) {
	stuck := func(t *testing.T, stage func(tester, ...func(*model)) *model, c v1alpha2.Color) *model {
		w := stage(t)
		w.colors[c].stubborn = true
		w.askRestart(1, "olga")
		w.run()
		w.wantsActions(fmt.Sprintf("Restart %s", c))
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"the old Pods keep serving, and the operator reports it": func(t *testing.T) {
			w := stuck(t, stable, blue)
			w.wantsWaiting("the active Pods to restart")
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.pass(600 * time.Second)
			w.wantsStalled(v1alpha2.ReasonRestartStuck, "Old Pods in blue serve until the new ones are ready. Check the Pods: kubectl get pods -n prod -l ")
			w.wantsNoNotice("Restarted")
			w.wantsActions()
			w.colors[blue].older = 0
			w.run()
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.wantsRestart(1, true)
		},
		"a stuck restart is reported while the endpoints cannot follow a repair": func(t *testing.T) {
			w := stuck(t, stable, blue)
			w.colors[blue].older, w.colors[blue].missing = 0, 3
			w.touch(&w.services["shop"].version, func() { w.services["shop"].selector = ours("green") })
			w.run()
			if sw := w.rel.Status.Switch; sw.Reason != v1alpha2.SwitchRepair || sw.SettleTime != nil {
				t.Fatalf("the switch is %+v, want a repair that does not settle", sw)
			}
			w.pass(600 * time.Second)
			w.wantsStalled(v1alpha2.ReasonRestartStuck, "Check the Pods")
		},
		"without a deadline nothing is reported": func(t *testing.T) {
			w := stable(t, func(w *model) { w.rel.Spec.ProgressDeadlineSeconds = 0 })
			w.colors[blue].stubborn = true
			w.askRestart(1, "olga")
			w.run()
			w.pass(24 * time.Hour)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"the restart is requested again": func(t *testing.T) {
			w := stuck(t, stable, blue)
			w.colors[blue].stubborn = false
			w.askRestart(2, "olga")
			w.run()
			w.wantsActions("Restart blue")
			w.wantsRestart(2, true)
		},
		"a stuck restart does not fail the observation": func(t *testing.T) {
			w := stuck(t, secondObserved, green)
			w.pass(599 * time.Second)
			w.wantsTraffic(green)
			w.wantsNoNotice("RollbackStarted")
		},
		"an observed revision is rolled back when it loses its Pods": func(t *testing.T) {
			w := stuck(t, secondObserved, green)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"an observed revision is rolled back when some Pods stay missing": func(t *testing.T) {
			w := stuck(t, secondObserved, green)
			w.colors[green].missing = 1
			w.run()
			w.pass(16 * time.Second)
			w.wantsTraffic(blue)
		},
		"a new revision is still promoted": func(t *testing.T) {
			w := stuck(t, stable, blue)
			w.pass(600 * time.Second)
			w.release("v2")
			w.wantsTraffic(green)
			w.wantsNotice("RestartCanceled")
			if r := w.rel.Status.Previous.Restart; r == nil || r.CancelTime == nil || r.CompletionTime != nil {
				t.Errorf("on record is %+v, want it given up", r)
			}
		},
	})
}

// A rollback target serves with its existing Pods.
func TestRestartAndSwitches(t *testing.T) {
	fails := func(w *model) {
		w.colors[w.rel.Status.Active.Color].missing = 3
		w.did = nil
		w.run()
	}
	scenarios(t, map[string]func(*testing.T){
		"a new revision begins without a number": func(t *testing.T) {
			w := stable(t)
			w.askRestart(5, "olga")
			w.run()
			w.release("v2")
			w.wantsTraffic(green)
			w.wantsRestart(0, false)
			if n := w.restarts(green); n != "" {
				t.Errorf("it has number %s, want none", n)
			}
		},
		"a rollback target keeps its number and its Pods": func(t *testing.T) {
			w := stable(t)
			w.askRestart(5, "olga")
			w.run()
			w.release("v2")
			fails(w)
			w.wantsTraffic(blue)
			w.wantsActions("Shift blue epoch 3", "RoutePreview shop-preview blue")
			w.wantsRestart(5, true)
			w.askRestart(6, "olga")
			w.run()
			w.wantsActions("Restart blue")
		},
		"a restart is requested for the previous revision": func(t *testing.T) {
			w := secondObserved(t)
			w.ask(v1alpha2.RestartAnnotation, w.rel.Status.Previous.Digest+"/1", "olga")
			fails(w)
			w.wantsTraffic(blue)
			w.wantsActions("Shift blue epoch 3", "RoutePreview shop-preview blue")
			w.wantsNotice("RestartCanceled")
			w.wantsRestart(1, false)
			w.pass(time.Hour)
			w.wantsActions("Scale green 0")
		},
		"requested while traffic moves away": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.askRestart(1, "olga")
			w.did = nil
			w.run()
			w.wantsTraffic(green)
			w.wantsActions("Shift green epoch 2")
			w.wantsNotice("RestartCanceled")
			fails(w)
			w.wantsTraffic(blue)
			w.wantsActions("Shift blue epoch 3", "RoutePreview shop-preview blue")
		},
		"recorded but not begun when traffic moves away": func(t *testing.T) {
			w := stable(t)
			w.askRestart(1, "olga")
			w.rel.Status = rollout.Decide(w.observe()).Status
			w.colors[blue].template.Annotations = map[string]string{"x": "evil"}
			w.edit("v2")
			w.run()
			w.colors[blue].template.Annotations = nil
			w.ask(v1alpha2.RestartAnnotation, "", "")
			w.approve("bob")
			w.lag = true
			for w.rel.Status.Previous == nil && w.step() {
				w.did = nil
			}
			w.lag = false
			fails(w)
			w.wantsTraffic(blue)
			for _, did := range w.did {
				if did == "Restart blue" {
					t.Errorf("the operator did %q, but a rollback must not restart Pods", w.did)
				}
			}
		},
		"requested as soon as the Services select the revision": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.lag = true
			w.run()
			w.askRestart(1, "olga")
			w.did = nil
			w.run()
			w.wantsActions()
			w.wantsRestart(0, false)
			w.lag = false
			w.run()
			w.wantsActions("Restart green")
		},
		"requested at the moment of a rollback": func(t *testing.T) {
			w := secondObserved(t)
			w.askRestart(1, "olga")
			fails(w)
			w.wantsActions("Shift blue epoch 3", "RoutePreview shop-preview blue")
			w.wantsTraffic(blue)
		},
		"a partial promotion is rolled back": func(t *testing.T) {
			w := stable(t, withTwoServices)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.writes = 1
			w.step()
			w.writes = 1 << 30
			w.askRestart(1, "olga")
			w.colors[green].missing = 3
			w.did = nil
			w.run()
			w.wantsTraffic(blue)
			w.wantsNotice("RestartCanceled")
			w.wantsRestart(1, false)
			for _, did := range w.did {
				if did == "Restart blue" {
					t.Errorf("the operator did %q, but a rollback must not restart Pods", w.did)
				}
			}
		},
		"a revision from the history begins without a number": func(t *testing.T) {
			w := stable(t)
			first := w.rel.Status.Active.Digest
			w.askRestart(5, "olga")
			w.run()
			clear(w.records)
			w.run()
			for _, r := range w.records {
				if notes := r.Stored.Workloads[0].Template.Annotations; len(notes) > 0 {
					t.Errorf("the stored revision has %v, which are not part of it", notes)
				}
			}
			w.release("v2")
			w.pass(600 * time.Second)
			w.colors[blue] = &color{}
			w.did = nil
			w.askRollbackTo(first, "olga")
			w.rel.Annotations[v1alpha2.RestartAnnotation] = first + "/5"
			w.run()
			w.pass(time.Hour)
			w.wantsTraffic(blue)
			w.wantsActions("ApplyDeployment blue 3", "Shift blue epoch 3", "Scale green 0", "RoutePreview shop-preview blue")
			if n := w.restarts(blue); n != "" {
				t.Errorf("it has number %s, want none", n)
			}
		},
		"an older revision that is still in its color begins without a number": func(t *testing.T) {
			w := stable(t)
			first := w.rel.Status.Active.Digest
			w.askRestart(5, "olga")
			w.run()
			w.release("v2")
			w.pass(2 * time.Hour)
			w.did = nil
			w.askRollbackTo(first, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.did = nil
			w.askRestart(5, "olga")
			w.run()
			w.wantsActions("Restart blue")
		},
		"the active revision is restored from its record with its number": func(t *testing.T) {
			w := stable(t)
			w.askRestart(5, "olga")
			w.run()
			w.edit("v2")
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.run()
			*w.colors[blue] = color{}
			w.did = nil
			w.run()
			w.wantsActions("ApplyDeployment blue 3")
			w.wantsRestart(5, true)
		},
		"a revision that is applied again begins without a number": func(t *testing.T) {
			w := stable(t)
			w.askRestart(5, "olga")
			w.run()
			w.release("v2")
			w.pass(600 * time.Second)
			w.forward()
			w.release("v1")
			w.wantsTraffic(blue)
			w.wantsRestart(0, false)
			w.did = nil
			w.askRestart(5, "olga")
			w.run()
			w.wantsActions("Restart blue")
		},
	})
}
