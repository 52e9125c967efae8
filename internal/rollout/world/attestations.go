// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/provenance"
	"github.com/countersign/countersign/internal/revision/imageref"
)

// TraceProvenance returns all attested changes from the active revision to a candidate of the current spec. active can be nil.
// The result is empty if no policy requires attestations.
func (w *World) TraceProvenance(c *v1alpha2.CandidateStatus, active *v1alpha2.ActiveStatus) provenance.Result {
	if !approval.RequiresAttestations(w.Policies) {
		return provenance.Result{}
	}
	return provenance.Trace(w.Policies, w.attestationSubjects(c), w.Attestations, &cmp.Or(active, &v1alpha2.ActiveStatus{}).RevisionStatus)
}

// PinAttested returns the pinned images of a candidate with the digests that attestations name for the tags of the spec.
func (w *World) PinAttested(pinned []string) []string {
	if len(w.Attestations.Found) == 0 {
		return pinned
	}
	return provenance.PinAttestedTags(w.Policies, imageref.All(w.Spec, nil), pinned, w.Attestations)
}

// CodeReviews says which rules the reviews of the commits from the active revision to a candidate meet. back can be nil.
func (w *World) CodeReviews(
	c *v1alpha2.CandidateStatus, active *v1alpha2.ActiveStatus, back *v1alpha2.RolledBackStatus,
) *v1alpha2.CodeReviews {
	of := provenance.Candidate{Subjects: w.attestationSubjects(c), Active: &active.RevisionStatus}
	if back != nil {
		of.RolledBack = &back.RevisionStatus
	}
	for _, image := range imageref.All(w.Spec, c.Images) {
		if imageref.Parse(image).Digest == "" || slices.Contains(c.Images, image) {
			of.Tags = append(of.Tags, image)
		}
	}
	return provenance.Reviews(w.Policies, of, w.Attestations)
}

// attestationSubjects returns everything of a candidate that can have an attestation.
func (w *World) attestationSubjects(c *v1alpha2.CandidateStatus) (subjects []provenance.Subject) {
	for _, image := range imageref.All(w.Spec, c.Images) {
		s := provenance.ImageSubject(image)
		if !slices.ContainsFunc(subjects, func(other provenance.Subject) bool { return other.Name == s.Name }) {
			subjects = append(subjects, s)
		}
	}
	if w.RequiresManifests() {
		subjects = append(subjects, w.manifestsSubject())
	}
	return subjects
}
