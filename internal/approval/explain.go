// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/internal/text/wording"
)

// Explanation says why something is not possible, and what to do about it. Each reader formats the
// parts in its own way. The zero value means that nothing is wrong.
type Explanation struct {
	// Reason and Advice begin in lower case, and have no full stop. Advice is optional.
	Reason, Advice string
	// Command carries out the advice. Optional.
	Command string
}

// String joins the parts to one sentence without a full stop.
func (e Explanation) String() string {
	text := e.Reason
	if e.Advice != "" {
		text += "; " + e.Advice
	}
	if e.Command != "" {
		text += ": " + e.Command
	}
	return text
}

func (e Explanation) Error() string { return e.String() }

var (
	noPolicy = Explanation{
		Reason: "no ApprovalPolicy with rules covers the namespace",
		Advice: "ask the platform team to add the namespace to one",
	}
	noAuthors = Explanation{
		Reason: "it is unknown who changed this release, so no approval can count",
		Advice: "apply the active revision, then apply the change again",
	}
)

const (
	messageNoDigest   = "the candidate has no digest yet; approvers can vote as soon as it has one"
	messageAuthorVeto = "it blocks the candidate, because the user changed this release; it counts until the user withdraws it or the " +
		"release changes"
	messageRuleVeto   = "it blocks the candidate; it counts until the user withdraws it or the release changes"
	messageNoVeto     = "it does not block the candidate, because the user has no veto; ask a person who has one"
	messageInReserve  = "it is recorded, but each rule that accepts this approver was already satisfied"
	messageFromFuture = "its time is in the future; fix the clocks of the control plane, then withdraw it and cast it again"
)

// ExplainWildcardRole says why administrators are not approvers. A role that allows everything does not
// count as a permission to approve.
func ExplainWildcardRole(user, namespace string) Explanation {
	return Explanation{
		Reason: fmt.Sprintf("%s has every permission in namespace %s, which does not count as an approval role", user, namespace),
		Advice: "use an account that has only this role",
		Command: fmt.Sprintf("kubectl create rolebinding approver-ACCOUNT -n %s --clusterrole=countersign-release-approver --user=ACCOUNT",
			namespace),
	}
}

// whyInvalid says why a vote proves nothing about the subject, or returns an empty string. It ignores who
// is allowed to vote.
func (b *ballot) whyInvalid(v Vote) string {
	switch {
	case v.Invalid != "":
		return v.Invalid
	case v.Decision != Approve && v.Decision != Reject:
		return "it does not approve or reject; write the digest of the candidate, with reject: before it to reject"
	case !b.subject.Concerns(v):
		return fmt.Sprintf("it is for %s, and the candidate is %s; review the candidate and vote on it",
			describeDigest(v.Digest), describeDigest(b.subject.Digest))
	}
	return whyNotPerson(b.personRule, v.User).String()
}

// whyIneligible says why an approval can never count, or returns an empty string.
func (b *ballot) whyIneligible(vote int) string {
	v := &b.votes[vote]
	if suffix, ok := b.rejectionSuffixes[b.persons.personID(v.User)]; ok {
		return fmt.Sprintf("the same person rejects as %s; withdraw the rejection so that this vote counts", suffix)
	}
	if why := b.whyExcluded(v.User); why.Reason != "" {
		return why.String()
	}
	if slices.Contains(b.matchesRule[vote], true) {
		return ""
	}
	return b.explainNoMatchingRule(v.User).String() +
		"; if a policy has added this user since the vote, withdraw it and cast it again"
}

// whyExcluded says why the user cannot approve this revision. Authors cannot.
func (e *electorate) whyExcluded(user string) Explanation {
	account, isAuthor := e.authors[e.persons.personID(user)]
	switch {
	case !isAuthor:
		return e.whyExcludedByAttestation(user)
	case account == user:
		return Explanation{Reason: fmt.Sprintf("%s changed this release, so they cannot approve it", user), Advice: "ask another person"}
	}
	return Explanation{
		Reason: fmt.Sprintf("%s is the same person as %s, who changed this release", user, account),
		Advice: "ask another person to approve it",
	}
}

