// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"testing"

	"github.com/countersign/countersign/controllers/release"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// lateGate passed its last self-test, but fails the test just before each promotion.
type lateGate struct{ intactGate }

func (lateGate) Try(context.Context) world.SelfTest { return frozenGate{}.State() }

// frozenGate has failed its last self-test.
type frozenGate struct{ lateGate }

func (frozenGate) State() world.SelfTest {
	return world.SelfTest{Why: "an admission policy is missing"}
}

// TestFrozenGate checks that nothing is promoted while the self-test of the admission policies
// fails.
func TestFrozenGate(t *testing.T) {
	const seeds = 4
	for name, row := range map[string]struct {
		gate release.Gate
		want bool
	}{
		"intact": {intactGate{}, true}, // proves that these seeds have promotions at all
		"sec/53 it fails just before the promotion": {lateGate{}, false},
		"sec/53 it failed earlier":                  {frozenGate{}, false},
		"sec/62 there is no self-test":              {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			promoted := 0
			for seed := range uint64(seeds) {
				promoted += promotions(t, seed, row.gate)
			}
			t.Logf("%d promotions in %d simulations", promoted, seeds)
			if (promoted > 0) != row.want {
				t.Errorf("%d promotions in %d simulations, want some: %t", promoted, seeds, row.want)
			}
		})
	}
}

func promotions(t *testing.T, seed uint64, gate release.Gate) int {
	t.Helper()
	s := newSim(seed)
	s.gate = gate
	defer s.stopAll()
	defer func() {
		if p := recover(); p != nil {
			t.Error(asDefect(s, p))
		}
	}()
	s.begin()
	for range s.weather.steps {
		s.step()
	}
	return s.seen.events["promotions"]
}
