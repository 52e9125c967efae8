// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// An author is anybody who changed the candidate, or wrote anything in it that the active revision lacks. Each input has its own
// receipts, and a promotion ends the authorship of all that it covered. For example:
//
//	what happens                                          authors of the candidate
//	dev adds the Release, and people promote it           no candidate
//	dana changes the image in the Deployment              dana
//	mallory changes a ConfigMap                           dana, mallory
//	people promote that, and then roll it back            dana, mallory (the candidate is halted)
//	dev applies the old Deployment and the old ConfigMap  no candidate
//	dev applies dana's image again                        dev, dana, mallory (see earlierchanges.go)

// addAuthorsOfSpec adds the people who changed the Release itself, unless a promotion has covered all that they wrote.
// cand is the current candidate, or the one that replaces it.
//
//guard:i6
func (c *State) addAuthorsOfSpec(cand *v1alpha1.CandidateStatus) {
	isCovered := v1alpha1.SpecIsPromoted(c.in.SpecHash, c.serving.Active, c.Status) && !c.specChangedSinceCandidate()
	if !c.in.Authors.Known || isCovered {
		return
	}
	cand.Authors = mergeAuthors(cand.Authors, c.in.Authors.Names)
	noteChange(cand, "Release "+c.in.Release.Name, c.in.Authors.Names...)
}

// While the operator is down, Bob can change the Release, and Dana can undo that. Both have changed the candidate, although its spec
// looks the same as before. specChangedSinceCandidate reports whether the receipt of the Release shows such a write.
//
//guard:i6
func (c *State) specChangedSinceCandidate() bool {
	if c.Status == nil || c.Status.ObservedGeneration == c.in.Release.Generation {
		return false
	}
	return c.in.Authors.ChangeTime.After(c.Status.StartTime.Time)
}

// addAuthorsOfObjects adds the people who changed the ConfigMaps, Secrets, Services and the objects in workloadRefs to the authors of
// the candidate. If it is unknown who made a change, it sets UnknownAuthor. It also does so if the status cannot hold all
// authors, so that nobody can stop the candidate with many accounts.
//
// replacedConfig has the objects of a candidate that this decision replaces.
//
//guard:i6
func (c *State) addAuthorsOfObjects(replacedConfig ...v1alpha1.ConfigCopy) {
	git := c.objectsFromGit()
	active := c.serving.Active

	// Each of these variables is one reason why an author can be unknown.
	var ofEarlierReset, ofAdopted, ofNobody, ofReturn *v1alpha1.UnknownAuthor
	ofChange := c.addAuthorsOfChanges(active, git)
	var activeConfig []v1alpha1.ConfigCopy
	if active != nil {
		activeConfig = withSources(active.Config, active.Sources)
	}
	ofReset := c.addAuthorsOfResets(activeConfig, replacedConfig, git)
	if stored := c.Status.UnknownAuthors.Only(v1alpha1.CauseReverted); len(stored) > 0 && !git.Has(stored[0].Kind, stored[0].Name) {
		ofEarlierReset = &stored[0] // only the status remembers it
	}
	if source := c.sourceWithUnseenTemplate(); source != "" {
		ofAdopted = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseAdoptedChanged, Name: source}
	}
	if len(c.Status.Authors) == 0 && !git.Release { // each candidate comes from a change
		ofNobody = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseChanged, Kind: "Release", Name: c.in.Release.Name}
	}

	if c.Status.RepeatsUnknownChange && !git.Release {
		ofReturn = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseReturned}
	}
	if c.awaitsManifestAttestations() {
		return
	}
	c.Status.UnknownAuthors = nil
	if first := cmp.Or(ofAdopted, ofEarlierReset, ofReset, ofChange, c.programAsUnknownAuthor(git), ofNobody, ofReturn); first != nil {
		c.Status.UnknownAuthors = v1alpha1.UnknownAuthors{*first}
	}
}

