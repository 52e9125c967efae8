// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// Decisions in the receipt of a vote.
const (
	Approve = string(approval.Approve)
	Reject  = string(approval.Reject)
	// Withdrawn means that the user withdrew the vote.
	Withdrawn = "withdrawn"
)

// Statement proves that a person stated something about a candidate: a vote, a break-glass request,
// or the review of a break-glass.
type Statement struct {
	// Cluster is the ID of the cluster. Namespace, Name and UID identify the Release.
	Cluster   string `json:"cluster"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	UID       string `json:"uid"`
	// Suffix is the part of the annotation's key after the slash.
	Suffix string `json:"slot"`
	// Digest identifies the candidate. It is empty in a review, and if a vote was withdrawn.
	Digest string `json:"digest,omitempty"`
	// Use is the BreakGlassID of the reviewed use. Only a review has it.
	Use string `json:"use,omitempty"`
	// Decision is Approve, Reject or Withdrawn in a vote. In a review, it is the verdict, if the user has named one.
	Decision string `json:"decision,omitempty"`
	// Ticket and Reason are from the user. A break-glass request has both, and the Reason of a review is its comment.
	Ticket string `json:"ticket,omitempty"`
	Reason string `json:"reason,omitempty"`
	// User is the user whom the API server authenticated.
	User string `json:"user"`
	// Groups are the groups of the user that the policies named at that time. If Permitted is not
	// empty, they are all groups of the user.
	Groups []string `json:"groups,omitempty"`
	// Permitted are the IDs of the rules that RBAC allowed the user to approve under at that time.
	Permitted []string `json:"permitted,omitempty"`
	// At is the time of the request, in UTC and whole seconds.
	At time.Time `json:"at"`
	// Nonce is the UID of the admission request.
	Nonce string `json:"nonce"`
	// DryRun is true if the request was a dry run. Then the statement never counts.
	DryRun bool `json:"dryRun,omitempty"`
}

// Kind is a kind of annotation that the webhook signs for a person.
type Kind struct {
	// Noun names the kind in messages.
	Noun string
	// Prefix begins the key of the annotation. The suffix follows.
	Prefix string
	// ReceiptPrefix begins the key of the annotation with the receipt. The suffix follows.
	ReceiptPrefix string
	// PayloadType is signed, too, so that no receipt is valid as another kind.
	PayloadType string
	// MaxKeys is how many of these annotations a Release can have.
	MaxKeys int
	// Parse returns the fields that the value of the annotation has. Its error is an approval.Explanation.
	Parse func(value string) (Statement, error)
	// Subjects returns the digests or IDs on which such a statement can still have an effect.
	Subjects func(*v1alpha2.ReleaseStatus) []string

	// SignsWithdrawal leaves a receipt after a withdrawal. The annotation key then keeps its owner, and the
	// earlier signature cannot be restored.
	SignsWithdrawal bool
	// ExcessVoidsAll makes all statements invalid if there are more than MaxKeys. Otherwise a user could hide a
	// rejection behind many votes without an effect.
	ExcessVoidsAll bool
	// KeyPerSubject gives a person one key for each digest or ID, because several promotions can wait
	// for a review. Otherwise a person has only one key.
	KeyPerSubject bool

	// hasRequiredFields reports whether a statement has the fields of this kind.
	hasRequiredFields func(Statement) bool
}

// The kinds of statements.
var (
	Vote = Kind{
		Noun:            "vote",
		Prefix:          v1alpha2.VotePrefix,
		ReceiptPrefix:   v1alpha2.ReceiptPrefix,
		PayloadType:     "application/vnd.countersign.vote.v1+json",
		MaxKeys:         approval.MaxVotes,
		Subjects:        approval.VoteDigests,
		SignsWithdrawal: true,
		ExcessVoidsAll:  true,
		Parse: func(value string) (Statement, error) {
			decision, digest, err := approval.ParseVote(value)
			return Statement{Digest: digest, Decision: string(decision)}, err
		},
		hasRequiredFields: func(s Statement) bool {
			if s.Digest == "" {
				return s.Decision == Withdrawn
			}
			return s.Decision == Approve || s.Decision == Reject
		},
	}
	BreakGlass = Kind{
		Noun:          "break-glass request",
		Prefix:        v1alpha2.BreakGlassPrefix,
		ReceiptPrefix: v1alpha2.BreakGlassReceiptPrefix,
		PayloadType:   "application/vnd.countersign.break-glass.v1+json",
		MaxKeys:       8,
		Subjects:      approval.BreakGlassDigests,
		KeyPerSubject: true,
		Parse: func(value string) (Statement, error) {
			request, err := approval.ParseBreakGlass(value)
			return Statement{Digest: request.Digest, Ticket: request.Ticket, Reason: request.Reason}, err
		},
		hasRequiredFields: func(s Statement) bool { return s.Digest != "" && s.Ticket != "" && s.Reason != "" },
	}
	BreakGlassReview = Kind{
		Noun:          "review",
		Prefix:        v1alpha2.ReviewPrefix,
		ReceiptPrefix: v1alpha2.ReviewReceiptPrefix,
		PayloadType:   "application/vnd.countersign.review.v1+json",
		MaxKeys:       8,
		Subjects:      approval.ReviewIDs,
		KeyPerSubject: true,
		Parse: func(value string) (Statement, error) {
			review, err := approval.ParseReview(value)
			return Statement{Use: review.ID, Decision: string(review.Verdict), Reason: review.Comment}, err
		},
		hasRequiredFields: func(s Statement) bool { return s.Use != "" },
	}
)

// Summary returns the part of a statement that its receipt repeats for the admission policies.
func (s Statement) Summary() string {
	switch s.Decision {
	case Withdrawn:
		return Withdrawn
	case Reject:
		return v1alpha2.RejectPrefix + s.Digest
	}
	return cmp.Or(s.Use, s.Digest)
}

// Verdict returns the verdict of a review.
func (s Statement) Verdict() v1alpha2.ReviewVerdict {
	return cmp.Or(v1alpha2.ReviewVerdict(s.Decision), v1alpha2.VerdictJustified)
}

// BreakGlassID returns the ID of the use of break-glass that has this receipt. The webhook signs each request with a nonce, so
// two requests never share an ID. A request keeps its ID from its first pre-promotion Job to its switch, and after a crash.
func BreakGlassID(receipt string) string {
	sum := sha256.Sum256([]byte(receipt))
	return hex.EncodeToString(sum[:8])
}

// canonicalForm returns the statement in the only format that is valid.
func (s Statement) canonicalForm() Statement {
	s.At = wholeSecondsUTC(s.At)
	s.Groups = sortedUnique(s.Groups)
	s.Permitted = sortedUnique(s.Permitted)
	return s
}

func (k Kind) checkFields(s Statement) error {
	switch {
	case !IsSafeUser(s.User):
		return errors.New("user is missing or has unsupported characters")
	case !k.hasRequiredFields(s):
		return fmt.Errorf("it does not have the fields of a %s", k.Noun)
	}
	return requireFields(map[string]string{
		"cluster":   s.Cluster,
		"namespace": s.Namespace,
		"name":      s.Name,
		"uid":       s.UID,
		"slot":      s.Suffix,
		"nonce":     s.Nonce,
	})
}
