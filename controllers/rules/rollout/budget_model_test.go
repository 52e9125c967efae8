// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"

	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// budget is a color's PodDisruptionBudget.
type budget struct {
	exists, spoilt bool
	version        int
	// max is its maxUnavailable.
	max string
	// other is a budget that the Release does not own.
	other string
}

func (b *budget) read() world.Budget {
	if !b.exists {
		return world.Budget{Other: b.other}
	}
	return world.Budget{Exists: true, ResourceVersion: fmt.Sprint(b.version), MaxUnavailable: b.max, Intact: !b.spoilt, Other: b.other}
}

// writeBudget does what package act does.
func (w *model) writeBudget(a effect.Action) bool {
	switch a := a.(type) {
	case effect.ApplyBudget:
		w.budgeted = append(w.budgeted, fmt.Sprintf("Keep %s %s", a.Color, a.MaxUnavailable.String()))
		b := w.budgets[a.Color]
		if b.exists != (a.ResourceVersion != "") || b.exists && !w.fresh(b.version, a.ResourceVersion) {
			return false
		}
		w.touch(&b.version, func() { b.exists, b.spoilt, b.max = true, false, a.MaxUnavailable.String() })
	case effect.DeleteBudget:
		w.budgeted = append(w.budgeted, "Drop "+string(a.Color))
		if !w.fresh(w.budgets[a.Color].version, a.ResourceVersion) {
			return false
		}
		w.budgets[a.Color].exists = false
	case effect.OrphanBudget:
		w.budgeted = append(w.budgeted, "Orphan "+string(a.Color))
		b := w.budgets[a.Color]
		b.exists, b.other = false, "shop-"+string(a.Color)
	}
	return true
}
