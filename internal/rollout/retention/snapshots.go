// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// restoreCopies restores changed or deleted copies of a revision. It reports a copy that it cannot restore, because the
// original has changed. For the active color, it also returns the first such alarm.
func restoreCopies(in *world.World, out *effect.Output, content v1alpha2.RevisionStatus, isActive bool) (lost *effect.Wait) {
	for _, want := range content.Config {
		switch have := in.CopyOf(want); {
		case in.CopyIsUsable(want) || (have != nil && have.Unread):
		case have != nil && have.Unused && have.Hash == want.Hash:
			out.EnsureConfigCopies([]v1alpha2.ConfigSnapshot{want})
		case !colors.HasLostSnapshot(in, []v1alpha2.ConfigSnapshot{want}):
			out.EnsureConfigCopies([]v1alpha2.ConfigSnapshot{want})
			out.RecordWarningEvent(effect.EventConfigRestored, fmt.Sprintf(
				"%s %s, the snapshot of %s for %s, was modified or deleted. The operator restores it",
				want.Kind, want.Copy, want.Name, content.Color))
		default:
			harm := "a rollback to it can fail. Restore the original"
			if isActive {
				harm = "new Pods cannot start. Promote a new revision, or restore the original"
			}
			alarm := out.Alarm(v1alpha2.ReasonDrifted,
				"%s %s, the snapshot of %s for %s, was modified or deleted", want.Kind, want.Copy, want.Name, content.Color).
				Advise("The original has changed too, so %s", harm)
			// If only the name is taken, the candidate's blocker has the better advice.
			if isActive && !slices.Contains(in.Config.Wanted, want) && lost == nil {
				lost = alarm
			}
		}
	}
	return lost
}

// deleteUnusedCopies deletes copies that no revision in the status and no Deployment uses. It marks them as
// unused first, so that a slow process cannot delete a copy that is needed again.
func deleteUnusedCopies(in *world.World, out *effect.Output, status *v1alpha2.ReleaseStatus) {
	used := in.NeededCopies(status).Insert(in.CopiesInUse...)
	for i := range in.Instances {
		for _, source := range configcopy.Sources(in.Instances[i].Template) {
			used.Insert(source.ConfigRef)
		}
	}
	for _, have := range in.Copies {
		switch {
		case have.Foreign || used.Has(have.ConfigRef):
		case have.Unused:
			out.CleanUp(effect.CopyRef(have), "no revision uses this snapshot")
		default:
			out.Do(effect.MarkConfig{ConfigRef: have.ConfigRef, ResourceVersion: have.ResourceVersion, Unused: true})
		}
	}
}
