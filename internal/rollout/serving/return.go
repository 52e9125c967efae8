// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// A pipeline can delete a Release and create it again. The ReleaseIndex keeps what the Release knew, so the deletion ends neither
// the observation nor the way back. For example, revision 2 is active in green, and 100 of 600 seconds are observed:
//
//	                     green       blue           status
//	before the deletion  revision 2  revision 1     Observing
//	while it is deleted  revision 2  no Deployment  none
//	after the return     revision 2  revision 1     Observing, for 500 more seconds
//
// The active revision gets a new digest, because a digest includes the UID of its Release. The previous revision keeps its
// ControllerRevision and its digest, so the AuditRecord of a rollback reaches the original approval.

// rememberRevision gives the revision to which a Release returns what the deleted Release knew about it.
//
// The vetoes have ended with the deleted Release, so the next change needs votes, also with code reviews. That is why Commits stays
// empty. But a precondition still needs to know where the new commits begin, or a deletion would hide their tickets.
func rememberRevision(to *v1alpha2.RevisionStatus, memory *v1alpha2.LeftMemory) {
	if memory == nil {
		return
	}
	was := memory.Active.DeepCopy()
	to.Authors = was.Authors
	to.CodeAuthors = was.CodeAuthors
	to.Approvers = was.Approvers
	to.BreakGlassID = was.BreakGlassID
	to.Irreversible = was.Irreversible
	to.ReplacedPorts = was.ReplacedPorts
	if was.ListedServices != nil {
		to.ListedServices = was.ListedServices
	}
	to.CommitsBeforeReturn = was.LatestCommits()
}

// continueAfterReturn continues the observation of a deleted Release, and makes its previous revision the rollback target again.
func (s *State) continueAfterReturn(memory *v1alpha2.LeftMemory) {
	if memory == nil {
		return
	}
	was := memory.Active.DeepCopy()
	active := s.Active
	active.Restored = was.Restored
	active.ServicesToReclaim = was.ServicesToReclaim
	active.Failed = was.Failed
	if was.CompletionTime == nil {
		active.CompletionTime = nil
		active.ObservedSeconds = was.ObservedSeconds
		s.Checks = s.dueJobChecks()
	}

	previous := was.Retired
	if previous == nil {
		return
	}
	previous.Origins = nil // as in rememberRevision
	if stored := s.in.StoredRevision(previous.Digest); stored != nil {
		// With the hash that this Release gives the same content, an apply of that content is a rollback.
		content := stored.Revision
		content.Owner = s.in.Owner()
		previous.PodLabel = previous.Label()
		previous.RevisionHash = content.Hash()
	}
	active.Replaced = previous.Digest
	// After an irreversible revision, the init containers of the previous one must not run without a request.
	if s.IsObserving() && !active.Irreversible {
		previous.Color = active.Color.Other()
		s.Previous = &v1alpha2.PreviousStatus{RevisionStatus: *previous}
	} else {
		active.Retired = previous
	}
}

// startPreviousAfterReturn creates the Deployments of the previous revision again, because an automatic rollback needs its Pods.
func (s *State) startPreviousAfterReturn() {
	previous := s.Previous
	lastSwitch := s.traffic.Switch
	hasReturned := lastSwitch != nil && lastSwitch.Reason == v1alpha2.SwitchRestore
	if !hasReturned || !s.KeepsPrevious() || s.RedeployingPrevious || s.isSwitching() {
		return
	}
	missing := slices.DeleteFunc(s.in.EnvironmentOf(&previous.RevisionStatus), func(d *world.Instance) bool {
		return d.Exists || d.Foreign || d.IsTerminating()
	})
	content := s.in.ContentOf(&previous.RevisionStatus)
	if len(missing) == 0 || content == nil {
		return
	}
	canRestoreCopies := s.restoreConfigCopies(previous.Config)
	if canRestoreCopies && s.in.CopiesAreUsable(previous.Config) {
		for _, deployment := range missing {
			s.out.Do(s.newRedeployment(&previous.RevisionStatus, content, deployment))
		}
	}
}
