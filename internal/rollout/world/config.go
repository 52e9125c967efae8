// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/revision/configcopy"
)

// Config describes the ConfigMaps and Secrets of the newest revision.
type Config struct {
	// Wanted are the snapshots that the Pod templates of the spec need.
	Wanted []v1alpha2.ConfigSnapshot
	// Live are the originals that Pods use without a snapshot.
	Live []v1alpha2.ConfigRef
	// Missing lists what a user has to fix before the operator can snapshot them. Each message
	// names the field and the remedy.
	Missing []string
}

// Original is a user-managed ConfigMap or Secret.
type Original struct {
	configcopy.Found
	// Hook is nil unless a deployment tool creates the object as a hook.
	Hook *HookWrite
	// StoredIn names the Secret that stores such a hook, if the tool has deleted the object. It is empty otherwise.
	StoredIn string
}

// ChangedConfig returns the ConfigMaps and Secrets with other data than in the active revision. Before
// the first promotion, those of the adopted Deployment are among them, because a rollback uses them.
func (w *World) ChangedConfig(active *v1alpha2.ActiveStatus) (changed []authors.ChangedObject) {
	had := map[v1alpha2.ConfigRef]v1alpha2.ConfigSnapshot{}
	if active != nil {
		for _, c := range active.Config {
			had[c.Original()] = c
		}
	}
	for _, c := range w.NewConfig() {
		ref := c.Original()
		before := had[ref]
		if before == c { // the revision covers all fields, so each difference has an author
			continue
		}
		if c.Absent && !w.promotedRevisionHas(active, ref) { // it was neither written nor deleted
			continue
		}
		change := authors.ChangedObject{ConfigRef: ref, Hash: c.Hash, Absent: c.Absent}
		if !before.Absent {
			change.ActiveHash = w.Secrets.Synced(before)
		}
		changed = append(changed, change)
	}
	return append(changed, w.changedServices(active)...)
}

// promotedRevisionHas reports whether the active or the previous revision has the data of a ConfigMap or Secret.
func (w *World) promotedRevisionHas(active *v1alpha2.ActiveStatus, ref v1alpha2.ConfigRef) bool {
	revisions := w.Release.Status.PromotedRevisions()
	if active != nil { // this decision may have promoted it
		revisions = append(revisions, &active.RevisionStatus)
	}
	hasData := func(c v1alpha2.ConfigSnapshot) bool { return c.Kind == ref.Kind && c.Name == ref.Name && !c.Absent }
	return slices.ContainsFunc(revisions, func(r *v1alpha2.RevisionStatus) bool { return slices.ContainsFunc(r.Config, hasData) })
}

// NewConfig returns the snapshots that the next approval covers: those of the spec, and those of the adopted revision.
func (w *World) NewConfig() []v1alpha2.ConfigSnapshot {
	if w.InitialRevision == nil {
		return w.Config.Wanted
	}
	return slices.Concat(w.Config.Wanted, w.InitialRevision.Config)
}

// Copy is a snapshot, or a foreign object with its name.
type Copy struct {
	v1alpha2.ConfigRef
	UID, ResourceVersion string
	// Foreign is true when it does not carry the Release's label.
	Foreign bool
	// Unused is true when the operator has marked it as unused.
	Unused bool
	// Hash of its data, before any rotation. Empty if nothing needs the snapshot.
	Hash string
	// Unread is true when the operator could not read its data. Then the snapshot is neither valid nor known to be
	// lost.
	Unread bool
}

// CopyOf returns the object with the name of a snapshot, or nil.
func (w *World) CopyOf(c v1alpha2.ConfigSnapshot) *Copy {
	return Find(w.Copies, func(have *Copy) bool { return have.Kind == c.Kind && have.Name == c.Copy })
}

// CopyIsUsable reports whether a snapshot exists, has the expected data and is in use.
func (w *World) CopyIsUsable(c v1alpha2.ConfigSnapshot) bool {
	have := w.CopyOf(c)
	if have == nil || have.Foreign || have.Unused {
		return false
	}
	return c.Hash != "" && have.Hash == c.Hash
}

// CopiesAreUsable reports whether all snapshots of a revision are valid.
func (w *World) CopiesAreUsable(config []v1alpha2.ConfigSnapshot) bool {
	return !slices.ContainsFunc(config, func(c v1alpha2.ConfigSnapshot) bool { return !w.CopyIsUsable(c) })
}

