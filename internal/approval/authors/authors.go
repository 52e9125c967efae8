// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package authors determines who wrote a candidate, and therefore cannot approve it.
//
// An author is any user who changed the candidate, or wrote anything in it that the active revision lacks. Each input has its own
// receipts, and a promotion ends the authorship of all that it covered. For example:
//
//	what happens                                          authors of the candidate
//	dev adds the Release, and people promote it           no candidate
//	dana changes the image in the Deployment              dana
//	mallory changes a ConfigMap                           dana, mallory
//	people promote that, and then roll it back            dana, mallory (the candidate is halted)
//	dev applies the old Deployment and the old ConfigMap  no candidate
//	dev applies dana's image again                        dev, dana, mallory (see changes.go)
package authors

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
)

// These limits bound the status. The limit for unknown authors is per cause, so that one cause cannot hide another.
const (
	maxExplainedAuthors = 16
	maxUnknownPerCause  = 8
)

// Record is what status.candidate stores about authors. Its methods return a new Record, and leave the receiver unchanged.
type Record struct {
	Names                []string
	ChangedBy            map[string]string
	Unknown              v1alpha2.UnknownAuthors
	Unsigned             []v1alpha2.UnsignedContent
	Routes               []v1alpha2.CandidateRoute
	RepeatsUnknownChange bool
}

// Of returns the Record of a candidate.
func Of(candidate *v1alpha2.CandidateStatus) Record {
	return Record{
		Names:                candidate.Authors,
		ChangedBy:            candidate.ChangedBy,
		Unknown:              candidate.UnknownAuthors,
		Unsigned:             candidate.Unsigned,
		Routes:               candidate.Routes,
		RepeatsUnknownChange: candidate.RepeatsUnknownChange,
	}
}

// StoreIn is the inverse of Of.
func (r Record) StoreIn(candidate *v1alpha2.CandidateStatus) {
	candidate.Authors = r.Names
	candidate.ChangedBy = r.ChangedBy
	candidate.UnknownAuthors = r.Unknown
	candidate.Unsigned = r.Unsigned
	candidate.Routes = r.Routes
	candidate.RepeatsUnknownChange = r.RepeatsUnknownChange
}

// Writes describes the newest revision's inputs, and who wrote them.
type Writes struct {
	Spec    Spec
	Objects Objects
	// Unlisted is the result of NextUnlisted.
	Unlisted []v1alpha2.UnlistedService
	Git      Git
	People   identity.Rule
}

// Next adds the users who changed the candidate's objects or routing, and lists each reason why an author is unknown. replaced has the
// Versions of the candidate that this one has just replaced, if any.
func Next(previous Record, writes Writes, replaced []v1alpha2.ConfigSnapshot) Record {
	git := writes.attested()
	resets := slices.Concat(writes.Objects.resets(replaced), writes.Objects.routeResets(previous.Routes))

	next, ofChanges := previous.withoutRotators(writes).withChanges(writes.Objects, git, writes.People)
	next, ofResets := next.withResets(resets, git)
	next, ofUnlisted := next.withUnlisted(writes.Unlisted, writes.People)
	next.Routes = writes.Objects.routesToRemember()
	if writes.Git.IsLoading {
		return next
	}

	unknown := slices.Concat(writes.Objects.unseenTemplates(), ofResets, ofChanges)
	if !git.Release {
		unknown = append(unknown, writes.firstAutomationAmong(next.Names)...)
		if len(next.Names) == 0 && len(unknown) == 0 { // Each candidate comes from a change.
			unknown = append(unknown, v1alpha2.UnknownAuthor{Cause: v1alpha2.CauseChanged, Kind: "Release", Name: writes.Spec.Release})
		}
		unknown = append(unknown, ofUnlisted...)
		if next.RepeatsUnknownChange {
			unknown = append(unknown, v1alpha2.UnknownAuthor{Cause: v1alpha2.CauseReturned})
		}
	}
	next.Unknown = bounded(unknown)
	return next
}

// withoutRotators removes automation that became an author by writing a Secret before the policies trusted it to rotate that Secret.
// Next adds it again if it has changed anything else.
func (r Record) withoutRotators(writes Writes) Record {
	receipts := writes.Objects.Receipts
	hasOnlyRotated := func(name string) bool {
		secret, wroteSecret := strings.CutPrefix(r.ChangedBy[name], string(v1alpha2.Secret)+" ")
		return wroteSecret && slices.Contains(receipts.Secrets.Rotators, name) && !slices.Contains(writes.Spec.Names, name) &&
			receipts.rotatesWithoutAuthor(v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: secret})
	}
	if slices.ContainsFunc(r.Names, hasOnlyRotated) {
		r.Names = slices.DeleteFunc(slices.Clone(r.Names), hasOnlyRotated)
	}
	return r
}

// Inherit adds the authors of a replaced candidate, because its successor contains its changes. Next decides which unknown authors stay.
func (r Record) Inherit(replaced Record) Record {
	for _, name := range replaced.Names {
		r = r.with(replaced.ChangedBy[name], name)
	}
	r.Unknown = replaced.Unknown
	r.Unsigned = replaced.Unsigned
	r.Routes = replaced.Routes
	return r
}

// with adds authors, and stores the first thing that each has changed, so that they can learn why they cannot approve.
func (r Record) with(what string, names ...string) Record {
	r.Names = merge(r.Names, names)
	for _, name := range names {
		if what == "" || r.ChangedBy[name] != "" || len(r.ChangedBy) == maxExplainedAuthors {
			continue
		}
		changedBy := map[string]string{name: what}
		maps.Copy(changedBy, r.ChangedBy)
		r.ChangedBy = changedBy
	}
	return r
}

// canHold reports whether the status can hold more authors. If not, the writers of an object count as unknown, so that a user with
// many accounts cannot block the candidate.
func (r Record) canHold(names []string) bool {
	return len(merge(r.Names, names)) <= approval.MaxAuthors
}

// merge returns the sorted union of two lists, or nil. If there are too many authors, it keeps one more than the limit, which blocks
// all approvals.
func merge(a, b []string) []string {
	all := slices.Sorted(maps.Keys(sets.New(a...).Insert(b...)))
	return all[:min(len(all), approval.MaxAuthors+1)]
}

// bounded removes duplicates, and the entries beyond the limit of their cause.
func bounded(all v1alpha2.UnknownAuthors) (kept v1alpha2.UnknownAuthors) {
	for _, unknown := range all {
		if !slices.Contains(kept, unknown) && len(kept.Only(unknown.Cause)) < maxUnknownPerCause {
			kept = append(kept, unknown)
		}
	}
	return kept
}

func unknownAuthorOf(ref v1alpha2.ConfigRef, cause v1alpha2.UnknownAuthorCause) v1alpha2.UnknownAuthor {
	return v1alpha2.UnknownAuthor{Cause: cause, Kind: ref.Kind, Name: ref.Name}
}

func describe(ref v1alpha2.ConfigRef) string { return string(ref.Kind) + " " + ref.Name }
