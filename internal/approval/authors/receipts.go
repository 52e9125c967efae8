// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
)

// Writers are the users who made some changes. Known is false if the list may be incomplete.
type Writers struct {
	Names []string
	Known bool
}

var noWriters = Writers{Known: true}

func (w Writers) and(other Writers) Writers {
	return Writers{Names: slices.Concat(w.Names, other.Names), Known: w.Known && other.Known}
}

// Receipts has the signed changes of the newest revision's objects.
type Receipts struct {
	Changes map[v1alpha2.ConfigRef][]configcopy.Change
	UIDs    map[v1alpha2.ConfigRef]string
	// Deleted has an entry for each optional source that does not exist, with the users who deleted it.
	Deleted map[v1alpha2.ConfigRef]Writers
	// Hooks are the objects that Helm or Argo CD recreates in each apply. Kept are those whose content comes from a stored revision.
	Hooks, Kept []v1alpha2.ConfigRef
	// Config has the snapshots that the next approval covers.
	Config  []v1alpha2.ConfigSnapshot
	Secrets configcopy.Secrets
	// Promoted is the active revision in the stored status, or nil.
	Promoted *v1alpha2.ActiveStatus
}

// since returns who changed an object since it had a hash. With an empty hash, it returns all who wrote the object.
func (r Receipts) since(ref v1alpha2.ConfigRef, hash string) Writers {
	if slices.Contains(r.Kept, ref) {
		return noWriters // The status has the authors of the stored revision, and remembers those who are unknown.
	}
	if deleters, isDeleted := r.Deleted[ref]; isDeleted {
		return deleters
	}
	changes := r.Changes[ref]
	if r.rotatesWithoutAuthor(ref) {
		changes = r.Secrets.MarkRotations(changes)
	}
	return r.writersOf(ref, changes, hash)
}

// writersOf returns who made the changes of an object that follow a hash. The receipts of a recreated object do not reach back to an
// earlier revision, but its creator wrote all of it.
func (r Receipts) writersOf(ref v1alpha2.ConfigRef, changes []configcopy.Change, hash string) Writers {
	hasHash := func(change configcopy.Change) bool { return change.Hash == hash }
	if r.wasCreatedAgain(ref) && !slices.ContainsFunc(changes, hasHash) {
		hash = ""
	}
	names, known := configcopy.AuthorsSince(changes, hash)
	return Writers{Names: names, Known: known}
}

// wasCreatedAgain reports whether the active revision took its content from another object with this name. If the object is the same,
// receipts that lack that content show that the webhook has missed a change.
func (r Receipts) wasCreatedAgain(ref v1alpha2.ConfigRef) bool {
	if slices.Contains(r.Hooks, ref) {
		return true
	}
	active := r.Promoted
	return active != nil && len(active.ObjectUIDs) > 0 && !slices.Contains(active.ObjectUIDs, r.UIDs[ref])
}

// rotatesWithoutAuthor reports whether the rotations of a Secret need no author. If a Secret was approved with fixed values, its
// first rotation does need an author: a user may have pointed the trusted automation at that Secret.
func (r Receipts) rotatesWithoutAuthor(ref v1alpha2.ConfigRef) bool {
	isRotatingCopy := func(c v1alpha2.ConfigSnapshot) bool { return c.Original() == ref && c.Rotates }
	isFixedCopy := func(c v1alpha2.ConfigSnapshot) bool { return c.Original() == ref && !c.Rotates }
	active := r.Promoted
	hadFixedValues := active != nil && slices.ContainsFunc(active.Config, isFixedCopy)
	return slices.ContainsFunc(r.Config, isRotatingCopy) && !hadFixedValues
}
