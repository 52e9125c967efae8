// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// use is the ID of a use of break-glass.
const use = "0123456789abcdef"

func aReview() Statement {
	s := aVote()
	s.Suffix, s.Decision, s.User, s.Groups, s.Permitted = "erin", "", "erin@example.com", []string{"sre"}, []string{"p.a"}
	s.Digest, s.Use = "", use
	return s
}

func aBreakGlass() Statement {
	s := aReview()
	s.Ticket, s.Reason, s.Permitted = "INC-1", "checkout is down", nil
	s.Digest, s.Use = digestA, ""
	return s
}

// withBreakGlass returns a Release with one break-glass request and one review.
func withBreakGlass(t *testing.T) *v1alpha2.Release {
	t.Helper()
	rel := shop(t)
	for key, value := range map[string]string{
		v1alpha2.BreakGlassPrefix:        digestA + ";INC-1;checkout is down",
		v1alpha2.BreakGlassReceiptPrefix: Format("erin@example.com", digestA, sign(t, BreakGlass, aBreakGlass())),
		v1alpha2.ReviewPrefix:            use,
		v1alpha2.ReviewReceiptPrefix:     Format("erin@example.com", use, sign(t, BreakGlassReview, aReview())),
	} {
		rel.Annotations[key+"erin"] = value
	}
	return rel
}

func TestTheReceiptOfAReviewCoversItsVerdictAndComment(t *testing.T) {
	signed := aReview()
	signed.Decision, signed.Reason = "unjustified", "it could wait; really"
	for value, want := range map[string]string{
		";unjustified;it could wait; really": "",
		"":                                   "the signature says unjustified",
		";justified;it could wait; really":   "the signature says unjustified",
		";unjustified":                       "the signature is for another reason",
	} {
		rel := withBreakGlass(t)
		rel.Annotations[v1alpha2.ReviewPrefix+"erin"] = use + value
		rel.Annotations[v1alpha2.ReviewReceiptPrefix+"erin"] = Format(signed.User, use, sign(t, BreakGlassReview, signed))
		got := Reviews(rel, "c1", trusting())[0]
		if got.Invalid != want || (want == "" && (got.Verdict != v1alpha2.VerdictUnjustified || got.Comment != signed.Reason)) {
			t.Errorf("%q gives %+v, want the problem %q", value, got, want)
		}
	}
}

func TestBreakGlassAndReviewsAreProven(t *testing.T) {
	rel := withBreakGlass(t)
	breakGlassRequests, reviews := BreakGlassRequests(rel, "c1", trusting()), Reviews(rel, "c1", trusting())
	want := approval.BreakGlassRequest{Suffix: "erin", Digest: digestA, Ticket: "INC-1", Reason: "checkout is down", User: "erin@example.com", Groups: []string{"sre"}, At: aVote().At}
	want.ID = BreakGlassID(rel.Annotations[v1alpha2.BreakGlassReceiptPrefix+"erin"])
	if len(breakGlassRequests) != 1 || fmt.Sprint(breakGlassRequests[0]) != fmt.Sprint(want) {
		t.Errorf("got %+v, want %+v", breakGlassRequests, want)
	}
	review := approval.BreakGlassReview{Suffix: "erin", ID: use, Verdict: v1alpha2.VerdictJustified, User: "erin@example.com", Groups: []string{"sre"}, At: aVote().At, Permitted: []string{"p.a"}}
	if len(reviews) != 1 || fmt.Sprint(reviews[0]) != fmt.Sprint(review) {
		t.Errorf("got %+v, want %+v", reviews, review)
	}
	for i := range 20 {
		rel.Annotations[fmt.Sprintf("%sz%02d", v1alpha2.BreakGlassPrefix, i)] = "x"
		rel.Annotations[fmt.Sprintf("%sz%02d", v1alpha2.ReviewPrefix, i)] = "x"
	}
	if a, b := len(BreakGlassRequests(rel, "c1", trusting())), len(Reviews(rel, "c1", trusting())); a != 8 || b != 8 {
		t.Errorf("%d and %d are read", a, b)
	}
	if err := errors.Join(Read(rel, BreakGlass, "c1", trusting())[0].Err, Read(rel, BreakGlassReview, "c1", trusting())[0].Err); err != nil {
		t.Errorf("unlike with votes, too many annotations must not void the others: %v", err)
	}
}

