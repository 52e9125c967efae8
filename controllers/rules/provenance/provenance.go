// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package provenance finds the changes of a revision in verified attestations. A pipeline does not know the
// active revision. So it lists the latest changes, and Trace cuts that list at the active commit:
//
//	attested:  9f2c  41d0 | 77ab  c3e1 ...
//	           new changes  active revision
//
// The status collects the authors that attestations name. So an author still cannot approve after somebody deletes
// the attestation. The webhook reads the authors from the status.
package provenance

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/attestation"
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
	// Statement is shared with other decisions. Nobody may change it.
	Statement *attestation.Statement
	// Keys are the public keys of the policies that have signed it.
	Keys []string
}

// Subject is an image or the manifests of a revision.
type Subject struct {
	// Name is the subject of the Provenance. Repository is its part before an @, which stays the same between revisions.
	Name, Repository string
	// Immutable is true if Name identifies the content. An active revision with the same Name then makes an attestation needless.
	Immutable bool
	// Required reports whether a policy requires an attestation of the subject.
	Required func(*v1alpha1.Attestations) bool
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
	Provenance []v1alpha1.Provenance
	// Commits is where the changes of the next revision begin.
	Commits map[string]string
}

// Trace returns the changes of each subject since the active revision, whose commits are in active.
//
//guard:i6
func Trace(policies []approval.Policy, subjects []Subject, read Attestations, active map[string]string) (r Result) {
	for _, s := range subjects {
		requiring := slices.DeleteFunc(slices.Clone(policies), func(p approval.Policy) bool { return p.Attestations == nil || !s.Required(p.Attestations) })
		before := maps.Clone(active)
		maps.DeleteFunc(before, func(name, _ string) bool {
			repository, _, _ := strings.Cut(name, "@")
			return repository != s.Repository
		})
		p, head := v1alpha1.Provenance{Subject: s.Name}, ""
		commits := slices.Compact(slices.Sorted(maps.Values(before)))
		switch {
		case len(requiring) == 0:
			p.Vendor, before = true, nil
		case s.Problem != "":
			p.Problem = s.Problem
		case s.Immutable && active[s.Name] != "" && len(commits) == 1: // otherwise it could replace an older image of its repository
			p.Commit, head = active[s.Name], active[s.Name]
		default:
			p, head = s.trace(requiring, read, commits)
		}
		if head != "" {
			before = map[string]string{s.Name: head}
		}
		// Without a head, as after break-glass, the next revision lists the same changes again.
		if r.Commits == nil && len(before) > 0 {
			r.Commits = map[string]string{}
		}
		maps.Copy(r.Commits, before)
		r.Provenance = append(r.Provenance, p)
	}
	return r
}

// trace joins all attestations of the subject. head is their latest change, or empty if one is missing or they disagree.
//
//guard:i6
func (s Subject) trace(policies []approval.Policy, read Attestations, active []string) (p v1alpha1.Provenance, head string) {
	p.Subject = s.Name
	var statements []*attestation.Statement
	for _, policy := range policies {
		signed, problem := s.attested(policy, read)
		statements, p.Problem = append(statements, signed...), cmp.Or(p.Problem, problem)
	}
	heads := map[string]bool{}
	for _, statement := range statements {
		changes := statement.Predicate.Changes
		end := len(changes) - 1 // the oldest active commit: an image of a test can be newer than the one that serves
		for end >= 0 && !slices.Contains(active, changes[end].Commit) {
			end--
		}
		if end < 0 {
			end, p.Uncut = len(changes), true
		}
		p.Changes = join(p.Changes, changes[:end])
		p.Repository, p.Commit = cmp.Or(p.Repository, statement.Predicate.Repository), cmp.Or(p.Commit, statement.Predicate.Commit)
		head = changes[0].Commit
		heads[head] = true
	}
	if len(heads) != 1 || p.Problem != "" {
		head = ""
	}
	for _, policy := range policies {
		p.Problem = cmp.Or(p.Problem, withoutTicket(p, policy))
	}
	return p, head
}

// attested returns the statements about the subject that a key of the policy has signed, or why there are none.
//
//guard:i6
func (s Subject) attested(policy approval.Policy, read Attestations) (statements []*attestation.Statement, problem string) {
	for _, found := range read.Found {
		switch about, difference := s.Matches(found.Statement); {
		case !about:
		case !slices.ContainsFunc(found.Keys, func(key string) bool { return slices.Contains(policy.Attestations.PublicKeys, key) }):
			problem = cmp.Or(problem, fmt.Sprintf("no key of policy %s signed the attestation in ConfigMap %s", policy.Name, found.ConfigMap))
		case difference != "":
			problem = cmp.Or(problem, fmt.Sprintf("the attestation in ConfigMap %s does not match: %s", found.ConfigMap, difference))
		default:
			statements = append(statements, found.Statement)
		}
	}
	if len(statements) > 0 {
		return statements, ""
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

// join adds changes to a list. A change that is already there gets the further people and tickets.
//
//guard:i6
func join(all, more []v1alpha1.Change) []v1alpha1.Change {
	for _, c := range more {
		if len(c.Authors) == 0 {
			c.Authors = []string{attestation.UnknownAuthor}
		}
		i := slices.IndexFunc(all, func(known v1alpha1.Change) bool { return known.Commit == c.Commit })
		if i < 0 {
			all = append(all, c)
			continue
		}
		all[i].Authors, all[i].Reviewers, all[i].Tickets = union(all[i].Authors, c.Authors), union(all[i].Reviewers, c.Reviewers), union(all[i].Tickets, c.Tickets)
	}
	return all
}

func union[T comparable](a, b []T) []T {
	for _, v := range b {
		if !slices.Contains(a, v) {
			a = append(slices.Clip(a), v)
		}
	}
	return a
}

// withoutTicket names the first new change without a ticket. An uncut list has old changes that nobody can fix, so
// only its latest change needs a ticket.
func withoutTicket(p v1alpha1.Provenance, policy approval.Policy) string {
	pattern, changes := policy.Attestations.TicketPattern, p.Changes
	if pattern == "" {
		return ""
	}
	if p.Uncut {
		changes = changes[:1]
	}
	valid, err := regexp.Compile(pattern)
	for _, c := range changes {
		if err != nil || !slices.ContainsFunc(c.Tickets, func(t v1alpha1.Ticket) bool { return valid.MatchString(t.ID) }) {
			return fmt.Sprintf("commit %.12s %q names no ticket that matches %s, which policy %s requires. Add one to its pull request, and attest again",
				c.Commit, line(c.Title, titleLength), pattern, policy.Name)
		}
	}
	return ""
}
