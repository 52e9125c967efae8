// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"

	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// deleteRevisions deletes the ControllerRevisions that are invalid, or that store none of the digests to keep. Those of a backup
// stay until the Release has an active revision, because a restore may need one.
func deleteRevisions(in *world.World, out *effect.Output, keep []string, hasActive bool) {
	hasInstanceFromBackup := world.Find(in.Instances, in.IsFromBackup) != nil
	for _, object := range in.Revisions {
		isKept := slices.ContainsFunc(keep, func(digest string) bool {
			return object.Name == revision.ObjectName(in.Release.Name, digest)
		})
		mayBeFromBackup := !object.IsOwn && (object.HasRestoredLabel || hasInstanceFromBackup)
		restoreMayNeedIt := mayBeFromBackup && !hasActive
		isNeeded := isKept || restoreMayNeedIt
		if object.Invalid || !isNeeded {
			out.CleanUp(effect.Ref{Kind: effect.ControllerRevision, Name: object.Name, UID: object.UID},
				"the status does not name this revision, or its data is invalid")
		}
	}
}
