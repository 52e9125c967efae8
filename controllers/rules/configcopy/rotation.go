// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"slices"
	"strconv"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

// Secrets describes the Secrets of a Release key by key.
type Secrets struct {
	// Rotators are the users that the policies trust to rotate Secrets.
	Rotators []string
	// Originals and Copies are the Secrets that exist, by name.
	Originals, Copies map[string]Secret
}

// Secret describes an original or a copy.
type Secret struct {
	// Hash is the hash of its current data.
	Hash   string
	Values Values
	// Managed is true if an original has the marks of cert-manager or External Secrets.
	Managed bool
	// Seal is that of a rotating copy.
	Seal Seal
}

// Managed reports whether a Secret has the marks of a program that rotates it. They are the only sign before its first
// recorded rotation. Anybody can write them, so they only propose: people approve which Secrets rotate.
func Managed(s *corev1.Secret) bool {
	return s.Annotations["cert-manager.io/certificate-name"] != "" || s.Annotations["reconcile.external-secrets.io/data-hash"] != "" ||
		s.Labels["reconcile.external-secrets.io/managed"] != ""
}

// copyOf returns a copy if it has the approved data, with the rotations since.
//
//guard:i1
func (s Secrets) copyOf(c v1alpha1.ConfigCopy) (copied Secret, valid bool) {
	copied, exists := s.Copies[c.Copy]
	if c.Rotates {
		return copied, exists && copied.Seal.Approved == c.Hash
	}
	return copied, exists && c.Kind == v1alpha1.Secret && copied.Hash == c.Hash
}

// Difference compares a copy with its original. known is false if the keys of one are unknown.
//
//guard:i1
func (s Secrets) Difference(c v1alpha1.ConfigCopy) (d Difference, known bool) {
	copied, valid := s.copyOf(c)
	original := s.Originals[c.Name]
	if !valid || copied.Values == nil || original.Values == nil {
		return d, false
	}
	if !c.Rotates {
		return Compare(copied.Values, original.Values, nil), true
	}
	return Compare(copied.Values, original.Values, s.Rotators), true
}

// Outdated reports whether a copy has values that its original no longer has, and that need an approval.
func (s Secrets) Outdated(c v1alpha1.ConfigCopy) bool {
	if d, known := s.Difference(c); known {
		return len(d.Changed) > 0
	}
	original, exists := s.Originals[c.Name]
	return c.Kind == v1alpha1.Secret && exists && !c.Absent && original.Hash != s.Synced(c)
}

// Synced returns the hash of the last data of the original that a copy has taken completely.
func (s Secrets) Synced(c v1alpha1.ConfigCopy) string {
	if copied, valid := s.copyOf(c); valid && c.Rotates {
		return copied.Seal.Synced
	}
	return c.Hash
}

// follows reports whether a rotating copy has the data of its original, or gets it by rotations alone.
//
//guard:i1
func (s Secrets) follows(c v1alpha1.ConfigCopy) bool {
	if _, valid := s.copyOf(c); !valid { // the operator is about to create it
		return s.Originals[c.Name].Hash == c.Hash
	}
	d, known := s.Difference(c)
	return known && !d.NeedsApproval()
}

// Keep replaces the copies that Resolve returned by those of earlier revisions, where only rotations have changed
// the original since. So a rotation makes no new revision.
func (s Secrets) Keep(copies, earlier []v1alpha1.ConfigCopy) []v1alpha1.ConfigCopy {
	copies = slices.Clone(copies)
	for i, c := range copies {
		same := func(e v1alpha1.ConfigCopy) bool {
			return e.Rotates && e.Kind == c.Kind && e.Name == c.Name && s.follows(e)
		}
		if k := slices.IndexFunc(earlier, same); k >= 0 {
			copies[i] = earlier[k]
		}
	}
	return copies
}

// Propose makes the copies of a new revision rotate, if a trusted program writes their original.
func (s Secrets) Propose(owner Owner, copies []v1alpha1.ConfigCopy) []v1alpha1.ConfigCopy {
	copies = slices.Clone(copies)
	for i, c := range copies {
		if c.Kind != v1alpha1.Secret || c.Rotates || c.Absent || !s.rotates(s.Originals[c.Name]) {
			continue
		}
		// Somebody may restore data from which an earlier copy has moved on. The new copy needs another name then.
		c.Rotates = true
		for n := 0; n <= len(s.Copies) && (n == 0 || !s.follows(c)); n++ {
			c.Copy = CopyName(owner, v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}, c.Hash+" rotates "+strconv.Itoa(n))
		}
		copies[i] = c
	}
	return copies
}

func (s Secrets) rotates(original Secret) bool {
	for _, v := range original.Values {
		if slices.Contains(s.Rotators, v.Writer) {
			return true
		}
	}
	return original.Managed && original.Values != nil && len(s.Rotators) > 0
}

// MarkRotations marks the changes in which a trusted program only changed values.
//
//guard:i6
func (s Secrets) MarkRotations(changes []Change) []Change {
	changes = slices.Clone(changes)
	for i, c := range changes {
		changes[i].Rotation = !c.OtherKeys && slices.Contains(s.Rotators, c.writer())
	}
	return changes
}
