// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
)

func TestPromotion(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"step by step": func(t *testing.T) {
			w := stable(t, withChecks, withTwoServices)
			w.edit("v2")
			w.run()
			w.wantsActions("ApplyDeployment green 3", "RoutePreview shop-preview green", "RoutePreview admin-preview green")
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonAwaitingApproval)
			w.wantsCondition(v1alpha2.ConditionReleased, metav1.ConditionFalse, v1alpha2.ReasonAwaitingApproval)
			w.wantsNotice("ChecksPassed")
			w.wantsTraffic(blue)
			w.approve("carol")
			w.run()
			w.wantsActions("Shift green epoch 2")
			w.wantsTraffic(green)
			w.wantsReplicas(blue, 3) // I3
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseStable)
			w.wantsReplicas(blue, 3)
			w.pass(3600 * time.Second)
			w.wantsReplicas(blue, 0)
			w.wantsActions("Scale blue 0")
			w.wantsNotice("ColorRetired")
		},
		"the approvers of the active revision stay on record": func(t *testing.T) {
			w := secondObserved(t)
			before := w.rel.Status.Previous.Approvers
			for range 12 { // as many switches as push a promotion out of the history
				w.touch(&w.services["shop"].version, func() { w.services["shop"].selector = map[string]string{"app": "other"} })
				w.run()
				w.pass(time.Hour)
			}
			if h := w.rel.Status.History; h[len(h)-1].Reason != v1alpha2.SwitchRepair {
				t.Fatalf("the promotion is still in the history: %+v", h)
			}
			if a := w.rel.Status.Active; len(a.Approvers) != 1 || len(before) != 1 {
				t.Errorf("%q approved the active revision, and %q the previous one", a.Approvers, before)
			}
		},
		"D12 the decision is on record before traffic moves": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.writes = 0 // the operator dies after the commit
			w.step()
			w.wants(v1alpha2.PhasePromoting)
			w.wantsWaiting("the Services to select green")
			w.wantsTraffic(blue)
			if sw := w.rel.Status.Switch; sw.Epoch != 2 || len(sw.To.Approvers) != 1 || sw.To.Approvers[0] != "bob" || *sw.From != blue {
				t.Errorf("the record is %+v", sw)
			}
			w.writes = 9
			w.run()
			w.wantsTraffic(green)
			if h := w.rel.Status.History; len(h) != 2 || h[0].Epoch != 3 || h[0].Approvers[0] != "bob" {
				t.Errorf("it decides again, and the history is %+v", h)
			}
		},
		"D08 D09 the previous color is unchanged while endpoints still use it": func(t *testing.T) {
			w := stable(t, func(w *model) { w.rel.Spec.ScaleDownDelaySeconds, w.rel.Spec.ObservationSeconds = ptr(int32(0)), 1 })
			w.edit("v2")
			w.run()
			w.lag = true
			w.approve("bob")
			w.run()
			w.pass(time.Hour)
			w.wants(v1alpha2.PhasePromoting)
			w.wantsReplicas(blue, 3)
			w.lag = false
			w.run()
			w.pass(time.Second)
			w.wants(v1alpha2.PhaseStable)
			w.wantsReplicas(blue, 3) // nodes may still send to it
			w.pass(2 * time.Second)
			w.wantsReplicas(blue, 0)
		},
		"traffic does not move to fewer Pods than serve": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.did = nil
			w.touch(&w.colors[blue].version, func() { w.colors[blue].replicas = 5 }) // by hand
			w.approve("bob")
			w.step()
			w.wantsActions("Scale blue 3")
			if sw := w.rel.Status.Switch; sw.Epoch != 1 {
				t.Errorf("a switch was decided: %+v", sw)
			}
			w.run()
			w.wantsActions("Shift green epoch 2")
			w.wantsTraffic(green)
		},
		"a Release without a ready Pod is not stable": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].missing = 3
			w.run()
			w.wants(v1alpha2.PhaseUnavailable)
			w.colors[blue].missing = 2
			w.run()
			w.wants(v1alpha2.PhaseStable)
		},
		"a revision that waits for an observation says how to start it": func(t *testing.T) {
			w := secondObserved(t)
			w.edit("v3")
			w.run()
			w.wantsWaiting("10 minutes of observation (the next revision starts afterward, or after a rollback)")
			w.askRollback("erin")
			w.run()
			w.pass(30 * time.Second) // the nodes stop sending traffic to green
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"the active color lost Pods": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.colors[blue].missing = 3
			w.run()
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonUnavailable)
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionFalse, v1alpha2.ReasonUnavailable)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"sec/05 A, B, A needs votes again": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			second := w.rel.Status.Candidate.Digest
			w.edit("v1")
			w.run()
			if c := w.rel.Status.Candidate; c != nil {
				t.Errorf("the active revision is its own candidate: %+v", c)
			}
			w.wants(v1alpha2.PhaseStable)
			w.edit("v2")
			w.run()
			if c := w.rel.Status.Candidate; c.Digest == second || c.RevisionNumber != 3 {
				t.Errorf("the second time it is %+v", c)
			}
			w.votes["bob"] = vote("bob", second, w.now)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"sec/52 after an irreversible revision, the previous one needs votes, even while it still runs": func(t *testing.T) {
			w := secondObserved(t)
			w.forward()
			w.edit("v1")
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.wantsActions()
			w.pass(600 * time.Second)
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseObserving)
		},
		"a revision that is applied during an observation waits for its end": func(t *testing.T) {
			w := secondObserved(t)
			w.edit("v3")
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsActions() // I3
			w.wantsWaiting("the next revision starts afterward, or after a rollback")
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsActions("ApplyDeployment blue 3", "RoutePreview shop-preview blue")
			if f := w.rel.Status.Previous; f != nil {
				t.Errorf("%+v is the previous revision, but another revision uses its color", f)
			}
		},
		"sec/04 an edit between the decision and the switch cancels the promotion": func(t *testing.T) {
			w := decided(t)
			w.edit("v3")
			w.run()
			w.wantsNotice("SwitchCanceled")
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsActions("Fence epoch 2", "RoutePreview shop-preview blue", "ApplyDeployment green 3", "RoutePreview shop-preview green")
		},
		"sec/35 authors add up while the candidate changes": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.authors.Names = []string{"bob"}
			w.edit("v3")
			w.run()
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			if a := w.rel.Status.Candidate.Authors; len(a) != 2 {
				t.Errorf("the authors are %v, want both", a)
			}
			w.approve("carol")
			w.run()
			w.wants(v1alpha2.PhaseObserving)
		},
	})
}

