// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
)

// shorthands are the annotations with which every user makes a statement in the same way. None of them is ever stored.
var shorthands = []string{
	v1alpha2.ApproveAnnotation,
	v1alpha2.RejectAnnotation,
	v1alpha2.WithdrawAnnotation,
	v1alpha2.BreakGlassAnnotation,
	v1alpha2.ReviewAnnotation,
}

// expandShorthand rewrites the request as if the user had written their own annotation key. For example, it replaces
// countersign.dev/approve=DIGEST from alice with approvals.countersign.dev/alice=DIGEST. It grants nothing, because the later
// steps and the admission policies judge the result.
func expandShorthand(_ context.Context, r *request) error {
	isAbsent := func(key string) bool {
		_, has := r.new.Annotations[key]
		return !has
	}
	keys := slices.DeleteFunc(append(slices.Clone(shorthands), v1alpha2.CommentAnnotation), isAbsent)
	if len(keys) == 0 {
		return nil
	}
	if err := r.checkShorthands(keys); err != nil {
		return err
	}

	key := keys[0]
	value := r.annotations[key]
	delete(r.annotations, key)
	var err error
	switch key {
	case v1alpha2.ApproveAnnotation, v1alpha2.RejectAnnotation:
		err = r.expandVote(key, value)
	case v1alpha2.WithdrawAnnotation:
		err = r.expandWithdrawal(value)
	case v1alpha2.BreakGlassAnnotation:
		err = r.expandStatement(receipt.BreakGlass, value)
	case v1alpha2.ReviewAnnotation:
		err = r.expandReview(value)
	}
	r.new.Annotations = maps.Clone(r.annotations)
	return err
}

// checkShorthands allows one statement in a request, and none in a new Release.
func (r *request) checkShorthands(keys []string) error {
	isVote := keys[0] == v1alpha2.ApproveAnnotation || keys[0] == v1alpha2.RejectAnnotation
	hasComment := slices.Contains(keys, v1alpha2.CommentAnnotation)
	switch {
	case !isDeliberate(r.req):
		return r.denyInManifest(keys[0])
	case len(keys) == 1 && !hasComment, len(keys) == 2 && isVote && hasComment:
		return nil
	case hasComment:
		return deny("Comment", "You can send a comment only together with one approval or rejection.\nRun: %s", r.kubectlComment())
	}
	return deny("OneVote", "You can send only one vote, break-glass or review in a request, not %d.\n"+
		"Run a separate kubectl annotate for each.", len(keys))
}

func (r *request) expandVote(key, digest string) error {
	if strings.HasPrefix(digest, v1alpha2.RejectPrefix) {
		return deny("Malformed", "Your vote is not valid, because its value must be only the digest.\nTo reject, run: %s",
			r.kubectlShorthand(v1alpha2.RejectAnnotation, "DIGEST"))
	}
	value := digest
	if key == v1alpha2.RejectAnnotation {
		value = v1alpha2.RejectPrefix + digest
	}

	suffix := receipt.Vote.SuffixFor(r.old, r.user, digest)
	r.annotations[v1alpha2.VotePrefix+suffix] = value
	r.restated = append(r.restated, v1alpha2.VotePrefix+suffix)
	if comment, has := r.annotations[v1alpha2.CommentAnnotation]; has {
		delete(r.annotations, v1alpha2.CommentAnnotation)
		r.annotations[v1alpha2.CommentPrefix+suffix] = comment
		r.restated = append(r.restated, v1alpha2.CommentPrefix+suffix)
	}
	return nil
}

// expandWithdrawal needs the digest of the vote, so that an old command from the shell's history cannot lift a newer veto.
func (r *request) expandWithdrawal(digest string) error {
	suffix, owns := receipt.Vote.SuffixOf(r.old, r.user)
	vote, hasVote := r.oldAnnotation(v1alpha2.VotePrefix + suffix)
	switch {
	case !owns || !hasVote:
		return deny("NoVote", "You have no vote to withdraw.\nYou are signed in as %s. See the votes: %s", r.user, r.kubectlDescribe())
	case strings.TrimPrefix(vote, v1alpha2.RejectPrefix) != digest:
		return deny("Digest", "You cannot withdraw your vote, because it is for another digest.\nFind its digest in the annotation %s: %s",
			v1alpha2.VotePrefix+suffix, r.kubectlDescribe())
	}
	delete(r.annotations, v1alpha2.VotePrefix+suffix)
	return nil
}

// expandReview requires a verdict. Under the reviewer's own key, an ID without one means justified.
func (r *request) expandReview(value string) error {
	if !strings.Contains(value, ";") {
		return deny("Malformed", "Your review needs the verdict justified or unjustified.\nRun: %s",
			r.kubectlShorthand(v1alpha2.ReviewAnnotation, reviewSyntax))
	}
	return r.expandStatement(receipt.BreakGlassReview, value)
}

// expandStatement denies the repetition of a statement. It would change nothing, but kubectl would report success. A new
// signature is no alternative, because it identifies a use of break-glass.
func (r *request) expandStatement(k receipt.Kind, value string) error {
	subject, _, _ := strings.Cut(value, ";")
	key := k.Prefix + k.SuffixFor(r.old, r.user, subject)
	if stored, has := r.oldAnnotation(key); has && stored == value {
		return deny("Repeated", "You already sent this %s.\nTo replace it, change its text. See its effect: %s",
			k.Noun, r.kubectlDescribe())
	}
	r.annotations[key] = value
	return nil
}

// recognizeSignedVote finds a vote that this webhook has already signed in this request. The API server calls the webhook again if
// another one changed the Release. The shorthand is gone by then, and a repeated vote differs only by its receipt.
// See https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#reinvocation-policy
func recognizeSignedVote(_ context.Context, r *request) error {
	if r.isCreate() || !isDeliberate(r.req) {
		return nil
	}
	suffix, owns := receipt.Vote.SuffixOf(r.old, r.user)
	if !owns || !r.changesAnnotation(v1alpha2.ReceiptPrefix+suffix) {
		return nil
	}
	vote, hasVote := r.new.Annotations[v1alpha2.VotePrefix+suffix]
	if !hasVote || !strings.HasPrefix(r.new.Annotations[v1alpha2.ReceiptPrefix+suffix], receipt.Format(r.user, vote, "")) {
		return nil
	}
	r.restated = append(r.restated, v1alpha2.VotePrefix+suffix)
	if _, hasComment := r.new.Annotations[v1alpha2.CommentPrefix+suffix]; hasComment {
		r.restated = append(r.restated, v1alpha2.CommentPrefix+suffix)
	}
	return nil
}
