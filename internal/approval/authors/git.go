// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
)

// Git describes the attestations of the newest revision's manifests.
type Git struct {
	Attested Attested
	// IsRequired is true if a policy requires such an attestation.
	IsRequired bool
	// IsLoading is true if the status shows attested manifests, but some attestations are unread. A new leader must not conclude that
	// the authors have become unknown.
	IsLoading bool
}

// Attested is the part of a revision whose authors an attestation of its manifests names. It does not matter who applied that part.
type Attested struct {
	// Release is true if there is such an attestation.
	Release bool
	// Objects are the ConfigMaps, Services and sources that it has, and the optional sources that it omits.
	Objects []v1alpha2.ConfigRef
}

// Has reports whether the attested manifests have an object.
func (a Attested) Has(kind v1alpha2.ConfigKind, name string) bool {
	return slices.Contains(a.Objects, v1alpha2.ConfigRef{Kind: kind, Name: name})
}

// attested omits each Deployment whose adopted Pods have another template. A rollback would restore it, and no attestation has it.
func (w Writes) attested() Attested {
	git := w.Git.Attested
	git.Objects = slices.DeleteFunc(slices.Clone(git.Objects), func(ref v1alpha2.ConfigRef) bool {
		return slices.ContainsFunc(w.Objects.Adopted, func(source v1alpha2.Source) bool { return source.ConfigRef == ref })
	})
	return git
}

// firstAutomationAmong returns a service account that changed the Release for an unknown person, if any. Package approval ignores service
// accounts while any attestation of the manifests matches, so the status has to name it.
func (w Writes) firstAutomationAmong(names []string) v1alpha2.UnknownAuthors {
	if automation := automationAmong(names, w.People); len(automation) > 0 && w.Git.IsRequired {
		return v1alpha2.UnknownAuthors{{Cause: v1alpha2.CauseAutomation, Name: automation[0]}}
	}
	if unknown := approval.ChangedByAutomation(w.People, names); unknown != nil {
		return v1alpha2.UnknownAuthors{*unknown}
	}
	return nil
}

func automationAmong(users []string, people identity.Rule) []string {
	return slices.DeleteFunc(slices.Clone(users), people.IsPerson)
}