// decided is a world where the operator died after it had recorded that traffic
// goes from blue to green, and before it wrote any Service.
func decided(t tester, changes ...func(*model)) *model {
	w := stable(t, changes...)
	w.interrupt("v2")
	return w
}

// interrupt lets the operator record the promotion of an image, and then fail before it writes anything else.
func (w *model) interrupt(image string) {
	w.t.Helper()
	w.edit(image)
	w.run()
	w.approve("bob")
	w.writes = 0
	w.step()
	w.wants(v1alpha2.PhasePromoting)
	w.writes, w.did, w.reported = 1<<30, nil, nil
}

// Another admission policy can refuse every switch. The operator must not retry at full speed.
func TestCanceledAgainAndAgain(t *testing.T) {
	w := decided(t)
	for epoch := int64(3); epoch <= 4; epoch++ {
		w.step() // cancels
		w.writes = 0
		w.step()
		if sw := w.rel.Status.Switch; sw.Epoch != epoch || !sw.InFlight() {
			t.Fatalf("the switch is %+v, want an immediate try with epoch %d", sw, epoch)
		}
		w.writes = 1 << 30
	}
	w.run()
	w.wantsTraffic(blue)
	w.wantsWaiting("the next retry")
	w.pass(10 * time.Second)
	w.run()
	w.wantsTraffic(green)
}

// People on call see the trouble of the active revision in kubectl get, whatever else the Release waits for.
func TestTroubleOfTheActiveRevision(t *testing.T) {
	w := stable(t)
	s := w.observe()
	deploymentIn(s, blue).Trouble = "exceeded quota"
	if got := rollout.Decide(s).Status.WaitingFor; got != "more Pods of blue: Kubernetes cannot create its Pods: exceeded quota" {
		t.Errorf("it waits for %q", got)
	}
	w.edit("v2")
	w.run()
	s = w.observe()
	deploymentIn(s, blue).Ready = 0
	if got := rollout.Decide(s).Status.WaitingFor; got != "a ready Pod of blue; "+w.rel.Status.WaitingFor {
		t.Errorf("it waits for %q", got)
	}
}

func TestTheHistoryNamesWhoRejectedAPromotedRevision(t *testing.T) {
	w := stable(t, func(w *model) { w.policies[0].Rules[0].CanVeto = false })
	w.edit("v2")
	w.run()
	w.reject("carol")
	w.approve("bob")
	w.run()
	if h := w.rel.Status.History; len(h[0].RejectedBy) != 1 || h[0].RejectedBy[0] != "carol" || h[1].RejectedBy != nil {
		t.Errorf("the history is %+v, want only the last promotion to be rejected by carol", h)
	}
}
