// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/approval/record"
)

// verifyAttestations returns the statements in the attestations of a record. Pipelines sign them, so the operator cannot forge them.
// If the auditor gave no keys, it uses the keys in the recorded policies.
func (rc *recordChecker) verifyAttestations(e *record.Evidence) (statements []*attestation.Statement, err error) {
	keys := rc.trustedPipelineKeys
	auditorGaveKeys := keys != nil
	for _, policy := range e.PolicyContents {
		if !auditorGaveKeys && policy.Attestations != nil {
			for _, text := range policy.Attestations.PublicKeys {
				key, _ := attestation.ParsePublicKey(text) // an invalid key verifies nothing
				keys = append(keys, key)
			}
		}
	}
	for _, envelope := range e.Attestations {
		s, _, err := attestation.Open(envelope, keys)
		if errors.Is(err, attestation.ErrUntrustedKey) && auditorGaveKeys {
			return nil, errors.New("no key in --attestation-key signed its attestation")
		}
		if err != nil {
			return nil, err
		}
		statements = append(statements, s)
	}
	return statements, nil
}

// statementsAbout returns the statements about a subject, which is an image or the manifests of the Release.
func (rc *recordChecker) statementsAbout(statements []*attestation.Statement, subject string) []*attestation.Statement {
	isSubject := func(named attestation.Subject) bool {
		if subject == v1alpha2.ManifestsSubject {
			return named.Name == "release:"+rc.Release.Namespace+"/"+rc.Release.Name
		}
		return strings.HasSuffix(subject, "@sha256:"+named.Digest["sha256"])
	}
	return slices.DeleteFunc(slices.Clone(statements), func(s *attestation.Statement) bool {
		return !slices.ContainsFunc(s.Subject, isSubject)
	})
}

// checkReviews verifies a promotion for which code reviews met rules. The pipeline must have signed each change and each of
// its reviewers. For each change, the reviewers and the approvers together must be enough different people.
//
// For example, the policies require 2 approvals, and ann voted. A commit that bob reviewed for a rule then has 2 approvals. A commit
// that only ann reviewed has 1, so the record is not valid.
func (rc *recordChecker) checkReviews(s *record.Switch, statements []*attestation.Statement, accounts accountLinks, required int) error {
	e := s.Evidence
	changesManifests := func(p v1alpha2.Provenance) bool { return p.Subject == v1alpha2.ManifestsSubject && len(p.Changes) > 0 }
	if !slices.ContainsFunc(e.Provenance, changesManifests) {
		return errors.New("it relies on code reviews, and lists no change of the manifests")
	}

	reviewedChanges := 0
	for _, p := range e.Provenance {
		aboutSubject := rc.statementsAbout(statements, p.Subject)
		for i, c := range p.Changes {
			signed, teams := signedChange(aboutSubject, i, c.Commit)
			// The first change in the list is the latest one.
			wrongLatestCommit := i == 0 && e.Commits[p.Subject] != c.Commit
			switch {
			case signed.Commit == "" || wrongLatestCommit:
				return fmt.Errorf("no attestation lists commit %.12s for %s", c.Commit, p.Subject)
			case slices.ContainsFunc(c.Reviewers, func(r string) bool { return !slices.Contains(signed.Reviewers, r) }):
				return fmt.Errorf("no attestation has all reviewers that it names for commit %.12s", c.Commit)
			case signed.ImageUpdate != nil && p.Subject == v1alpha2.ManifestsSubject:
				continue
			}
			if n := countApprovers(e, signed, teams, accounts); n < required {
				return fmt.Errorf("commit %.12s has %d of %d required approvals", c.Commit, n, required)
			}
			reviewedChanges++
		}
	}
	if reviewedChanges == 0 {
		return errors.New("it relies on code reviews, and lists no reviewed change")
	}
	return nil
}

// signedChange returns what the statements together say about the change at a position, or the zero value.
func signedChange(statements []*attestation.Statement, position int, commit string) (merged v1alpha2.Change, teams map[string][]string) {
	teams = map[string][]string{}
	for _, s := range statements {
		changes := s.Predicate.Changes
		if position < len(changes) && changes[position].Commit == commit {
			c := changes[position]
			merged = v1alpha2.Change{
				Commit:      commit,
				Authors:     slices.Concat(merged.Authors, c.Authors),
				Reviewers:   slices.Concat(merged.Reviewers, c.Reviewers),
				ImageUpdate: c.ImageUpdate,
			}
		}
		for team, members := range s.Predicate.Teams {
			teams[team] = append(teams[team], members...)
		}
	}
	return merged, teams
}

// countApprovers counts the different people who voted, or who reviewed a change for a rule and did not write it.
func countApprovers(e *record.Evidence, c v1alpha2.Change, teams map[string][]string, accounts accountLinks) int {
	mayReview := map[string]bool{}
	for _, policy := range e.PolicyContents {
		for _, rule := range policy.Rules {
			if rule.CodeReviews == nil || !slices.Contains(e.Reviewed, policy.Name+"/"+rule.Name) {
				continue
			}
			reviewers := rule.CodeReviews.Accounts
			for _, team := range rule.CodeReviews.Teams {
				reviewers = slices.Concat(reviewers, teams[team])
			}
			for _, reviewer := range reviewers {
				mayReview[accounts.personOf(reviewer)] = true
			}
		}
	}
	for _, author := range c.Authors {
		delete(mayReview, accounts.personOf(author))
	}

	// Any reviewer could be the unknown author, so no review of such a change counts.
	hasUnknownAuthor := slices.Contains(c.Authors, attestation.UnknownAuthor)
	approvers := map[string]bool{}
	for _, reviewer := range c.Reviewers {
		person := accounts.personOf(reviewer)
		if mayReview[person] && !hasUnknownAuthor {
			approvers[person] = true
		}
	}
	for _, counted := range e.Approvals {
		approvers[accounts.personOf(counted.User)] = true
	}
	return len(approvers)
}

// followCommits verifies that the reviewed changes begin where the replaced revision ended. Otherwise, a record could leave
// out a change without a review. It skips a record whose attestations the other checks reject.
func (h *history) followCommits(r *record.Record) error {
	e := r.Switch.Evidence
	if len(e.Commits) > 0 {
		h.commits[r.Switch.To] = e.Commits
	}
	replacedCommits, known := h.commits[r.Switch.From]
	if len(e.Reviewed) == 0 || !known {
		return nil
	}

	rc := recordChecker{Record: r}
	statements, _ := rc.verifyAttestations(e)
	for _, p := range e.Provenance {
		unchanged := len(p.Changes) == 0 && replacedCommits[p.Subject] != ""
		if p.Vendor || unchanged {
			continue
		}
		// A statement lists the newest change first. After the changes in the record, it must list a commit of the replaced revision.
		reachesReplacedCommit := func(s *attestation.Statement) bool {
			changes := s.Predicate.Changes
			next := len(p.Changes)
			return next < len(changes) && slices.Contains(slices.Collect(maps.Values(replacedCommits)), changes[next].Commit)
		}
		if !slices.ContainsFunc(rc.statementsAbout(statements, p.Subject), reachesReplacedCommit) {
			return fmt.Errorf("the changes of %s do not begin at the commit of the revision that it replaced", p.Subject)
		}
	}
	return nil
}
