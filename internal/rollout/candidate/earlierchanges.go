// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Alice's change is rolled back or withdrawn, and from then on no receipt counts her as an author. If Bob applies the same change
// a week later, perhaps without knowing it, she would approve her own change. So the status remembers who wrote which field:
//
//	what happens                      candidate.changes         rolledBackChanges         authors
//	alice sets LIMIT=9                alice: LIMIT=9                                      alice
//	bob sets the tag v2               alice: LIMIT=9, bob: v2                             alice, bob
//	bob applies the active revision                             alice: LIMIT=9, bob: v2   no candidate
//	bob sets the tag v2               bob: v2                   alice: LIMIT=9, bob: v2   bob
//	alice approves that                                         alice: LIMIT=9            no candidate
//	bob sets LIMIT=9                  bob: LIMIT=9              alice: LIMIT=9            alice, bob
//
// A field belongs to the people who wrote it first, and not to all authors of its candidate. Otherwise, a team of two could never
// release a change that both have once had in a candidate.

// These are the limits of each list of changes. A change that does not fit keeps only its authors. Each promotion frees half of the
// room, so the changes of past months never make somebody an author of everything.
const (
	maxChanges       = 32
	maxChangedFields = 1024
)

// changeList has changes with their authors, latest first. Its methods change no list in place.
type changeList []v1alpha1.AuthoredChange

func (list changeList) fields() sets.Set[string] {
	all := sets.New[string]()
	for _, change := range list {
		all.Insert(change.Fields...)
	}
	return all
}

// without removes some fields, and each change that had no others. A change whose fields are forgotten stays.
//
//guard:i6
func (list changeList) without(fields sets.Set[string]) (rest changeList) {
	for _, change := range list {
		wasForgotten := isForgotten(change)
		change.Fields = slices.DeleteFunc(slices.Clone(change.Fields), fields.Has)
		if wasForgotten || len(change.Fields) > 0 {
			rest = append(rest, change)
		}
	}
	return rest
}

func isForgotten(change v1alpha1.AuthoredChange) bool { return len(change.Fields) == 0 }

// with adds the fields that the list lacks. The changes of the same people share an entry, and so do all forgotten changes.
//
//guard:i6
func (list changeList) with(changes ...v1alpha1.AuthoredChange) changeList {
	for _, change := range slices.Backward(changeList(changes).without(list.fields())) {
		i := slices.IndexFunc(list, func(old v1alpha1.AuthoredChange) bool {
			hasSameAuthors := slices.Equal(old.Authors, change.Authors) && old.HasUnknownAuthor == change.HasUnknownAuthor
			return hasSameAuthors && old.RevisionNumber == change.RevisionNumber && !isForgotten(old)
		})
		hasEntry := i >= 0 || len(list) < maxChanges
		fits := hasEntry && len(list.fields())+len(change.Fields) <= maxChangedFields
		if isForgotten(change) || !fits {
			change.Fields = nil
			i = slices.IndexFunc(list, isForgotten)
		}
		if i >= 0 {
			change.Authors = mergeAuthors(change.Authors, list[i].Authors)
			change.HasUnknownAuthor = change.HasUnknownAuthor || list[i].HasUnknownAuthor
			change.Fields = slices.Concat(change.Fields, list[i].Fields)
			list = slices.Concat(list[:i], list[i+1:])
		}
		list = append(changeList{change}, list...)
	}
	return list
}

// afterPromotion drops the forgotten changes, and keeps the latest others that fit into half of the room.
//
//guard:i6
func (list changeList) afterPromotion() (kept changeList) {
	room := maxChangedFields / 2
	for _, change := range list {
		change.Fields = change.Fields[:min(len(change.Fields), room)]
		room -= len(change.Fields)
		if !isForgotten(change) && len(kept) < maxChanges/2 {
			kept = append(kept, change)
		}
	}
	return kept
}