func TestARequestThatIsWrittenAgainIsAnotherUse(t *testing.T) {
	rel, again := withBreakGlass(t), aBreakGlass()
	first := BreakGlassRequests(rel, "c1", trusting())[0]
	again.Nonce += "2"
	rel.Annotations[v1alpha2.BreakGlassReceiptPrefix+"erin"] = Format(again.User, digestA, sign(t, BreakGlass, again))
	if second := BreakGlassRequests(rel, "c1", trusting())[0]; second.Invalid != "" || second.ID == first.ID {
		t.Errorf("the uses are %+v and %+v", first, second)
	}
}

// Without a valid receipt, there is no user, and Invalid says why.
func TestBreakGlassAndReviewsNeedAValidReceipt(t *testing.T) {
	set := func(prefix, value string) func(*v1alpha2.Release) {
		return func(rel *v1alpha2.Release) { rel.Annotations[prefix+"erin"] = value }
	}
	// both changes the receipts of the request and of the review.
	both := func(change func(*Statement)) func(*v1alpha2.Release) {
		return func(rel *v1alpha2.Release) {
			b, r := aBreakGlass(), aReview()
			change(&b)
			change(&r)
			set(v1alpha2.BreakGlassReceiptPrefix, Format("erin@example.com", digestA, sign(t, BreakGlass, b)))(rel)
			set(v1alpha2.ReviewReceiptPrefix, Format("erin@example.com", use, sign(t, BreakGlassReview, r)))(rel)
		}
	}
	text := func(user, digest, id string) func(*v1alpha2.Release) {
		return func(rel *v1alpha2.Release) {
			set(v1alpha2.BreakGlassReceiptPrefix, Format(user, digest, sign(t, BreakGlass, aBreakGlass())))(rel)
			set(v1alpha2.ReviewReceiptPrefix, Format(user, id, sign(t, BreakGlassReview, aReview())))(rel)
		}
	}
	none := func(rel *v1alpha2.Release) {
		delete(rel.Annotations, v1alpha2.BreakGlassReceiptPrefix+"erin")
		delete(rel.Annotations, v1alpha2.ReviewReceiptPrefix+"erin")
	}
	swapped := func(rel *v1alpha2.Release) {
		a, b := v1alpha2.BreakGlassReceiptPrefix+"erin", v1alpha2.ReviewReceiptPrefix+"erin"
		rel.Annotations[a], rel.Annotations[b] = rel.Annotations[b], rel.Annotations[a]
	}
	for name, tc := range map[string]struct {
		change func(*v1alpha2.Release)
		why    string
		// breakGlassOnly is true if the review is not affected.
		breakGlassOnly bool
	}{
		"NoReceipt": {change: none, why: "has no signature"},
		"NotSigned": {change: func(rel *v1alpha2.Release) {
			text("erin@example.com", digestA, use)(rel)
			set(v1alpha2.BreakGlassReceiptPrefix, "v1 erin@example.com "+digestA+" x")(rel)
			set(v1alpha2.ReviewReceiptPrefix, "v1 erin@example.com "+digestA+" x")(rel)
		}, why: "is not valid"},
		"Garbage": {change: func(rel *v1alpha2.Release) {
			set(v1alpha2.BreakGlassReceiptPrefix, "x")(rel)
			set(v1alpha2.ReviewReceiptPrefix, "x")(rel)
		}, why: "does not have the form"},
		"OtherKind":      {change: swapped, why: "the envelope has another type"},
		"OtherCluster":   {change: both(func(c *Statement) { c.Cluster = "c2" }), why: "in another cluster"},
		"OtherNamespace": {change: both(func(c *Statement) { c.Namespace = "bank" }), why: "in namespace bank"},
		"OtherName":      {change: both(func(c *Statement) { c.Name = "bank" }), why: "written for bank"},
		"OtherUID":       {change: both(func(c *Statement) { c.UID = "u0" }), why: "an earlier Release"},
		"OtherSlot":      {change: both(func(c *Statement) { c.Suffix = "x" }), why: "for annotation key x"},
		"OtherDigest":    {change: both(func(c *Statement) { c.Digest = digestB }), why: "for another digest"},
		"OtherUse":       {change: both(func(c *Statement) { c.Use = "other" }), why: "for another use"},
		"OtherUser":      {change: both(func(c *Statement) { c.User = "bob" }), why: "different users"},
		"DryRun":         {change: both(func(c *Statement) { c.DryRun = true }), why: "a dry run"},
		"TextOtherUser":  {change: text("bob", digestA, use), why: "different users"},
		"TextOther":      {change: text("erin@example.com", digestB, "other"), why: "for another digest"},
		"OtherTicket":    {change: set(v1alpha2.BreakGlassPrefix, digestA+";INC-2;checkout is down"), why: "for another ticket", breakGlassOnly: true},
		"OtherReason":    {change: set(v1alpha2.BreakGlassPrefix, digestA+";INC-1;none"), why: "for another reason", breakGlassOnly: true},
		"Malformed":      {change: set(v1alpha2.BreakGlassPrefix, "x"), why: "does not have the form", breakGlassOnly: true},
	} {
		t.Run("sec/61 "+name, func(t *testing.T) {
			rel := withBreakGlass(t)
			tc.change(rel)
			if g := BreakGlassRequests(rel, "c1", trusting())[0]; !strings.Contains(g.Invalid, tc.why) || g.User != "" || g.Groups != nil || !g.At.IsZero() {
				t.Errorf("got %+v, want %q", g, tc.why)
			}
			if r := Reviews(rel, "c1", trusting())[0]; !tc.breakGlassOnly && (!strings.Contains(r.Invalid, tc.why) || r.User != "" || r.Groups != nil) {
				t.Errorf("got %+v, want %q", r, tc.why)
			}
		})
	}
	t.Run("sec/61 no key is trusted", func(t *testing.T) {
		if g := BreakGlassRequests(withBreakGlass(t), "c1", NewVerifier())[0]; g.Invalid == "" || g.User != "" {
			t.Errorf("got %+v", g)
		}
	})
}

func TestIncompleteBreakGlassIsNotSigned(t *testing.T) {
	for name, change := range map[string]func(*Statement){
		"NoCluster": func(b *Statement) { b.Cluster = "" }, "NoUID": func(b *Statement) { b.UID = "" }, "NoDigest": func(b *Statement) { b.Digest = "" },
		"NoSlot": func(b *Statement) { b.Suffix = "" }, "NoNonce": func(b *Statement) { b.Nonce = "" }, "NoUser": func(b *Statement) { b.User = "" },
		"NoTicket": func(b *Statement) { b.Ticket = "" }, "NoReason": func(b *Statement) { b.Reason = "" }, "OddUser": func(b *Statement) { b.User = "a b" },
	} {
		t.Run(name, func(t *testing.T) {
			b := aBreakGlass()
			change(&b)
			if _, err := NewSigner(key(0)).Sign(t.Context(), BreakGlass, b); err == nil {
				t.Error("a break-glass was signed")
			}
			if b.Ticket == "" || b.Reason == "" {
				return
			}
			b.Digest, b.Use = "", b.Digest
			if _, err := NewSigner(key(0)).Sign(t.Context(), BreakGlassReview, b); err == nil {
				t.Error("a review was signed")
			}
		})
	}
}
