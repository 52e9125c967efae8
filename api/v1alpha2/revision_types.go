// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// RollbackTarget returns the digest of the revision that a rollback restores, which is the one before the
// active revision. It is empty if there is none.
func (s *ReleaseStatus) RollbackTarget() string {
	if target := s.RollbackRevision(); target != nil {
		return target.Digest
	}
	return ""
}

// RollbackRevision returns the revision with the digest RollbackTarget, or nil.
func (s *ReleaseStatus) RollbackRevision() *RevisionStatus {
	switch {
	case s.Active == nil:
		return nil
	case s.Previous != nil:
		return &s.Previous.RevisionStatus
	}
	return s.Active.Retired
}

// RedeployableRevision returns the revision that the operator would deploy again for a rollback, or nil. previous can be nil.
func (a *ActiveStatus) RedeployableRevision(previous *PreviousStatus) *RevisionStatus {
	if previous == nil || previous.Failed {
		return a.Retired
	}
	target := previous.RevisionStatus
	target.Restart = nil // a restart belongs to the current Pods, not to the revision
	return &target
}

// LatestCommits returns the sorted commits that the active revision was made from, also after its Release has returned. It returns
// nil if they are unknown, or if a is nil.
func (a *ActiveStatus) LatestCommits() []string {
	switch {
	case a == nil:
		return nil
	case len(a.Commits) == 0:
		return a.CommitsBeforeReturn
	}
	return slices.Sorted(maps.Values(a.Commits))
}

// SpecIsPromoted reports whether a spec is that of the active revision, and whether the candidate has it too. A promotion has
// then covered all that users wrote in the Release itself, so they are no authors of the candidate.
func SpecIsPromoted(specHash string, active *ActiveStatus, candidate *CandidateStatus) bool {
	candidateHasOtherSpec := candidate != nil && candidate.SpecHash != specHash
	return active != nil && active.HasSpecHash(specHash) && !candidateHasOtherSpec
}

// PromotedRevisions returns the revisions that have the traffic, or can get it without another approval. The active revision is first.
func (s *ReleaseStatus) PromotedRevisions() (revisions []*RevisionStatus) {
	if s.Active != nil {
		revisions = append(revisions, &s.Active.RevisionStatus)
	}
	if s.Switch.InFlight() {
		revisions = append(revisions, &s.Switch.To)
	}
	if s.Previous != nil {
		revisions = append(revisions, &s.Previous.RevisionStatus)
	}
	if s.Active != nil && s.Active.Retired != nil {
		revisions = append(revisions, s.Active.Retired)
	}
	return revisions
}

// Digests returns the digests of all revisions that the Release keeps in ControllerRevisions, sorted.
func (s *ReleaseStatus) Digests() []string {
	digests := sets.New(s.AdoptedDigest)
	for _, r := range s.PromotedRevisions() {
		digests.Insert(r.Digest)
	}
	for _, r := range s.BreakGlassReviews {
		digests.Insert(r.Digest)
	}
	if s.Candidate != nil {
		digests.Insert(s.Candidate.Digest)
	}
	if s.RolledBack != nil {
		digests.Insert(s.RolledBack.Digest)
	}
	return sets.List(digests.Delete(""))
}

// RollbackRequest is how a user requested a rollback.
type RollbackRequest string

// Values of RollbackRequest.
const (
	// ByRollback: a user set the annotation countersign.dev/rollback.
	ByRollback RollbackRequest = "Rollback"
	// ByAbort: a user aborted a promotion that had switched only some of the Services.
	ByAbort RollbackRequest = "Abort"
	// ByApply: a user applied the previous revision.
	ByApply RollbackRequest = "Apply"
)
