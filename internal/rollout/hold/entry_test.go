// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package hold

import (
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Without an adopted revision, the next Pod would get no labels, and so would leave its Service at the first promotion.
func TestAYoungStatefulSetIsNotNewWhileItsOnlyPodIsReplaced(t *testing.T) {
	now := time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)
	for countsPods, want := range map[bool]string{true: "db-2", false: ""} {
		set := &world.StatefulSet{CreationTime: now.Add(-time.Second), UpdateRevision: "db-2", CountsPods: countsPods}
		instance := &world.Instance{Slot: v1alpha2.Slot{Kind: v1alpha2.StatefulSetKind, Workload: "db"}, StatefulSet: set}
		if entry, _ := nextEntry(&world.World{Now: now}, promoted.Revisions{}, instance); entry.AdoptedRevision != want {
			t.Errorf("if the status counts Pods is %t, it adopts %q, want %q", countsPods, entry.AdoptedRevision, want)
		}
	}
}
