// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// news is something that people want to hear in their chat.
type news struct {
	// kind is Vote, Promotion, Rollback, Veto or BreakGlass.
	kind string
	// headline says what has happened, and detail says more. detail can be empty.
	headline, detail string
	// from and to are the digests of the revisions that the summary compares. from can be empty.
	from, to string
	// facts is nil if the summary only says what changes.
	facts *summary.Facts
	// action is the text of the link, and verb is the command of the plugin that does the same.
	action, verb string
	// flags are those that the command requires.
	flags []string
}

// findNews compares two statuses. The operator writes each status once, so no message is sent twice, even after a restart.
func findNews(before, after *v1alpha2.ReleaseStatus, now time.Time) (all []news) {
	for _, review := range after.BreakGlassReviews {
		isKnown := slices.ContainsFunc(before.BreakGlassReviews, func(known v1alpha2.PendingReview) bool { return known.ID == review.ID })
		if !isKnown && candidateHas(after, review.Digest) { // a Release that returns brings old reviews
			all = append(all, breakGlassNews(after, review))
		}
	}
	for _, entry := range slices.Backward(after.History) {
		if len(before.History) == 0 || entry.Epoch > before.History[0].Epoch {
			all = append(all, switchNews(before, after, entry, now)...)
		}
	}

	candidate := after.Candidate
	if candidate == nil {
		return all
	}
	isSameCandidate := candidateHas(before, candidate.Digest)
	wasVetoed := isSameCandidate && before.Candidate.VetoTime != nil
	hasAskedForVotes := isSameCandidate && needsVotes(before)
	switch {
	case candidate.Halted != nil:
	case candidate.VetoTime != nil && !wasVetoed:
		all = append(all, vetoNews(after))
	case candidate.VetoTime == nil && needsVotes(after) && !hasAskedForVotes && !wasVetoed:
		all = append(all, newsOfCandidate(after, "Vote", "Approval needed", "Review and vote", "approve"))
	}
	return all
}

func candidateHas(status *v1alpha2.ReleaseStatus, digest string) bool {
	return status.Candidate != nil && status.Candidate.Digest == digest
}

// needsVotes reports whether the candidate has reached the gate, and lacks approvals. While its attestation is missing, it is not
// known whether code reviews are enough. The chat does not ask for an approval that would expire before the change window.
func needsVotes(status *v1alpha2.ReleaseStatus) bool {
	approved := meta.FindStatusCondition(status.Conditions, v1alpha2.ConditionApproved)
	if approved == nil || approved.Status == metav1.ConditionTrue || status.Blockers.Find(v1alpha2.ReasonAttestationMissing) != nil {
		return false
	}
	approvals := status.Blockers.Find(v1alpha2.ReasonAwaitingApproval)
	isTooEarly := approvals != nil && approvals.NotBefore != nil
	return status.Candidate.GateTime != nil && status.MissingApprovals != "" && !isTooEarly
}

func newsOfCandidate(status *v1alpha2.ReleaseStatus, kind, headline, action, verb string) news {
	return news{
		kind:     kind,
		headline: headline,
		from:     cmp.Or(status.Active, &v1alpha2.ActiveStatus{}).Digest,
		to:       status.Candidate.Digest,
		facts:    new(summary.FactsOf(status)),
		action:   action,
		verb:     verb,
	}
}

func vetoNews(status *v1alpha2.ReleaseStatus) news {
	n := newsOfCandidate(status, "Veto", "Rejected", "See the release", "status")
	for _, vote := range status.Votes {
		if vote.Counted && vote.Decision == "reject" && vote.VetoReason != "" {
			n.detail = vote.User + " writes: " + summary.Quote(vote.VetoReason)
		}
	}
	return n
}

func breakGlassNews(status *v1alpha2.ReleaseStatus, review v1alpha2.PendingReview) news {
	n := newsOfCandidate(status, "BreakGlass", "Emergency release", "Review the emergency", wording.ReviewVerb)
	n.flags = []string{"--verdict", "VERDICT"}
	n.detail = fmt.Sprintf("%s used break-glass. %s", review.Requesters(), summary.BreakGlassReasons(review))
	n.facts.Decision = "It skips the missing approvals. An approver who had no part in it has to review it"
	return n
}

// switchNews returns the news of a completed switch. A repair has none, and a break-glass has had its own.
func switchNews(before, after *v1alpha2.ReleaseStatus, entry v1alpha2.HistoryEntry, now time.Time) []news {
	isPromotion := entry.Reason == v1alpha2.SwitchPromote || entry.Reason == v1alpha2.SwitchReinstate
	switch {
	case isPromotion && candidateHas(before, entry.Digest):
		n := newsOfCandidate(before, "Promotion", "Released", "See the release", "status")
		n.facts.Decision = cmp.Or(withPrefix("Approved by ", wording.Few(entry.Approvers, 6)), "No approval was required")
		n.detail = withPrefix("It was reinstated by ", entry.RequestedBy)
		return []news{n}

	case entry.Reason == v1alpha2.SwitchRollback:
		n := news{kind: "Rollback", headline: "Rolled back", detail: entry.Message, action: "See the rollback", verb: "status"}
		if after.RolledBack != nil && before.Active != nil && before.Active.Digest == after.RolledBack.Digest {
			n.detail = fmt.Sprintf("Users get %s again. %s", summary.VersionsOf(after).Active, summary.DescribeRollback(after, now))
			n.from = entry.Digest
			n.to = after.RolledBack.Digest
		}
		return []news{n}
	}
	return nil
}

func withPrefix(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}
