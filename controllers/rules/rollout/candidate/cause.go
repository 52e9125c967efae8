// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// Authors give the reason for a change in the annotation kubernetes.io/change-cause. That annotation stays on its object
// when somebody makes the next change without a reason. So the status remembers which annotations it has used:
//
//	what happens                                        cause of the candidate
//	dana sets the image v2, and annotates "Add search"  Add search
//	dana changes the annotation to "Fix a typo"         Add search, because approvers may have read that
//	v2 is promoted, and dana sets the image v3          none, because the annotation is left over
//	dana annotates "Faster search" before any vote      Faster search

// maxCause is the size limit of status.candidate.cause, in bytes.
const maxCause = 512

// takeNewCause gives the candidate the annotations that no earlier revision had.
func (c *State) takeNewCause() {
	stored := &c.in.Release.Status
	// After a restore or an upgrade, the status does not know which annotations earlier revisions had.
	isRestored := c.traffic.CompletedSwitch != nil && c.traffic.CompletedSwitch.Reason == v1alpha1.SwitchRestore
	isUpgraded := stored.Active != nil && stored.OperatorVersion != c.in.OperatorVersion
	candidateHasEnded := stored.Candidate != nil && c.Status == nil
	if isRestored || isUpgraded || candidateHasEnded {
		c.usedCauses = hashCauses(c.in.ChangeCauses)
	}

	if !c.matchesSpec() || !c.mayGetCause() {
		return
	}
	isLeftOver := func(cause string) bool {
		return slices.Contains(c.usedCauses, hashCause(cause)) || cause == c.in.AdoptedDeployment.ChangeCause
	}
	if causes := slices.DeleteFunc(slices.Clone(c.in.ChangeCauses), isLeftOver); len(causes) > 0 {
		c.Status.Cause = text.Clip(strings.Join(causes, "; "), maxCause)
		c.usedCauses = hashCauses(c.in.ChangeCauses)
	}
}

// mayGetCause reports whether the candidate has no cause and no decision yet. Until it has a digest, further writes
// of the same apply can replace it.
func (c *State) mayGetCause() bool {
	cand := c.Status
	if cand.Digest == "" || cand.Cause != "" || cand.Halted != nil {
		return false
	}
	hasVote := slices.ContainsFunc(c.in.Votes, func(vote approval.Vote) bool { return vote.Digest == cand.Digest })
	hasRequest := slices.ContainsFunc(c.in.BreakGlassRequests, func(g approval.BreakGlassRequest) bool { return g.Digest == cand.Digest })
	return !hasVote && !hasRequest
}

func hashCauses(causes []string) (hashes []string) {
	for _, cause := range causes {
		hashes = append(hashes, hashCause(cause))
	}
	return hashes
}

func hashCause(cause string) string {
	sum := sha256.Sum256([]byte(cause))
	return hex.EncodeToString(sum[:4])
}
