// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
	"github.com/countersign/countersign/internal/approval"
)

// Tickets returns the sorted tickets of the new commits, for a precondition. Each new commit needs a ticket, or the approved
// ticket of one commit would let all others pass. If a policy has a ticketPattern, tickets that match no pattern do not count.
// An issue such as #12 becomes 12. activeCommits are the commits of all subjects of the active revision.
func (r Result) Tickets(policies []approval.Policy, activeCommits []string) apirequest.Values {
	if !approval.RequiresAttestations(policies) {
		return apirequest.Values{Problem: "tickets come from attestations, but no policy has requirements.attestations"}
	}
	counts := ticketFilter(policies)
	var tickets []string
	for _, p := range r.Provenance {
		if p.Problem != "" {
			subject := approval.ShortSubject(p.Subject)
			return apirequest.Values{Problem: "the tickets are unknown, because " + subject + " has no valid attestation"}
		}
		changes := changesThatNeedTickets(p)
		// An image with a new name has no active commit of its own, but can come from the same repository as an active image.
		if newer, found := cutAtActiveCommit(p.Changes, activeCommits); p.Uncut && found {
			changes = newer
		}
		for _, change := range changes {
			before := len(tickets)
			for _, ticket := range change.Tickets {
				if counts(ticket) {
					tickets = append(tickets, strings.TrimPrefix(ticket.ID, "#"))
				}
			}
			if len(tickets) == before {
				return apirequest.Values{Problem: fmt.Sprintf("commit %s names no ticket", shortLine(change.Commit, 12))}
			}
		}
	}
	if len(tickets) == 0 {
		return apirequest.Values{Problem: "the revision has no new attested commit, and so no ticket"}
	}
	slices.Sort(tickets)
	return apirequest.Values{List: slices.Compact(tickets)}
}

// ticketFilter returns a function that reports whether a ticket matches the pattern of any policy, or no policy has a pattern.
func ticketFilter(policies []approval.Policy) func(v1alpha2.Ticket) bool {
	var patterns []*regexp.Regexp
	for _, policy := range policies {
		if policy.Attestations == nil || policy.Attestations.TicketPattern == "" {
			continue
		}
		if pattern, err := regexp.Compile(policy.Attestations.TicketPattern); err == nil { // describeMissingTicket reports the others
			patterns = append(patterns, pattern)
		}
	}
	return func(ticket v1alpha2.Ticket) bool {
		matches := func(pattern *regexp.Regexp) bool { return pattern.MatchString(ticket.ID) }
		return len(patterns) == 0 || slices.ContainsFunc(patterns, matches)
	}
}

// If an attestation does not list the active commit, it can have old changes that can no longer be fixed.
// changesThatNeedTickets then returns only its latest change.
func changesThatNeedTickets(p v1alpha2.Provenance) []v1alpha2.Change {
	if p.Uncut {
		return p.Changes[:1]
	}
	return p.Changes
}
