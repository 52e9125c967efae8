// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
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
	hash = w.HashInPresentRole(ref, hash)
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

// HashInPresentRole converts an earlier hash of a Deployment that has changed its role, and returns any other hash as it is. The hash
// of the blue/green Deployment covers only its Pod template, and that of a worker also covers its strategy.
//
//guard:i6
func (w *World) HashInPresentRole(ref v1alpha1.ConfigRef, hash string) string {
	if ref.Kind != v1alpha1.Deployment || hash == "" {
		return hash
	}
	if ref.Name == w.Source.Name {
		return digest.TemplateOfSource(hash)
	}

	// The change that last wrote this template stands for it. Each later change of the strategy then has its author.
	converted := hash
	hadTemplate := false
	for _, change := range w.Changes[ref] {
		hasTemplate := digest.TemplateOfSource(change.Hash) == hash
		if hasTemplate && !hadTemplate {
			converted = change.Hash
		}
		hadTemplate = hasTemplate
	}
	return converted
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
