// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// Spec is the current version of the Release, with the content of its receipt.
type Spec struct {
	// Release is the name of the Release.
	Release    string
	Hash       string
	Generation int64
	// Writers changed the spec since the webhook last reset the receipt.
	Writers
	// Latest made the last change, at ChangeTime. It is empty if that can be any of the Writers.
	Latest     []string
	ChangeTime time.Time
}

// WithSpec adds the users who changed the Release itself, unless a promotion has covered all that they wrote. active and current, the
// candidate so far, can be nil.
func (r Record) WithSpec(spec Spec, active *v1alpha2.ActiveStatus, current *v1alpha2.CandidateStatus) Record {
	isCovered := v1alpha2.SpecIsPromoted(spec.Hash, active, current) && !spec.changedSince(current)
	if !spec.Known || isCovered {
		return r
	}
	return r.with("Release "+spec.Release, spec.Names...)
}

// While the operator is down, Bob can change the Release, and Dana can undo that. Both have changed the candidate, although its spec
// looks the same as before. changedSince reports whether the receipt of the Release shows such a write.
func (s Spec) changedSince(candidate *v1alpha2.CandidateStatus) bool {
	if candidate == nil || candidate.ObservedGeneration == s.Generation {
		return false
	}
	return s.ChangeTime.After(candidate.StartTime.Time)
}

// writersSince returns who changed the Release since a candidate. If the operator missed a write, that can be any of the Writers.
func (s Spec) writersSince(candidate *v1alpha2.CandidateStatus) []string {
	isNextWrite := candidate != nil && candidate.ObservedGeneration+1 == s.Generation
	if isNextWrite && len(s.Latest) > 0 {
		return s.Latest
	}
	return s.Names
}
