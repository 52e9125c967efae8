// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision"
)

// Alice's version is rolled back, and somebody applies the old version again. From then on, no receipt names Alice. If Bob
// applies her version a week later, she would approve her own change. So the status remembers which fields her version
// changed, and she is an author of each candidate that gives one of these fields the same value.
//
// A ConfigMap is one field here, because a revision has only the hash of its data.

// These are the limits of status.rolledBackChanges.
const (
	maxRolledBackChanges = 3
	maxRolledBackFields  = 128
)

// rememberRolledBackChange stores what a revision had changed, when a rollback has replaced it.
//
//guard:i6
func (c *State) rememberRolledBackChange(failed *v1alpha1.ActiveStatus) {
	content := c.in.ContentOf(&failed.RevisionStatus)
	if content == nil || len(failed.Authors) == 0 {
		return
	}
	fields := c.hashChangedFields(content)
	change := v1alpha1.RolledBackChange{
		RevisionNumber: failed.RevisionNumber,
		Authors:        failed.Authors,
		Fields:         fields[:min(len(fields), maxRolledBackFields)],
	}
	all := append([]v1alpha1.RolledBackChange{change}, c.rolledBackChanges...)
	c.rolledBackChanges = all[:min(len(all), maxRolledBackChanges)]
}

// addAuthorsOfRolledBackChanges adds the authors of each rolled-back revision whose changes the candidate repeats, even in part.
//
//guard:i6
func (c *State) addAuthorsOfRolledBackChanges(content *revision.Revision) {
	if len(c.rolledBackChanges) == 0 {
		return
	}
	fields := c.hashChangedFields(content)
	isRepeated := func(field string) bool { return slices.Contains(fields, field) }
	for _, change := range c.rolledBackChanges {
		if slices.ContainsFunc(change.Fields, isRepeated) {
			c.addAuthorsOfRolledBackRevision(change.RevisionNumber, change.Authors)
		}
	}
}

//guard:i6
func (c *State) addAuthorsOfRolledBackRevision(number int64, authors []string) {
	c.Status.Authors = mergeAuthors(c.Status.Authors, authors)
	noteChange(c.Status, fmt.Sprintf("revision %d, which was rolled back", number), authors...)
}

// hashChangedFields returns a hash of each field in which a revision differs from the active revision, with its value.
//
//guard:i6
func (c *State) hashChangedFields(content *revision.Revision) []string {
	var active *revision.Revision
	if c.serving.Active != nil {
		active = c.in.ContentOf(&c.serving.Active.RevisionStatus)
	}
	return revision.HashChanges(active, content)
}
