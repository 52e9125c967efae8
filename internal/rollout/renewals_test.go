// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestUndecidedRenewals(t *testing.T) {
	// renewed has an active revision whose Secret turns out to have a controller, as after an upgrade of the operator.
	renewed := func(t *testing.T) *model {
		w := stable(t, withConfig, onCall)
		w.named = configured
		w.renewedSecret = password.Name
		w.run()
		w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		return w
	}
	blocked := func(t *testing.T) *model {
		w := renewed(t)
		w.applyWith("v2")
		w.pass(time.Hour)
		w.wantsStalled(v1alpha2.ReasonRenewalUndecided, `trustedAutomation: [{user: "cert-manager", may: [RotateSecrets]}]`)
		w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonRenewalUndecided)
		w.wantsNothingStarted(green)
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"approvals promote nothing until the team decides": func(t *testing.T) {
			w := blocked(t)
			w.approveBoth()
			w.pass(time.Minute)
			w.wantsTraffic(blue)
			w.respec(func(spec *v1alpha2.ReleaseSpec) {
				spec.Config = &v1alpha2.ConfigSpec{ApproveEachValue: []string{password.Name}}
			})
			w.run()
			w.approveBoth()
			w.run()
			w.wantsTraffic(green)
		},
		"a renewal alone is not blocked": func(t *testing.T) {
			w := renewed(t)
			w.config[password] = "hmac-sha256:p2"
			w.pass(time.Minute)
			w.approveBoth()
			w.run()
			w.wantsTraffic(green)
		},
		"break-glass and its rollback are not blocked": func(t *testing.T) {
			w := blocked(t)
			w.breakGlass()
			w.run()
			w.wantsTraffic(green)
			w.applyWith("v1")
			w.pass(time.Minute)
			w.wantsTraffic(blue)
		},
	})
}
