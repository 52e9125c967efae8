// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
)

// Candidate is what Reviews needs to know about a revision.
type Candidate struct {
	// Subjects are its images and its manifests.
	Subjects []Subject
	// Tags are its images that the manifests name without a digest. Each has the digest that runs, if the operator knows it.
	Tags []string
	// Active is the revision that the candidate would replace.
	Active *v1alpha2.RevisionStatus
	// RolledBack is the revision that has failed since Active got the traffic, or nil.
	RolledBack *v1alpha2.RevisionStatus
}

// Reviews says which rules the code reviews of a candidate meet. First, the attestations must explain each difference
// from the active revision:
//
//	manifests:  7c1e "Use shop:v3" by a bot   52aa "Raise the limit" reviewed  | active
//	shop:v3:    9f2c "Add invoices" reviewed  41d0 "Fix the tax" reviewed      | active
//
// Package approval then counts the reviews of each change. A bot's update of an attested image needs no review, because
// the changes of that image have theirs.
func Reviews(policies []approval.Policy, c Candidate, read Attestations) *v1alpha2.CodeReviews {
	trusted := approval.TrustedForReviews(policies)
	traced := Trace([]approval.Policy{trusted}, c.Subjects, read, c.Active)
	recorded := Trace(policies, c.Subjects, read, c.Active) // the AuditRecord has the attestations of all policies

	reviews := &v1alpha2.CodeReviews{Problem: cmp.Or(c.describeGap(trusted, traced, read), c.describeGap(trusted, recorded, read))}
	if reviews.Problem == "" {
		reviews = c.countReviews(policies, traced, recorded.bots())
	}
	reviews.Problem = shortLine(reviews.Problem, 1024)

	// This also applies if no review counts. Otherwise, a developer could skip the review of an agent's change, and approve it alone.
	changes, _ := c.changesToReview(trusted, recorded)
	reviews.UnlistedAuthor = shortLine(approval.FirstUnlistedAuthor(policies, changes, recorded.bots()), 253)
	return reviews
}

// countReviews counts the reviews of a complete list of changes.
func (c Candidate) countReviews(policies []approval.Policy, traced Result, bots []string) *v1alpha2.CodeReviews {
	changes, anyNewerThanRollback := c.changesToReview(approval.TrustedForReviews(policies), traced)
	switch {
	case len(changes) == 0:
		return &v1alpha2.CodeReviews{Problem: "the attestations list no change that people could have reviewed"}
	case !anyNewerThanRollback:
		return &v1alpha2.CodeReviews{Problem: "its changes were rolled back, and no reviewed commit has followed them"}
	}

	teams := map[string][]string{}
	for _, found := range traced.Used {
		for team, members := range found.Statement.Predicate.Teams {
			teams[team] = append(teams[team], members...)
		}
	}
	reviews := approval.CountReviews(policies, withoutReviewsOfBots(changes, bots), teams, bots)
	if reviews.Change != nil {
		reviews.Change = new(shortenChange(*reviews.Change))
		reviews.Problem = fmt.Sprintf("commit %.12s %q %s", reviews.Change.Commit, reviews.Change.Title, reviews.Problem)
	}
	return reviews
}

// bots returns the accounts that any attestation calls a bot. The pipeline of the manifests may know that an account is
// a bot, while the pipeline of an image takes it for a person.
func (r Result) bots() (bots []string) {
	for _, found := range r.Used {
		bots = append(bots, found.Statement.Predicate.Bots...)
	}
	return bots
}

// withoutReviewsOfBots returns the changes without the reviewers that are bots.
func withoutReviewsOfBots(changes []v1alpha2.Change, bots []string) []v1alpha2.Change {
	isBot := func(account string) bool {
		return slices.ContainsFunc(bots, func(bot string) bool { return attestation.NamesAccount(bot, account) })
	}

	changes = slices.Clone(changes)
	for i := range changes {
		change := &changes[i]
		if j := slices.IndexFunc(change.Reviewers, isBot); j >= 0 {
			change.Note = "its reviewer " + change.Reviewers[j] + " is a bot"
			change.Reviewers = slices.DeleteFunc(slices.Clone(change.Reviewers), isBot)
		}
	}
	return changes
}

