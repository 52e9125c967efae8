// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/workload/servicespec"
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

	// If somebody deletes an object and creates it again, its receipts do not reach back to the data of an earlier revision. But
	// its creator has written all of it. A tool does that with each hook.
	hasHash := func(change configcopy.Change) bool { return change.Hash == hash }
	if w.wasCreatedAgain(ref) && !slices.ContainsFunc(changes, hasHash) {
		hash = ""
	}
	authors, known = configcopy.AuthorsSince(changes, hash)

	svc := w.Service(ref.Name)
	if ref.Kind != servicespec.Kind || svc == nil || !w.selectorChoosesAnew(w.Release.Status.Active, svc) {
		return authors, known
	}
	portsAreKnown := known || hash == servicespec.Hash(svc.ManifestPorts())
	return append(authors, svc.Manifest.SelectorAuthors...), portsAreKnown && len(svc.Manifest.SelectorAuthors) > 0
}

// wasCreatedAgain reports whether the active revision took its content from another object with this name. If the object is the same,
// receipts that lack that content show that the webhook has missed a change.
//
//guard:i6
func (w *World) wasCreatedAgain(ref v1alpha1.ConfigRef) bool {
	if w.IsHook(ref) {
		return true
	}
	active := w.Release.Status.Active
	return active != nil && len(active.ObjectUIDs) > 0 && !slices.Contains(active.ObjectUIDs, w.UIDs[ref])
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