// Uses reports whether the template of an instance refers to a ConfigMap or Secret.
func (d *Instance) Uses(ref v1alpha2.ConfigRef) bool {
	return slices.ContainsFunc(configcopy.Sources(d.Template), func(source configcopy.Source) bool { return source.ConfigRef == ref })
}

// KnownRevision identifies a revision of the status by its hash, and has the parts of it that the manifests do not show.
type KnownRevision struct {
	Hash            string
	Config          []v1alpha2.ConfigSnapshot
	NodePortChanges []v1alpha2.NodePortChange
}

// KnownRevisions returns the revisions in a status. Rotations can make several of them equal to the spec, and then
// the first one counts. A halted candidate is first, so that it stays halted.
func (w *World) KnownRevisions(st *v1alpha2.ReleaseStatus) (known []KnownRevision) {
	for _, r := range st.PromotedRevisions() {
		known = append(known, KnownRevision{r.RevisionHash, r.Config, r.NodePortChanges})
	}
	if c := st.Candidate; c != nil {
		at := 0
		if st.Active != nil && c.Halted == nil {
			at = 1
		}
		changes := w.unapprovedNodePortChanges()
		if stored := w.StoredRevision(c.Digest); stored != nil {
			changes = stored.NodePortChanges
		}
		known = slices.Insert(known, at, KnownRevision{c.RevisionHash, c.Config, changes})
	}
	if previous := w.PreviousOfDeletedRelease(); previous != nil {
		known = append(known, KnownRevision{previous.RevisionHash, previous.Config, previous.NodePortChanges})
	}
	if arrived := w.StoredRevision(st.AdoptedDigest); arrived != nil {
		known = append(known, KnownRevision{Hash: arrived.Hash(), Config: arrived.Config})
	}
	return known
}

// KnownSnapshots returns the snapshots of the known revisions, of the rolled-back one, and of the one that a deleted Release has left.
func (w *World) KnownSnapshots() (snapshots []v1alpha2.ConfigSnapshot) {
	for _, known := range w.KnownRevisions(&w.Release.Status) {
		snapshots = append(snapshots, known.Config...)
	}
	if rolledBack := w.Release.Status.RolledBack; rolledBack != nil {
		snapshots = append(snapshots, rolledBack.Config...)
	}
	if memory := w.RevisionOfDeletedRelease.Memory; memory != nil && w.Release.Status.Active == nil {
		snapshots = append(snapshots, memory.Active.Config...)
	}
	return snapshots
}

// NeededCopies returns the snapshots that the next approval covers, and those of the revisions in a status.
func (w *World) NeededCopies(st *v1alpha2.ReleaseStatus) sets.Set[v1alpha2.ConfigRef] {
	return copiesOf(append(w.KnownRevisions(st), KnownRevision{Config: w.NewConfig()}))
}

// CopiesOfRevisions is NeededCopies without those that only the spec needs.
func (w *World) CopiesOfRevisions(st *v1alpha2.ReleaseStatus) sets.Set[v1alpha2.ConfigRef] {
	return copiesOf(w.KnownRevisions(st))
}

func copiesOf(revisions []KnownRevision) sets.Set[v1alpha2.ConfigRef] {
	needed := sets.New[v1alpha2.ConfigRef]()
	for _, known := range revisions {
		for _, c := range known.Config {
			needed.Insert(v1alpha2.ConfigRef{Kind: c.Kind, Name: c.Copy})
		}
	}
	return needed
}

// RotatingCopies returns the rotating snapshots of all known revisions, each once.
func (w *World) RotatingCopies() (copies []v1alpha2.ConfigSnapshot) {
	for _, revision := range w.KnownRevisions(&w.Release.Status) {
		for _, c := range revision.Config {
			if c.Rotates && !slices.Contains(copies, c) {
				copies = append(copies, c)
			}
		}
	}
	return copies
}

// RotationPending reports whether the operator is about to write new values into one of the snapshots.
func (w *World) RotationPending(config []v1alpha2.ConfigSnapshot) bool {
	return slices.ContainsFunc(config, func(c v1alpha2.ConfigSnapshot) bool {
		d, _ := w.Secrets.Difference(c)
		return len(d.Rotated) > 0
	})
}
