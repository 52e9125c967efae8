// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/text/wording"
)

// statementKind is a kind of statement, with the parts that only the webhook needs.
type statementKind struct {
	receipt.Kind
	// verb completes the sentence "You cannot ...".
	verb string
	// shorthand is the annotation that users write, and syntax is its value, with placeholders.
	shorthand, syntax string
	// admit denies a statement that the user cannot make. Otherwise it adds the user's groups and permissions.
	admit func(context.Context, *request, *receipt.Statement) error
}

const (
	breakGlassSyntax = "'DIGEST;TICKET;REASON'"
	reviewSyntax     = "'ID;VERDICT;COMMENT'"
)

func (w *Webhook) statementKinds() []statementKind {
	return []statementKind{
		{receipt.Vote, "vote", v1alpha2.ApproveAnnotation, "DIGEST", w.admitVote},
		{receipt.BreakGlass, "use break-glass", v1alpha2.BreakGlassAnnotation, breakGlassSyntax, w.admitBreakGlass},
		{receipt.BreakGlassReview, "review a break-glass", v1alpha2.ReviewAnnotation, reviewSyntax, w.admitReview},
	}
}

// signStatement signs the statement that the request makes or withdraws. A request can have only one.
func (w *Webhook) signStatement(ctx context.Context, r *request) error {
	var changedKind statementKind
	var suffixes []string
	for _, k := range w.statementKinds() {
		if r.isCreate() && len(r.changedSuffixes(k.Prefix))+len(r.changedSuffixes(k.ReceiptPrefix)) > 0 {
			return deny("AtCreation", "You cannot create a Release with %ss.\n"+
				"Remove the annotations %s* and %s* from the manifest.", k.Noun, k.Prefix, k.ReceiptPrefix)
		}
		own := w.keepStatements(r, k)
		if err := w.keepReceipts(r, k, own); err != nil {
			return err
		}
		if len(own) > 0 {
			changedKind = k
			suffixes = append(suffixes, own...)
		}
	}

	switch {
	case len(suffixes) == 0:
		r.warnOfUncountedVote()
		if r.guessesApproval() {
			r.warn("This annotation approves nothing. %s", r.explainVoteSyntax())
		}
		return nil
	case len(suffixes) > 1:
		return deny("OneVote", "You can send only one vote, break-glass or review in a request, not %d (%s).\n"+
			"Run a separate kubectl annotate for each.",
			len(suffixes), strings.Join(suffixes, ", "))
	case r.removesAnnotation(changedKind.Prefix + suffixes[0]):
		return w.withdrawStatement(ctx, r, changedKind, suffixes[0])
	}
	return w.makeStatement(ctx, r, changedKind, suffixes[0])
}

// keepStatements restores the statements that the user cannot remove. It returns the suffixes under which
// the user makes or withdraws one.
//
// Only the owner can withdraw a statement, and not together with a change of the spec. Any user can remove a statement
// without a signature, because it never counts.
//
// For example, alice and bob have voted, and a request by alice removes both votes. keepStatements restores the vote of
// bob, and returns the suffix of alice. If the request also changes the spec, it restores both votes, and returns no suffix.
func (w *Webhook) keepStatements(r *request, k statementKind) (own []string) {
	for _, suffix := range r.changedSuffixes(k.Prefix) {
		key := k.Prefix + suffix
		owner := r.keyOwner(k.Kind, suffix)
		mayWithdraw := owner == r.user && !r.specChanged
		switch {
		case !r.removesAnnotation(key) || mayWithdraw:
			own = append(own, suffix)
		case owner != "" && !w.operatorRemovesObsolete(r, k.Kind, suffix):
			r.restoreAnnotation(key)
			r.warnOfKept("The %s %q was kept, because %s", k.Noun, suffix, r.explainWhoCanWithdraw(key, owner))
		}
	}
	return own
}

