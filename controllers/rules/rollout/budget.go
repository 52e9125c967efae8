// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// defaultMaxUnavailable is also the default of a Deployment. Kubernetes rounds it up, so that of
// one to four Pods one can be evicted, and people can always drain a node.
const defaultMaxUnavailable = "25%"

// keepBudgets gives each color with Pods its own PodDisruptionBudget. So evictions in one color
// do not use up the budget of the other.
func (u *upkeep) keepBudgets() {
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		u.applyBudget(c)
	}
}

//guard:i12
func (u *upkeep) applyBudget(c v1alpha1.Color) {
	b, known := u.Workload(c).Budget, u.budget(c)
	want := u.maxUnavailable()
	switch {
	case !protects(want, u.Workload(c)):
		u.deleteBudget(c)
		known.MaxUnavailable, known.Other = "", ""
	case b.Other != "":
		u.deleteBudget(c)
		if known.Other != b.Other {
			u.note(false, NoticeBudgetLeftToOthers, fmt.Sprintf(
				"PodDisruptionBudget %s covers the Pods of %s or has the name of their budget. The operator creates none, because Kubernetes evicts no Pod that two budgets cover", b.Other, c))
		}
		known.MaxUnavailable, known.Other = "", clip(b.Other, 253)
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
func (u *upkeep) putBudget(c v1alpha1.Color, want intstr.IntOrString, known *v1alpha1.BudgetStatus) {
	w := u.Workload(c)
	if known.MaxUnavailable == want.String() {
		if last := len(known.RepairTimes) - 1; last+1 == repairLimit && u.Now.Before(known.RepairTimes[last].Add(repairWindow)) {
			u.wake(known.RepairTimes[last].Add(repairWindow))
			u.alarm(v1alpha1.ReasonBudgetConflict, fmt.Sprintf(
				"Somebody keeps changing or deleting PodDisruptionBudget %s. Set spec.disruptionBudget instead, or create a budget for the Pods with another name", w.Name))
			return
		}
		known.RepairTimes = append([]metav1.Time{u.now()}, known.RepairTimes[:min(len(known.RepairTimes), repairLimit-1)]...)
		u.note(true, NoticeBudgetRestored, fmt.Sprintf("Somebody changed or deleted PodDisruptionBudget %s. The operator restores it", w.Name))
	}
	known.MaxUnavailable = "" // until the operator has read it
	u.do(ApplyBudget{Color: c, ResourceVersion: w.Budget.ResourceVersion, MaxUnavailable: want})
}

// protects reports whether a budget would keep any Pod of a Deployment from being evicted. With the default, it does
// not for a single Pod.
//
//guard:i12
func protects(maxUnavailable intstr.IntOrString, w Workload) bool {
	pods := int(cmp.Or(w.Replicas, w.Total))
	evictable, _ := intstr.GetScaledValueFromIntOrPercent(&maxUnavailable, pods, true) // like Kubernetes
	return w.Exists && !w.Foreign && evictable < pods
}

func (u *upkeep) maxUnavailable() intstr.IntOrString {
	if b := u.spec().DisruptionBudget; b != nil && b.MaxUnavailable != nil {
		return *b.MaxUnavailable
	}
	return intstr.FromString(defaultMaxUnavailable)
}

// budget is the recorded status of the budget of a color.
func (u *upkeep) budget(c v1alpha1.Color) v1alpha1.BudgetStatus {
	if i := u.budgetIndex(c); i >= 0 {
		return *u.budgets[i].DeepCopy()
	}
	return v1alpha1.BudgetStatus{Color: c}
}

func (u *upkeep) budgetIndex(c v1alpha1.Color) int {
	return slices.IndexFunc(u.budgets, func(b v1alpha1.BudgetStatus) bool { return b.Color == c })
}

func (u *upkeep) setBudget(known v1alpha1.BudgetStatus) {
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

func (u *upkeep) deleteBudget(c v1alpha1.Color) {
	if b := u.Workload(c).Budget; b.Exists {
		u.do(DeleteBudget{Color: c, ResourceVersion: b.ResourceVersion})
	}
}

// orphanBudget orphans the budget of a color that keeps running after the deletion.
func (u *upkeep) orphanBudget(c v1alpha1.Color) {
	if b := u.Workload(c).Budget; b.Exists {
		u.do(OrphanBudget{Color: c, ResourceVersion: b.ResourceVersion})
	}
}
