// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/rollout/effect"
)

// Each Event is explained once.
func TestEachEventIsExplained(t *testing.T) {
	declared, explained := constants("effect/events.go", "Event"), map[string]bool{}
	for _, e := range effect.EventExplanations() {
		if explained[e.Reason] {
			t.Errorf("%s is explained twice", e.Reason)
		}
		explained[e.Reason] = true
		if !strings.HasSuffix(e.Means, ".") || e.Next == "" || strings.ContainsAny(e.Means+e.Next, "|\n") {
			t.Errorf("%s: it says %q and %q", e.Reason, e.Means, e.Next)
		}
	}
	for _, problem := range compare(declared, explained) {
		t.Error(strings.Replace(strings.Replace(problem, "no scenario gives it", "Catalogue does not explain it", 1), "is given", "is explained", 1))
	}
}
