// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestDeletingAPodThatRunsSomethingElse(t *testing.T) {
	step := func(p *plan) { p.upkeep.deleteOtherPod(p.serving.previous.Content) }
	testStep(t, all(withPrevious, otherPodInGreen), step, []row{
		{"all Pods are ready", asIs, "DeletePod, event PodDeleted"},
		{"another Pod is not ready", func(p *plan) { p.Green.Ready = 2 }, noEffect},
		{"this Pod is not ready", func(p *plan) { p.Green.Ready, p.Green.Pods[0].Ready = 2, false }, "DeletePod, event PodDeleted"},
		{"it terminates", func(p *plan) { p.Green.Pods[0].Terminating = true }, noEffect},
		{"it has ended", func(p *plan) { p.Green.Pods[0].Ended = true }, noEffect},
		{"a changed Deployment", greenChanged, noEffect},
		{"a paused Deployment", func(p *plan) { p.Green.Paused = true }, noEffect},
		{"a Deployment with a stale status", func(p *plan) { p.Green.Settled = false }, noEffect},
		{"the Deployment is replacing Pods", func(p *plan) { p.Green.Total = 4 }, noEffect},
	})
}

func TestCollectingCopies(t *testing.T) {
	step := func(p *plan) { p.upkeep.collect() }
	testStep(t, withCopy, step, []row{
		{"unused", noActive, "MarkConfig(Unused)"},
		{"already marked", func(p *plan) { p.Config.Copies[0].Unused = true }, "DeleteConfig"},
		{"foreign", foreignCopy, noEffect},
		{"of the active revision", func(p *plan) { p.serving.active.Config = settingsOnly }, noEffect},
		{"of the previous revision", all(withPrevious, func(p *plan) { p.serving.previous.Config = settingsOnly }), noEffect},
		{"of the candidate", all(withCandidate, func(p *plan) { p.candidate.status.Config = settingsOnly }), noEffect},
		{"of a switch", all(promoting, func(p *plan) { p.traffic.current.To.Config = settingsOnly }), noEffect},
		{"of a record", all(inHistory(0), recordHasSettings), noEffect},
		{"of a deleted record", all(inHistory(0), func(p *plan) { p.Records = nil }), "MarkConfig(Unused)"},
	})
}

func TestDeletingRecords(t *testing.T) {
	step := func(p *plan) { p.upkeep.deleteRecords() }
	testStep(t, inHistory(0), step, []row{
		{"in the history", asIs, noEffect},
		{"not in the history", func(p *plan) { p.serving.revisions = nil }, "DeleteRecord"},
	})
}

func withBudget(p *plan) {
	p.Blue.Budget = Budget{Exists: true, Intact: true, MaxUnavailable: "25%"}
	p.upkeep.budgets = []v1alpha1.BudgetStatus{{Color: blue, MaxUnavailable: "25%"}}
}

func otherBudgetRecorded(p *plan) {
	p.upkeep.budgets[0] = v1alpha1.BudgetStatus{Color: blue, Other: "other"}
}

func budgetChanged(p *plan) { p.Blue.Budget.Intact = false }

func TestKeepingABudget(t *testing.T) {
	step := func(p *plan) { p.upkeep.applyBudget(blue) }
	testStep(t, withBudget, step, []row{
		{"intact", asIs, noEffect},
		{"read for the first time", func(p *plan) { p.upkeep.budgets = nil }, "+budgets"},
		{"deleted", func(p *plan) { p.Blue.Budget.Exists = false },
			"ApplyBudget(blue), event BudgetRestored, -budgets.blue.maxUnavailable, budgets.blue.repairTimes=[now]"},
		{"changed", budgetChanged, "ApplyBudget(blue), event BudgetRestored, -budgets.blue.maxUnavailable, budgets.blue.repairTimes=[now]"},
		{"another value", func(p *plan) { p.Blue.Budget.MaxUnavailable = "3" },
			"ApplyBudget(blue), event BudgetRestored, -budgets.blue.maxUnavailable, budgets.blue.repairTimes=[now]"},
		{"changed too often", all(budgetChanged, func(p *plan) { p.upkeep.budgets[0].RepairTimes = []metav1.Time{*ago(1), *ago(2), *ago(60)} }),
			"alarm BudgetConflict, wake 9m0s"},
		{"changed often long ago", all(budgetChanged, func(p *plan) { p.upkeep.budgets[0].RepairTimes = []metav1.Time{*ago(1), *ago(2), *ago(600)} }),
			"ApplyBudget(blue), event BudgetRestored, -budgets.blue.maxUnavailable, budgets.blue.repairTimes=[now now-1s now-2s]"},
		{"another budget covers the Pods", func(p *plan) { p.Blue.Budget.Other = "other" },
			"DeleteBudget(blue), event BudgetLeftToOthers, -budgets.blue.maxUnavailable, budgets.blue.other=other"},
		{"that budget is reported once", all(otherBudgetRecorded, func(p *plan) { p.Blue.Budget = Budget{Other: "other"} }), noEffect},
		{"that budget is gone", all(otherBudgetRecorded, func(p *plan) { p.Blue.Budget = Budget{} }), "ApplyBudget(blue), -budgets"},
		{"a terminating Deployment", blueTerminating, "DeleteBudget(blue), -budgets"},
		{"a foreign Deployment", blueForeign, "DeleteBudget(blue), -budgets"},
		{"Pods are about to start", func(p *plan) { p.Blue.Total = 0 }, noEffect},
		{"Pods are about to end", func(p *plan) { p.Blue.Replicas = 0 }, noEffect},
		{"one Pod may be evicted anyway", func(p *plan) { p.Blue.Replicas = 1 }, "DeleteBudget(blue), -budgets"},
		{"two Pods", func(p *plan) { p.Blue.Replicas = 2 }, noEffect},
		{"one Pod that may not be evicted", func(p *plan) {
			p.Blue.Replicas, p.Release.Spec.DisruptionBudget = 1, &v1alpha1.DisruptionBudget{MaxUnavailable: new(intstr.FromInt32(0))}
		}, "ApplyBudget(blue), -budgets"},
		{"no Pods", func(p *plan) { p.Blue.Replicas, p.Blue.Total = 0, 0 }, "DeleteBudget(blue), -budgets"},
	})
}
