// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
)

// Objects describes the newest revision's ConfigMaps, Secrets, Services and sources.
type Objects struct {
	// Active is nil before the first promotion.
	Active *v1alpha2.ActiveStatus
	// Changed are the objects that differ from the active revision.
	Changed []ChangedObject
	// Newest and RollbackTarget are the Versions of these revisions.
	Newest, RollbackTarget []v1alpha2.ConfigSnapshot
	// Optional are the newest revision's sources that may be absent.
	Optional []v1alpha2.ConfigRef
	// Uncopied are the ConfigMaps and Secrets that Pods use without a snapshot.
	Uncopied []v1alpha2.ConfigRef
	// Adopted are the sources whose adopted Pods run other content than the candidate. The first approval also makes these Pods the
	// rollback target.
	Adopted []v1alpha2.Source
	Routes  []Route
	// LostRoutes are the Services that the candidate had, and now lacks without a change of the Release or of their workload.
	LostRoutes []string
	Receipts   Receipts
}

// ChangedObject is an object whose content differs between the newest and the active revision.
type ChangedObject struct {
	// Source has the hash of the newest content.
	v1alpha2.Source
	// ActiveHash is empty if the active revision does not use the object.
	ActiveHash string
	// Absent is true if the object is optional, and was deleted.
	Absent bool
}

// Versions adds the sources of a revision to its ConfigMaps and Secrets, because the same rules find their authors.
func Versions(config []v1alpha2.ConfigSnapshot, sources []v1alpha2.Source) []v1alpha2.ConfigSnapshot {
	all := slices.Clone(config)
	for _, source := range sources {
		all = append(all, v1alpha2.ConfigSnapshot{Kind: source.Kind, Name: source.Name, Hash: source.Hash})
	}
	return all
}

// ChangedSources returns the objects in spec.workloads whose content the active revision does not have.
func ChangedSources(sources []v1alpha2.Source, active *v1alpha2.ActiveStatus) (changed []ChangedObject) {
	activeHashes := map[v1alpha2.ConfigRef]string{}
	if active != nil {
		for _, source := range active.Sources {
			activeHashes[source.ConfigRef] = source.Hash
		}
	}
	for _, source := range sources {
		if activeHashes[source.ConfigRef] != source.Hash {
			changed = append(changed, ChangedObject{Source: source, ActiveHash: activeHashes[source.ConfigRef]})
		}
	}
	return changed
}

// withChanges adds who changed an object since the active revision, and returns the changes whose author is unknown.
func (r Record) withChanges(objects Objects, git Attested, people identity.Rule) (Record, v1alpha2.UnknownAuthors) {
	var unknown v1alpha2.UnknownAuthors
	for _, ref := range objects.Uncopied {
		unknown = append(unknown, unknownAuthorOf(ref, v1alpha2.CauseNotCopied))
	}
	var allUnsigned []v1alpha2.UnsignedContent
	for _, change := range objects.Changed {
		names, unsigned := objects.trace(change, r.Unsigned)
		if unsigned != nil {
			allUnsigned = append(allUnsigned, *unsigned)
		}
		if r.canHold(names) {
			r = r.with(describe(change.ConfigRef), names...)
		} else {
			unknown = slices.Insert(unknown, 0, v1alpha2.UnknownAuthor{Cause: v1alpha2.CauseTooManyAuthors})
		}

		isKnown := unsigned == nil
		if git.Release {
			// With attested manifests, package approval ignores the service accounts among the authors. So their change has a known
			// author only if the attestation has that object.
			isByPeople := isKnown && len(automationAmong(names, people)) == 0
			isKnown = git.Has(change.Kind, change.Name) || isByPeople
		}
		switch {
		case isKnown:
		case change.Absent:
			unknown = append(unknown, unknownAuthorOf(change.ConfigRef, v1alpha2.CauseMissing))
		default:
			unknown = append(unknown, unknownAuthorOf(change.ConfigRef, v1alpha2.CauseChanged))
		}
	}
	r.Unsigned = allUnsigned
	return r, unknown
}

// writersOf returns who changed an object since the active revision.
func (o Objects) writersOf(change ChangedObject) Writers {
	for _, route := range o.Routes {
		if route.ref() == change.ConfigRef && route.SelectorNeedsApproval() {
			return route.portWriters(o.Receipts, change.ActiveHash).and(route.unapprovedSelectorWriters(o.Receipts))
		}
	}
	return o.Receipts.since(change.ConfigRef, change.ActiveHash)
}

