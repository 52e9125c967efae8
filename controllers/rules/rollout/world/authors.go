// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
)

// AuthorsSince returns the users who have changed an object of the newest revision since it had a hash. With an empty hash, it returns
// all who wrote the object. known is false if one of these users is unknown.
//
//guard:i6
func (w *World) AuthorsSince(ref v1alpha1.ConfigRef, hash string) (authors []string, known bool) {
	if slices.Contains(w.Apply.Kept, ref) {
		return nil, true // The status has the authors of the known revision, and remembers those who are unknown.
	}
	changes := w.Changes[ref]
	if w.rotatesWithoutAuthor(ref) {
		changes = w.Secrets.MarkRotations(changes)
	}

	// A tool deletes a hook and creates it again, so its receipts do not reach back to the data of an earlier revision. But its
	// creator has written all of it.
	hasHash := func(change configcopy.Change) bool { return change.Hash == hash }
	if w.IsHook(ref) && !slices.ContainsFunc(changes, hasHash) {
		hash = ""
	}
	return configcopy.AuthorsSince(changes, hash)
}

// rotatesWithoutAuthor reports whether the rotations of a Secret need no author. If people approved a Secret with fixed values, its
// first rotation does need an author: somebody may have pointed the trusted program at that Secret.
//
//guard:i6
func (w *World) rotatesWithoutAuthor(ref v1alpha1.ConfigRef) bool {
	isRotatingCopy := func(c v1alpha1.ConfigCopy) bool { return c.Original() == ref && c.Rotates }
	isFixedCopy := func(c v1alpha1.ConfigCopy) bool { return c.Original() == ref && !c.Rotates }
	active := w.Release.Status.Active
	hadFixedValues := active != nil && slices.ContainsFunc(active.Config, isFixedCopy)
	return slices.ContainsFunc(w.NewConfig(), isRotatingCopy) && !hadFixedValues
}
