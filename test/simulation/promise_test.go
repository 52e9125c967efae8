// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
)

// The mutant knows nothing of the self-test, as the plugin of version 0.2.0.
func TestAnEmptyPromiseViolatesI24(t *testing.T) {
	t.Parallel()
	mutant := func(w *view.World) *view.You {
		w.Release.Status.Blockers = w.Release.Status.Blockers.OtherThan(v1alpha2.ReasonGateBroken)
		return view.YouOf(w)
	}
	seeds := []uint64{1, 2, 3, 4, 5, 6, 7, 8} // In some seeds, the candidate also waits for a step or a precondition.
	i := slices.IndexFunc(seeds, func(seed uint64) bool {
		found := approveBehindABrokenGate(seed, mutant)
		return found != nil && found.Invariant == "I24"
	})
	if i < 0 {
		t.Fatal("the judge has not noticed the mutant")
	}
	if found := approveBehindABrokenGate(seeds[i], view.YouOf); found != nil {
		t.Errorf("without the mutant: %v", found)
	}
}

func approveBehindABrokenGate(seed uint64, read func(*view.World) *view.You) (found *defect) {
	s := newSim(seed)
	s.selfTest = frozenSelfTest{}
	defer s.stopAll()
	defer func() {
		if p := recover(); p != nil {
			found = asDefect(s, p)
		}
	}()
	s.begin()
	s.stopFaults()
	s.takeAtItsWord(read)
	return nil
}
