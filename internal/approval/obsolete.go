// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
)

// IsObsoleteReceipt reports whether the vote beside this receipt no longer has an effect. That is so if the vote was withdrawn, is
// unreadable, or is about none of the given digests or IDs. Another person may then use its key. The admission
// policies compare the same parts of the receipt.
func IsObsoleteReceipt(receipt string, digests ...string) bool {
	for _, digest := range digests {
		if digest == "" {
			continue
		}
		approves := strings.Contains(receipt, " "+digest+" ")
		rejects := strings.Contains(receipt, " "+v1alpha2.RejectPrefix+digest+" ")
		if approves || rejects {
			return false
		}
	}
	return true
}

// VoteDigests returns the digests that votes on a Release can be about.
func VoteDigests(st *v1alpha2.ReleaseStatus) (digests []string) {
	if st.Candidate != nil {
		digests = append(digests, st.Candidate.Digest)
	}
	if st.Active != nil {
		digests = append(digests, st.Active.Digest)
	}
	if st.Previous != nil {
		digests = append(digests, st.Previous.Digest)
	}
	return slices.AppendSeq(digests, maps.Keys(st.Rejected))
}

// BreakGlassDigests returns the digests that a break-glass request can be about.
func BreakGlassDigests(st *v1alpha2.ReleaseStatus) (digests []string) {
	if st.Candidate != nil {
		digests = append(digests, st.Candidate.Digest)
	}
	for i := range st.BreakGlassReviews {
		digests = append(digests, st.BreakGlassReviews[i].Digest)
	}
	return digests
}

// ReviewIDs returns the IDs of the uses of break-glass that a review can be about.
func ReviewIDs(st *v1alpha2.ReleaseStatus) (ids []string) {
	for i := range st.BreakGlassReviews {
		ids = append(ids, st.BreakGlassReviews[i].ID)
	}
	return ids
}