// trace returns the signed authors of a change. unsigned is nil unless an unknown user may have written a part of it.
//
// The receipts in the cluster cannot speak for content that was unsigned in another object. For example, mallory pads a hook so that the
// webhook cannot sign it. The candidate keeps that hook after a newer one has replaced it. Or dana's next upgrade creates the same hook
// again, from the values that mallory has left. The receipts of the same object do count, because a new leader may
// lack their keys at first.
func (o Objects) trace(change ChangedObject, earlier []v1alpha2.UnsignedContent) (names []string, unsigned *v1alpha2.UnsignedContent) {
	writers := o.writersOf(change)
	uid := o.Receipts.UIDs[change.ConfigRef]
	i := slices.IndexFunc(earlier, func(content v1alpha2.UnsignedContent) bool { return content.Source == change.Source })
	// Before the first promotion, objects are often older than the policy, and people create them again to sign them.
	wasCreatedAgain := i >= 0 && earlier[i].UID != uid && o.Active != nil
	wasKept := i >= 0 && slices.Contains(o.Receipts.Kept, change.ConfigRef)
	switch {
	case wasCreatedAgain || wasKept:
		return writers.Names, &earlier[i]
	case !writers.Known:
		return writers.Names, &v1alpha2.UnsignedContent{Source: change.Source, UID: uid}
	}
	return writers.Names, nil
}

// reset is a write that changes the candidate, but may leave no difference from the active revision. For example, Alice changes the
// image and a ConfigMap, and Bob restores the ConfigMap's active data. That ends the candidate's vetoes, so Bob is an author.
type reset struct {
	object v1alpha2.ConfigRef
	Writers
}

// resets returns the objects of a replaced candidate that are as in the active revision again. That includes a deleted optional
// ConfigMap or workload that only the candidate had, and a recreated optional workload that only the candidate lacked.
func (o Objects) resets(replaced []v1alpha2.ConfigSnapshot) (all []reset) {
	var active []v1alpha2.ConfigSnapshot
	if o.Active != nil {
		active = Versions(o.Active.Config, o.Active.Sources)
	}
	for _, old := range replaced {
		ref := old.Original()
		current, isUsed := versionOf(ref, o.Newest)
		_, isInActive := versionOf(ref, active)
		bothLackIt := current.Absent && !isInActive
		isAsInActive := slices.Contains(active, current) || bothLackIt
		wasReverted := isUsed && current != old && isAsInActive
		_, isDeleted := o.Receipts.Deleted[ref]
		if wasReverted || (isDeleted && !isInActive) {
			all = append(all, reset{ref, o.Receipts.since(ref, o.Receipts.Secrets.Synced(old))})
		}
	}
	for _, ref := range o.Optional {
		current, _ := versionOf(ref, o.Newest)
		_, isInReplaced := versionOf(ref, replaced)
		hasReturned := len(replaced) > 0 && !isInReplaced && o.Receipts.wasCreatedAgain(ref)
		if hasReturned && slices.Contains(active, current) {
			all = append(all, reset{ref, o.Receipts.since(ref, "")})
		}
	}
	return all
}

// withResets adds who made some resets. It returns those whose author is unknown, after the earlier ones that only the status remembers.
func (r Record) withResets(resets []reset, git Attested) (Record, v1alpha2.UnknownAuthors) {
	isAttested := func(earlier v1alpha2.UnknownAuthor) bool { return git.Has(earlier.Kind, earlier.Name) }
	unknown := slices.DeleteFunc(r.Unknown.Only(v1alpha2.CauseReverted), isAttested)
	for _, reset := range resets {
		allFit := r.canHold(reset.Names)
		if allFit {
			r = r.with(describe(reset.object), reset.Names...)
		}
		isKnown := reset.Known || git.Has(reset.object.Kind, reset.object.Name)
		if !allFit || !isKnown {
			unknown = append(unknown, unknownAuthorOf(reset.object, v1alpha2.CauseReverted))
		}
	}
	return r, unknown
}

func (o Objects) isInRollbackTarget(object v1alpha2.Source) bool {
	old, found := versionOf(object.ConfigRef, o.RollbackTarget)
	return found && old.Hash == object.Hash
}

func versionOf(ref v1alpha2.ConfigRef, versions []v1alpha2.ConfigSnapshot) (version v1alpha2.ConfigSnapshot, found bool) {
	for _, version := range versions {
		if version.Original() == ref {
			return version, true
		}
	}
	return v1alpha2.ConfigSnapshot{}, false
}
