// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func TestFirstRelease(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D04 the gate applies to the first revision": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic("")
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonNothingPromoted)
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionFalse, v1alpha2.ReasonNothingPromoted)
			w.wantsWaiting("1 approval from bob or carol")
			w.pass(1000 * time.Hour) // I15: people take their time
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsCondition(v1alpha2.ConditionStalled, "", "")
		},
		"a policy needs no approval": func(t *testing.T) {
			w := newModel(t, withChecks, func(w *model) { w.policies = []approval.Policy{{Name: "staging", WithoutApproval: true}} })
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(blue)
		},
		"the next revision does not wait, because there is no rollback target": func(t *testing.T) {
			w := observing(t)
			w.edit("v2")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.edit("v3")
			w.run()
			w.wants(v1alpha2.PhaseObserving)
		},
		"a paused Release does not claim to serve": func(t *testing.T) {
			w := newModel(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.run()
			w.wants(v1alpha2.PhasePaused)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonNothingPromoted)
			if c := w.condition(v1alpha2.ConditionReady); c.Message != "No revision has been promoted yet. The Release is paused" {
				t.Errorf("Ready says %q", c.Message)
			}
		},
		"from nothing to Stable": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.wantsActions("AddFinalizer", "Unroute shop", "ApplyDeployment blue 3", "RoutePreview shop-preview blue")
			w.approve("bob")
			w.run()
			w.wantsActions("Shift blue epoch 1")
			w.wants(v1alpha2.PhaseObserving)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.wantsTraffic(blue)
			w.pass(599 * time.Second)
			w.wants(v1alpha2.PhaseObserving)
			w.pass(time.Second)
			w.wants(v1alpha2.PhaseStable)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.wantsCondition(v1alpha2.ConditionReleased, metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.wantsCondition(v1alpha2.ConditionReconciling, "", "")
			for _, n := range []string{"CandidateDetected", "CandidateReady", "ChecksPassed", "ApprovalCounted", "ReleaseApproved", "TrafficSwitched", "TrafficSettled", "ReleaseFinished"} {
				w.wantsNotice(n)
			}
			w.wantsActions()
		},
		"D04 a Service that serves others keeps serving them until the switch": func(t *testing.T) {
			w := newModel(t)
			w.services["shop"].selector = map[string]string{"app": "legacy"}
			w.services["shop"].others = 2
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsActions("AddFinalizer", "TakeOwnership shop", "ApplyDeployment blue 3", "RoutePreview shop-preview blue")
			w.wantsWaiting("spec.workloads")
			w.services["shop"].others = 0 // its endpoints go with the selector
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/83 a Release that is created again reports which Pods receive the traffic": func(t *testing.T) {
			w := stable(t)
			w.leave()
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			w.rel.ObjectMeta = metav1.ObjectMeta{Namespace: "prod", Name: "shop", UID: "uid-2", Generation: 1}
			w.rel.Status = v1alpha2.ReleaseStatus{}
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionTrue, v1alpha2.ReasonAdoptedServing)
			if m := w.condition(v1alpha2.ConditionAvailable).Message; !strings.Contains(m, "Deployment shop-blue of an earlier Release still serves Service shop") {
				t.Errorf("it says %q", m)
			}
		},
		"sec/83 so does one whose Service selects other Pods": func(t *testing.T) {
			w := newModel(t)
			w.services["shop"].selector = map[string]string{"app": "legacy"}
			w.services["shop"].others = 2
			w.run()
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionTrue, v1alpha2.ReasonAdoptedServing)
		},
		"a Service that would select the candidate is unrouted if it has no endpoints": func(t *testing.T) {
			w := newModel(t)
			w.services["shop"].selector = map[string]string{"app": "shop"}
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			if e := w.services["shop"].endpoints.Blue; e != 0 {
				t.Errorf("%d Pods of the candidate get traffic", e)
			}
		},
		"a selector that matches the candidate and other Pods is a fault": func(t *testing.T) {
			w := newModel(t)
			w.services["shop"].selector = map[string]string{"app": "shop"}
			w.services["shop"].others = 2
			w.run()
			w.wantsStalled(v1alpha2.ReasonSelectorConflict, "a selector that matches only those Pods")
			w.wantsActions("AddFinalizer")
		},
		"a selector with the operator's labels that matches other Pods is a fault": func(t *testing.T) {
			w := newModel(t)
			w.services["shop"].selector = map[string]string{v1alpha2.ReleaseLabel: "shop"}
			w.services["shop"].others = 2
			w.run()
			w.wantsStalled(v1alpha2.ReasonSelectorConflict, "kubectl edit service shop -n prod")
		},
		"D04 a Service that selects an unapproved color is unrouted": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.services["shop"].selector = ours("blue")
			w.run()
			w.wantsTraffic("")
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseObserving)
		},
		"the reason why there are no Pods is in the column": func(t *testing.T) {
			w := newModel(t)
			w.colors[blue].slow = true
			w.run()
			w.wantsWaiting("the candidate's Pods")
			w.colors[blue].quota = "exceeded quota: team"
			w.run()
			w.wantsWaiting("the candidate's Pods: Kubernetes cannot create its Pods: exceeded quota: team")
			w.colors[blue].trouble = "its container app cannot start"
			w.run()
			w.wantsWaiting("the candidate's Pods: its container app cannot start")
		},
		"the API server refuses the Deployment": func(t *testing.T) {
			w := newModel(t)
			w.colors[blue].slow = true
			w.run()
			w.refused = "create Deployment prod/shop-blue: spec.template.spec.containers[0].name: Duplicate value"
			w.run()
			w.wantsStalled(v1alpha2.ReasonWriteDenied, "Duplicate value")
			w.refused, w.colors[blue].slow = "", false
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsCondition(v1alpha2.ConditionStalled, "", "")
		},
		"a stable Release without a ready Pod does not look healthy": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].missing = 3
			w.run()
			w.wantsWaiting("a ready Pod of blue")
		},
		"Pods that never start exceed the deadline": func(t *testing.T) {
			w := newModel(t)
			w.colors[blue].slow = true
			w.run()
			w.wants(v1alpha2.PhasePreparing)
			w.wantsWaiting("the candidate's Pods")
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseFailed)
			w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded, "kubectl events -n prod --for pod/shop-blue-0")
			w.wantsNotice("ReleaseHalted")
		},
		"the first revision may recover from losing all Pods, because there is no rollback target": func(t *testing.T) {
			w := observing(t)
			w.colors[blue].missing = 3
			w.run()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "there is no previous revision")
			w.pass(20 * time.Second)
			w.colors[blue].missing = 0
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.wantsActions()
		},
		"after a permanent failure, a fixed revision can be released": func(t *testing.T) {
			w := observing(t, withChecks)
			w.outcomes["live"] = v1alpha2.CheckFailed
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonRollbackImpossible)
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionFalse, v1alpha2.ReasonCheckFailed)
			w.wantsNotice("Stalled")
			w.outcomes["live"] = v1alpha2.CheckPassed
			w.release("v2")
			w.wants(v1alpha2.PhaseObserving)
			w.wantsTraffic(green)
		},
		"a fixed revision replaces Pods that crash before the endpoints follow": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.approve("bob")
			w.lag = true
			w.run()
			w.wants(v1alpha2.PhasePromoting)
			w.wantsWaiting("the Services to select blue")
			w.lag, w.colors[blue].missing = false, 3
			w.run()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "The readiness probe failed")
			w.release("v2")
			w.wants(v1alpha2.PhaseObserving)
			w.wantsTraffic(green)
		},
	})
}
