// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestVotingWithShorthands(t *testing.T) {
	approve := set(v1alpha2.ApproveAnnotation, candidate)
	withdraw := set(v1alpha2.WithdrawAnnotation, candidate)
	say := set(v1alpha2.CommentAnnotation, "CHG-481")
	approved := stored(t, voted(t, "mine", qa, candidate))
	commented := stored(t, voted(t, "mine", qa, another), set(comment+"mine", "CHG-481"))
	isSignedAgain := func(t *testing.T, rel *v1alpha2.Release) {
		t.Helper()
		counts("mine="+qa+" approve")(t, rel)
		if rel.Annotations[voteReceipt+"mine"] == approved.Annotations[voteReceipt+"mine"] {
			t.Error("the vote has its old receipt")
		}
	}

	table := map[string]write{
		"Approve": {reason: "the vote moves to a key with the user's name", change: approve,
			want: map[string]string{v1alpha2.ApproveAnnotation: "-"}, check: counts("bob=" + qa + " approve")},
		"Reject": {reason: "a rejection needs only the digest", by: person(carol), change: set(v1alpha2.RejectAnnotation, candidate),
			want: map[string]string{v1alpha2.RejectAnnotation: "-"}, check: counts("carol=" + carol + " reject")},
		"Taken": {reason: "another user's key stays", was: stored(t, voted(t, "bob", carol, candidate)), change: approve,
			check: counts("bob="+carol+" approve", "bob-corp="+qa+" approve")},
		"Unsigned": {reason: "an unsigned vote does not swallow the real one", was: stored(t, set(vote+"bob", candidate)), change: approve,
			check: counts("bob-corp=" + qa + " approve")},
		"OwnKey": {reason: "the user's key gets the vote", was: stored(t, voted(t, "mine", qa, another)), change: approve,
			check: counts("mine=" + qa + " approve")},
		"Repeated": {reason: "a repeated vote gets a new signature, so that it counts after it expired", was: approved, change: approve,
			check: isSignedAgain},
		"Comment": {reason: "the comment moves with the vote", change: both(approve, say),
			want: map[string]string{v1alpha2.CommentAnnotation: "-", comment + "bob": "CHG-481"}},
		"SameComment": {reason: "the comment of an earlier vote can be sent again", was: commented, change: both(approve, say),
			want: map[string]string{comment + "mine": "CHG-481"}},
		"OldComment": {reason: "the comment of an earlier vote is removed", was: commented, change: approve,
			warns: "was removed", want: map[string]string{comment + "mine": "-"}},
		"Withdraw": {reason: "the user's vote is withdrawn", was: approved, change: withdraw, check: counts(),
			want: map[string]string{v1alpha2.WithdrawAnnotation: "-", voteReceipt + "mine": " withdrawn "}},

		"OnlyComment":  {reason: "a comment needs a vote", was: approved, change: say, refused: "Comment"},
		"Both":         {reason: "a request has one statement", change: both(approve, set(v1alpha2.RejectAnnotation, candidate)), refused: "OneVote"},
		"WithOwnKey":   {reason: "a request has one vote", change: both(approve, set(vote+"bobby", candidate)), refused: "OneVote"},
		"WithChange":   {reason: "a vote and a change in one request", change: both(approve, image("shop:2")), refused: "WithChange"},
		"Author":       {reason: "authors never count", by: person(dev, "oidc:qa"), change: approve, refused: "Ineligible"},
		"OtherDigest":  {reason: "only the candidate gets votes", change: set(v1alpha2.ApproveAnnotation, another), refused: "Digest"},
		"Disguised":    {reason: "approve never rejects", change: set(v1alpha2.ApproveAnnotation, reject), refused: "Malformed"},
		"NoVote":       {reason: "another user's vote stays", by: person(carol), was: approved, change: withdraw, refused: "NoVote"},
		"WithdrawsOld": {reason: "an old command lifts no newer vote", was: approved, change: set(v1alpha2.WithdrawAnnotation, another), refused: "Digest"},
	}
	for _, manager := range []string{"kubectl", "kubectl-client-side-apply", "kubectl-patch", "helm", "argocd-controller"} {
		for _, key := range shorthands {
			table[manager+" "+strings.TrimPrefix(key, "countersign.dev/")] = write{reason: "sec/1014: a manifest does not vote",
				manager: manager, was: approved, change: set(key, candidate), refused: "InManifest", says: []string{key}}
		}
	}
	cases(t, table)
}

func TestBreakGlassWithShorthands(t *testing.T) {
	requested := stored(t, withBreakGlass(t, "mine", erin))
	reviewer := person(qa, "oidc:qa")
	twoUses := stored(t, pending(2))
	breakGlassCases(t, map[string]write{
		"Request": {reason: "the request moves to a key with the user's name", change: set(v1alpha2.BreakGlassAnnotation, inc),
			want: map[string]string{v1alpha2.BreakGlassAnnotation: "-"}, check: validBreakGlassRequests("erin=" + erin + " INC-1")},
		"Changed": {reason: "the user's key gets the request", was: requested, change: set(v1alpha2.BreakGlassAnnotation, candidate+";INC-2;x"),
			check: validBreakGlassRequests("mine=" + erin + " INC-2")},
		"Repeated": {reason: "a request without an effect does not succeed", was: requested, change: set(v1alpha2.BreakGlassAnnotation, inc),
			refused: "Repeated"},
		"Review": {reason: "the review moves to a key with the user's name", by: reviewer, was: twoUses, policies: []client.Object{breakGlassPolicy()},
			change: set(v1alpha2.ReviewAnnotation, "use0;unjustified"), check: reviewedBy("bob=" + qa + " use0")},
		"NoVerdict": {reason: "a reviewer states the verdict", by: reviewer, was: twoUses, change: set(v1alpha2.ReviewAnnotation, "use0"),
			refused: "Malformed", says: []string{"needs the verdict"}},
	})
}
