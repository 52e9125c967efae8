// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
)

// maxVersionLength keeps a tag such as the ID of a commit from filling a phone's screen.
const maxVersionLength = 24

var (
	onlyDigits = regexp.MustCompile(`^[0-9]+$`)
	// longCommit matches a tag with a Git hash, such as sha-HASH from docker/metadata-action. The group has Git's usual abbreviation.
	longCommit = regexp.MustCompile(`^((?:[a-z]+-)?[0-9a-f]{7})[0-9a-f]{13,}$`)
)

// NameVersion returns a revision's display name: the tag of its image, or else its number. The name has to work in a sentence, so
// the tags 1 and latest become "version 1" and "latest (revision 7)".
func NameVersion(version string, number int64) string {
	if workload, tag, namesWorkload := strings.Cut(version, " "); namesWorkload {
		return wording.Shorten(workload, maxVersionLength) + " " + InColumn(NameVersion(tag, number))
	}
	switch {
	case version == "":
		return fmt.Sprintf("revision %d", number)
	case version == "latest":
		return fmt.Sprintf("latest (revision %d)", number)
	case onlyDigits.MatchString(version):
		return "version " + wording.Shorten(version, maxVersionLength)
	}
	version = longCommit.ReplaceAllString(version, "$1")
	return wording.Shorten(version, maxVersionLength)
}

// InColumn shortens the name of a version for a place whose heading already says that it is one.
func InColumn(name string) string { return strings.TrimPrefix(name, "version ") }

// Versions names the revisions of a Release so that users can tell them apart. If only a setting has changed, two revisions
// have the same tag, and their names are like "1.4 (revision 7)". A name is empty if the status lacks that revision.
type Versions struct{ Active, Previous, Candidate, RolledBack string }

// VersionsOf names the revisions in a status.
func VersionsOf(status *v1alpha2.ReleaseStatus) (names Versions) {
	type entry struct {
		name    *string
		version string
		number  int64
	}
	var entries []entry
	addPromoted := func(name *string, r *v1alpha2.RevisionStatus) {
		entries = append(entries, entry{name, r.Version, r.RevisionNumber})
	}
	if status.Active != nil {
		addPromoted(&names.Active, &status.Active.RevisionStatus)
	}
	if status.Previous != nil {
		addPromoted(&names.Previous, &status.Previous.RevisionStatus)
	} else if status.Active != nil && status.Active.Retired != nil {
		addPromoted(&names.Previous, status.Active.Retired)
	}
	if status.RolledBack != nil {
		addPromoted(&names.RolledBack, &status.RolledBack.RevisionStatus)
	}
	if candidate := status.Candidate; candidate != nil {
		entries = append(entries, entry{&names.Candidate, candidate.Version, candidate.RevisionNumber})
	}

	for _, e := range entries {
		name := NameVersion(e.version, e.number)
		*e.name = name
		for _, other := range entries {
			if other.number != e.number && NameVersion(other.version, other.number) == name {
				*e.name = fmt.Sprintf("%s (revision %d)", name, e.number)
			}
		}
	}
	return names
}

// DescribeRollback says why the last rollback happened, such as "1.5 failed its check live at 14:02 UTC". The status must have
// a revision that was rolled back.
func DescribeRollback(status *v1alpha2.ReleaseStatus, now time.Time) string {
	rolledBack := status.RolledBack
	version := VersionsOf(status).RolledBack
	at := wording.Clock(rolledBack.Time.Time, now)
	switch evidence := rolledBack.Evidence; {
	case evidence.Check != "":
		return fmt.Sprintf("%s failed its check %s at %s", version, evidence.Check, at)
	case rolledBack.Requested:
		return fmt.Sprintf("%s was rolled back at %s. %s", version, at, evidence.Message)
	default:
		return fmt.Sprintf("%s failed at %s. %s", version, at, evidence.Message)
	}
}
