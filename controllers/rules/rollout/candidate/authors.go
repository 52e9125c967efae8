// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/util/sets"
)

// addConfigAuthors adds the people who changed the ConfigMaps, the Secrets and the objects in
// workloadRefs, and says if it is unknown who did. If the status cannot hold
// all of them, the author counts as unknown, so that nobody can stop the candidate with many accounts.
// earlier has the objects of a candidate that this decision replaces.
//
//guard:i6
func (c *State) addConfigAuthors(earlier ...v1alpha1.ConfigCopy) {
	recorded, git := c.Status.UnknownAuthor, c.fromGit()
	authors, unknown := c.configAuthors(c.serving.Active, git)
	if !c.addAuthors(authors) {
		unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseTooManyAuthors}
	}
	if active := c.serving.Active; active != nil {
		unknown = cmp.Or(c.addResetAuthors(withSources(active.Config, active.Sources), earlier, git), unknown)
	}
	switch unrecorded := c.unrecordedSource(); {
	case unrecorded != "":
		unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseAdoptedChanged, Name: unrecorded}
	case recorded.Is(v1alpha1.CauseReverted) && !git.Has(recorded.Kind, recorded.Name): // only the status remembers this change
		unknown = recorded
	}
	if !c.awaitsManifests() {
		c.Status.UnknownAuthor = cmp.Or(unknown, c.unknownProgram(git))
	}
}

// configAuthors returns who changed the ConfigMaps and Secrets since the active revision. If an author
// is unknown, unknown names the object. Data that the active revision already uses was approved with
// that revision.
//
//guard:i6
func (c *State) configAuthors(active *v1alpha1.ActiveStatus, git world.FromGit) (authors []string, unknown *v1alpha1.UnknownAuthor) {
	if live := c.in.Config.Live; len(live) > 0 {
		unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseNotCopied, Kind: live[0].Kind, Name: live[0].Name}
	}
	for _, check := range append(c.in.ChangedConfig(active), c.changedSources(active)...) {
		names, known := configcopy.AuthorsSince(c.in.Config.Changes[check.ConfigRef], check.ActiveHash)
		authors, known = append(authors, names...), known && !check.Unrecorded
		if git.Release { // programs among the authors of the candidate then count for nothing
			known = git.Has(check.Kind, check.Name) || known && c.program(names) == ""
		}
		if !known && unknown == nil {
			unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseChanged, Kind: check.Kind, Name: check.Name}
			if check.Absent {
				unknown.Cause = v1alpha1.CauseMissing
			}
		}
	}
	return authors, unknown
}

// changedSources returns the objects in workloadRefs whose content the active revision does not have.
//
//guard:i6
func (c *State) changedSources(active *v1alpha1.ActiveStatus) (changed []world.ConfigChange) {
	promoted := map[v1alpha1.ConfigRef]string{}
	if active != nil {
		for _, was := range active.Sources {
			promoted[was.ConfigRef] = was.Hash
		}
	}
	for _, now := range c.in.Sources() {
		if promoted[now.ConfigRef] != now.Hash {
			changed = append(changed, world.ConfigChange{ConfigRef: now.ConfigRef, ActiveHash: promoted[now.ConfigRef]})
		}
	}
	return changed
}

// adoptedSources returns the sources that have other content in the rollback target of the first promotion.
func (c *State) adoptedSources() []v1alpha1.Source {
	target := cmp.Or(c.serving.FirstRollbackTarget(), &revision.Revision{})
	return slices.DeleteFunc(slices.Clone(target.Sources), func(s v1alpha1.Source) bool { return slices.Contains(c.in.Sources(), s) })
}

// unrecordedSource names one of them that never had that Pod template, as far as the webhook saw. Nobody records who changes
// the template of a ReplicaSet.
//
//guard:i6
func (c *State) unrecordedSource() string {
	for _, s := range c.adoptedSources() {
		had := func(change configcopy.Change) bool {
			return digest.TemplateOfSource(change.Hash) == digest.TemplateOfSource(s.Hash)
		}
		if !slices.ContainsFunc(c.in.Config.Changes[s.ConfigRef], had) {
			return s.Name
		}
	}
	return ""
}

// withSources adds the sources of a revision to its ConfigMaps and Secrets, because the same rules find their authors.
func withSources(config []v1alpha1.ConfigCopy, sources []v1alpha1.Source) []v1alpha1.ConfigCopy {
	all := slices.Clone(config)
	for _, s := range sources {
		all = append(all, v1alpha1.ConfigCopy{Kind: s.Kind, Name: s.Name, Hash: s.Hash})
	}
	return all
}

// addResetAuthors adds the people who reset ConfigMaps and Secrets of an earlier candidate to the data of the active
// revision. That changes the candidate and ends its vetoes, although configAuthors sees no difference.
// It names an object whose author is unknown, or does not fit into the status.
//
//guard:i6
func (c *State) addResetAuthors(active, earlier []v1alpha1.ConfigCopy, git world.FromGit) (unknown *v1alpha1.UnknownAuthor) {
	for _, was := range earlier {
		reset := func(now v1alpha1.ConfigCopy) bool {
			return now.Kind == was.Kind && now.Name == was.Name && now != was && slices.Contains(active, now)
		}
		if slices.ContainsFunc(withSources(c.in.Config.Wanted, c.in.Sources()), reset) {
			names, known := configcopy.AuthorsSince(c.in.Config.Changes[v1alpha1.ConfigRef{Kind: was.Kind, Name: was.Name}], c.in.Config.Secrets.Synced(was))
			if fits := c.addAuthors(names); !fits || !known && !git.Has(was.Kind, was.Name) {
				unknown = &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseReverted, Kind: was.Kind, Name: was.Name}
			}
		}
	}
	return unknown
}

// addAuthors adds authors to the candidate if the status can hold all of them.
//
//guard:i6
func (c *State) addAuthors(names []string) (fits bool) {
	all := union(c.Status.Authors, names)
	if len(all) > approval.MaxAuthors {
		return false
	}
	c.Status.Authors = all
	return true
}

// allAuthors is the sorted union of both. If there are too many, it keeps one more than the limit, so that nobody can approve.
func allAuthors(a, b []string) []string {
	all := union(a, b)
	return all[:min(len(all), approval.MaxAuthors+1)]
}

// union returns the names of both, sorted and without duplicates. It returns nil if there are none.
func union(a, b []string) []string { return slices.Sorted(maps.Keys(sets.New(a...).Insert(b...))) }
