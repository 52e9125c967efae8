// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Change is a change of the data.
type Change struct {
	// Hash is the hash of the new data, as in the status of a Release.
	Hash string `json:"hash"`
	// Authors are the users who may have made the change, or empty if they are unknown.
	Authors []string `json:"authors,omitempty"`
	// Keys are the keys of a Secret that it added, changed or removed, or empty if they are unknown.
	Keys []string `json:"keys,omitempty"`
	// OtherKeys is true if it may have added or removed a key of an existing Secret.
	OtherKeys bool `json:"otherKeys,omitempty"`
	// Rotation is true if it has no author, because it needs no approval. No receipt says that.
	Rotation bool `json:"-"`
}

// writer returns the user who sent the change, or an empty string.
func (c Change) writer() string {
	if len(c.Authors) == 0 {
		return ""
	}
	return c.Authors[0]
}

// ChangedKeys returns the fields Keys and OtherKeys of a Change. was is nil for a new Secret.
//
//guard:i1
func (h Hasher) ChangedKeys(was, now *corev1.Secret) (keys []string, other bool) {
	before, after := Values{}, h.Values(now, nil)
	if was != nil {
		before = h.Values(was, nil)
	}
	if before == nil || after == nil {
		return nil, true
	}
	d := Compare(before, after, nil)
	return slices.Concat(d.Changed, d.Added, d.Removed), was != nil && len(d.Added)+len(d.Removed) > 0
}

// AuthorsSince returns the users who changed the data since it had a hash, or all users if hash is
// empty. known is false if one of them is unknown. That is also the case if the changes lack the hash:
// then the webhook missed a change, and somebody may have restored older data since. All recorded users count then.
//
//guard:i6
func AuthorsSince(changes []Change, hash string) (authors []string, known bool) {
	last := len(changes) - 1
	for last >= 0 && (hash == "" || changes[last].Hash != hash) {
		last--
	}
	changes = changes[last+1:]
	known = len(changes) > 0 && (hash == "" || last >= 0)
	for _, c := range changes {
		if c.Rotation {
			continue
		}
		authors = append(authors, c.Authors...)
		known = known && len(c.Authors) > 0
	}
	return authors, known
}