// addAuthorsOfChanges adds who changed the ConfigMaps, Secrets, Services and workloadRefs since the active revision. If an author
// is unknown, it returns the first such object. Data that the active revision already uses was approved with that revision.
//
//guard:i6
func (c *State) addAuthorsOfChanges(active *v1alpha1.ActiveStatus, git world.FromGit) (unknown *v1alpha1.UnknownAuthor) {
	if uncopied := c.in.Config.Live; len(uncopied) > 0 {
		unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseNotCopied, Kind: uncopied[0].Kind, Name: uncopied[0].Name}
	}
	var allUnsigned []v1alpha1.UnsignedContent
	for _, change := range append(c.in.ChangedConfig(active), c.changedSources(active)...) {
		names, unsigned := c.traceChange(change)
		isTraced := unsigned == nil
		if !isTraced {
			allUnsigned = append(allUnsigned, *unsigned)
		}
		allFit := c.addAuthorsIfAllFit(names, change.ConfigRef)
		if !allFit {
			unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseTooManyAuthors}
		}

		isKnown := isTraced
		if git.Release {
			// With attested manifests, package approval ignores the programs among the authors. So the change of a program
			// has a known author only if the attestation has that object.
			isByPeople := isKnown && c.firstProgram(names) == ""
			isKnown = git.Has(change.Kind, change.Name) || isByPeople
		}
		if !isKnown && unknown == nil {
			unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseChanged, Kind: change.Kind, Name: change.Name}
			if change.Absent {
				unknown.Cause = v1alpha1.CauseMissing
			}
		}
	}
	c.Status.Unsigned = allUnsigned
	return unknown
}

// traceChange returns the signed authors of a change. unsigned is nil unless an unknown user may have written a part of it.
//
// The receipts in the cluster cannot speak for content that was unsigned in another object. For example, mallory pads a hook so that the
// webhook cannot sign it. The candidate keeps that hook after a newer one has replaced it. Or dana's next upgrade creates the same hook
// again, from the values that mallory has left. The receipts of the same object do count, because a new leader may
// lack their keys at first.
//
//guard:i6
func (c *State) traceChange(change world.ConfigChange) (authors []string, unsigned *v1alpha1.UnsignedContent) {
	authors, areKnown := c.in.AuthorsSince(change.ConfigRef, change.ActiveHash)
	uid := c.in.UIDs[change.ConfigRef]
	earlier := world.Find(c.Status.Unsigned, func(content *v1alpha1.UnsignedContent) bool { return content.Source == change.Source })
	// Before the first promotion, objects are often older than the policy, and people create them again to sign them.
	wasCreatedAgain := earlier != nil && earlier.UID != uid && c.serving.Active != nil
	wasKept := earlier != nil && slices.Contains(c.in.Apply.Kept, change.ConfigRef)
	switch {
	case wasCreatedAgain || wasKept:
		return authors, earlier
	case !areKnown:
		return authors, &v1alpha1.UnsignedContent{Source: change.Source, UID: uid}
	}
	return authors, nil
}

// changedSources returns the objects in workloadRefs whose content the active revision does not have.
//
//guard:i6
func (c *State) changedSources(active *v1alpha1.ActiveStatus) (changed []world.ConfigChange) {
	activeHashes := map[v1alpha1.ConfigRef]string{}
	if active != nil {
		for _, source := range active.Sources {
			activeHashes[source.ConfigRef] = source.Hash
		}
	}
	for _, source := range c.in.SourceVersions() {
		if activeHashes[source.ConfigRef] != source.Hash {
			changed = append(changed, world.ConfigChange{Source: source, ActiveHash: activeHashes[source.ConfigRef]})
		}
	}
	return changed
}

// The approval of the first candidate also makes the adopted Pods its rollback target. adoptedSources returns those
// objects in workloadRefs that have other content in that target than in the candidate.
func (c *State) adoptedSources() []v1alpha1.Source {
	target := cmp.Or(c.serving.FirstRollbackTarget(), &revision.Revision{})
	isInCandidate := func(source v1alpha1.Source) bool { return slices.Contains(c.in.SourceVersions(), source) }
	return slices.DeleteFunc(slices.Clone(target.Sources), isInCandidate)
}

