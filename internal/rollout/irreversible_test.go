// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// irreversible marks every revision as irreversible.
func irreversible(w *model) { w.rel.Spec.Irreversible = true }

func TestIrreversible(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"it is shown before anybody votes": func(t *testing.T) {
			w := stable(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Irreversible = true })
			w.run()
			w.wantsWaiting("(irreversible)")
			if m := w.condition(v1alpha2.ConditionApproved).Message; !strings.Contains(m, ". The candidate is marked irreversible: after the switch, the operator does not roll back automatically. ") {
				t.Errorf("the message is %q", m)
			}
		},
		"the mark is part of the approved revision": func(t *testing.T) {
			w := awaiting(t)
			w.approve("bob")
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Irreversible = true })
			w.run()
			w.wantsTraffic(blue)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Irreversible = false })
			w.run()
			w.wantsTraffic(blue) // also when it is changed and reverted
			if n := w.rel.Status.RevisionNumber; n != 4 {
				t.Errorf("the revision number is %d, want 4", n)
			}
		},
		"no ready Pod": func(t *testing.T) {
			w := secondObserved(t, irreversible)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonIrreversible, "Apply a fixed template, or roll back: kubectl annotate release shop -n prod --overwrite countersign.dev/rollback=irreversible:sha256:")
			w.pass(2 * time.Hour)
			w.wantsTraffic(green)
			w.wants(v1alpha2.PhaseObserving)
			w.colors[green].missing = 0
			w.run()
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseStable)
		},
		"a check that fails": func(t *testing.T) {
			w := secondObserved(t, irreversible, withChecks)
			w.outcomes["live"] = v1alpha2.CheckFailed
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonIrreversible, "Check live failed")
		},
		"people roll back": func(t *testing.T) {
			w := secondObserved(t, irreversible)
			w.colors[green].missing = 3
			w.run()
			w.ask(v1alpha2.RollbackAnnotation, "irreversible:"+w.rel.Status.Active.Digest, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "olga requested a rollback")
		},
		"people roll back without a confirmation": func(t *testing.T) {
			w := finished(t, irreversible)
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(green)
		},
		"people continue with a new revision": func(t *testing.T) {
			w := secondObserved(t, irreversible)
			w.colors[green].missing = 3
			w.run()
			w.now = w.now.Add(time.Minute)
			w.edit("v3")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"a revision that was applied earlier is not a decision": func(t *testing.T) {
			w := secondObserved(t, irreversible)
			w.edit("v3")
			w.run()
			w.pass(time.Minute)
			w.colors[green].missing = 3
			w.run()
			w.pass(2 * time.Hour)
			w.wants(v1alpha2.PhaseObserving)
			w.ask(v1alpha2.RollbackAnnotation, "irreversible:"+w.rel.Status.Active.Digest, "olga")
			w.run()
			w.wantsTraffic(blue)
		},
		"a revision that was applied earlier continues when the active one recovers": func(t *testing.T) {
			w := secondObserved(t, irreversible)
			w.edit("v3")
			w.run()
			w.colors[green].missing = 3
			w.run()
			w.colors[green].missing = 0
			w.run()
			if since := w.rel.Status.Active.FailureTime; since != nil {
				t.Errorf("it fails since %s", since)
			}
			w.pass(600 * time.Second)
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"the Deployment is deleted": func(t *testing.T) {
			w := finished(t, irreversible)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.edit("v3")
			w.run()
			clear(w.records)
			w.colors[green] = &color{}
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonIrreversible, "The active Deployment was deleted")
		},
		"there is no previous revision": func(t *testing.T) {
			w := observing(t, irreversible)
			w.colors[blue].missing = 3
			w.run()
			w.wantsStalled(v1alpha2.ReasonIrreversible, "There is no previous revision for a rollback. Apply a fixed template")
		},
		"a partial switch is rolled back": func(t *testing.T) {
			w := decided(t, withTwoServices, irreversible)
			w.services["admin"].selector, w.services["admin"].epoch = w.selectorOf(green), 2
			w.touch(&w.services["admin"].version, func() {})
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"a rollback from a later revision works as usual": func(t *testing.T) {
			w := stable(t, irreversible)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Irreversible = false })
			w.release("v2")
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
	})
}
