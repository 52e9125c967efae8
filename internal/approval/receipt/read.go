// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/text/wording"
)

// MaxComment is the longest comment, in bytes.
const MaxComment = 512

// CheckedStatement is a statement in an annotation. Without a valid receipt, Err says why, and the statement
// has only its suffix and the fields of the annotation's value.
type CheckedStatement struct {
	Statement
	Err error
}

// Problem returns the text of Err, or an empty string.
func (c CheckedStatement) Problem() string {
	if c.Err == nil {
		return ""
	}
	return c.Err.Error()
}

// Read returns the statements of one kind on a Release, sorted by key, and at most kind.MaxKeys.
func Read(rel *v1alpha2.Release, kind Kind, cluster string, v *Verifier) (all []CheckedStatement) {
	suffixes := Suffixes(rel.Annotations, kind.Prefix)
	for _, suffix := range suffixes[:min(len(suffixes), kind.MaxKeys)] {
		claimed, err := kind.Parse(rel.Annotations[kind.Prefix+suffix])
		claimed.Suffix = suffix
		switch {
		case err != nil: // the value of the annotation is not valid
		case kind.ExcessVoidsAll && len(suffixes) > kind.MaxKeys:
			err = approval.Explanation{
				Reason: fmt.Sprintf("the Release has %d %ss, but only %d are allowed, so none counts",
					len(suffixes), kind.Noun, kind.MaxKeys),
				Advice: "remove those without an owner",
			}
		default:
			claimed, err = verifyStatement(rel, kind, cluster, claimed, v)
		}
		all = append(all, CheckedStatement{Statement: claimed, Err: err})
	}
	return all
}

// Suffixes returns the sorted suffixes of the annotations with a prefix.
func Suffixes(annotations map[string]string, prefix string) (suffixes []string) {
	for key := range annotations {
		if suffix, ok := strings.CutPrefix(key, prefix); ok {
			suffixes = append(suffixes, suffix)
		}
	}
	slices.Sort(suffixes)
	return suffixes
}

// SuffixOf returns the first suffix whose receipt names the user. It verifies no signature.
func (k Kind) SuffixOf(rel *v1alpha2.Release, user string) (suffix string, owns bool) {
	for _, suffix := range Suffixes(rel.Annotations, k.ReceiptPrefix) {
		if owner, named := Owner(rel.Annotations[k.ReceiptPrefix+suffix]); named && owner == user {
			return suffix, true
		}
	}
	return "", false
}

// SuffixFor returns the suffix for a user's statement on a digest or an ID. That is the one that the user owns, or else a free one.
func (k Kind) SuffixFor(rel *v1alpha2.Release, user, subject string) string {
	for _, suffix := range Suffixes(rel.Annotations, k.ReceiptPrefix) {
		text := rel.Annotations[k.ReceiptPrefix+suffix]
		isForOtherSubject := k.KeyPerSubject && approval.IsObsoleteReceipt(text, subject)
		if owner, named := Owner(text); named && owner == user && !isForOtherSubject {
			return suffix
		}
	}
	return approval.SuggestSuffix(user, func(suffix string) bool {
		_, hasStatement := rel.Annotations[k.Prefix+suffix]
		_, hasReceipt := rel.Annotations[k.ReceiptPrefix+suffix]
		return hasStatement || hasReceipt
	})
}

