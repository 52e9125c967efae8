// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/receipt"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// admitVote refuses a vote on another candidate, or by a user who cannot vote on it.
//
//guard:i6
func (w *Webhook) admitVote(ctx context.Context, r *request, s *receipt.Statement) error {
	current := digest.OfCandidate(r.old)
	if s.Decision == receipt.Reject {
		current = digest.Rejectable(r.old)
	}
	if err := r.checkDigest("vote on", s.Digest, current); err != nil {
		return err
	}
	policies, err := w.policies(ctx, r)
	if err != nil {
		return err
	}
	if s.Permitted, s.Groups, err = w.permitted(ctx, r, policies); err != nil {
		return err
	}
	if s.Decision == receipt.Reject && recordable(r.req.UserInfo.Groups) { // a policy can give one of these groups a veto later
		s.Groups = slices.Clone(r.req.UserInfo.Groups)
	}
	return w.checkEligible(ctx, r, policies, approval.Vote{
		Slot: s.Slot, Decision: approval.Decision(s.Decision), Digest: s.Digest, User: r.user, At: w.Now(), Groups: s.Groups, Permitted: s.Permitted,
	})
}

// warnUncounted answers a voter who repeats a vote that no longer counts. The request changes nothing
// then, so kubectl reports success. Helm sends such a request too, when it upgrades only the other objects of a chart.
func (r *request) warnUncounted() {
	var options metav1.UpdateOptions
	if json.Unmarshal(r.req.Options.Raw, &options) == nil && options.FieldManager != "kubectl-annotate" {
		return
	}
	if r.specChanged || !maps.Equal(r.old.Annotations, r.new.Annotations) || !maps.Equal(r.old.Labels, r.new.Labels) {
		return
	}
	slot, voted := receipt.Vote.SlotOf(r.old, r.user)
	again := "first withdraw the vote: " + r.annotate(v1alpha1.VotePrefix+slot+"-")
	if c := r.old.Status.Candidate; c != nil && c.Digest != "" && !strings.HasSuffix(r.old.Annotations[v1alpha1.VotePrefix+slot], c.Digest) {
		again = "first review the current candidate: " + r.diff()
	}
	for _, v := range r.old.Status.Votes {
		if voted && v.Slot == slot && !v.Counted {
			r.warn("This request changes nothing, and your vote does not count: %s. To vote again, %s", v.Why, again)
		}
	}
}

// checkEligible refuses a vote that can never count. Examples are an approval by an author, and a
// rejection without a veto by somebody who has not approved. If the vote could count but does not
// count now, it only warns. Package approval makes these decisions, and the operator asks it again
// before the promotion.
//
//guard:i6
func (w *Webhook) checkEligible(ctx context.Context, r *request, policies []approval.Policy, vote approval.Vote) error {
	if !approval.AcceptsVotes(policies) {
		return refuse("NoPolicy", "You cannot vote, because no ApprovalPolicy with rules covers namespace %s.\nAsk the platform team for one. Existing policies: kubectl get approvalpolicies", r.new.Namespace)
	}
	subject, doubt := w.subject(r)
	others := slices.DeleteFunc(receipt.Votes(r.old, w.Cluster, w.Verifier),
		func(v approval.Vote) bool { return v.Slot == vote.Slot })
	mayReject, noRejection := approval.MayReject(policies, subject, vote.User, vote.Groups, vote.Permitted...)
	if vote.Decision == approval.Reject {
		if _, voted := r.before(v1alpha1.VotePrefix + vote.Slot); !mayReject && !voted {
			return refuse("Ineligible", "%s\nDetails: %s", explained("You cannot reject Release "+r.new.Name, noRejection), r.describe())
		}
	} else if ok, why := approval.Eligibility(policies, subject, vote.User, vote.Groups, vote.Permitted...); !ok {
		if err := w.checkUnrestricted(ctx, r, policies, subject, vote); err != nil {
			return err
		}
		return r.refuseApproval(why, doubt, approval.Evaluate(policies, subject, others, w.Now()), subject)
	}
	r.warnOfVerdict(vote, approval.Evaluate(policies, subject, append(others, vote), w.Now()))
	return nil
}

// checkUnrestricted explains to an administrator that a role for everything is no approval role. It does
// so only if that role is all that they lack.
func (w *Webhook) checkUnrestricted(ctx context.Context, r *request, policies []approval.Policy, subject approval.Subject, vote approval.Vote) error {
	if w.Access == nil || !approval.LacksRole(policies, subject, vote.User, vote.Groups) {
		return nil
	}
	unrestricted, err := w.Access.Unrestricted(ctx, r.person(), r.new.Namespace)
	if unrestricted {
		return refuse("Ineligible", "%s", explained("You cannot approve Release "+r.new.Name, approval.ExplainWildcardRole(r.user, r.new.Namespace)))
	}
	return err
}

// subject returns the candidate with all of its recorded authors. If their list may be incomplete,
// doubt says why.
//
//guard:i6
func (w *Webhook) subject(r *request) (subject approval.Subject, doubt string) {
	record := w.knownAuthors(r)
	subject = approval.SubjectOf(&r.old.Status, r.old.Status.Candidate)
	subject.Authors, subject.AuthorsKnown = append(subject.Authors, record.Names...), record.Known
	subject.People = w.People
	return subject, record.Why
}

// withDoubt adds to an explanation why the list of authors may be incomplete.
func withDoubt(why approval.Explanation, doubt string) approval.Explanation {
	if doubt != "" {
		why.Reason += " (" + doubt + ")"
	}
	return why
}

// refuseApproval says why the user cannot approve, and which approvals are missing.
func (r *request) refuseApproval(why approval.Explanation, doubt string, verdict approval.Verdict, subject approval.Subject) error {
	refused := explained("You cannot approve Release "+r.new.Name, withDoubt(why, doubt))
	if doubt != "" {
		return refuse("AuthorsUnknown", "%s", refused)
	}
	if slices.Contains(subject.Authors, r.user) && verdict.Outcome != approval.Blocked {
		refused = r.authored("approve it")
		if st := r.old.Status; st.Active != nil && st.Candidate != nil && st.Active.HasSpecHash(st.Candidate.SpecHash) && slices.Contains(r.namedAuthors(), r.user) {
			refused += "\nYou changed the Release itself for an earlier version. You stay an author until another person changes it while there is no candidate."
		}
	}
	if needs := verdict.Needs(); len(needs) > 0 {
		refused += "\nStill needed:" + items(needs)
	}
	return refuse("Ineligible", "%s\nDetails: %s", refused, r.describe())
}

// authored says what an author cannot do.
func (r *request) authored(do string) string {
	return fmt.Sprintf("You changed this release, so you cannot %s (signed in as %s).", do, r.user)
}

func (r *request) warnOfVerdict(vote approval.Vote, verdict approval.Verdict) {
	if verdict.ExpiresBeforeWindow() {
		r.warn("Your vote is saved, but the approvals expire at %s, before the next change window can open at %s. Approve again before it opens",
			verdict.ValidUntil.UTC().Format(time.RFC3339), verdict.OpensAt.UTC().Format(time.RFC3339))
	}
	for _, v := range verdict.Votes {
		if v.Slot == vote.Slot && !v.Counted {
			r.warn("Your vote is saved, but it does not count now: %s", v.Why)
		}
	}
}
