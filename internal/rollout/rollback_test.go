// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestRollback(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D01 no ready Pod": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].missing = 3
			w.lag = true
			w.step()
			w.wants(v1alpha2.PhaseRollingBack)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonRollingBack)
			w.wantsTraffic(blue) // in the decision that saw it
			w.lag = false
			w.run()
			w.wants(v1alpha2.PhaseRolledBack)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "To try again, apply a fixed template")
			w.wantsNotice("RollbackStarted")
			w.wantsNotice("RolledBack")
			w.wantsActions("Shift blue epoch 3", "RoutePreview shop-preview blue")
		},
		"a Service that could not be taken over today": func(t *testing.T) {
			w := secondObserved(t)
			w.services["shop"].unsupported = "is not what it should be"
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"a check that fails": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.sick[green] = world.WrongAnswer
			w.run()
			w.wantsNoNotice("ApprovalCounted")
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "Check live failed")

			w.pass(time.Hour)
			w.wantsReplicas(green, 0)
			w.edit("v3")
			w.run()
			if e := w.rel.Status.RolledBack.Evidence; e.Check != "live" || len(e.Pods) != 3 || !strings.HasPrefix(e.Pods[0], "shop-green-") {
				t.Errorf("after its Pods have ended, the evidence is %+v", e)
			}
		},
		"some Pods missing for too long": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].missing = 1
			w.run()
			w.pass(14 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
			w.pass(time.Second)
			w.wantsTraffic(blue)
		},
		"short failures add up": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].missing = 1
			w.run()
			w.pass(14 * time.Second)
			w.colors[green].missing = 0
			w.run()
			w.pass(5 * time.Second)
			w.colors[green].missing = 1
			w.run()
			w.wantsTraffic(green)
			w.pass(time.Second)
			w.wantsTraffic(blue)
		},
		"Pods missing when the observation would end": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(595 * time.Second)
			w.colors[green].missing = 1
			w.run()
			w.pass(10 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
			w.pass(5 * time.Second)
			w.wantsTraffic(blue)
		},
		"D01 a rollback needs no approval and does not wait": func(t *testing.T) {
			w := secondObserved(t)
			w.policies, w.votes = nil, nil
			w.authors.Known = false
			w.problems = []string{"spec.x is wrong. Fix it"}
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.colors[blue].missing = 2 // the target is not complete
			w.colors[blue].starting = w.now
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"D01 before the endpoints have followed": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.lag = true
			w.run()
			w.wants(v1alpha2.PhasePromoting)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.lag = false
			w.run()
			w.wants(v1alpha2.PhaseRolledBack)
		},
		"a Service was misrouted at the same moment": func(t *testing.T) {
			w := secondObserved(t)
			was := w.rel.Status.Epoch
			w.colors[green].missing = 3
			w.touch(&w.services["shop"].version, func() { w.services["shop"].selector = w.selectorOf(blue) })
			w.lag = true
			w.step()
			if sw := w.rel.Status.Switch; sw.Reason != v1alpha2.SwitchRollback || sw.Epoch != was+1 {
				t.Errorf("the switch is %+v, want a rollback in epoch %d", sw, was+1)
			}
			w.lag = false
			w.run()
			w.wantsTraffic(blue)
		},
		"a Service is misrouted when the observation would end": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600*time.Second - time.Millisecond)
			w.touch(&w.services["shop"].version, func() { w.services["shop"].selector = w.selectorOf(blue) })
			w.now = w.now.Add(time.Minute)
			w.step()
			if a := w.rel.Status.Active; a.CompletionTime != nil {
				t.Errorf("it is finished while a Service is astray: %+v", a)
			}
			w.run()
			w.wantsTraffic(green)
			w.wants(v1alpha2.PhaseStable)
		},
		"D01 half switched, and the target dies": func(t *testing.T) {
			w := halfSwitched(t)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseRolledBack)
			w.wantsActions("Shift blue epoch 3", "RoutePreview shop-preview blue", "RoutePreview admin-preview blue")
			if a := w.rel.Status.Active; a.RevisionNumber != 1 || a.Epoch != 3 {
				t.Errorf("active is %+v, want the first revision", a)
			}
		},
		"half switched, and a Service refuses for too long": func(t *testing.T) {
			w := halfSwitched(t)
			w.writes = 0
			for range 3 {
				w.step()
			}
			w.wants(v1alpha2.PhasePromoting)
			w.now = w.now.Add(600 * time.Second)
			w.step()
			w.wants(v1alpha2.PhaseRollingBack)
		},
		"the same revision is not promoted again": func(t *testing.T) {
			w := rolledBack(t)
			w.pass(time.Hour)
			w.services["shop"].ports[0].Port = 81 // another digest
			w.run()
			w.wants(v1alpha2.PhaseRolledBack)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"C23 the same template with another annotation is promoted again": func(t *testing.T) {
			w := rolledBack(t)
			w.did = nil
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template.Annotations = map[string]string{"try": "2"} })
			w.run()
			w.wantsActions() // nodes may still send traffic to the rolled-back color
			w.pass(3 * time.Second)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"the authors of a failed revision are authors of the next one": func(t *testing.T) {
			w := secondObserved(t)
			w.authors.Names = []string{"carol"}
			w.edit("v3")
			w.run()
			w.colors[green].missing = 3
			w.run()
			if a := w.rel.Status.Candidate.Authors; len(a) != 2 || a[0] != "carol" || a[1] != "dev" {
				t.Errorf("the authors are %v, want carol and dev", a)
			}
			w.wantsTraffic(blue)
		},
		"sec/44 I11 one for each epoch, and never forward": func(t *testing.T) {
			w := rolledBack(t)
			w.colors[blue].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.wantsActions()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "reinstate it: kubectl annotate release shop -n prod --overwrite countersign.dev/reinstate=")
			w.pass(600 * time.Second)
			w.wantsTraffic(blue)
		},
		"D15 the failed color is scaled to zero in time": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].missing = 1
			w.run()
			w.pass(15 * time.Second)
			w.wantsTraffic(blue)
			w.pass(9 * time.Second)
			w.wantsReplicas(green, 3)
			w.pass(time.Second)
			w.wantsReplicas(green, 0)
		},
		"the operator waits for a target without ready Pods": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[blue].missing, w.colors[green].missing = 3, 3
			w.colors[green].staysBroken = true
			w.run()
			w.pass(10 * time.Minute)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "the previous revision has no ready Pod")
			w.wantsTraffic(green)
			w.colors[blue].missing = 2
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/119 a target that was scaled down and up is not verified before its Pods exist": func(t *testing.T) {
			w := secondObserved(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Replicas = ptr(int32(1)) })
			w.run()
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Replicas = ptr(int32(3)) })
			w.step()
			w.colors[green].missing, w.colors[green].starting = 2, w.now.Add(time.Minute)
			w.run()
			w.pass(601 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
			w.colors[green].missing = 0
			w.run()
			w.wants(v1alpha2.PhaseStable)
		},
		"sec/111 a new revision does not replace a target that may recover": func(t *testing.T) {
			w := secondObserved(t)
			w.edit("v3")
			w.colors[blue].missing, w.colors[green].missing = 3, 3
			w.run()
			w.pass(time.Minute)
			w.wantsTraffic(green)
			w.colors[blue].missing = 0
			w.run()
			w.wantsTraffic(green)
			w.pass(3 * time.Second) // it may recover too
			w.wantsTraffic(blue)
		},
		"sec/131 a short, unapproved deadline does not remove the target": func(t *testing.T) {
			w := secondObserved(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template, s.ProgressDeadlineSeconds = template("v3"), 60 })
			w.colors[blue].missing, w.colors[green].missing = 3, 3
			w.colors[green].staysBroken = true
			w.run()
			w.pass(9 * time.Minute)
			w.wantsTraffic(green)
			w.colors[blue].missing = 0
			w.run()
			w.wantsTraffic(blue)
		},
		"a fixed revision waits for a dead target as long as for a candidate": func(t *testing.T) {
			w := secondObserved(t)
			w.edit("v3")
			w.colors[blue].missing, w.colors[green].missing = 3, 3
			w.colors[green].staysBroken = true
			w.run()
			w.pass(12 * time.Minute)
			w.colors[blue].missing = 0
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			if got := w.image(blue); got != "v3" {
				t.Errorf("%s serves, want v3", got)
			}
		},
		"a missing target does not block a fixed revision": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.colors[blue] = &color{}
			w.outcomes["live"] = v1alpha2.CheckFailed
			w.run()
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonRollbackImpossible)
			w.pass(3 * time.Second)
			w.edit("v3")
			w.run()
			w.outcomes["live"] = v1alpha2.CheckPassed
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsTraffic(blue)
		},
		"a changed Deployment is not a rollback target": func(t *testing.T) {
			w := secondObserved(t)
			w.touch(&w.colors[blue].version, func() { w.colors[blue].template = template("other") })
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "was modified or deleted")
		},
		"two dead colors do not block a fixed revision": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.colors[blue].missing = 3
			w.run()
			w.edit("v3")
			w.run()
			w.pass(3 * time.Second)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"a target that dies before it has endpoints does not block a fixed revision": func(t *testing.T) {
			w := secondObserved(t)
			w.lag = true
			w.colors[green].missing = 3
			w.run()
			w.wants(v1alpha2.PhaseRollingBack)
			w.colors[blue].missing, w.lag = 3, false
			w.edit("v3")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.wants(v1alpha2.PhaseObserving)
		},
		"it does not wait for a repair that cannot be written": func(t *testing.T) {
			w := secondObserved(t, withTwoServices)
			w.services["shop"].selector = map[string]string{"app": "shop"}
			w.writes = 0
			w.step()
			w.colors[green].missing = 3
			w.step()
			w.wants(v1alpha2.PhaseRollingBack)
			w.writes = 9
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "The readiness probe failed")
		},
		"check results from before an operator restart do not finish the observation": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.results, w.outcomes["live"] = nil, v1alpha2.CheckRunning
			w.now = w.now.Add(time.Hour)
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.outcomes["live"] = v1alpha2.CheckFailed
			w.run()
			w.wantsTraffic(blue)
		},
		"a Service that only the failed revision had is also rolled back": func(t *testing.T) {
			w := stable(t)
			withTwoServices(w)
			w.release("v2")
			w.wantsTraffic(green)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Services = s.Services[:1]; s.Template = template("v1") })
			w.run()
			w.pass(3 * time.Second)
			w.release("v3")
			w.wantsTraffic(green)
		},
	})
}

// rolledBack is a world where green failed and blue serves again.
func rolledBack(t tester, changes ...func(*model)) *model {
	w := secondObserved(t, changes...)
	w.colors[green].missing = 3
	w.run()
	w.wants(v1alpha2.PhaseRolledBack)
	w.wantsTraffic(blue)
	w.colors[green].missing = 0
	w.run()
	w.did, w.reported = nil, nil
	return w
}

// halfSwitched is a world where the operator died after it had switched one of two
// Services to green.
func halfSwitched(t tester) *model {
	w := decided(t, withTwoServices)
	w.services["admin"].selector, w.services["admin"].epoch = w.selectorOf(green), 2
	w.touch(&w.services["admin"].version, func() {})
	return w
}