// changesToReview returns the new changes that need code reviews, the oldest of each subject first. It also reports
// whether any of them is newer than the revision that was rolled back.
func (c Candidate) changesToReview(trusted approval.Policy, r Result) (changes []v1alpha2.Change, anyNewerThanRollback bool) {
	isVendorImage := func(image string) bool { return !ImageSubject(image).Required(trusted.Attestations) }
	for i, p := range r.Provenance {
		newerCount := c.newerThanRollback(c.Subjects[i], p.Changes)
		for position, change := range slices.Backward(p.Changes) {
			isImageUpdate := p.Subject == v1alpha2.ManifestsSubject && change.ImageUpdate != nil
			if isImageUpdate && !slices.Contains(change.Authors, attestation.UnknownAuthor) {
				vendorIndex := slices.IndexFunc(change.ImageUpdate.Images, isVendorImage)
				if vendorIndex < 0 {
					continue // All these images are attested, and their changes have their own reviews.
				}
				change.Note = "a bot updated the vendor image " + change.ImageUpdate.Images[vendorIndex]
			}
			changes = append(changes, change)
			if position < newerCount {
				anyNewerThanRollback = true
			}
		}
	}
	return changes, anyNewerThanRollback
}

// describeGap says why the attestations do not list all changes since the active revision, or is empty.
func (c Candidate) describeGap(trusted approval.Policy, r Result, read Attestations) string {
	for i, p := range r.Provenance {
		s := c.Subjects[i]
		if gap := c.describeSubjectGap(s, p, r.Origins[s.Name]); gap != "" {
			return gap
		}
	}
	for _, image := range c.Tags {
		tag, digest, _ := strings.Cut(image, "@")
		isAccountedFor := digest != "" && (slices.Contains(c.Active.Images, image) || attestsTag(trusted, tag, image, read))
		if !isAccountedFor {
			return "no attestation names the tag of image " + tag + "; write its digest, or attest it as NAME:TAG@sha256:DIGEST"
		}
	}
	if len(r.usedThatFit()) < len(r.Used) {
		return "its attestations have more than 1 MiB together, so the AuditRecord cannot keep them"
	}
	return ""
}

// describeSubjectGap says why the attestations of one subject do not list all its changes since the active revision, or is empty.
func (c Candidate) describeSubjectGap(s Subject, p v1alpha2.Provenance, origin string) string {
	activeOrigins := s.entriesIn(c.Active.Origins)
	activeCommits := s.entriesIn(c.Active.Commits)
	isAlreadyActive := s.Immutable && activeOrigins[s.Name] != ""
	isUnchanged := isAlreadyActive && len(p.Changes) == 0 && origin != ""
	if p.Vendor || isUnchanged {
		return ""
	}

	name := approval.ShortSubject(p.Subject)
	switch {
	case p.Problem != "":
		return name + ": " + p.Problem
	case len(activeOrigins) == 0 || len(activeOrigins) != len(activeCommits):
		return "the active revision had no attestation of " + s.Repository + ", so it is unknown where the new changes begin"
	case len(distinctValues(activeCommits)) > 1:
		return "the active revision runs images of " + s.Repository + " that were built from several commits"
	case p.Uncut:
		return "the attestation of " + name + " does not list the commit of the active revision, so changes can be missing"
	case origin == "":
		return "the attestations of " + name + " disagree about its commit or repository; delete the older one"
	case !slices.Equal(distinctValues(activeOrigins), []string{origin}):
		return fmt.Sprintf("the attestation of %s is for %q, but that of the active revision was for %q",
			name, origin, distinctValues(activeOrigins)[0])
	case len(p.Changes) == 0:
		return "the attestation of " + name + " lists no new change"
	}
	return ""
}

// attestsTag reports whether an attestation names a tag with the digest that it has in the pinned image.
func attestsTag(policy approval.Policy, tag, pinned string, read Attestations) bool {
	policies := []approval.Policy{policy}
	isAttested := len(PinAttestedTags(policies, []string{tag}, nil, read)) > 0
	return isAttested && PinAttestedTags(policies, []string{tag}, []string{pinned}, read)[0] == pinned
}

// newerThanRollback returns how many of a subject's changes are newer than the revision that was rolled back.
// If the list lacks the commit of that revision, the changes could belong to an earlier revision that failed too.
// Then the result is -1, so that no change counts as newer.
func (c Candidate) newerThanRollback(s Subject, changes []v1alpha2.Change) int {
	failed := distinctValues(s.entriesIn(cmp.Or(c.RolledBack, c.Active).Commits))
	if slices.Equal(failed, distinctValues(s.entriesIn(c.Active.Commits))) {
		return len(changes)
	}
	return slices.IndexFunc(changes, func(change v1alpha2.Change) bool { return slices.Contains(failed, change.Commit) })
}