// attributeChanges says who wrote each field of a new candidate. replaced is the candidate before it, or nil. A field that only the
// replaced candidate had is withdrawn.
//
//guard:i6
func (c *State) attributeChanges(replaced *v1alpha1.CandidateStatus) {
	content := c.in.NewestRevision()
	content.SecretKeys = c.in.SecretKeysOf(content.Config)
	fields := c.hashChangedFields(&content)

	replaced = cmp.Or(replaced, &v1alpha1.CandidateStatus{})
	withdrawn := slices.DeleteFunc(changeList(replaced.Changes).without(sets.New(fields...)), isForgotten)
	c.earlierChanges = c.earlierChanges.with(withdrawn...)
	changes := changeList(replaced.Changes).without(withdrawn.fields())
	c.Status.RepeatsUnknownChange = slices.ContainsFunc(changes, hasUnknownAuthor)

	objects := append(c.in.ChangedConfig(c.serving.Active), c.changedSources(c.serving.Active)...)
	if len(fields) > maxChangedFields { // Otherwise, the rollback of a large change would make its requester an author of the fix.
		objects = slices.DeleteFunc(objects, c.isAsInRollbackTarget)
	}

	// The status does not say which ports the replaced candidate had. So the author of a port gets only the fields that
	// remain after all other objects.
	isService := func(object world.ConfigChange) bool { return object.Kind == servicespec.Kind }
	if active := c.activeContent(); active != nil && slices.ContainsFunc(objects, isService) {
		content.Services = active.Services
		others := slices.DeleteFunc(slices.Clone(objects), isService)
		changes = changes.withFieldsBy(c.findLatestWriters(replaced, others), c.hashChangedFields(&content))
	}
	c.Status.Changes = changes.withFieldsBy(c.findLatestWriters(replaced, objects), fields)
}

func (c *State) isAsInRollbackTarget(object world.ConfigChange) bool {
	target := cmp.Or(c.in.StoredRevision(c.in.Release.Status.RollbackTarget()), &revision.Stored{})
	return slices.ContainsFunc(withSources(target.Config, target.Sources), func(old v1alpha1.ConfigCopy) bool {
		return old.Original() == object.ConfigRef && old.Hash == object.Hash
	})
}

// withFieldsBy adds nothing if there is no writer or no field.
//
//guard:i6
func (list changeList) withFieldsBy(writers v1alpha1.AuthoredChange, fields []string) changeList {
	hasWriter := len(writers.Authors) > 0 || writers.HasUnknownAuthor
	if !hasWriter || len(fields) == 0 {
		return list
	}
	writers.Fields = fields
	return list.with(writers)
}

func hasUnknownAuthor(change v1alpha1.AuthoredChange) bool { return change.HasUnknownAuthor }

// HasChangeOfUnknownAuthor reports whether a difference between the candidate and the active revision has an unknown author.
//
//guard:i6
func (c *State) HasChangeOfUnknownAuthor() bool {
	return c.Status.RepeatsUnknownChange || slices.ContainsFunc(c.Status.Changes, hasUnknownAuthor)
}

// findLatestWriters returns who has written the Release or some changed objects since the replaced candidate. Somebody who only gives
// an object the content of the active revision again, as helm rollback does, writes nothing.
//
//guard:i6
func (c *State) findLatestWriters(replaced *v1alpha1.CandidateStatus, objects []world.ConfigChange) (change v1alpha1.AuthoredChange) {
	active := c.serving.Active
	specIsActive := active != nil && active.HasSpecHash(c.in.SpecHash)
	if !specIsActive && c.in.SpecHash != replaced.SpecHash {
		change.Authors = sortedUnion(nil, c.latestWritersOfSpec(replaced))
		change.HasUnknownAuthor = !c.in.Authors.Known
	}

	replacedConfig := withSources(replaced.Config, replaced.Sources)
	for _, object := range objects {
		names, areKnown := c.in.AuthorsSince(object.ConfigRef, object.ActiveHash)
		earlier := world.Find(replacedConfig, func(old *v1alpha1.ConfigCopy) bool { return old.Original() == object.ConfigRef })
		if earlier != nil {
			if earlier.Hash == object.Hash {
				continue
			}
			if later, areSigned := c.in.AuthorsSince(object.ConfigRef, c.in.Secrets.Synced(*earlier)); areSigned {
				names = later
				areKnown = true
			}
		}
		change.Authors = mergeAuthors(change.Authors, names)
		change.HasUnknownAuthor = change.HasUnknownAuthor || !areKnown
	}
	if active == nil { // The objects are often older than the policy, and people create them again to sign them.
		change.HasUnknownAuthor = false
	}
	return change
}

// latestWritersOfSpec returns who has changed the Release since a candidate. If the operator has missed a write, that can be any author.
//
//guard:i6
func (c *State) latestWritersOfSpec(replaced *v1alpha1.CandidateStatus) []string {
	if len(c.in.Authors.Latest) > 0 && replaced.ObservedGeneration+1 == c.in.Release.Generation {
		return c.in.Authors.Latest
	}
	return c.in.Authors.Names
}