// The template of the adopted Pods comes from a ReplicaSet, and the webhook does not sign who changes a ReplicaSet.
// sourceWithUnseenTemplate names an adopted source in which the webhook never saw that template, or is empty.
//
//guard:i6
func (c *State) sourceWithUnseenTemplate() string {
	for _, source := range c.adoptedSources() {
		hasTemplate := func(change configcopy.Change) bool {
			return digest.TemplateOfSource(change.Hash) == digest.TemplateOfSource(source.Hash)
		}
		if !slices.ContainsFunc(c.in.Changes[source.ConfigRef], hasTemplate) {
			return source.Name
		}
	}
	return ""
}

// withSources adds the sources of a revision to its ConfigMaps and Secrets, because the same rules find their authors.
func withSources(config []v1alpha1.ConfigCopy, sources []v1alpha1.Source) []v1alpha1.ConfigCopy {
	all := slices.Clone(config)
	for _, source := range sources {
		all = append(all, v1alpha1.ConfigCopy{Kind: source.Kind, Name: source.Name, Hash: source.Hash})
	}
	return all
}

// Alice changes the image and a ConfigMap, and Bob then resets the ConfigMap to the data of the active revision. Bob has
// changed the candidate and ended its vetoes, but addAuthorsOfChanges sees no difference in the ConfigMap. The same
// happens if Bob deletes an optional ConfigMap that only the candidate had.
// addAuthorsOfResets makes Bob an author. It returns an object whose author is unknown or does not fit into the status, or nil.
//
//guard:i6
func (c *State) addAuthorsOfResets(activeConfig, replacedConfig []v1alpha1.ConfigCopy, git world.FromGit) *v1alpha1.UnknownAuthor {
	var unknown *v1alpha1.UnknownAuthor
	for _, replaced := range replacedConfig {
		isSameObject := func(other v1alpha1.ConfigCopy) bool {
			return other.Kind == replaced.Kind && other.Name == replaced.Name
		}
		isReset := func(current v1alpha1.ConfigCopy) bool {
			bothLackIt := current.Absent && !slices.ContainsFunc(activeConfig, isSameObject)
			isAsInActive := slices.Contains(activeConfig, current) || bothLackIt
			return isSameObject(current) && current != replaced && isAsInActive
		}
		if !slices.ContainsFunc(withSources(c.in.Config.Wanted, c.in.SourceVersions()), isReset) {
			continue
		}

		ref := replaced.Original()
		names, isTraced := c.in.AuthorsSince(ref, c.in.Secrets.Synced(replaced))
		allFit := c.addAuthorsIfAllFit(names, ref)
		isKnown := isTraced || git.Has(replaced.Kind, replaced.Name)
		if !allFit || !isKnown {
			unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseReverted, Kind: replaced.Kind, Name: replaced.Name}
		}
	}
	return unknown
}

// addAuthorsIfAllFit adds the authors of an object to the candidate if the status can hold all of them.
//
//guard:i6
func (c *State) addAuthorsIfAllFit(names []string, object v1alpha1.ConfigRef) (allFit bool) {
	all := sortedUnion(c.Status.Authors, names)
	if len(all) > approval.MaxAuthors {
		return false
	}
	c.Status.Authors = all
	noteChange(c.Status, string(object.Kind)+" "+object.Name, names...)
	return true
}

// maxExplainedAuthors is the limit of status.candidate.changedBy.
const maxExplainedAuthors = 16

// noteChange stores what some authors have changed, so that they can learn why they cannot approve. Each author keeps their first change.
func noteChange(cand *v1alpha1.CandidateStatus, what string, authors ...string) {
	for _, author := range authors {
		if what == "" || cand.ChangedBy[author] != "" || len(cand.ChangedBy) == maxExplainedAuthors {
			continue
		}
		if cand.ChangedBy == nil {
			cand.ChangedBy = map[string]string{}
		}
		cand.ChangedBy[author] = what
	}
}

// mergeAuthors is the sorted union of two lists. If there are too many authors, it keeps one more than the limit, so that
// nobody can approve.
func mergeAuthors(a, b []string) []string {
	all := sortedUnion(a, b)
	return all[:min(len(all), approval.MaxAuthors+1)]
}

// sortedUnion returns the names of both lists, sorted and without duplicates. It returns nil if both are empty.
func sortedUnion(a, b []string) []string {
	return slices.Sorted(maps.Keys(sets.New(a...).Insert(b...)))
}
