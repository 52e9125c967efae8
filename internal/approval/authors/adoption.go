// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
)

// unseenTemplates returns the adopted sources in which the webhook never saw the template of their Pods. That template comes from a
// ReplicaSet, whose changes the webhook does not sign.
func (o Objects) unseenTemplates() (unknown v1alpha2.UnknownAuthors) {
	for _, source := range o.Adopted {
		hasTemplate := func(change configcopy.Change) bool {
			return digest.TemplateOfSource(change.Hash) == digest.TemplateOfSource(source.Hash)
		}
		if !slices.ContainsFunc(o.Receipts.Changes[source.ConfigRef], hasTemplate) {
			unknown = append(unknown, v1alpha2.UnknownAuthor{Cause: v1alpha2.CauseAdoptedChanged, Name: source.Name})
		}
	}
	return unknown
}

// Adopt reports whether a policy's spec.adoptions applies to a candidate, because its unsigned content can be older than the policy.
// config has the candidate's snapshots.
//
// Helm recreates its hooks in each apply, so a hook is never that old. The result names such a hook before the excusable objects.
func Adopt(r Record, config []v1alpha2.ConfigSnapshot, writes Writes) (next Record, isExcused bool) {
	if writes.Objects.Active != nil && !r.onlyReturningConfigIsUnsigned(config, writes) {
		return r, false
	}
	for _, content := range r.Unsigned {
		if content.Kind == v1alpha2.JobKind && len(r.Unknown) > 0 {
			hook := v1alpha2.UnknownAuthors{unknownAuthorOf(content.ConfigRef, v1alpha2.CauseChanged)}
			r.Unknown = bounded(slices.Concat(hook, r.Unknown))
			return r, false
		}
	}
	return r, true
}

// A team can turn off an adopted workload, and turn it on again. Its ConfigMap is then still older than the policy.
// onlyReturningConfigIsUnsigned reports whether such objects are the only reason for an unknown author.
func (r Record) onlyReturningConfigIsUnsigned(config []v1alpha2.ConfigSnapshot, writes Writes) bool {
	if len(r.Unsigned) == 0 || len(r.Names) == 0 || writes.Git.Attested.Release {
		return false
	}
	for _, content := range r.Unsigned {
		_, isInCandidate := versionOf(content.ConfigRef, config)
		_, isInActive := versionOf(content.ConfigRef, writes.Objects.Active.Config)
		if !isInCandidate || isInActive || !writes.Objects.isInRollbackTarget(content.Source) {
			return false
		}
	}
	return true
}