// withdrawCandidate ends a candidate because the spec is that of the active revision again.
//
//guard:i6
func (c *State) withdrawCandidate() {
	if c.Status != nil {
		c.earlierChanges = c.earlierChanges.with(c.Status.Changes...)
	}
	c.Status = nil
}

// forgetChangesIfActive ends the authorship of the candidate's changes if a switch has made them active. That is also the case for the
// candidate of a person who has applied the previous revision.
//
//guard:i6
func (c *State) forgetChangesIfActive() {
	active := c.serving.Active
	if c.Status != nil && active != nil && c.Status.RevisionHash == active.RevisionHash {
		changes := changeList(c.Status.Changes)
		c.earlierChanges = c.earlierChanges.without(changes.fields())
		c.Status.Changes = changes.without(changes.fields()) // Only a promotion ends a forgotten change.
	}
}

// rememberRolledBackChange stores what a revision had changed, when a rollback has replaced it.
//
//guard:i6
func (c *State) rememberRolledBackChange(failed *v1alpha1.ActiveStatus) {
	change := v1alpha1.AuthoredChange{
		RevisionNumber:   failed.RevisionNumber,
		Authors:          failed.Authors,
		HasUnknownAuthor: failed.HasUnknownAuthor,
	}
	if content := c.in.ContentOf(&failed.RevisionStatus); content != nil {
		change.Fields = c.hashChangedFields(content)
	}
	c.earlierChanges = c.earlierChanges.without(sets.New(change.Fields...)).with(change)
}

// addAuthorsOfEarlierChanges adds the authors of each rolled-back or withdrawn change that the candidate repeats, even in part.
// It needs the sealed content, because the active revision also has what admission controllers have added.
//
//guard:i6
func (c *State) addAuthorsOfEarlierChanges(content *revision.Revision) {
	if len(c.earlierChanges) == 0 {
		return
	}
	fields := sets.New(c.hashChangedFields(content)...)
	for _, change := range c.earlierChanges {
		if !isForgotten(change) && !fields.HasAny(change.Fields...) {
			continue
		}
		// A program among the authors would let a policy refuse this change forever, also after a person has applied it.
		people := slices.DeleteFunc(slices.Clone(change.Authors), func(user string) bool { return !c.in.People.IsPerson(user) })
		c.Status.Authors = mergeAuthors(c.Status.Authors, people)
		noteChange(c.Status, describeEarlierChange(change), people...)
		if change.HasUnknownAuthor || c.hasOtherProgram(change.Authors) {
			c.Status.RepeatsUnknownChange = true
		}
	}
	c.addAuthorsOfObjects()
}

// hasOtherProgram reports whether one of some users is a program, and not yet an author of the candidate.
func (c *State) hasOtherProgram(users []string) bool {
	return c.firstProgram(slices.DeleteFunc(slices.Clone(users), sets.New(c.Status.Authors...).Has)) != ""
}

// describeEarlierChange completes the words "made a change in".
func describeEarlierChange(change v1alpha1.AuthoredChange) string {
	switch {
	case isForgotten(change):
		return "an earlier version whose content the operator could not keep, which counts until the next promotion"
	case change.RevisionNumber == 0:
		return "a withdrawn version, which this version repeats"
	}
	return describeRolledBack(change.RevisionNumber)
}

func describeRolledBack(number int64) string {
	return fmt.Sprintf("revision %d, which was rolled back", number)
}

//guard:i6
func (c *State) addAuthorsOfRolledBackRevision(failed *v1alpha1.ActiveStatus) {
	c.Status.Authors = mergeAuthors(c.Status.Authors, failed.Authors)
	noteChange(c.Status, describeRolledBack(failed.RevisionNumber), failed.Authors...)
}

// hashChangedFields returns a hash of each field in which a revision differs from the active revision, with its value.
//
//guard:i6
func (c *State) hashChangedFields(content *revision.Revision) []string {
	return authors.HashChanges(c.activeContent(), content, c.in.Settings)
}

// activeContent is nil before the first promotion, and if the stored revision is lost.
func (c *State) activeContent() *revision.Revision {
	if c.serving.Active == nil {
		return nil
	}
	return c.in.ContentOf(&c.serving.Active.RevisionStatus)
}
