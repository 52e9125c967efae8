// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// withoutCanVeto has a rule that does not set canVeto.
func withoutCanVeto(w *model) { w.policies[0].Rules[0].VetoByDefault = true }

// rejectedByCarol has v2 as the candidate, after carol has rejected and bob has approved it.
func rejectedByCarol(t *testing.T, changes ...func(*model)) *model {
	t.Helper()
	w := stable(t, append([]func(*model){withChecks, onCall, withoutCanVeto}, changes...)...)
	w.edit("v2")
	w.run()
	w.reject("carol")
	w.approve("bob")
	w.run()
	w.pass(time.Hour)
	w.wants(v1alpha2.PhaseRejected)
	w.wantsTraffic(blue)
	w.wantsReplicas(green, 0)
	return w
}

func TestDefaultVeto(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"it blocks until it is withdrawn": func(t *testing.T) {
			w := rejectedByCarol(t)
			w.withdraw("carol")
			w.run()
			w.wantsTraffic(green)
		},
		"break-glass overrides it, and needs a review although the approvals are present": func(t *testing.T) {
			w := rejectedByCarol(t)
			if blocker := w.rel.Status.Blockers.Find(v1alpha2.ReasonRejected); !slices.Contains(blocker.Commands, "break-glass") {
				t.Errorf("the blocker does not offer break-glass: %+v", blocker)
			}
			w.breakGlass()
			w.run()
			w.wantsTraffic(green)
			promotion := w.rel.Status.History[0]
			if promotion.Reason != v1alpha2.SwitchBreakGlass || !slices.Equal(promotion.RejectedBy, []string{"carol"}) {
				t.Errorf("the history has %+v", promotion)
			}
			if len(w.rel.Status.BreakGlassReviews) != 1 {
				t.Errorf("to be reviewed are %+v", w.rel.Status.BreakGlassReviews)
			}
		},
		"it returns when break-glass is withdrawn": func(t *testing.T) {
			w := rejectedByCarol(t)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.breakGlass()
			w.run()
			w.wantsReplicas(green, 3)
			w.breakGlassRequests = nil
			delete(w.outcomes, "smoke")
			w.run()
			w.wants(v1alpha2.PhaseRejected)
			w.wantsTraffic(blue)
		},
		"an invalid break-glass request does not lift it": func(t *testing.T) {
			w := rejectedByCarol(t)
			w.breakGlass()
			w.breakGlassRequests[0].Groups = nil
			w.run()
			w.wants(v1alpha2.PhaseRejected)
			w.wantsReplicas(green, 0)
		},
		"it stops neither a rollback nor a reinstatement": func(t *testing.T) {
			w := rejectedByCarol(t)
			w.breakGlass()
			w.run()
			w.breakGlassRequests = nil
			w.rollBack()
			w.wantsTraffic(blue)
			w.reinstate()
		},
		"a rejection after the rollback does not stop a reinstatement": func(t *testing.T) {
			w := secondObserved(t, withoutCanVeto)
			w.rollBack()
			w.reject("carol")
			w.run()
			w.reinstate()
		},
	})
}

func TestDefaultVetoAndSecrets(t *testing.T) {
	newPassword := func(w *model) { w.config[password] = "hmac-sha256:p2" }
	for name, tc := range map[string]struct {
		change func(*model)
		want   v1alpha2.Color
	}{
		"only a Secret":                    {newPassword, green},
		"only a Secret, and canVeto: true": {func(w *model) { newPassword(w); w.policies[0].Rules[0].VetoByDefault = false }, blue},
		"a Secret and a ConfigMap":         {func(w *model) { newPassword(w); w.config[settings] = "sha256:s2" }, blue},
		"a Secret and an image":            {func(w *model) { newPassword(w); w.rel.Spec.Template = configured("v2") }, blue},
		"only a ConfigMap":                 {func(w *model) { w.config[settings] = "sha256:s2" }, blue},
	} {
		t.Run(name, func(t *testing.T) {
			w := stable(t, withConfig, withoutCanVeto)
			w.policies[0].Rules[0].Users = []string{"bob", "carol", "zoe"}
			tc.change(w)
			w.run()
			w.reject("zoe")
			w.approveBoth()
			w.run()
			w.wantsTraffic(tc.want)
			if tc.want == blue {
				w.wants(v1alpha2.PhaseRejected)
			}
		})
	}
}