// explainNoMatchingRule says that no rule accepts the user, and lists the rules that other people can satisfy.
func (e *electorate) explainNoMatchingRule(user string) Explanation {
	var rules []string
	for _, group := range e.requirements {
		if group.problem == "" {
			rules = append(rules, e.ruleLabel(group))
		}
	}
	if len(rules) == 0 {
		return Explanation{Reason: "no user can satisfy any rule", Advice: "ask the owners of the policies to fix them"}
	}
	reason := "no rule names " + user + " or one of their groups"
	if len(RulesByRBAC(e.policies)) > 0 {
		reason += ", and RBAC does not let them approve under any"
	}
	return Explanation{Reason: reason, Advice: "ask an approver of one of these rules: " + joinNames(rules)}
}

// explainApprovals says for each of b.approvals why it counts, has expired, or is not needed. A later step
// overwrites the explanation of an earlier step.
func (b *ballot) explainApprovals(s *assignment, now time.Time) {
	for _, vote := range b.approvals {
		v := &b.votes[vote]
		switch {
		case v.At.After(now.Add(ClockSkew)):
			v.Why = messageFromFuture
		case !s.isValidForAnyRule(vote):
			v.Why = b.explainExpiry(vote, now)
		case len(b.reviewsByChange) > 0: // This text stays only for a vote that assignForChange leaves out.
			v.Why = "no policy lists the ID of the approver's Git account in spec.people, so they could be one of the reviewers; ask the " +
				"platform team to add it"
		}
	}
	for _, change := range s.perChange {
		b.explainAssignment(change)
	}
	b.explainAssignment(s)
	for _, person := range s.voters {
		b.explainUnusedApprovals(person)
	}
}

// explainAssignment marks the approvals that a rule needs as counted.
func (b *ballot) explainAssignment(s *assignment) {
	for groupIndex, holders := range s.holders {
		for _, holder := range holders {
			v := &b.votes[s.approvalFor(holder, groupIndex)]
			v.Counted = true
			v.Rule = b.ruleLabel(b.requirements[groupIndex])
			v.Why = "it counts for " + v.Rule
		}
	}
}

// explainUnusedApprovals explains the valid approvals of one person that no rule needs.
func (b *ballot) explainUnusedApprovals(person voter) {
	// The primary approval of a person is the one that counts. If none counts, their first approval is the primary one.
	primary := person.votes[0]
	for _, vote := range person.votes {
		if b.votes[vote].Counted {
			primary = vote
		}
	}
	for _, vote := range person.votes {
		v := &b.votes[vote]
		if v.Counted {
			continue
		}
		switch {
		case vote == primary:
			v.Why = messageInReserve
		case b.isCodeReview(primary):
			v.Why = "the same person already counts with a code review, and each person counts once"
		default:
			v.Why = fmt.Sprintf("the same person also votes as %s, and each person counts once", b.votes[primary].Suffix)
		}
	}
}

// explainExpiry says that an approval has expired, or expires before the windows open. It names the matching policy in which approvals are
// valid longest.
func (b *ballot) explainExpiry(vote int, now time.Time) string {
	var longest *Policy
	for groupIndex, group := range b.requirements {
		if !b.matchesRule[vote][groupIndex] {
			continue
		}
		p := &b.policies[group.policyIndex]
		if longest == nil || p.ValidFor > longest.ValidFor {
			longest = p
		}
	}
	if now.Before(b.votes[vote].At.Add(longest.ValidFor)) {
		return "it expires before the next change window opens; the status says from when to approve again"
	}
	return fmt.Sprintf("it has expired, because approvals under policy %s are valid for %s; withdraw it and cast it again",
		longest.Name, longest.ValidFor)
}

// describeDigest is for a digest that a user has sent, which can be missing or malformed.
func describeDigest(digest string) string {
	hex, ok := strings.CutPrefix(digest, digestPrefix)
	switch {
	case digest == "":
		return "no digest"
	case ok && len(hex) > 12:
		return wording.ShortDigest(digest) + "..."
	}
	return fmt.Sprintf("%.32q", digest)
}

// maxListed limits how many names a sentence has.
const maxListed = 4

// joinNames joins names and shortens long lists.
func joinNames(names []string) string {
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return strings.Join(names, ", ")
}
