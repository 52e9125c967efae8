// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/countersign/countersign/test/e2e/faults/soak"
	"github.com/countersign/countersign/test/framework"
)

// shortSoakPromotions is the default of -promotions. A longer run also limits the latency of rollbacks, so it needs an idle machine.
const shortSoakPromotions = 4

var (
	promotionsFlag = flag.Int("promotions", shortSoakPromotions, "number of promotions in TestSoak; above the default, slow rollbacks fail")
	rollbacksFlag  = flag.Int("rollbacks", 1, "number of promotions in TestSoak that become unhealthy and are rolled back")
	tracesFlag     = flag.Bool("traces", false, "keep a trace of all requests of TestSoak in its artifact directory")
)

type soakPlan struct{ promotions, rollbacks int }

func (p soakPlan) validate() error {
	if p.promotions < 1 || p.promotions > 1000 {
		return fmt.Errorf("-promotions is %d, want 1 to 1000", p.promotions)
	}
	if p.rollbacks < 0 || p.rollbacks > p.promotions {
		return fmt.Errorf("-rollbacks is %d, want 0 to %d", p.rollbacks, p.promotions)
	}
	return nil
}

// isRolledBack distributes the rollbacks evenly. With 100 promotions and 20 rollbacks, it is true for 5, 10, 15 and so on.
func (p soakPlan) isRolledBack(promotion int) bool {
	return promotion*p.rollbacks/p.promotions > (promotion-1)*p.rollbacks/p.promotions
}

func (p soakPlan) timeLimit() time.Duration {
	return 2*time.Minute + time.Duration(p.promotions)*20*time.Second + time.Duration(p.rollbacks)*soak.ReconnectWithin
}

func TestRollbacksAreSpread(t *testing.T) {
	for _, c := range []struct{ promotions, rollbacks, longestGap int }{
		{100, 20, 4}, {4, 1, 3}, {5, 5, 0}, {7, 3, 2}, {10, 0, 10}, {1, 1, 0},
	} {
		plan := soakPlan{promotions: c.promotions, rollbacks: c.rollbacks}
		var rollbacks, gap, longestGap int
		for i := 1; i <= c.promotions; i++ {
			if plan.isRolledBack(i) {
				rollbacks++
				gap = 0
			} else {
				gap++
			}
			longestGap = max(longestGap, gap)
		}
		if rollbacks != c.rollbacks || longestGap != c.longestGap {
			t.Errorf("%d of %d are rolled back with up to %d healthy ones between them, want %d and %d",
				rollbacks, c.promotions, longestGap, c.rollbacks, c.longestGap)
		}
	}
}

func TestPlanValidation(t *testing.T) {
	for _, plan := range []soakPlan{{}, {promotions: 1, rollbacks: 2}, {promotions: 1, rollbacks: -1}, {promotions: 1001}} {
		if err := plan.validate(); err == nil {
			t.Errorf("%+v is accepted, want an error", plan)
		}
	}
	framework.Must(t, soakPlan{promotions: 100, rollbacks: 20}.validate())
}
