// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// refreshDigest computes the digest once the Deployment of the candidate exists, and stores the revision.
//
// Approvals cover more than the revision hash does, such as the ports of a Service or a CheckTemplate. When one of these
// changes, the candidate gets a new revision number and digest. But a veto is a vote on the digest, so the digest stays the
// same until the veto is withdrawn.
//
//guard:i1
func (c *State) refreshDigest() {
	cand := c.Status
	deployment := c.deployment()
	if !c.mayComputeDigest(deployment) {
		return
	}
	c.inheritImages(deployment)

	sealed, err := c.sealRevision(deployment)
	digestHasChanged := err == nil && cand.Digest != "" && sealed.Digest != cand.Digest
	if digestHasChanged {
		if c.MayBeVetoed() {
			cand.ObservedGeneration = c.in.Release.Generation
			return
		}
		c.renumberCandidate()
		c.out.RecordWarningEvent(effect.EventCandidateDetected,
			"The candidate needs new approvals, because a CheckTemplate, a Service or a Deployment changed")
		if c.unresolvedTag() != "" { // A CheckTemplate has a new tag.
			cand.Digest = ""
			cand.Images = nil
			cand.TemplateHash = ""
			return
		}
		sealed, err = c.sealRevision(deployment) // The digest covers the new number.
	}
	if err != nil {
		c.out.Block(v1alpha1.ReasonInvalidSpec, "The operator cannot compute a digest of this revision: %v", err)
		return
	}

	if cand.Digest != sealed.Digest {
		c.addAuthorsOfEarlierChanges(&sealed.Revision)
	}
	cand.Digest = sealed.Digest
	cand.TemplateHash = deployment.TemplateHash
	cand.ObservedGeneration = c.in.Release.Generation
	c.out.EnsureRevisionIsStored(sealed, cand.RevisionHash)
}

// mayComputeDigest reports whether everything that the digest covers is known and valid.
//
//guard:i1
func (c *State) mayComputeDigest(deployment world.Deployment) bool {
	switch {
	case !IsDeployed(c.Status, deployment):
		return false
	case deployment.NotNeeded && c.WaitsForRestOfApply(): // Without colors, a candidate counts as deployed from the start.
		return false
	case c.IsUndoingRollback(): // It keeps the digest that people have approved.
		return false
	case c.awaitsPins() || c.containerWithLostDigest(deployment) != "":
		return false
	case len(c.faults) > 0 || c.serving.Output().FirstWait(effect.Blocker) != nil:
		return false
	}
	return c.in.ServicesExist() // The digest covers their ports.
}

// renumberCandidate gives the candidate the next revision number. It no longer counts as ready or tested.
//
//guard:i1
func (c *State) renumberCandidate() {
	c.revisionNumber++
	c.Status.RevisionNumber = c.revisionNumber
	c.Status.ReadyTime = nil
	c.Status.TestTime = nil
}

// revisionContent returns the candidate as people wrote it, with the images that its tags stand for.
//
//guard:i1
func (c *State) revisionContent() *revision.Revision {
	content := c.in.NewestRevision()
	content.Number = c.Status.RevisionNumber
	content.Images = c.Status.Images
	content.Adopted = c.serving.FirstRollbackTarget()
	return &content
}

// sealRevision returns the candidate with the Pod template that its Deployment really has, and with the digest of that content.
//
//guard:i1
func (c *State) sealRevision(deployment world.Deployment) (*revision.Stored, error) {
	return c.in.SealRevision(c.revisionContent().WithTemplate(deployment.Template), c.Status.Digest)
}
