// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// ExplainUnsignedChange says why the first change of the candidate that the webhook has not signed lacks its author. It is empty if
// there is no such change. A namespace stays governed while it has a Release, so only the webhook can be the cause for an object
// of the active revision.
func ExplainUnsignedChange(status *v1alpha2.ReleaseStatus) string {
	unsigned := status.Candidate.UnknownAuthors.Only(v1alpha2.CauseChanged)
	if len(unsigned) == 0 {
		return ""
	}
	ref := v1alpha2.ConfigRef{Kind: unsigned[0].Kind, Name: unsigned[0].Name}
	isAttested := func(p v1alpha2.Provenance) bool { return p.Subject == v1alpha2.ManifestsSubject && p.Commit != "" }
	if slices.ContainsFunc(status.Candidate.Provenance, isAttested) {
		return "The attestation of the manifests does not cover it, and no person is known to have written it"
	}
	if status.Active != nil && hasObject(&status.Active.RevisionStatus, ref) {
		return "The webhook was down or too slow to record its author"
	}
	return "It was written before a policy covered the namespace, or while the webhook was down or too slow"
}

func hasObject(revision *v1alpha2.RevisionStatus, ref v1alpha2.ConfigRef) bool {
	isSnapshot := func(snapshot v1alpha2.ConfigSnapshot) bool { return snapshot.Original() == ref }
	isSource := func(source v1alpha2.Source) bool { return source.ConfigRef == ref }
	isService := ref.Kind == "Service" && v1alpha2.HasService(revision.Services, ref.Name)
	return isService || slices.ContainsFunc(revision.Config, isSnapshot) || slices.ContainsFunc(revision.Sources, isSource)
}
