// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/receipt"
)

// emergency describes one of the two annotations for emergencies, which are break-glass requests
// and their reviews.
type emergency struct {
	// prefix and receipts are the prefixes of the annotations and of their receipts
	prefix, receipts string
	// does completes the sentence "You cannot ..."
	does string
	// usage is the form of the annotation's value
	usage string
	// sign checks and signs a value. digest is the candidate that it is about.
	sign func(ctx context.Context, r *review, slot, value string) (digest, envelope string, err error)
}

const breakGlassUsage = placeholder + ";TICKET;REASON"

func (w *Webhook) emergencies() []emergency {
	return []emergency{
		{v1alpha1.BreakGlassPrefix, v1alpha1.BreakGlassReceiptPrefix, "use break-glass", breakGlassUsage, w.signBreakGlass},
		{v1alpha1.ReviewPrefix, v1alpha1.ReviewReceiptPrefix, "review a break-glass", placeholder, w.signReview},
	}
}

// stampEmergencies signs or withdraws one break-glass request or review. A request to the API
// server can have only one, votes included. It restores annotations that this user cannot remove.
// It runs after stampVote.
//
//guard:i6
func (w *Webhook) stampEmergencies(ctx context.Context, r *review) error {
	for _, e := range w.emergencies() {
		if r.creating() {
			if len(r.changed(e.prefix))+len(r.changed(e.receipts)) > 0 {
				return refuse("AtCreation", "You cannot create a Release with a break-glass or a review.\nRemove the annotations %s* and %s* from the manifest.", e.prefix, e.receipts)
			}
			continue
		}
		swept := func(slot string) bool { return w.swept(r, e.prefix, e.receipts, slot, approval.EmergencyDigests) }
		made, taken := r.statements(e, swept)
		stated := append(slices.Clone(made), taken...)
		if err := r.keepEmergencyReceipts(e, func(slot string) bool { return slices.Contains(stated, slot) || swept(slot) }); err != nil {
			return err
		}
		if r.stated += len(stated); r.stated > 1 {
			return refuse("OneVote", "You can vote, use break-glass or review a break-glass only once in a request, not %d times.\nRun a separate kubectl annotate for each.", r.stated)
		}
		for _, slot := range taken {
			delete(r.annotations, e.receipts+slot)
		}
		for _, slot := range made {
			if err := w.state(ctx, r, e, slot); err != nil {
				return err
			}
		}
	}
	return nil
}

// statements returns the slots with a new or changed annotation, and those that are withdrawn. Only
// the owner can withdraw an annotation, and not together with a change of the spec. Anybody can
// remove an annotation without an owner.
//
//guard:i6
func (r *review) statements(e emergency, swept func(string) bool) (made, taken []string) {
	for _, slot := range r.changed(e.prefix) {
		key := e.prefix + slot
		owner := r.ownerIn(e.receipts, slot)
		switch {
		case !r.dropped(key):
			made = append(made, slot)
		case owner == "" || swept(slot):
		case owner == r.user && !r.specChanged && r.isPerson():
			taken = append(taken, slot)
		default:
			r.restore(key)
			r.warn("Annotation %s was kept, because only %s can remove it: %s", key, owner, r.annotate(key+"-"))
		}
	}
	return made, taken
}

// keepEmergencyReceipts does the same as keepReceipts, for break-glass requests and reviews.
//
//guard:i6
func (r *review) keepEmergencyReceipts(e emergency, mayChange func(slot string) bool) error {
	for _, slot := range r.changed(e.receipts) {
		key := e.receipts + slot
		switch {
		case mayChange(slot):
		case r.dropped(key):
			r.restore(key)
			r.warn("Receipt %s was kept, because only Countersign may change it", key)
		default:
			return refuse("Receipt", "You cannot write %s: only Countersign may.\nTo %s, run: %s",
				key, e.does, r.assign(e.prefix+r.slotForIn(e.receipts), e.usage))
		}
	}
	return nil
}

// state signs one new or changed annotation.
//
//guard:i6
func (w *Webhook) state(ctx context.Context, r *review, e emergency, slot string) error {
	command := r.assign(e.prefix+r.slotForIn(e.receipts), e.usage)
	if r.specChanged {
		return refuse("WithChange", "You cannot %s and change the spec in one request.\nApply the change first, then run: %s", e.does, command)
	}
	if err := r.checkPersonTo(e.does); err != nil {
		return err
	}
	if owner := r.ownerIn(e.receipts, slot); owner != "" && owner != r.user {
		return refuse("Slot", "You cannot %s as %q, because this name belongs to %s.\nUse your own name: %s", e.does, slot, owner, command)
	}
	if r.others(e.receipts, slot) >= receipt.MaxEmergencySlots {
		return refuse("TooManySlots", "You cannot %s: Release %s has %d of these annotations, which is the limit.\nAsk one of their owners to remove theirs: %s",
			e.does, r.now.Name, receipt.MaxEmergencySlots, r.describe())
	}
	digest, envelope, err := e.sign(ctx, r, slot, r.now.Annotations[e.prefix+slot])
	if err != nil {
		return err
	}
	for key, text := range r.annotations { // one person must not take all slots
		other := strings.TrimPrefix(key, e.receipts)
		if other != slot && r.ownerIn(e.receipts, other) == r.user && !approval.Spent(text, digest) {
			return refuse("SecondSlot", "You cannot %s twice for one revision.\nChange your annotation %s instead.", e.does, e.prefix+other)
		}
	}
	r.annotations[e.receipts+slot] = receipt.FormatVote(r.user, digest, envelope)
	return nil
}

// claim returns the fields that all receipts have.
//
//guard:i6
func (w *Webhook) claim(r *review, slot, digest string, groups []string) receipt.Claim {
	return receipt.Claim{
		Cluster: w.Cluster, Namespace: r.was.Namespace, Name: r.was.Name, UID: string(r.was.UID), Slot: slot, Digest: digest,
		User: r.user, Groups: groups, At: w.Now(), Nonce: string(r.req.UID), DryRun: r.dryRun(),
	}
}
