// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func (w *model) wantsBudgets(blueHas, greenHas string) {
	w.t.Helper()
	for c, want := range map[v1alpha1.Color]string{blue: blueHas, green: greenHas} {
		got := ""
		if b := w.budgets[c]; b.exists {
			got = b.max
		}
		if got != want {
			w.t.Errorf("the budget of %s is %q, want %q", c, got, want)
		}
	}
}

// wantsBudgeted checks the writes to budgets since the last call.
func (w *model) wantsBudgeted(want ...string) {
	w.t.Helper()
	if !slices.Equal(w.budgeted, want) {
		w.t.Errorf("it did %q to budgets, want %q", w.budgeted, want)
	}
	w.budgeted = nil
}

// disrupt sets spec.disruptionBudget.
func (w *model) disrupt(max *intstr.IntOrString) {
	w.respec(func(s *v1alpha1.ReleaseSpec) {
		s.DisruptionBudget = nil
		if max != nil {
			s.DisruptionBudget = &v1alpha1.DisruptionBudget{MaxUnavailable: max}
		}
	})
}

func TestBudgets(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D27 each color has its own budget, from its first Pod to its last": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.wantsBudgets("25%", "")
			w.approve("bob")
			w.run()
			w.pass(600 * time.Second)
			w.edit("v2")
			w.run()
			w.wantsBudgets("25%", "25%")
			w.approve("bob")
			w.run()
			w.pass(600 * time.Second)
			w.wantsBudgets("25%", "25%")
			w.pass(3600 * time.Second)
			w.wantsReplicas(blue, 0)
			w.wantsBudgets("", "25%")
			w.wantsBudgeted("Keep blue 25%", "Keep green 25%", "Drop blue")
			w.wantsNoNotice(effect.NoticeBudgetRestored)
		},
		"D27 the budget stays while a scaled-down color still has Pods": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			s := w.observe()
			s.Blue.Replicas = 0
			if d := rollout.Decide(s); slices.ContainsFunc(d.Actions, isDropBudget) {
				t.Errorf("it is dropped while there are %d Pods: %v", s.Blue.Total, d.Actions)
			}
			s.Blue.Total = 0
			if d := rollout.Decide(s); !slices.ContainsFunc(d.Actions, isDropBudget) {
				t.Errorf("the budget remains without any Pod: %v", d.Actions)
			}
		},
		"D27 changes to the other color do not affect the budget": func(t *testing.T) {
			w := secondObserved(t)
			w.budgeted = nil
			w.colors[blue] = &color{}
			w.run()
			w.wantsBudgets("", "25%")
			w.wantsBudgeted("Drop blue")
		},
		"the budget is resized and restored": func(t *testing.T) {
			w := stable(t)
			w.budgeted = nil
			w.disrupt(ptr(intstr.FromInt32(2)))
			w.run()
			w.wantsBudgets("2", "")
			w.disrupt(nil)
			w.run()
			w.wantsBudgeted("Keep blue 2", "Keep blue 25%")
			w.wants(v1alpha1.PhaseStable) // it is not part of the revision
			w.wantsNoNotice(effect.NoticeBudgetRestored)
		},
		"a deleted budget is created again": func(t *testing.T) {
			w := stable(t)
			w.budgets[blue].exists = false
			w.run()
			w.wantsBudgets("25%", "")
			w.wantsNotice(effect.NoticeBudgetRestored)
		},
		"a changed budget is restored": func(t *testing.T) {
			for _, spoil := range []func(*budget){func(b *budget) { b.max = "100%" }, func(b *budget) { b.spoilt = true }} {
				w := stable(t)
				w.touch(&w.budgets[blue].version, func() { spoil(w.budgets[blue]) })
				w.run()
				w.wantsBudgets("25%", "")
				w.wantsNotice(effect.NoticeBudgetRestored)
			}
		},
		"the operator reports repeated changes, and stops repairing for a while": func(t *testing.T) {
			w := stable(t)
			w.budgeted = nil
			for range 4 {
				w.budgets[blue].exists = false
				w.run()
			}
			w.wantsBudgeted("Keep blue 25%", "Keep blue 25%", "Keep blue 25%")
			w.wantsStalled(v1alpha1.ReasonBudgetConflict, "PodDisruptionBudget shop-blue")
			w.pass(599 * time.Second)
			w.wantsBudgets("", "")
			w.pass(time.Second)
			w.wantsBudgets("25%", "")
			w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonServing)
		},
		"repeated changes do not block a candidate": func(t *testing.T) {
			w := stable(t)
			for range 4 {
				w.budgets[blue].exists = false
				w.run()
			}
			w.release("v2")
			w.wants(v1alpha1.PhaseObserving)
		},
		"a foreign budget is reported once, and replaces ours": func(t *testing.T) {
			w := stable(t)
			w.budgeted = nil
			w.budgets[blue].other = "mine"
			w.run()
			w.wantsBudgets("", "")
			w.wantsNotice(effect.NoticeBudgetLeftToOthers)
			w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonServing)
			w.reported = nil
			w.pass(time.Hour)
			w.wantsNoNotice(effect.NoticeBudgetLeftToOthers)
			w.budgets[blue].other = ""
			w.run()
			w.wantsBudgets("25%", "")
			w.wantsNoNotice(effect.NoticeBudgetRestored)
			w.wantsBudgeted("Drop blue", "Keep blue 25%")
		},
		"a foreign Deployment gets no budget": func(t *testing.T) {
			w := newModel(t)
			w.colors[blue] = &color{exists: true, foreign: true, replicas: 3}
			w.run()
			w.wantsBudgets("", "")
		},
		"the active revision keeps its budget after the Release is deleted": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.budgeted, w.rel.DeletionTimestamp = nil, &metav1.Time{Time: w.now}
			w.run()
			w.wantsBudgeted("Drop blue", "Orphan green")
		},
		"a deletion that removes the Deployments also removes the budgets": func(t *testing.T) {
			w := stable(t)
			w.deleteShop()
			w.budgeted, w.rel.DeletionTimestamp = nil, &metav1.Time{Time: w.now}
			w.run()
			w.wantsBudgeted("Drop blue")
		},
	})
}

func isDropBudget(a effect.Action) bool { _, is := a.(effect.DeleteBudget); return is }
