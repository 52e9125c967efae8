// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/fault"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// defaultMaxUnavailable is also the default of a Deployment. Kubernetes rounds it up, so that of
// one to four Pods one can be evicted, and people can always drain a node.
const defaultMaxUnavailable = "25%"

// keepBudgets gives each color with Pods its own PodDisruptionBudget. So evictions in one color
// do not use up the budget of the other.
func (u *Result) keepBudgets() {
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		u.applyBudget(c)
	}
}

// warnOfSelectors names objects that a team wrote for one Deployment, and that now select both colors.
func (u *Result) warnOfSelectors() {
	if u.SharedBudget != "" {
		u.Warn(fault.BudgetCountsBoth{Name: u.SharedBudget})
	}
	switch a := u.Autoscaler; {
	case a.Name == "":
		return
	case a.Ignored:
		u.Warn(fault.AutoscalerIgnored{Name: a.Name})
	default:
		u.Warn(fault.AutoscalerCountsBoth{Name: a.Name})
	}
	u.WakeBy(u.Now.Add(world.AutoscalerInterval)) // no watch reports its fix
}

//guard:i12
func (u *Result) applyBudget(c v1alpha1.Color) {
	b, known := u.Workload(c).Budget, u.budget(c)
	want := u.maxUnavailable()
	switch {
	case !protects(want, u.Workload(c)):
		u.deleteBudget(c)
		known.MaxUnavailable, known.Other = "", ""
	case b.Other != "":
		u.deleteBudget(c)
		if known.Other != b.Other {
			u.Note(false, effect.NoticeBudgetLeftToOthers, fmt.Sprintf(
				"PodDisruptionBudget %s covers the Pods of %s or has the name of their budget. The operator creates none, because Kubernetes evicts no Pod that two budgets cover", b.Other, c))
		}
		known.MaxUnavailable, known.Other = "", text.Clip(b.Other, 253)
	case b.Exists && b.Intact && b.MaxUnavailable == want.String():
		known.MaxUnavailable, known.Other = b.MaxUnavailable, ""
	default:
		known.Other = ""
		u.putBudget(c, want, &known)
	}
	u.setBudget(known)
}

// putBudget creates or restores a budget. If the budget was correct before, somebody changed it.
// If that happens repeatedly, the operator reports it and stops for a while.
//
//guard:i12
func (u *Result) putBudget(c v1alpha1.Color, want intstr.IntOrString, known *v1alpha1.BudgetStatus) {
	w := u.Workload(c)
	if known.MaxUnavailable == want.String() {
		if last := len(known.RepairTimes) - 1; last+1 == serving.RepairLimit && u.Now.Before(known.RepairTimes[last].Add(serving.RepairWindow)) {
			u.WakeBy(known.RepairTimes[last].Add(serving.RepairWindow))
			u.Alarm(fault.BudgetConflict{Name: w.Name})
			return
		}
		known.RepairTimes = append([]metav1.Time{u.Time()}, known.RepairTimes[:min(len(known.RepairTimes), serving.RepairLimit-1)]...)
		u.Note(true, effect.NoticeBudgetRestored, fmt.Sprintf("Somebody changed or deleted PodDisruptionBudget %s. The operator restores it", w.Name))
	}
	known.MaxUnavailable = "" // until the operator has read it
	u.Do(effect.ApplyBudget{Color: c, ResourceVersion: w.Budget.ResourceVersion, MaxUnavailable: want})
}

// protects reports whether a budget would keep any Pod of a Deployment from being evicted. With the default, it does
// not for a single Pod.
//
//guard:i12
func protects(maxUnavailable intstr.IntOrString, w world.Workload) bool {
	pods := int(cmp.Or(w.Replicas, w.Total))
	evictable, _ := intstr.GetScaledValueFromIntOrPercent(&maxUnavailable, pods, true) // like Kubernetes
	return w.Exists && !w.Foreign && evictable < pods
}

func (u *Result) maxUnavailable() intstr.IntOrString {
	if b := u.Spec().DisruptionBudget; b != nil && b.MaxUnavailable != nil {
		return *b.MaxUnavailable
	}
	return intstr.FromString(defaultMaxUnavailable)
}

// budget is the recorded status of the budget of a color.
func (u *Result) budget(c v1alpha1.Color) v1alpha1.BudgetStatus {
	if i := u.budgetIndex(c); i >= 0 {
		return *u.budgets[i].DeepCopy()
	}
	return v1alpha1.BudgetStatus{Color: c}
}

func (u *Result) budgetIndex(c v1alpha1.Color) int {
	return slices.IndexFunc(u.budgets, func(b v1alpha1.BudgetStatus) bool { return b.Color == c })
}

func (u *Result) setBudget(known v1alpha1.BudgetStatus) {
	i := u.budgetIndex(known.Color)
	empty := known.MaxUnavailable == "" && known.Other == "" && len(known.RepairTimes) == 0
	switch {
	case empty && i >= 0:
		u.budgets = slices.Delete(u.budgets, i, i+1)
	case empty:
	case i >= 0:
		u.budgets[i] = known
	default:
		u.budgets = append(u.budgets, known)
	}
}

func (u *Result) deleteBudget(c v1alpha1.Color) {
	if b := u.Workload(c).Budget; b.Exists {
		u.Do(effect.DeleteBudget{Color: c, ResourceVersion: b.ResourceVersion})
	}
}

// orphanBudget orphans the budget of a color that keeps running after the deletion.
func (u *Result) orphanBudget(c v1alpha1.Color) {
	if b := u.Workload(c).Budget; b.Exists {
		u.Do(effect.OrphanBudget{Color: c, ResourceVersion: b.ResourceVersion})
	}
}
