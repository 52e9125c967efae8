// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/receipt"
)

// stampVote signs the vote in the request. A request can cast or withdraw only one. It restores
// votes that this user cannot remove.
//
//guard:i6
func (w *Webhook) stampVote(ctx context.Context, r *review) error {
	if r.creating() {
		return r.refuseVotesAtCreation()
	}
	r.swept = slices.DeleteFunc(r.changed(v1alpha1.ReceiptPrefix), func(slot string) bool {
		return !w.swept(r, v1alpha1.VotePrefix, v1alpha1.ReceiptPrefix, slot, approval.VoteDigests)
	})
	cast, withdrawn := r.votes()
	r.stated = len(cast) + len(withdrawn)
	if r.stated > 1 {
		return refuse("OneVote", "You can send only one vote in a request, not %d (%s).\nRun a separate kubectl annotate for each.",
			r.stated, strings.Join(append(cast, withdrawn...), ", "))
	}
	if err := r.keepReceipts(append(slices.Clone(cast), withdrawn...)); err != nil {
		return err
	}
	switch {
	case r.stated == 0:
		r.warnUncounted()
		return nil
	case len(withdrawn) == 1:
		return w.withdraw(ctx, r, withdrawn[0])
	}
	return w.cast(ctx, r, cast[0])
}

// warnUncounted answers a voter who repeats a vote that no longer counts. The request changes nothing
// then, so kubectl reports success.
func (r *review) warnUncounted() {
	slot, voted := r.slotOf(r.user, "")
	if !voted || r.specChanged || !maps.Equal(r.was.Annotations, r.now.Annotations) || !maps.Equal(r.was.Labels, r.now.Labels) {
		return
	}
	again := "first withdraw the vote: " + r.annotate(v1alpha1.VotePrefix+slot+"-")
	if c := r.was.Status.Candidate; c != nil && c.Digest != "" && !strings.HasSuffix(r.was.Annotations[v1alpha1.VotePrefix+slot], c.Digest) {
		again = "first review the current candidate: " + r.diff()
	}
	for _, v := range r.was.Status.Votes {
		if v.Slot == slot && !v.Counted {
			r.warn("This request changes nothing, and your vote does not count: %s. To vote again, %s", v.Why, again)
		}
	}
}

//guard:i6
func (r *review) refuseVotesAtCreation() error {
	for _, prefix := range []string{v1alpha1.VotePrefix, v1alpha1.ReceiptPrefix} {
		if len(r.changed(prefix)) > 0 {
			return refuse("AtCreation", "You cannot create a Release with votes.\nRemove the annotations %s* from the manifest, and vote after you have applied it.", prefix)
		}
	}
	return nil
}

// votes returns the slots with a new or changed vote, and those with a withdrawn vote. Only the
// voter can withdraw a vote, and not together with a change of the spec. Otherwise a GitOps sync
// would withdraw votes, because they are not in Git. Anybody can remove a vote without a receipt,
// because it never counts.
//
//guard:i6
func (r *review) votes() (cast, withdrawn []string) {
	for _, slot := range r.changed(v1alpha1.VotePrefix) {
		key := v1alpha1.VotePrefix + slot
		owner := r.owner(slot)
		switch {
		case !r.dropped(key):
			cast = append(cast, slot)
		case owner == "" || slices.Contains(r.swept, slot):
		case !r.specChanged && owner == r.user:
			withdrawn = append(withdrawn, slot)
		default:
			r.restore(key)
			r.warn("The vote %q was kept, because %s", slot, r.whoWithdraws(slot, owner))
		}
	}
	return cast, withdrawn
}

func (r *review) whoWithdraws(slot, owner string) string {
	command := r.annotate(v1alpha1.VotePrefix + slot + "-")
	switch owner {
	case nobody:
		return "its receipt names no user, so nobody can withdraw it, and it does not count"
	case r.user:
		return "you cannot withdraw it and change the spec in one request: " + command
	}
	return fmt.Sprintf("only %s can withdraw it: %s", owner, command)
}

// keepReceipts restores receipts that the request removes, and refuses those that it adds or
// changes. The webhook itself writes the receipts of the slots in voted.
//
//guard:i6
func (r *review) keepReceipts(voted []string) error {
	for _, slot := range r.changed(v1alpha1.ReceiptPrefix) {
		key := v1alpha1.ReceiptPrefix + slot
		switch {
		case slices.Contains(voted, slot) || slices.Contains(r.swept, slot):
		case r.dropped(key):
			r.restore(key)
			r.warn("Receipt %s was kept, because only Countersign may change it", key)
		default:
			return refuse("Receipt", "You cannot write %s: only Countersign may.\nTo vote, run: %s", key, r.vote(r.slotFor(), approval.Approve))
		}
	}
	return nil
}

//guard:i6
func (w *Webhook) withdraw(ctx context.Context, r *review, slot string) error {
	if err := r.checkPerson(); err != nil {
		return err
	}
	return w.sign(ctx, r, slot, receipt.Withdrawn, receipt.Vote{Decision: receipt.Withdrawn})
}

//guard:i6
func (w *Webhook) cast(ctx context.Context, r *review, slot string) error {
	if r.specChanged {
		return refuse("WithChange", "You cannot vote and change the spec in one request.\nApply the change first, then vote on the new candidate: %s", r.wide())
	}
	value := r.now.Annotations[v1alpha1.VotePrefix+slot]
	if err := r.checkPerson(); err != nil {
		return err
	}
	if err := r.checkSlot(slot, value); err != nil {
		return err
	}
	decision, digest, err := r.checkDigest(value)
	if err != nil {
		return err
	}
	policies, err := w.policies(ctx, r)
	if err != nil {
		return err
	}
	if r.candidate() == "" { // a newer spec can lack the rule that gives the voter a veto
		covered, _ := approval.DecodePolicies(r.was.Status.Candidate.Policies)
		policies = append(policies, covered...)
	}
	vote := approval.Vote{
		Slot: slot, Decision: decision, Digest: digest, User: r.user, At: w.Now(),
		Groups: intersection(r.req.UserInfo.Groups, approval.GroupsNamed(policies)),
	}
	permitted, groups, err := w.permitted(ctx, r, policies)
	if err != nil {
		return err
	}
	if vote.Permitted = permitted; len(permitted) > 0 {
		vote.Groups = groups
	}
	if err := w.checkEligible(ctx, r, policies, vote); err != nil {
		return err
	}
	return w.sign(ctx, r, slot, value, receipt.Vote{Digest: digest, Decision: string(decision), Groups: vote.Groups, Permitted: vote.Permitted})
}

// sign signs a vote and adds the receipt to the annotations.
//
//guard:i6
func (w *Webhook) sign(ctx context.Context, r *review, slot, value string, v receipt.Vote) error {
	v.Cluster, v.Namespace, v.Name, v.UID = w.Cluster, r.was.Namespace, r.was.Name, string(r.was.UID)
	v.Slot, v.User, v.At = slot, r.user, w.Now()
	v.Nonce, v.DryRun = string(r.req.UID), r.dryRun()
	envelope, err := w.Signer.SignVote(ctx, v)
	if err != nil {
		return fmt.Errorf("slot %s: %w", slot, err)
	}
	r.annotations[v1alpha1.ReceiptPrefix+slot] = receipt.FormatVote(r.user, value, envelope)
	return nil
}

func intersection(a, b []string) (both []string) {
	for _, s := range a {
		if slices.Contains(b, s) {
			both = append(both, s)
		}
	}
	return both
}
