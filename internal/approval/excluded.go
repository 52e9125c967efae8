// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/approval/identity"
)

// HowToResetAuthors is the way out if too many people of a team have become authors. Each change keeps its own authors.
const HowToResetAuthors = "apply the active revision again, and then let each author release their own change, one after the other"

// Exclusion is a person who cannot approve a candidate.
type Exclusion struct {
	// User is a username, or an account on a Git host.
	User string `json:"user"`
	// Why follows the user in a sentence, for example "changed Deployment shop".
	Why string `json:"why"`
}

// Exclusions returns the people who cannot approve a candidate, because they are its authors. It leaves out automation.
func Exclusions(people identity.Rule, c *v1alpha2.CandidateStatus) (all []Exclusion) {
	for _, author := range c.Authors {
		if !people.IsPerson(author) {
			continue
		}
		why := "changed the candidate"
		if what := c.ChangedBy[author]; what != "" {
			why = "made a change in " + what
		}
		all = append(all, Exclusion{User: author, Why: why})
	}
	for _, contributor := range c.Contributors {
		isKnown := contributor.Account != attestation.UnknownAuthor && contributor.Account != ""
		if isKnown && !slices.Contains(c.Authors, contributor.Account) {
			all = append(all, Exclusion{User: contributor.Account, Why: "wrote " + describeCommit(contributor)})
		}
	}
	return all
}

// DescribeExclusions names the first few people who cannot approve, in a sentence without a full stop. It is empty if there are none.
func DescribeExclusions(all []Exclusion) string {
	if len(all) == 0 {
		return ""
	}
	var phrases []string
	for _, exclusion := range all {
		phrases = append(phrases, fmt.Sprintf("%s (%s)", exclusion.User, exclusion.Why))
	}
	return "Authors cannot approve: " + joinNames(phrases)
}
