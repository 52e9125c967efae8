// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package provenance determines which commits are new in a candidate, and who wrote them. A pipeline does not
// know which revision is active, so its attestation lists the latest changes. Trace keeps those that are newer
// than the commit of the active revision:
//
//	attested:  9f2c  41d0 | 77ab  c3e1 ...
//	           new changes  active revision
//
// An author could delete the attestation, and then try to approve. So the status of the Release keeps each
// author that an attestation has named for the candidate, and the webhook reads the authors from there.
//
// If a policy accepts code reviews, Reviews decides whether the reviews of the new changes replace the votes.
package provenance

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
)

// Attestations is what the operator has read in the namespace of a Release.
type Attestations struct {
	// Found are the verified attestations that can be about the Release, newest first.
	Found []Found
	// Ignored says why the operator did not use a ConfigMap or one of its values, newest first.
	Ignored []string
	// Unread is the number of ConfigMaps that the operator still has to read.
	Unread int
}

// Found is a verified attestation.
type Found struct {
	ConfigMap string
	// Statement is shared with other decisions. Callers must not modify it.
	Statement *attestation.Statement
	// Keys are the public keys of the policies that have signed it, and Signatures has the signature of each.
	Keys, Signatures []string
}

// SignedFor reports whether a key of the policy has signed the attestation.
func (f Found) SignedFor(policy approval.Policy) bool {
	if policy.Attestations == nil {
		return false
	}
	return slices.ContainsFunc(f.Keys, func(key string) bool { return slices.Contains(policy.Attestations.PublicKeys, key) })
}

// Subject is an image or the manifests of a revision.
type Subject struct {
	// Name is the subject of the Provenance.
	Name string
	// Repository is the part of Name before an @. It stays the same between revisions.
	Repository string
	// Immutable is true if Name identifies the content. An active revision with the same Name then makes an attestation needless.
	Immutable bool
	// Required reports whether a policy requires an attestation of the subject.
	Required func(*v1alpha2.Attestations) bool
	// Matches reports whether a statement is about the subject, and why it still does not count.
	Matches func(*attestation.Statement) (about bool, difference string)
	// Problem says why the subject cannot have an attestation, or is empty.
	Problem string
	// Flag is the argument of kubectl countersign attest for the subject.
	Flag string
}

// Result is what the attestations say about a revision.
type Result struct {
	// Provenance has all new changes of each subject.
	Provenance []v1alpha2.Provenance
	// Commits has the commit after which the changes of the next revision begin, by subject.
	Commits map[string]string
	// Origins has the origin of each of these commits that this revision was built from, by subject.
	Origins map[string]string
	// Used are the attestations that the changes come from.
	Used []Found
}

// Trace returns the changes of each subject since the active revision, which can be nil.
func Trace(policies []approval.Policy, subjects []Subject, read Attestations, active *v1alpha2.RevisionStatus) (r Result) {
	active = cmp.Or(active, &v1alpha2.RevisionStatus{})
	for _, s := range subjects {
		requiring := slices.DeleteFunc(slices.Clone(policies), func(p approval.Policy) bool {
			return p.Attestations == nil || !s.Required(p.Attestations)
		})
		commits := s.entriesIn(active.Commits)
		activeCommits := distinctValues(commits)
		// The active revision can run several images of one repository. If their commits differ, this image could replace
		// an older one, and so bring new changes.
		isUnchanged := s.Immutable && commits[s.Name] != "" && len(activeCommits) == 1

		p := v1alpha2.Provenance{Subject: s.Name}
		var latestCommit, origin string
		switch {
		case len(requiring) == 0:
			p.Vendor = true
			commits = nil
		case s.Problem != "":
			p.Problem = s.Problem
			p.VotesSuffice = approval.VotesSuffice(requiring...)
		case isUnchanged:
			p.Commit = commits[s.Name]
			latestCommit = commits[s.Name]
			origin = active.Origins[s.Name]
		default:
			p, latestCommit, origin = r.traceSubject(s, requiring, read, activeCommits)
		}

		// If the latest commit is unknown, as after break-glass, the commits of the active revision stay. The next revision
		// then lists the same changes again.
		if latestCommit != "" {
			commits = map[string]string{s.Name: latestCommit}
			if origin != "" {
				r.Origins = addEntries(r.Origins, map[string]string{s.Name: origin})
			}
		}
		r.Commits = addEntries(r.Commits, commits)
		r.Provenance = append(r.Provenance, p)
	}
	return r
}

// entriesIn returns the entries of a revision's Commits or Origins for all versions of the subject.
func (s Subject) entriesIn(all map[string]string) map[string]string {
	some := maps.Clone(all)
	maps.DeleteFunc(some, func(name, _ string) bool {
		repository, _, _ := strings.Cut(name, "@")
		return repository != s.Repository
	})
	return some
}

func distinctValues(m map[string]string) []string {
	return slices.Compact(slices.Sorted(maps.Values(m)))
}

// addEntries adds entries to a map. An empty map stays nil, as in a status from the API server.
func addEntries(m, more map[string]string) map[string]string {
	if m == nil && len(more) > 0 {
		m = map[string]string{}
	}
	maps.Copy(m, more)
	return m
}

