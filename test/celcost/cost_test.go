// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package celcost

import (
	"testing"

	celconfig "k8s.io/apiserver/pkg/apis/cel"
)

// share: each policy may use at most one fifth of the API server's cost budget.
const share = 5

// TestWithinBudget measures the most expensive valid request. It is for a Release with the highest
// number of votes, and with receipts that use all space for annotations.
func TestWithinBudget(t *testing.T) {
	for _, r := range requests() {
		for _, p := range policies(t, "policy/*-*.yaml") {
			if !p.asks(r) {
				continue
			}
			t.Run(r.what+"/"+p.object.Name, func(t *testing.T) {
				total, highest := p.cost(t, r)
				t.Logf("%d of %d (%.1f%%), most expensive expression %d of %d (%.1f%%)", total, celconfig.RuntimeCELCostBudget,
					percent(total, celconfig.RuntimeCELCostBudget), highest, celconfig.PerCallLimit, percent(highest, celconfig.PerCallLimit))
				if total > celconfig.RuntimeCELCostBudget/share {
					t.Errorf("it costs %d, want at most a fifth of %d", total, celconfig.RuntimeCELCostBudget)
				}
				if highest > celconfig.PerCallLimit/share {
					t.Errorf("one expression costs %d, want at most a fifth of %d", highest, celconfig.PerCallLimit)
				}
			})
		}
	}
}

func percent(part, whole int64) float64 { return 100 * float64(part) / float64(whole) }