// verifyStatement compares the statement that an annotation claims with the receipt under the same key. It returns the
// signed statement if both match. Otherwise it returns the claimed statement and an error.
//
// For example, alice approves sha256:1b2c under her key. If a user then changes her annotation to sha256:9f00, the
// signature is still valid, but the error is "the signature is for another digest".
func verifyStatement(rel *v1alpha2.Release, kind Kind, cluster string, claimed Statement, v *Verifier) (Statement, error) {
	text, ok := rel.Annotations[kind.ReceiptPrefix+claimed.Suffix]
	if !ok {
		return claimed, fmt.Errorf("the %s has no signature, so the webhook did not sign it", kind.Noun)
	}
	annotation, err := Parse(text)
	if err != nil {
		return claimed, err
	}
	signed, err := v.Verify(kind, annotation.Envelope)
	if err != nil {
		return claimed, fmt.Errorf("the signature is not valid: %w", err)
	}

	thisRelease := releaseID{cluster, rel.Namespace, rel.Name, string(rel.UID)}
	signedRelease := releaseID{signed.Cluster, signed.Namespace, signed.Name, signed.UID}
	switch {
	case thisRelease != signedRelease:
		return claimed, fmt.Errorf("the signature is for another Release: %s", thisRelease.describeDifference(signedRelease))
	case signed.Suffix != claimed.Suffix:
		return claimed, fmt.Errorf("the signature is for annotation key %s", signed.Suffix)
	case signed.Decision != claimed.Decision:
		return claimed, fmt.Errorf("the signature says %s", cmp.Or(signed.Decision, string(signed.Verdict())))
	case signed.Use != claimed.Use:
		return claimed, errors.New("the signature is for another use of break-glass")
	case signed.Digest != claimed.Digest || annotation.Summary != claimed.Summary():
		return claimed, errors.New("the signature is for another digest")
	case signed.Ticket != claimed.Ticket:
		return claimed, errors.New("the signature is for another ticket")
	case signed.Reason != claimed.Reason:
		return claimed, errors.New("the signature is for another reason")
	case signed.User != annotation.User:
		return claimed, errors.New("the receipt and its envelope name different users")
	case signed.DryRun:
		return claimed, errors.New("the signature is from a dry run")
	}
	return signed, nil
}

// Votes returns the votes on a Release, with their comments.
func Votes(rel *v1alpha2.Release, cluster string, v *Verifier) (votes []approval.Vote) {
	for _, c := range Read(rel, Vote, cluster, v) {
		if c.Err != nil && !errors.As(c.Err, new(approval.Explanation)) {
			c.Err = approval.Explanation{Reason: c.Err.Error(), Advice: "to vote again, run", Command: RepeatVoteCommand(rel, c.Suffix)}
		}
		votes = append(votes, approval.Vote{
			Suffix:    c.Suffix,
			Decision:  approval.Decision(c.Decision),
			Digest:    c.Digest,
			Comment:   truncateComment(rel.Annotations[v1alpha2.CommentPrefix+c.Suffix]),
			User:      c.User,
			Groups:    c.Groups,
			At:        c.At,
			Permitted: c.Permitted,
			Invalid:   c.Problem(),
		})
	}
	return votes
}

// RepeatVoteCommand returns the kubectl command that repeats the approval or rejection under a key. It has a placeholder for the
// digest, because any user can write an unsigned vote.
func RepeatVoteCommand(rel *v1alpha2.Release, suffix string) string {
	if strings.HasPrefix(rel.Annotations[Vote.Prefix+suffix], v1alpha2.RejectPrefix) {
		return wording.ShorthandCommand(rel, v1alpha2.RejectAnnotation, "DIGEST")
	}
	return wording.ShorthandCommand(rel, v1alpha2.ApproveAnnotation, "DIGEST")
}

// BreakGlassRequests returns the break-glass requests on a Release.
func BreakGlassRequests(rel *v1alpha2.Release, cluster string, v *Verifier) (requests []approval.BreakGlassRequest) {
	for _, c := range Read(rel, BreakGlass, cluster, v) {
		requests = append(requests, approval.BreakGlassRequest{
			Suffix:  c.Suffix,
			Digest:  c.Digest,
			Ticket:  c.Ticket,
			Reason:  c.Reason,
			User:    c.User,
			Groups:  c.Groups,
			At:      c.At,
			Invalid: c.Problem(),
			ID:      BreakGlassID(rel.Annotations[BreakGlass.ReceiptPrefix+c.Suffix]),
		})
	}
	return requests
}

