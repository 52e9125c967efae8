// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// RollbackTarget returns the digest of the revision that a rollback restores, which is the one before the
// active revision. It is empty if no color runs that revision, and no ControllerRevision stores it.
func (s *ReleaseStatus) RollbackTarget() string {
	switch {
	case s.Active == nil:
	case s.Previous != nil:
		return s.Previous.Digest
	case s.Active.ReplacedHash != "":
		return s.Active.Replaced
	}
	return ""
}

// StoredHashes returns the hashes of the ControllerRevisions that the Release keeps. It is empty for nil.
func (a *ActiveStatus) StoredHashes() []string {
	if a == nil {
		return nil
	}
	return []string{a.StoredHash, a.ReplacedHash}
}

// RollbackRequest is how somebody requested a rollback.
type RollbackRequest string

// Values of RollbackRequest.
const (
	// ByRollback: somebody set the annotation countersign.dev/rollback.
	ByRollback RollbackRequest = "Rollback"
	// ByAbort: somebody aborted a promotion that had switched only some of the Services.
	ByAbort RollbackRequest = "Abort"
	// ByApply: somebody applied the previous revision.
	ByApply RollbackRequest = "Apply"
)
