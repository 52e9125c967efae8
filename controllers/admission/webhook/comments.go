// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/receipt"
)

// keepComments allows only the voter to write the comment on a vote. It runs after signStatement, so
// that one request can have both. Like the vote, a comment needs the person's own credentials.
//
//guard:i6
func (w *Webhook) keepComments(_ context.Context, r *request) error {
	for _, slot := range r.changed(v1alpha1.CommentPrefix) {
		key := v1alpha1.CommentPrefix + slot
		text, has := r.annotations[v1alpha1.ReceiptPrefix+slot]
		owner := ownerOf(text, has)
		comment := r.new.Annotations[key]
		if r.dropped(key) {
			if !w.swept(r, receipt.Vote, slot) && (owner != r.user || r.checkPerson("vote") != nil) {
				r.restore(key)
				r.warn("The comment on vote %q was kept, because only %s can remove it, with their own credentials", slot, cmp.Or(owner, unknownOwner))
			}
			continue
		}
		switch {
		case r.creating():
			return refuse("AtCreation", "You cannot create a Release with comments.\nRemove the annotations %s* from the manifest.", v1alpha1.CommentPrefix)
		case owner == "":
			return refuse("Comment", "You can comment only on your own vote, and there is no vote %q.\nVote first: %s", slot, r.suggest(w.votes(), r.slotFor(receipt.Vote)))
		case owner != r.user:
			return refuse("Comment", "You can comment only on your own vote, and the vote %q belongs to %s.\nComment on your own vote: %s",
				slot, owner, r.assign(v1alpha1.CommentPrefix+r.slotFor(receipt.Vote), "TEXT"))
		case r.checkPerson("vote") != nil:
			return r.checkPerson("vote")
		case len(comment) > receipt.MaxComment:
			return refuse("Comment", "Your comment is too long: it has %d bytes, and the limit is %d.", len(comment), receipt.MaxComment)
		case approval.OneLine(comment) != comment:
			return refuse("Comment", "Your comment has control characters or line breaks.\nWrite it in one line.")
		}
	}
	return nil
}
