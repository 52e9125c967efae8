// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"context"
	"testing"

	"github.com/countersign/countersign/controllers/release"
	"github.com/countersign/countersign/internal/rollout/world"
)

// lateSelfTest passed its last self-test, but fails the test just before each promotion.
type lateSelfTest struct{ passingSelfTest }

func (lateSelfTest) Try(context.Context) world.SelfTest { return frozenSelfTest{}.State() }

// frozenSelfTest has failed its last self-test.
type frozenSelfTest struct{ lateSelfTest }

func (frozenSelfTest) State() world.SelfTest {
	return world.SelfTest{Why: "an admission policy is missing"}
}

// TestFrozenGate checks that nothing is promoted while the self-test of the admission policies
// fails.
func TestFrozenGate(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	var seeds []uint64 // few seeds have a promotion before the faults end
	for seed := uint64(0); len(seeds) < 2; seed++ {
		if seed == 100 {
			t.Fatal("too few seeds have a promotion while the gate is intact")
		}
		if promotions(t, seed, passingSelfTest{}) > 0 {
			seeds = append(seeds, seed)
		}
	}
	for name, selfTest := range map[string]release.SelfTester{
		"sec/53 it fails just before the promotion": lateSelfTest{},
		"sec/53 it failed earlier":                  frozenSelfTest{},
		"sec/62 there is no self-test":              nil,
	} {
		t.Run(name, func(t *testing.T) {
			for _, seed := range seeds {
				if promoted := promotions(t, seed, selfTest); promoted > 0 {
					t.Errorf("seed %d has %d promotions", seed, promoted)
				}
			}
		})
	}
}

func promotions(t *testing.T, seed uint64, selfTest release.SelfTester) int {
	t.Helper()
	s := newSim(seed)
	s.selfTest = selfTest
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