func (r *request) explainWhoCanWithdraw(key, owner string) string {
	command := r.kubectlAnnotate(key + "-")
	if strings.HasPrefix(key, v1alpha2.VotePrefix) {
		command = r.kubectlShorthand(v1alpha2.WithdrawAnnotation, "DIGEST")
	}
	switch owner {
	case unknownOwner:
		return "its signature names no user, so it cannot be withdrawn, and it does not count"
	case r.user:
		return "you cannot withdraw it and change the spec in one request: " + command
	}
	return fmt.Sprintf("only %s can withdraw it: %s", owner, command)
}

// keepReceipts restores signatures that the request removes, and denies those that it adds or
// changes. The webhook itself writes the signatures of the keys in own.
func (w *Webhook) keepReceipts(r *request, k statementKind, own []string) error {
	for _, suffix := range r.changedSuffixes(k.ReceiptPrefix) {
		key := k.ReceiptPrefix + suffix
		switch {
		case slices.Contains(own, suffix) || w.operatorRemovesObsolete(r, k.Kind, suffix):
		case r.removesAnnotation(key):
			r.restoreAnnotation(key)
			r.warnOfKept("Signature %s was kept, because only Countersign may change it", key)
		default:
			return deny("Receipt", "You cannot write %s: only Countersign may.\n"+
				"To %s, run: %s", key, k.verb, r.kubectlStatement(k))
		}
	}
	return nil
}

// operatorRemovesObsolete reports whether the operator removes a statement that no longer has an effect, with its receipt.
func (w *Webhook) operatorRemovesObsolete(r *request, k receipt.Kind, suffix string) bool {
	if r.user != w.OperatorUser {
		return false
	}
	_, statementStays := r.new.Annotations[k.Prefix+suffix]
	if statementStays || !r.removesAnnotation(k.ReceiptPrefix+suffix) {
		return false
	}
	receiptText, _ := r.oldAnnotation(k.ReceiptPrefix + suffix)
	return approval.IsObsoleteReceipt(receiptText, k.Subjects(&r.old.Status)...)
}

func (w *Webhook) withdrawStatement(ctx context.Context, r *request, k statementKind, suffix string) error {
	if err := r.checkPerson(k.verb); err != nil {
		return err
	}
	if k.SignsWithdrawal {
		return w.addReceipt(ctx, r, k, receipt.Statement{Suffix: suffix, Decision: receipt.Withdrawn})
	}
	delete(r.annotations, k.ReceiptPrefix+suffix)
	return nil
}

// makeStatement signs a new or changed statement.
func (w *Webhook) makeStatement(ctx context.Context, r *request, k statementKind, suffix string) error {
	if r.specChanged {
		return deny("WithChange", "You cannot %s and change the spec in one request.\n"+
			"Apply the change first, then wait for the new candidate: %s", k.verb, r.kubectlGetWide())
	}
	if err := r.checkPerson(k.verb); err != nil {
		return err
	}

	s, parseErr := k.Parse(r.new.Annotations[k.Prefix+suffix])
	s.Suffix = suffix
	if s.Decision == receipt.Reject {
		k.shorthand = v1alpha2.RejectAnnotation
	}
	if err := r.checkKey(k, s); err != nil {
		return err
	}
	if why, isMalformed := errors.AsType[approval.Explanation](parseErr); isMalformed {
		advice := r.explainVoteSyntax()
		if k.Prefix != receipt.Vote.Prefix { // its value has more parts than the digest
			advice = "Run: " + r.kubectlStatement(k)
		}
		return deny("Malformed", "%s\n%s", withExplanation("Your "+k.Noun+" is not valid", why), advice)
	}

	if err := k.admit(ctx, r, &s); err != nil {
		return err
	}
	return w.addReceipt(ctx, r, k, s)
}

