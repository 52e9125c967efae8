// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/digest"
	"github.com/countersign/countersign/controllers/logins"
	"github.com/countersign/countersign/controllers/people"
	"github.com/countersign/countersign/controllers/receipt"
)

// usernames explains which usernames a receipt can record.
const usernames = "You are signed in as %.64q. Ask for an account whose name has only letters, digits and @._:/#+=-"

// checkPerson refuses users who are not people with their own credentials.
func (r *review) checkPerson() error {
	return r.checkPersonTo("vote")
}

func (r *review) isPerson() bool { return r.checkPerson() == nil }

//guard:i6
func (r *review) checkPersonTo(do string) error {
	switch {
	case people.OfKubernetes(r.user):
		return refuse("Bot", "Only people can %s.\n%s is not a person. Ask a person whom the policy names. Details: %s", do, r.user, r.describe())
	case !receipt.SafeUser(r.user):
		return refuse("Username", "You cannot %s, because your username has unsupported characters.\n"+usernames, do, r.user)
	case !r.people.IsPerson(r.user):
		return refuse("Bot", "Only people can %s.\n%s is not a person in this cluster. If you are one, ask the platform team to set the chart value people (docs/identity.md).", do, r.user)
	case !r.logins.Prove(r.req.UserInfo.Extra):
		return refuse("Credential", "You cannot %s: the request does not prove that %s signed in personally.\n"+
			"Do not use --as. If you do not use it, your login lacks %s. Ask the platform team for a login that can vote (docs/identity.md).", do, r.user, r.logins.Wanted())
	}
	return nil
}

// identified reports whether the request proves who sent it. Impersonated requests do not. Client
// certificates do, but people who can approve certificates can have one in another person's name.
//
//guard:i6
func (r *review) identified() bool {
	extra := r.req.UserInfo.Extra
	return people.OfKubernetes(r.user) || len(extra[logins.CredentialID]) > 0 || r.logins.Prove(extra)
}

// checkSlot refuses a vote in another user's slot, a second vote by the same user, and more votes
// than a Release can have.
//
//guard:i6
func (r *review) checkSlot(slot, value string) error {
	decision, _, _ := approval.ParseVote(value) // for the command in a refusal
	if owner := r.owner(slot); owner != "" && owner != r.user {
		return refuse("Slot", "The vote %q belongs to %s.\nVote under your own name: %s", slot, owner, r.vote(r.slotFor(), decision))
	}
	if other, owns := r.slotOf(r.user, slot); owns {
		return refuse("SecondSlot", "You already voted on Release %s as %q, and each person has one vote.\nTo change your vote, run: %s",
			r.now.Name, other, r.vote(other, decision))
	}
	if r.others(v1alpha1.ReceiptPrefix, slot) >= receipt.MaxSlots {
		return refuse("TooManySlots", "You cannot vote on Release %s: it has %d votes, which is the limit.\nAsk a person who voted to withdraw. Details: %s", r.now.Name, receipt.MaxSlots, r.describe())
	}
	return nil
}

// others returns the number of receipts in other slots.
//
//guard:i6
func (r *review) others(receipts, slot string) (n int) {
	for key := range r.was.Annotations {
		if other, ok := strings.CutPrefix(key, receipts); ok && other != slot {
			n++
		}
	}
	return n
}

// slotFor returns the user's slot, or suggests a new one.
func (r *review) slotFor() string { return r.slotForIn(v1alpha1.ReceiptPrefix) }

func (r *review) slotForIn(receipts string) string {
	if slot, owns := r.slotOfIn(receipts, r.user, ""); owns {
		return slot
	}
	return approval.Slot(r.user, func(slot string) bool { return r.ownerIn(receipts, slot) != "" })
}

// candidate returns the digest that people can vote on, or an empty string.
func (r *review) candidate() string {
	if r.was == nil {
		return ""
	}
	return digest.OfCandidate(r.was)
}

// checkDigest refuses a vote on another digest than the candidate's.
//
//guard:i6
func (r *review) checkDigest(value string) (approval.Decision, string, error) {
	current := r.candidate()
	if strings.HasPrefix(value, v1alpha1.RejectPrefix) {
		current = digest.Rejectable(r.was)
	}
	if current == "" {
		return "", "", refuse("NoCandidate", "You cannot vote on Release %s yet, because its current spec has no digest.\nWait until it has one: %s", r.now.Name, r.wide())
	}
	decision, digest, err := approval.ParseVote(value)
	if err != nil {
		return "", "", refuse("Malformed", "%s\nReview the candidate, and use the digest that you see there: %s", because("Your vote is not valid", err.Error()), r.diff())
	}
	if digest != current {
		return "", "", r.refuseStale(digest)
	}
	return decision, digest, nil
}

// refuseStale refuses a digest that is not the candidate's. It does not name the right one, because the user
// has not seen that revision.
func (r *review) refuseStale(named string) error {
	return refuse("Digest", "You named %s, which is not the current candidate.\nReview the current candidate first: %s", short(named), r.diff())
}
