// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/identity"
)

// unknown describes the first change without a known human author, for example one that a program
// made. It is empty if every author is known. An attestation of the manifests names the people behind programs,
// and UnknownAuthor has any change that it does not explain.
//
//guard:i6
func (s Subject) unknown() string {
	for _, author := range set(s.Authors) {
		if !s.People.IsPerson(author) && !ManifestsAttested(s.Provenance) {
			return author + " changed this release for an unknown person"
		}
	}
	if s.UnknownAuthor != nil {
		return "it is unknown who changed " + s.UnknownAuthor.String()
	}
	return ""
}

// ManifestsAttested reports whether an attestation matches the manifests of a candidate. It may still lack a ticket.
//
//guard:i6
func ManifestsAttested(all []v1alpha1.Provenance) bool {
	return slices.ContainsFunc(all, func(p v1alpha1.Provenance) bool { return p.Subject == v1alpha1.ManifestsSubject && p.Commit != "" })
}

// explainRefusal adds why the manifests have no attestation, because one could name the unknown author.
func (s Subject) explainRefusal(refusal Explanation) string {
	for _, p := range s.Provenance {
		if p.Subject == v1alpha1.ManifestsSubject && p.Commit == "" {
			return ShortSubject(p.Subject) + ": " + p.Problem + ". Until then, " + refusal.Reason
		}
		if p.Subject == v1alpha1.ManifestsSubject && p.Uncut && s.UnknownAuthor.Is(v1alpha1.CauseProgram) {
			refusal.Advice = "the attestation lacks the commit of the active revision, so revert with a new commit in Git"
		}
	}
	return refusal.String()
}

// requireExtraApproval handles changes by an unknown author. Any voter could be that author, so
// each policy gets one more seat, which the people of all its rules can fill.
//
//guard:i6
func (e *electorate) requireExtraApproval() {
	if e.unknown == "" {
		return
	}
	for i := range e.policies {
		extra := place{policy: i, seats: 1, rule: Rule{Name: RuleUnknownAuthor}, broken: "nobody can satisfy any rule of the policy"}
		for _, where := range e.places {
			if where.policy == i && where.broken == "" {
				extra.broken = ""
				extra.among = append(extra.among, where.among...)
				extra.rule.Users = append(extra.rule.Users, where.rule.Users...)
				extra.rule.Groups = append(extra.rule.Groups, where.rule.Groups...)
			}
		}
		e.places = append(e.places, extra)
	}
}

// ChangedByProgram returns an unknown author if only the cluster's rule shows that an author is
// a program. Approvers cannot read that rule, so the status has to say it.
func ChangedByProgram(rule identity.Rule, authors []string) *v1alpha1.UnknownAuthor {
	for _, author := range authors {
		if !rule.IsPerson(author) && (identity.Rule{}).IsPerson(author) {
			return &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseProgram, Name: author}
		}
	}
	return nil
}

// Unknown describes a change of the subject whose author could be any approver. It is empty if there is none.
//
//guard:i6
func Unknown(s Subject) string { return cmp.Or(s.unknown(), s.unknownContributor(), s.uncut()) }