// checkKey denies a statement under another user's annotation key, a second one by the same user,
// and more than a Release can have.
func (r *request) checkKey(k statementKind, s receipt.Statement) error {
	if owner := r.keyOwner(k.Kind, s.Suffix); owner != "" && owner != r.user {
		return deny("Slot", "The %s %q belongs to %s.\n"+
			"To %s as yourself, run: %s", k.Noun, s.Suffix, owner, k.verb, r.kubectlStatement(k))
	}
	isOwn := func(suffix string) bool { return suffix == s.Suffix }
	others := slices.DeleteFunc(receipt.Suffixes(r.old.Annotations, k.ReceiptPrefix), isOwn)
	for _, other := range others {
		otherSubject := k.KeyPerSubject && approval.IsObsoleteReceipt(r.old.Annotations[k.ReceiptPrefix+other], s.Summary())
		if r.keyOwner(k.Kind, other) == r.user && !otherSubject {
			return deny("SecondSlot", "You already have the %s %q, and each person has only one.\n"+
				"To change it, run: %s", k.Noun, other, r.kubectlStatement(k))
		}
	}
	if len(others) >= k.MaxKeys {
		return deny("TooManySlots", "You cannot %s: Release %s has %d %ss, which is the limit.\n"+
			"Ask one of their owners to withdraw. Details: %s",
			k.verb, r.new.Name, k.MaxKeys, k.Noun, r.kubectlDescribe())
	}
	return nil
}

// addReceipt binds a statement to the Release, the user and the request, and adds its receipt to the annotations.
func (w *Webhook) addReceipt(ctx context.Context, r *request, k statementKind, s receipt.Statement) error {
	s.Cluster = w.Cluster
	s.Namespace = r.old.Namespace
	s.Name = r.old.Name
	s.UID = string(r.old.UID)
	s.User = r.user
	s.At = w.Now()
	s.Nonce = string(r.req.UID)
	s.DryRun = isDryRun(r.req)

	envelope, err := w.Signer.Sign(ctx, k.Kind, s)
	if err != nil {
		return fmt.Errorf("annotation key %s: %w", s.Suffix, err)
	}
	r.annotations[k.ReceiptPrefix+s.Suffix] = receipt.Format(r.user, s.Summary(), envelope)
	return nil
}

// unknownOwner stands for the owner of a key with an unreadable receipt. It is not a valid username.
const unknownOwner = "an unknown user"

// keyOwner returns the user whose statement is under a key before the request. A key without a receipt has
// no owner. If the receipt is unreadable, no user can take the key. The admission policies apply the same rule.
func (r *request) keyOwner(k receipt.Kind, suffix string) string {
	return ownerOf(r.oldAnnotation(k.ReceiptPrefix + suffix))
}

func ownerOf(receiptText string, has bool) string {
	if !has {
		return ""
	}
	if user, named := receipt.Owner(receiptText); named {
		return user
	}
	return unknownOwner
}

// kubectlStatement returns the command that makes a statement. It has no digest, because people paste such commands, and would
// approve a revision that they have never seen.
func (r *request) kubectlStatement(k statementKind) string {
	return r.kubectlShorthand(k.shorthand, k.syntax)
}

// checkDigest denies a statement on another digest than the candidate's. It does not name the right
// one, because the user has not seen that revision.
func (r *request) checkDigest(verb, named, current string) error {
	switch {
	case current == "":
		return deny("NoCandidate", "You cannot %s Release %s yet, because its current spec has no digest.\n"+
			"Wait until it has one: %s", verb, r.new.Name, r.kubectlGetWide())
	case named != current:
		return deny("Digest", "You named %s, which is not the current candidate.\n"+
			"Review the current candidate first: %s", wording.ShortDigest(named), r.kubectlDescribe())
	}
	return nil
}

// namedGroups returns the groups of the user that the policies name.
func (r *request) namedGroups(policies []approval.Policy) []string {
	named := approval.GroupsNamed(policies)
	return slices.DeleteFunc(slices.Clone(r.req.UserInfo.Groups), func(group string) bool { return !slices.Contains(named, group) })
}
