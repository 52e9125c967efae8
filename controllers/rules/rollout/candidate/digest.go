// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// refreshDigest computes the digest once the Deployment of the candidate exists. The candidate
// gets a new revision number and digest when something else changes that approvals cover, such as
// the ports of a Service or a CheckTemplate. A veto is a vote on the digest, so the
// digest stays the same until the veto is withdrawn.
//
//guard:i1
func (c *State) refreshDigest() {
	st, w := c.Status, c.in.Deployment(c.Status.Color)
	if !IsDeployed(st, w) || w.NotNeeded && c.WaitsForRestOfApply() || c.IsUndoingRollback() || c.lostDigest(w) != "" || c.invalid || c.serving.Output().FirstWait(effect.Blocker) != nil || !c.in.ServicesExist() {
		return
	}
	c.inheritImages(w)
	sealed, err := c.seal(w)
	if err == nil && st.Digest != "" && sealed.Digest != st.Digest {
		if c.MayBeVetoed() {
			st.ObservedGeneration = c.in.Release.Generation
			return
		}
		c.revisionNumber++
		st.RevisionNumber, st.ReadyTime, st.TestTime = c.revisionNumber, nil, nil
		c.out.RecordWarningEvent(effect.EventCandidateDetected, "The candidate needs new approvals, because a CheckTemplate, a Service or a Deployment changed")
		sealed, err = c.seal(w)
	}
	if err != nil {
		c.out.Block(v1alpha1.ReasonInvalidSpec, "The operator cannot compute a digest of this revision: %v", err)
		return
	}
	st.Digest, st.TemplateHash, st.ObservedGeneration = sealed.Digest, w.TemplateHash, c.in.Release.Generation
	c.out.EnsureRevisionIsStored(sealed, st.RevisionHash)
}

// MayBeVetoed reports whether a new digest could end a veto. Without a policy or without known authors,
// the operator counts no votes, so each rejection may be a veto.
//
//guard:i6
func (c *State) MayBeVetoed() bool {
	rejects := func(v approval.Vote) bool { return v.Decision == approval.Reject && v.Digest == c.Status.Digest }
	outcome := c.in.EvaluateVotes(c.Status).Outcome
	return outcome == approval.Rejected || outcome == approval.Blocked && slices.ContainsFunc(c.in.Votes, rejects)
}

// content returns the candidate as people wrote it, with the images that its tags stand for.
//
//guard:i1
func (c *State) content() *revision.Revision {
	r := c.in.NewestRevision()
	r.Number, r.Images, r.Adopted = c.Status.RevisionNumber, c.Status.Images, c.serving.FirstRollbackTarget()
	return &r
}

// seal computes the digest of the candidate from its Deployment.
//
//guard:i1
func (c *State) seal(w world.Deployment) (*revision.Stored, error) {
	return c.in.SealRevision(c.content().WithTemplate(w.Template), c.Status.Digest)
}
