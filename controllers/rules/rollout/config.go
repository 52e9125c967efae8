// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
)

// Config describes the ConfigMaps and Secrets of a Release.
type Config struct {
	// Wanted are the copies that the template of the spec needs, with current data.
	Wanted []v1alpha1.ConfigCopy
	// Live are the originals that Pods use without a copy.
	Live []v1alpha1.ConfigRef
	// Changes are the recorded changes of the originals.
	Changes map[v1alpha1.ConfigRef][]configcopy.Change
	// Missing lists what people have to fix before the operator can copy them. Each message
	// names the field and the remedy.
	Missing []string
	// Copies of the Release, and foreign objects with the name of a copy.
	Copies []Copy
}

// configAuthors returns who changed the ConfigMaps and Secrets since the active revision. If an author
// is unknown, unknown names the object. Data that the active revision already uses was approved with
// that revision.
//
//guard:i6
func (s *World) configAuthors(active *v1alpha1.ActiveStatus) (authors []string, unknown string) {
	if live := s.Config.Live; len(live) > 0 {
		unknown = fmt.Sprintf("%s %s, which is not copied", live[0].Kind, live[0].Name)
	}
	for _, c := range s.changedConfig(active) {
		names, known := configcopy.AuthorsSince(s.Config.Changes[c.ConfigRef], c.was)
		authors = append(authors, names...)
		if !known && unknown == "" {
			unknown = fmt.Sprintf("%s %s", c.Kind, c.Name)
			if c.absent {
				unknown += ", which does not exist"
			}
		}
	}
	return authors, unknown
}

// changedBack ends the name of an object that an unknown author has reset to the active data. Later
// decisions read it from the status, so keep the wording.
const changedBack = " back to the active data"

// addResetAuthors adds the people who reset ConfigMaps and Secrets of an earlier candidate to the data of the active
// revision. That changes the candidate and ends its vetoes, although configAuthors sees no difference.
// It names an object whose author is unknown, or does not fit into the status.
//
//guard:i6
func (c *candidate) addResetAuthors(active, earlier []v1alpha1.ConfigCopy) (unknown string) {
	for _, was := range earlier {
		reset := func(now v1alpha1.ConfigCopy) bool {
			return now.Kind == was.Kind && now.Name == was.Name && now != was && slices.Contains(active, now)
		}
		if slices.ContainsFunc(c.Config.Wanted, reset) {
			names, known := configcopy.AuthorsSince(c.Config.Changes[v1alpha1.ConfigRef{Kind: was.Kind, Name: was.Name}], was.Hash)
			if fits := c.addAuthors(names); !fits || !known {
				unknown = fmt.Sprintf("%s %s%s", was.Kind, was.Name, changedBack)
			}
		}
	}
	return unknown
}

// changedConfig is a ConfigMap or Secret, with the hash of its data in the active revision. The hash
// is empty if that revision does not use it.
type changedConfig struct {
	v1alpha1.ConfigRef
	was string
	// absent is true if the object is optional and does not exist. Somebody may have deleted it.
	absent bool
}

// changedConfig returns the ConfigMaps and Secrets with other data than in the active revision. Before
// the first promotion, those of the adopted Deployment are among them, because a rollback uses them.
//
//guard:i6
func (s *World) changedConfig(active *v1alpha1.ActiveStatus) (changed []changedConfig) {
	had := map[v1alpha1.ConfigRef]v1alpha1.ConfigCopy{}
	if active != nil {
		for _, c := range active.Config {
			had[v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}] = c
		}
	}
	for _, c := range slices.Concat(s.Config.Wanted, s.AdoptedDeployment.Config) {
		ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}
		before := had[ref]
		if before == c { // the revision covers all fields, so each difference has an author
			continue
		}
		if before.Absent {
			before.Hash = ""
		}
		changed = append(changed, changedConfig{ref, before.Hash, c.Absent})
	}
	return changed
}

// Copy is a copy, or a foreign object with its name.
type Copy struct {
	v1alpha1.ConfigRef
	UID, ResourceVersion string
	// Foreign is true when it does not carry the Release's label.
	Foreign bool
	// Unused is true when the operator has marked it as unused.
	Unused bool
	// Hash of its data. Empty if nothing needs the copy.
	Hash string
	// Unread is true when the operator could not read its data. Then the copy is neither valid
	// nor known to be lost.
	Unread bool
}

func (s *World) copyOf(c v1alpha1.ConfigCopy) *Copy {
	for i := range s.Config.Copies {
		if have := &s.Config.Copies[i]; have.ConfigRef == (v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Copy}) {
			return have
		}
	}
	return nil
}

// copyUsable reports whether a copy exists, has the expected data and is in use.
//
//guard:i1
func (s *World) copyUsable(c v1alpha1.ConfigCopy) bool {
	have := s.copyOf(c)
	return have != nil && !have.Foreign && !have.Unused && c.Hash != "" && have.Hash == c.Hash
}

// copied reports whether all copies of a revision are valid.
func (s *World) copied(config []v1alpha1.ConfigCopy) bool {
	return !slices.ContainsFunc(config, func(c v1alpha1.ConfigCopy) bool { return !s.copyUsable(c) })
}

// copyConfig creates missing copies. It returns false if another object has to be deleted
// first.
func (s *stage) copyConfig(config []v1alpha1.ConfigCopy) bool {
	free := true
	for _, c := range config {
		switch have := s.copyOf(c); {
		case s.copyUsable(c):
		case have == nil:
			s.do(CopyConfig{c})
		case have.Unused && have.Hash == c.Hash && c.Hash != "":
			s.do(MarkConfig{have.ConfigRef, have.ResourceVersion, false})
		case !have.Foreign && !have.Unread:
			free = false
			s.do(DeleteConfig{have.ConfigRef, have.UID, have.ResourceVersion})
		default:
			free = false
		}
	}
	return free
}

// references are the ConfigMaps and Secrets that the templates of colors use.
func (s *World) references(colors ...v1alpha1.Color) (refs []v1alpha1.ConfigRef) {
	for _, color := range colors {
		for _, source := range configcopy.Sources(s.Workload(color).Template) {
			refs = append(refs, source.ConfigRef)
		}
	}
	return refs
}
