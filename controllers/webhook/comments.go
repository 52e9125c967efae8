// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/text/wording"
)

// keepComments allows only the approver to write the comment on a vote. It runs after signStatement,
// so that one request can have both. Like the vote, a comment needs the person's own credentials.
func (w *Webhook) keepComments(_ context.Context, r *request) error {
	for _, suffix := range r.changedSuffixes(v1alpha2.CommentPrefix) {
		receiptText, hasReceipt := r.annotations[v1alpha2.ReceiptPrefix+suffix]
		voter := ownerOf(receiptText, hasReceipt)
		if r.removesAnnotation(v1alpha2.CommentPrefix + suffix) {
			w.keepCommentOfOthers(r, suffix, voter)
			continue
		}
		if err := checkComment(r, suffix, voter); err != nil {
			return err
		}
	}
	r.removeCommentsOfEarlierVotes()
	return nil
}

// An AuditRecord keeps the comment with the vote. So a ticket that was written for one revision must not stay for the vote on the next.
func (r *request) removeCommentsOfEarlierVotes() {
	for _, suffix := range r.changedSuffixes(v1alpha2.VotePrefix) {
		key := v1alpha2.CommentPrefix + suffix
		_, hasComment := r.annotations[key]
		if hasComment && !r.changesAnnotation(key) && !r.removesAnnotation(v1alpha2.VotePrefix+suffix) {
			delete(r.annotations, key)
			r.warn("The comment on your earlier vote was removed. To comment on this vote, repeat it with %s=TEXT",
				v1alpha2.CommentAnnotation)
		}
	}
}

// kubectlComment returns the command that approves with a comment.
func (r *request) kubectlComment() string {
	return r.kubectlShorthand(v1alpha2.ApproveAnnotation, "DIGEST") + " " + v1alpha2.CommentAnnotation + "=TEXT"
}

// keepCommentOfOthers restores a comment that the request removes. Only the approver can remove it, and the operator when
// the vote is obsolete.
func (w *Webhook) keepCommentOfOthers(r *request, suffix, voter string) {
	if w.operatorRemovesObsolete(r, receipt.Vote, suffix) {
		return
	}
	if voter != r.user || r.checkPerson("vote") != nil {
		r.restoreAnnotation(v1alpha2.CommentPrefix + suffix)
		r.warnOfKept("The comment on vote %q was kept, because only %s can remove it, with their own credentials",
			suffix, cmp.Or(voter, unknownOwner))
	}
}

// checkComment denies a new or changed comment, unless the approver writes it as one short line.
func checkComment(r *request, suffix, voter string) error {
	switch {
	case r.isCreate():
		return deny("AtCreation", "You cannot create a Release with comments.\n"+
			"Remove the annotations %s* from the manifest.", v1alpha2.CommentPrefix)
	case voter == "":
		return deny("Comment", "You can comment only on your own vote, and there is no vote %q.\n"+
			"Vote with your comment: %s", suffix, r.kubectlComment())
	case voter != r.user:
		return deny("Comment", "You can comment only on your own vote, and the vote %q belongs to %s.\nVote with your comment: %s",
			suffix, voter, r.kubectlComment())
	}
	if err := r.checkPerson("vote"); err != nil {
		return err
	}

	comment := r.new.Annotations[v1alpha2.CommentPrefix+suffix]
	switch {
	case len(comment) > receipt.MaxComment:
		return deny("Comment", "Your comment is too long: it has %d bytes, and the limit is %d.", len(comment), receipt.MaxComment)
	case wording.OneLine(comment) != comment:
		return deny("Comment", "Your comment has control characters or line breaks.\nWrite it in one line.")
	}
	return nil
}
