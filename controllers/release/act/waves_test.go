// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
)

func TestOnlyTheSameWriteToOtherObjectsJoinsAWave(t *testing.T) {
	scale := func(workload string, color v1alpha2.Color) effect.Action {
		return effect.Scale{Slot: v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: workload, Color: color}}
	}
	actions := []effect.Action{
		effect.Append{}, effect.Append{},
		scale("a", v1alpha2.Blue), scale("b", v1alpha2.Blue),
		scale("a", v1alpha2.Green), scale("b", v1alpha2.Green), scale("c", v1alpha2.Green), scale("d", v1alpha2.Green),
		effect.ShowPods{Name: "a"}, effect.ShowPods{Name: "a"}, effect.ShowPods{Name: "b"},
	}
	for concurrency, want := range map[int][]int{0: slices.Repeat([]int{1}, len(actions)), 3: {1, 1, 2, 3, 1, 1, 2}} {
		var sizes []int
		for rest := actions; len(rest) > 0; rest = rest[sizes[len(sizes)-1]:] {
			sizes = append(sizes, len((&Actor{Concurrency: concurrency}).nextWave(rest)))
		}
		if !slices.Equal(sizes, want) {
			t.Errorf("with a concurrency of %d, the waves have %v actions, want %v", concurrency, sizes, want)
		}
	}
}
