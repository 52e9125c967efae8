// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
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
	st, w := c.Status, c.Workload(c.Status.Color)
	if !Deployed(st, w) || w.None && c.Collecting() || c.Undoing() || c.lostDigest(w) != "" || c.invalid || c.serving.First(effect.Blocker) != nil || !c.ServicesExist() {
		return
	}
	adopted := (&v1alpha1.ReleaseStatus{Active: c.serving.Active, Adopted: c.serving.Adopted}).AdoptedRevision()
	d, err := c.computeDigest(st.RevisionNumber, w, adopted)
	if err == nil && st.Digest != "" && d != st.Digest {
		if c.MayBeVetoed() {
			st.ObservedGeneration = c.Release.Generation
			return
		}
		c.revisionNumber++
		st.RevisionNumber, st.ReadyTime, st.TestTime = c.revisionNumber, nil, nil
		c.Note(true, effect.NoticeCandidateDetected, "The candidate needs new approvals, because a CheckTemplate, a Service or a Deployment changed")
		d, err = c.computeDigest(st.RevisionNumber, w, adopted)
	}
	if err != nil {
		c.Block(v1alpha1.ReasonInvalidSpec, "The operator cannot compute a digest of this revision: %v", err)
		return
	}
	st.Digest, st.TemplateHash, st.ObservedGeneration = d, w.TemplateHash, c.Release.Generation
}

// MayBeVetoed reports whether a new digest could end a veto. Without a policy or without known authors,
// the operator counts no votes, so each rejection may be a veto.
//
//guard:i6
func (c *State) MayBeVetoed() bool {
	rejects := func(v approval.Vote) bool { return v.Decision == approval.Reject && v.Digest == c.Status.Digest }
	outcome := c.Evaluate(c.Status).Outcome
	return outcome == approval.Rejected || outcome == approval.Blocked && slices.ContainsFunc(c.Votes, rejects)
}

// computeDigest computes the digest of the candidate from its Deployment.
//
//guard:i1
func (c *State) computeDigest(revisionNumber int64, w world.Workload, adopted string) (string, error) {
	return digest.Of(c.digestInput(revisionNumber, w, adopted))
}

// Content returns the text behind the digest of the candidate in a status.
func Content(w *world.World, st *v1alpha1.ReleaseStatus) (string, error) {
	c, is := State{Stage: effect.Stage{World: w}}, st.Candidate
	return digest.Content(c.digestInput(is.RevisionNumber, w.Workload(is.Color), st.AdoptedRevision()))
}

//guard:i1
func (c *State) digestInput(revisionNumber int64, w world.Workload, adopted string) digest.Input {
	services := make([]digest.Service, 0, len(c.Services))
	for _, ref := range c.SpecServices() {
		if svc := c.Service(ref.Name); svc != nil {
			services = append(services, digest.Service{Name: ref.Name, Preview: ref.PreviewServiceName(), Ports: ref.ApprovedPorts(svc.Ports)})
		}
	}
	return digest.Input{
		Cluster: c.Cluster, Namespace: c.Release.Namespace, Name: c.Release.Name, UID: string(c.Release.UID),
		RevisionNumber: revisionNumber, Template: w.Template, Services: services, Config: c.Config.Wanted, Spec: c.Release.Spec,
		Parts: c.SpecParts, Adopted: adopted,
	}
}