// Reviews returns the reviews of break-glass on a Release.
func Reviews(rel *v1alpha2.Release, cluster string, v *Verifier) (reviews []approval.BreakGlassReview) {
	for _, c := range Read(rel, BreakGlassReview, cluster, v) {
		reviews = append(reviews, approval.BreakGlassReview{
			Suffix:    c.Suffix,
			ID:        c.Use,
			Verdict:   c.Verdict(),
			Comment:   c.Reason,
			User:      c.User,
			Groups:    c.Groups,
			At:        c.At,
			Permitted: c.Permitted,
			Invalid:   c.Problem(),
		})
	}
	return reviews
}

// releaseID identifies a Release across clusters and after it was created again.
type releaseID struct{ cluster, namespace, name, uid string }

func (i releaseID) describeDifference(other releaseID) string {
	switch {
	case i.cluster != other.cluster:
		return "it was written in another cluster"
	case i.namespace != other.namespace:
		return "it was written in namespace " + other.namespace
	case i.name != other.name:
		return "it was written for " + other.name
	}
	return "it was written for an earlier Release of the same name"
}

// AuthorList is the list of users who changed the spec since the last promotion.
type AuthorList struct {
	// Names are the usernames.
	Names []string
	// Latest are those who made the last change. It is empty if that can be any of them.
	Latest []string
	// ChangeTime is when the webhook signed the last change, in whole seconds.
	ChangeTime time.Time
	// Known is true if the list has a valid receipt for this Release and revision. Otherwise Names is empty.
	Known bool
	// Why says what is wrong if Known is false.
	Why string
}

// KnownAuthors returns the authors of a revision.
func KnownAuthors(rel *v1alpha2.Release, revision, cluster string, v *Verifier) AuthorList {
	signed, err := verifyAuthors(rel, revision, cluster, v)
	if err != nil {
		return AuthorList{Why: err.Error()}
	}
	return AuthorList{Names: signed.Authors, Latest: signed.Latest, ChangeTime: signed.At, Known: true}
}

// verifyAuthors compares the annotation that lists the authors with its receipt, and returns the signed content.
func verifyAuthors(rel *v1alpha2.Release, revision, cluster string, v *Verifier) (signed Authors, err error) {
	text, ok := rel.Annotations[v1alpha2.AuthorsAnnotation]
	if !ok {
		return signed, fmt.Errorf("the Release has no list of the authors of this revision")
	}
	names, err := ParseAuthors(text)
	if err != nil {
		return signed, err
	}
	envelope, err := ParseAuthorsReceipt(rel.Annotations[v1alpha2.AuthorsReceiptAnnotation])
	if err != nil {
		return signed, err
	}
	signed, err = v.Authors(envelope)
	if err != nil {
		return signed, fmt.Errorf("the authors' signature is not valid: %w", err)
	}

	thisRelease := releaseID{cluster, rel.Namespace, rel.Name, string(rel.UID)}
	signedRelease := releaseID{signed.Cluster, signed.Namespace, signed.Name, signed.UID}
	if signed.UID == "" {
		signedRelease.uid = thisRelease.uid // when a Release is created, it has no UID yet
	}
	switch {
	case thisRelease != signedRelease:
		return signed, fmt.Errorf("the authors' signature is for another Release: %s", thisRelease.describeDifference(signedRelease))
	case !slices.Equal(signed.Authors, names):
		return signed, fmt.Errorf("the list of authors does not match its signature")
	case signed.Revision != revision:
		return signed, fmt.Errorf("the authors' signature is for another spec")
	case signed.DryRun:
		return signed, fmt.Errorf("the authors' signature is from a dry run")
	}
	return signed, nil
}

// truncateComment shortens a comment to the limit without splitting a character.
func truncateComment(s string) string {
	if len(s) <= MaxComment {
		return s
	}
	return strings.ToValidUTF8(s[:MaxComment], "")
}
