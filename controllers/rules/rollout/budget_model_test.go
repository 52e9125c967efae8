// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"

	"github.com/countersign/countersign/controllers/rules/rollout"
)

// budget is a color's PodDisruptionBudget.
type budget struct {
	exists, spoilt bool
	version        int
	// max is its maxUnavailable.
	max string
	// other is one of somebody else's.
	other string
}

func (b *budget) read() rollout.Budget {
	if !b.exists {
		return rollout.Budget{Other: b.other}
	}
	return rollout.Budget{Exists: true, ResourceVersion: fmt.Sprint(b.version), MaxUnavailable: b.max, Intact: !b.spoilt, Other: b.other}
}

// writeBudget does what package act does.
func (w *world) writeBudget(a rollout.Action) bool {
	switch a := a.(type) {
	case rollout.ApplyBudget:
		w.budgeted = append(w.budgeted, fmt.Sprintf("Keep %s %s", a.Color, a.MaxUnavailable.String()))
		b := w.budgets[a.Color]
		if b.exists != (a.ResourceVersion != "") || b.exists && !w.fresh(b.version, a.ResourceVersion) {
			return false
		}
		w.touch(&b.version, func() { b.exists, b.spoilt, b.max = true, false, a.MaxUnavailable.String() })
	case rollout.DeleteBudget:
		w.budgeted = append(w.budgeted, "Drop "+string(a.Color))
		if !w.fresh(w.budgets[a.Color].version, a.ResourceVersion) {
			return false
		}
		w.budgets[a.Color].exists = false
	case rollout.OrphanBudget:
		w.budgeted = append(w.budgeted, "Orphan "+string(a.Color))
		b := w.budgets[a.Color]
		b.exists, b.other = false, "shop-"+string(a.Color)
	}
	return true
}
