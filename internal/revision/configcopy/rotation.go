// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// Secrets describes the Secrets of a Release key by key.
type Secrets struct {
	// Rotators are the users that the policies trust to rotate Secrets.
	Rotators []string
	// Originals and Copies are the Secrets that exist, by name.
	Originals, Copies map[string]Secret
}

// Secret describes an original or a snapshot.
type Secret struct {
	// Hash is the hash of its current data.
	Hash string
	// Values is nil if the keys are unknown.
	Values Values
	// Managed is true if an original has the marks of cert-manager or External Secrets.
	Managed bool
	// UsualController is the username that the controller of a Managed Secret has after its default installation.
	UsualController string
	// Seal is that of a rotating snapshot.
	Seal Seal
}

// Managed reports whether a Secret has a label or annotation of cert-manager or External Secrets. Until the webhook has
// seen a rotation, nothing else shows that a controller rotates the Secret. Any user can write these markers, so the operator
// only proposes a rotating snapshot, and the proposal needs approval.
func Managed(s *corev1.Secret) bool { return UsualController(s) != "" }

// UsualController returns the service account from the Helm chart of the controller that has marked a Secret, or an empty string.
func UsualController(s *corev1.Secret) string {
	switch {
	case s.Annotations["cert-manager.io/certificate-name"] != "":
		return "system:serviceaccount:cert-manager:cert-manager"
	case s.Annotations["reconcile.external-secrets.io/data-hash"] != "" || s.Labels["reconcile.external-secrets.io/managed"] != "":
		return "system:serviceaccount:external-secrets:external-secrets"
	}
	return ""
}

// findValidCopy returns the copy of a Secret. valid is true if the copy exists and has the approved data. A rotating
// copy only has to have started with that data.
func (s Secrets) findValidCopy(c v1alpha2.ConfigSnapshot) (copied Secret, valid bool) {
	copied, exists := s.Copies[c.Copy]
	if c.Rotates {
		return copied, exists && copied.Seal.Approved == c.Hash
	}
	return copied, exists && c.Kind == v1alpha2.Secret && copied.Hash == c.Hash
}

// Difference compares a snapshot with its original. known is false if the snapshot is not valid, or if the keys of either Secret are
// unknown.
func (s Secrets) Difference(c v1alpha2.ConfigSnapshot) (d Difference, known bool) {
	copied, valid := s.findValidCopy(c)
	original := s.Originals[c.Name]
	if !valid || copied.Values == nil || original.Values == nil {
		return d, false
	}
	if !c.Rotates {
		return Compare(copied.Values, original.Values, nil), true
	}
	return Compare(copied.Values, original.Values, s.Rotators), true
}

// Outdated reports whether a snapshot has values that its original no longer has, and that need an approval.
func (s Secrets) Outdated(c v1alpha2.ConfigSnapshot) bool {
	if d, known := s.Difference(c); known {
		return len(d.Changed) > 0
	}
	original, exists := s.Originals[c.Name]
	return c.Kind == v1alpha2.Secret && exists && !c.Absent && original.Hash != s.Synced(c)
}

// Synced returns the hash of the last data of the original that a snapshot has taken completely.
func (s Secrets) Synced(c v1alpha2.ConfigSnapshot) string {
	if copied, valid := s.findValidCopy(c); valid && c.Rotates {
		return copied.Seal.Synced
	}
	return c.Hash
}

// followsOriginal reports whether a rotating copy has the data of its original, or gets it by rotations alone.
func (s Secrets) followsOriginal(c v1alpha2.ConfigSnapshot) bool {
	if _, valid := s.findValidCopy(c); !valid { // the operator is about to create it
		return s.Originals[c.Name].Hash == c.Hash
	}
	d, known := s.Difference(c)
	return known && !d.NeedsApproval()
}

// KeepRotatingCopies prevents a rotation from causing a new revision. Resolve returns a new snapshot for each change of an original.
// If only rotations have changed the original, Keep replaces the new snapshot by the rotating snapshot of an earlier revision.
func (s Secrets) KeepRotatingCopies(copies, earlier []v1alpha2.ConfigSnapshot) []v1alpha2.ConfigSnapshot {
	copies = slices.Clone(copies)
	for i, c := range copies {
		isReusable := func(old v1alpha2.ConfigSnapshot) bool {
			sameOriginal := old.Kind == c.Kind && old.Name == c.Name
			return old.Rotates && sameOriginal && s.followsOriginal(old)
		}
		if k := slices.IndexFunc(earlier, isReusable); k >= 0 {
			copies[i] = earlier[k]
		}
	}
	return copies
}

// ProposeRotation makes a new revision's snapshots rotate if trusted automation writes their original.
func (s Secrets) ProposeRotation(owner Owner, copies []v1alpha2.ConfigSnapshot) []v1alpha2.ConfigSnapshot {
	copies = slices.Clone(copies)
	for i, c := range copies {
		if c.Kind != v1alpha2.Secret || c.Rotates || c.Absent || !s.shouldRotate(s.Originals[c.Name]) {
			continue
		}
		c.Rotates = true
		// A person may restore old data, for which a copy exists that has rotated to newer values. The new copy then
		// needs another name, so this loop takes the first number whose copy would follow the original.
		for n := 0; n <= len(s.Copies); n++ {
			c.Copy = CopyName(owner, c.Original(), c.Hash+" rotates "+strconv.Itoa(n))
			if s.followsOriginal(c) {
				break
			}
		}
		copies[i] = c
	}
	return copies
}

// shouldRotate reports whether trusted automation has written a value of a Secret, or probably will.
func (s Secrets) shouldRotate(original Secret) bool {
	for _, v := range original.Values {
		if slices.Contains(s.Rotators, v.Writer) {
			return true
		}
	}
	return original.Managed && original.Values != nil && len(s.Rotators) > 0
}

// MarkRotations marks the changes in which trusted automation only changed values.
func (s Secrets) MarkRotations(changes []Change) []Change {
	changes = slices.Clone(changes)
	for i, c := range changes {
		changes[i].Rotation = !c.OtherKeys && slices.Contains(s.Rotators, c.sentBy())
	}
	return changes
}
