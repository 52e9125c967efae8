// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Change is one change of the data of a ConfigMap or Secret.
type Change struct {
	// Hash is the hash of the new data, as in the status of a Release.
	Hash string `json:"hash"`
	// Authors are the users who may have made the change, or empty if they are unknown.
	Authors []string `json:"authors,omitempty"`
	// Time is when the change was made, in Unix seconds, or 0 if that is unknown.
	Time int64 `json:"time,omitempty"`
	// Keys are the keys of a Secret that the change added, changed or removed, or empty if they are unknown.
	Keys []string `json:"keys,omitempty"`
	// OtherKeys is true if the change may have added or removed a key of an existing Secret.
	OtherKeys bool `json:"otherKeys,omitempty"`
	// Selector is the hash of the selector of a Service, if the change wrote that selector. Hash covers only its ports.
	Selector string `json:"selector,omitempty"`
	// PreviousSelector is the hash of the selector that such a change replaced. It reveals a write that the webhook did not sign.
	PreviousSelector string `json:"previousSelector,omitempty"`
	// Backup has the earlier changes, if this change created the object from a backup. The webhook has not verified them.
	Backup []Change `json:"backup,omitempty"`
	// Rotation is true if the change needs no approval, so it has no author. MarkRotations sets this
	// field, and no signature covers it.
	Rotation bool `json:"-"`
}

// sentBy returns the user who sent the change, or an empty string.
func (c Change) sentBy() string {
	if len(c.Authors) == 0 {
		return ""
	}
	return c.Authors[0]
}

// WithBackup gives a restored object its earlier authors. A backup tool recreates each object, and so becomes its only author.
// The changes in the backup replace that first change if the tool is one of the trusted restorers. Any other client could have invented
// them.
func WithBackup(changes []Change, restorers []string) []Change {
	if len(changes) == 0 || len(changes[0].Backup) == 0 || !slices.Contains(restorers, changes[0].sentBy()) {
		return changes
	}
	return slices.Concat(changes[0].Backup, changes[1:])
}

// ChangedKeys returns the fields Keys and OtherKeys of a Change. oldSecret is nil for a new Secret.
func (h Hasher) ChangedKeys(oldSecret, newSecret *corev1.Secret) (keys []string, otherKeys bool) {
	before := Values{}
	if oldSecret != nil {
		before = h.Values(oldSecret, nil)
	}
	after := h.Values(newSecret, nil)
	if before == nil || after == nil {
		return nil, true
	}
	diff := Compare(before, after, nil)
	otherKeys = oldSecret != nil && len(diff.Added)+len(diff.Removed) > 0
	return slices.Concat(diff.Changed, diff.Added, diff.Removed), otherKeys
}

// AuthorsSince returns the users who changed the data since it had a hash, or all users if hash is empty. known
// is false if one of these users is unknown.
//
// For example, ann changed the data to the hash A, then bob to B, and then eve to C. The authors since A are bob and eve.
// If no change has the hash, the webhook has missed a change, and older data may have been restored since.
// Then all three users count, and known is false.
func AuthorsSince(changes []Change, hash string) (authors []string, known bool) {
	lastWithHash := len(changes) - 1
	for lastWithHash >= 0 && (hash == "" || changes[lastWithHash].Hash != hash) {
		lastWithHash--
	}
	laterChanges := changes[lastWithHash+1:]
	known = len(laterChanges) > 0 && (hash == "" || lastWithHash >= 0)
	for _, c := range laterChanges {
		if c.Rotation {
			continue
		}
		authors = append(authors, c.Authors...)
		known = known && len(c.Authors) > 0
	}
	return authors, known
}
