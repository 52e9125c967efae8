// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestSignalsFollowTheEndpoints(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"Available stays true while the endpoints follow a promotion": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.lag = true
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhasePromoting)
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"a candidate is not tested until its preview reaches it": func(t *testing.T) {
			w := stable(t)
			w.lag = true
			w.edit("v2")
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.wantsWaiting("the endpoints of the preview Services")
			w.lag = false
			w.follow()
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
	})
}

func TestOnlyACheckOfThePresentReportsAnOutage(t *testing.T) {
	query := v1alpha2.Check{Name: "live", Prometheus: &v1alpha2.PrometheusCheck{Address: "http://prometheus.monitoring.svc", Query: "up", Min: "1"}}
	for want, live := range map[metav1.ConditionStatus]v1alpha2.Check{metav1.ConditionFalse: check("live"), metav1.ConditionUnknown: query} {
		w := secondObserved(t, func(w *model) {
			w.rel.Spec.Checks = &v1alpha2.Checks{PostPromotion: []v1alpha2.Check{live}}
			w.rel.Spec.Irreversible = true // so that the revision stays active
		})
		w.outcomes["live"] = v1alpha2.CheckFailed
		w.run()
		w.wantsCondition(v1alpha2.ConditionAvailable, want, v1alpha2.ReasonCheckFailed)
	}
}