// traceSubject merges the new changes from all attestations of the subject, and adds these attestations to r.Used.
// latestCommit is empty if a policy lacks an attestation, or if the attestations disagree about their latest change.
// origin is empty if they disagree about the origin.
func (r *Result) traceSubject(
	s Subject, policies []approval.Policy, read Attestations, activeCommits []string,
) (p v1alpha2.Provenance, latestCommit, origin string) {
	p.Subject = s.Name

	// Each policy needs an attestation that one of its own keys has signed.
	var all []Found
	var lacking []approval.Policy
	for _, policy := range policies {
		signed, problem := s.signedAttestations(policy, read)
		all = append(all, signed...)
		if problem != "" {
			p.Problem = cmp.Or(p.Problem, problem)
			lacking = append(lacking, policy)
		}
	}

	latestCommits := map[string]bool{}
	origins := map[string]bool{}
	for _, found := range all {
		predicate := &found.Statement.Predicate
		changes, listsActiveCommit := cutAtActiveCommit(predicate.Changes, activeCommits)
		if !listsActiveCommit {
			p.Uncut = true
		}
		p.Changes = mergeChanges(p.Changes, changes)
		p.Repository = cmp.Or(p.Repository, predicate.Repository)
		p.Commit = cmp.Or(p.Commit, predicate.Commit)

		latestCommit = predicate.Changes[0].Commit
		latestCommits[latestCommit] = true
		origin = predicate.Origin()
		origins[origin] = true

		if !slices.ContainsFunc(r.Used, func(used Found) bool { return used.Statement == found.Statement }) {
			r.Used = append(r.Used, found)
		}
	}
	if len(latestCommits) != 1 || p.Problem != "" {
		latestCommit = ""
	}
	if len(origins) != 1 {
		origin = ""
	}

	for _, policy := range policies {
		if problem := describeMissingTicket(p, policy); problem != "" {
			p.Problem = cmp.Or(p.Problem, problem)
			lacking = append(lacking, policy)
		}
	}
	p.VotesSuffice = approval.VotesSuffice(lacking...)
	return p, latestCommit, origin
}

// cutAtActiveCommit returns the changes that are newer than the oldest active commit. If the list has no active commit,
// it returns all changes.
//
// The image of a test can be newer than the image that serves, so there can be several active commits. For example, an
// attestation lists 9f2c, 41d0, 77ab and c3e1, newest first. If 41d0 and 77ab are active, the result is 9f2c and 41d0.
func cutAtActiveCommit(changes []v1alpha2.Change, activeCommits []string) (newer []v1alpha2.Change, found bool) {
	for i, change := range slices.Backward(changes) {
		if slices.Contains(activeCommits, change.Commit) {
			return changes[:i], true
		}
	}
	return changes, false
}

// signedAttestations returns the attestations about the subject that a key of the policy has signed, or why there are none.
func (s Subject) signedAttestations(policy approval.Policy, read Attestations) (signed []Found, problem string) {
	for _, found := range read.Found {
		about, difference := s.Matches(found.Statement)
		if !about {
			continue
		}
		switch {
		case !found.SignedFor(policy):
			problem = cmp.Or(problem,
				fmt.Sprintf("no key of policy %s signed the attestation in ConfigMap %s", policy.Name, found.ConfigMap))
		case difference != "":
			problem = cmp.Or(problem, fmt.Sprintf("the attestation in ConfigMap %s does not match: %s", found.ConfigMap, difference))
		default:
			signed = append(signed, found)
		}
	}
	if len(signed) > 0 {
		return signed, ""
	}

	problem = cmp.Or(problem, "policy "+policy.Name+" requires an attestation, and there is none")
	if n := len(read.Ignored); n > 0 {
		problem += ". The operator ignores " + strings.Join(read.Ignored[:min(n, 2)], ". It ignores ")
		if n > 2 {
			problem += fmt.Sprintf(". It ignores %d more", n-2)
		}
	}
	return nil, problem + ". Let the pipeline apply the output of: kubectl countersign attest --key KEY " + s.Flag
}

// mergeChanges adds changes to a list. If the list already has a commit, that entry gets the authors, reviewers and tickets of both.
func mergeChanges(all, more []v1alpha2.Change) []v1alpha2.Change {
	for _, c := range more {
		if len(c.Authors) == 0 {
			c.Authors = []string{attestation.UnknownAuthor}
		}
		i := slices.IndexFunc(all, func(known v1alpha2.Change) bool { return known.Commit == c.Commit })
		if i < 0 {
			all = append(all, c)
			continue
		}
		merged := &all[i]
		merged.Authors = appendMissing(merged.Authors, c.Authors)
		merged.Reviewers = appendMissing(merged.Reviewers, c.Reviewers)
		merged.Tickets = appendMissing(merged.Tickets, c.Tickets)
		if !reflect.DeepEqual(merged.ImageUpdate, c.ImageUpdate) {
			merged.ImageUpdate = nil
		}
	}
	return all
}

func appendMissing[T comparable](a, b []T) []T {
	for _, v := range b {
		if !slices.Contains(a, v) {
			a = append(slices.Clip(a), v)
		}
	}
	return a
}

// describeMissingTicket names the first new change without a ticket.
func describeMissingTicket(p v1alpha2.Provenance, policy approval.Policy) string {
	pattern := policy.Attestations.TicketPattern
	if pattern == "" {
		return ""
	}
	valid, err := regexp.Compile(pattern)
	for _, c := range changesThatNeedTickets(p) {
		if err != nil || !slices.ContainsFunc(c.Tickets, func(t v1alpha2.Ticket) bool { return valid.MatchString(t.ID) }) {
			return fmt.Sprintf("commit %.12s %q names no ticket that matches %s, which policy %s requires. "+
				"Add one to its pull request, and attest again",
				c.Commit, shortLine(c.Title, titleLength), pattern, policy.Name)
		}
	}
	return ""
}
