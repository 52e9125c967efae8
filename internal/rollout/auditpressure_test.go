// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestAuditPressure(t *testing.T) {
	nearlyFull, full := world.Capacity{WhyNearlyFull: "Nearly full"}, world.Capacity{WhyFull: "Full"}
	waitsWith := func(t *testing.T, capacity world.Capacity) *model {
		w := stable(t, onCall)
		w.auditCapacity = capacity
		w.edit("v2")
		w.run()
		w.approve("bob")
		w.run()
		w.pass(time.Hour)
		w.wantsTraffic(blue)
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"deployers and approvers are warned, and promotions go on": func(t *testing.T) {
			w := stable(t)
			w.auditCapacity = nearlyFull
			w.run()
			w.wantsNotice(effect.EventRiskDetected)
			w.wantsCondition(v1alpha2.ConditionAuditPressure, metav1.ConditionTrue, v1alpha2.ReasonAuditTrailNearLimit)
			w.edit("v2")
			w.run()
			if st := w.rel.Status; !slices.Contains(st.Warnings, "Nearly full") || !slices.Contains(st.Review.Summary, "Warning: Nearly full") {
				t.Errorf("the warnings are %q, and approvers read %q", st.Warnings, st.Review.Summary)
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"the warning stays during a restart of the operator": func(t *testing.T) {
			w := stable(t)
			for _, w.auditCapacity = range []world.Capacity{nearlyFull, {SizeUnknown: true}} {
				w.run()
				if got := w.rel.Status.Warnings; !slices.Contains(got, "Nearly full") {
					t.Errorf("with %+v, the warnings are %q", w.auditCapacity, got)
				}
			}
		},
		"a promotion waits until there is capacity": func(t *testing.T) {
			w := waitsWith(t, full)
			w.wantsCondition(v1alpha2.ConditionAuditPressure, metav1.ConditionTrue, v1alpha2.ReasonAuditTrailFull)
			w.auditCapacity = world.Capacity{}
			w.run()
			w.wantsTraffic(green)
			w.wantsCondition(v1alpha2.ConditionAuditPressure, "", "")
		},
		"a restart of the operator lets no promotion through": func(t *testing.T) {
			waitsWith(t, world.Capacity{SizeUnknown: true}).wantsCondition(v1alpha2.ConditionAuditPressure, "", "")
		},
		"break-glass goes on": func(t *testing.T) {
			w := stable(t, onCall)
			w.auditCapacity = full
			w.edit("v2")
			w.run()
			w.breakGlass()
			w.run()
			w.wantsTraffic(green)
		},
		"a rollback and a reinstatement go on": func(t *testing.T) {
			w := stable(t)
			w.release("v2")
			w.auditCapacity = full
			w.rollBack()
			w.wantsTraffic(blue)
			w.reinstate()
			w.wantsTraffic(green)
		},
	})
}
