// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/record"
)

// attestations verifies the attestations of a record. The operator cannot forge them, so they are a second witness.
func (w *witness) attestations(e *record.Evidence) (statements []*attestation.Statement, err error) {
	keys := w.pipelines
	for _, policy := range e.PolicyContents {
		if w.pipelines == nil && policy.Attestations != nil {
			for _, text := range policy.Attestations.PublicKeys {
				key, _ := attestation.ParsePublicKey(text) // an invalid key verifies nothing
				keys = append(keys, key)
			}
		}
	}
	for _, envelope := range e.Attestations {
		s, _, err := attestation.Open(envelope, keys)
		if errors.Is(err, attestation.ErrForeign) && w.pipelines != nil {
			return nil, errors.New("no key in --attestation-key signed its attestation")
		} else if err != nil {
			return nil, err
		}
		statements = append(statements, s)
	}
	return statements, nil
}

// about returns the statements about a subject of the record.
func (w *witness) about(statements []*attestation.Statement, subject string) []*attestation.Statement {
	return slices.DeleteFunc(slices.Clone(statements), func(s *attestation.Statement) bool {
		return !slices.ContainsFunc(s.Subject, func(named attestation.Subject) bool {
			if subject == v1alpha1.ManifestsSubject {
				return named.Name == "release:"+w.Release.Namespace+"/"+w.Release.Name
			}
			return strings.HasSuffix(subject, "@sha256:"+named.Digest["sha256"])
		})
	})
}

// checkReviews verifies a promotion for which code reviews met rules. The pipeline must have signed each change and each of
// its reviewers. Together with the voters, these must be enough different people.
func (w *witness) checkReviews(s *record.Switch, statements []*attestation.Statement, persons people, required int) error {
	e, reviewed := s.Evidence, 0
	if !slices.ContainsFunc(e.Provenance, func(p v1alpha1.Provenance) bool { return p.Subject == v1alpha1.ManifestsSubject && len(p.Changes) > 0 }) {
		return errors.New("it relies on code reviews, and lists no change of the manifests")
	}
	for _, p := range e.Provenance {
		about := w.about(statements, p.Subject)
		for i, c := range p.Changes {
			signed, teams := signedChange(about, i, c.Commit)
			switch {
			case signed.Commit == "" || i == 0 && e.Commits[p.Subject] != c.Commit:
				return fmt.Errorf("no attestation lists commit %.12s for %s", c.Commit, p.Subject)
			case slices.ContainsFunc(c.Reviewers, func(r string) bool { return !slices.Contains(signed.Reviewers, r) }):
				return fmt.Errorf("no attestation has all reviewers that it names for commit %.12s", c.Commit)
			case signed.ImageUpdate != nil && p.Subject == v1alpha1.ManifestsSubject:
				continue
			}
			if n := approvers(e, signed, teams, persons); n < required {
				return fmt.Errorf("commit %.12s has %d of %d required approvals", c.Commit, n, required)
			}
			reviewed++
		}
	}
	if reviewed == 0 {
		return errors.New("it relies on code reviews, and lists no reviewed change")
	}
	return nil
}

// signedChange returns what the statements together say about the change at a position, or the zero value.
func signedChange(statements []*attestation.Statement, at int, commit string) (all v1alpha1.Change, teams map[string][]string) {
	teams = map[string][]string{}
	for _, s := range statements {
		if changes := s.Predicate.Changes; at < len(changes) && changes[at].Commit == commit {
			c := changes[at]
			all = v1alpha1.Change{Commit: commit, Authors: slices.Concat(all.Authors, c.Authors), Reviewers: slices.Concat(all.Reviewers, c.Reviewers), ImageUpdate: c.ImageUpdate}
		}
		for team, members := range s.Predicate.Teams {
			teams[team] = append(teams[team], members...)
		}
	}
	return all, teams
}

// approvers counts the different people who voted, or who reviewed a change for a rule and did not write it.
func approvers(e *record.Evidence, c v1alpha1.Change, teams map[string][]string, persons people) int {
	named, counted := map[string]bool{}, map[string]bool{}
	for _, policy := range e.PolicyContents {
		for _, rule := range policy.Rules {
			if rule.CodeReviews == nil || !slices.Contains(e.Reviewed, policy.Name+"/"+rule.Name) {
				continue
			}
			accounts := rule.CodeReviews.Accounts
			for _, team := range rule.CodeReviews.Teams {
				accounts = slices.Concat(accounts, teams[team])
			}
			for _, account := range accounts {
				named[persons.of(account)] = true
			}
		}
	}
	for _, author := range c.Authors {
		delete(named, persons.of(author))
	}
	for _, reviewer := range c.Reviewers {
		if person := persons.of(reviewer); named[person] && !slices.Contains(c.Authors, attestation.UnknownAuthor) {
			counted[person] = true
		}
	}
	for _, seat := range e.Seats {
		counted[persons.of(seat.User)] = true
	}
	return len(counted)
}

// followCommits verifies that the reviewed changes begin where the replaced revision ended. Otherwise, a record could leave
// out a change without a review. It skips a record whose attestations the other checks refuse.
func (h *history) followCommits(r *record.Record) error {
	e := r.Switch.Evidence
	if len(e.Commits) > 0 {
		h.commits[r.Switch.To] = e.Commits
	}
	before, known := h.commits[r.Switch.From]
	if len(e.Reviewed) == 0 || !known {
		return nil
	}
	w := witness{Record: r}
	statements, _ := w.attestations(e)
	for _, p := range e.Provenance {
		follows := func(s *attestation.Statement) bool {
			changes := s.Predicate.Changes
			return len(p.Changes) < len(changes) && slices.Contains(slices.Collect(maps.Values(before)), changes[len(p.Changes)].Commit)
		}
		if unchanged := len(p.Changes) == 0 && before[p.Subject] != ""; !p.Vendor && !unchanged && !slices.ContainsFunc(w.about(statements, p.Subject), follows) {
			return fmt.Errorf("the changes of %s do not begin at the commit of the revision that it replaced", p.Subject)
		}
	}
	return nil
}
