// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"encoding/hex"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// People who may not read a Secret can read its hash in a revision. If equal data had equal hashes, they could compare it with
// the hashes of Secrets that they create themselves. So the hash in a revision also covers the name of the Secret.
//
// Revisions from before version 0.6.0 have the hash of the data alone. A Secret keeps that hash for as long as a known revision has
// it, so it is unchanged for approvers, authors, snapshots and rollbacks. No guess gets such a hash, so there is nothing to compare.

// ForRevision returns the hash that a revision has for the data of an object. known are the snapshots of the Release's revisions.
func (h Hasher) ForRevision(ref v1alpha2.ConfigRef, dataHash string, known []v1alpha2.ConfigSnapshot) string {
	hasDataHash := func(c v1alpha2.ConfigSnapshot) bool { return c.Original() == ref && c.Hash == dataHash }
	if ref.Kind != v1alpha2.Secret || slices.ContainsFunc(known, hasDataHash) {
		return dataHash
	}
	return h.withName(ref, h.ForReceipt(dataHash))
}

// Matches reports whether a result of ForRevision stands for some data of an object.
func (h Hasher) Matches(ref v1alpha2.ConfigRef, revisionHash, dataHash string) bool {
	return revisionHash == dataHash || revisionHash == h.ForRevision(ref, dataHash, nil)
}

// MatchesReceipt is like Matches, for a result of ForReceipt.
func (h Hasher) MatchesReceipt(ref v1alpha2.ConfigRef, revisionHash, receiptHash string) bool {
	return receiptHash == h.ForReceipt(revisionHash) || revisionHash == h.withName(ref, receiptHash)
}

func (h Hasher) withName(ref v1alpha2.ConfigRef, receiptHash string) string {
	return secretHashPrefix + hex.EncodeToString(h.keyedHash(kindNamed, ref.Name, receiptHash))
}

// KeyOfRelease returns the key with which the revisions of a Release conceal checksums. It is nil if the Hasher has no key.
func (h Hasher) KeyOfRelease(namespace, name string) []byte {
	if len(h.key) < KeySize {
		return nil
	}
	return h.keyedHash(kindRelease, namespace, name)
}
