// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const breakGlassPolicy = "requests-name-their-sender.countersign.dev"

var digestThree = "sha256:" + strings.Repeat("3", 64)

func reviewOf(suffix, user, value string) func(*unstructured.Unstructured) {
	id, _, _ := strings.Cut(value, ";")
	return harness.All(harness.Annotate("reviews.countersign.dev/"+suffix, value), harness.Annotate("receipts.reviews.countersign.dev/"+suffix, "v1 "+user+" "+id+" envelope"))
}

// noBreakGlass removes a break-glass request with its receipt.
func noBreakGlass(suffix string) func(*unstructured.Unstructured) {
	return harness.All(harness.Annotate("break-glass.countersign.dev/"+suffix, ""), harness.Annotate("receipts.break-glass.countersign.dev/"+suffix, ""))
}

// The IDs of two uses of break-glass.
const useOne, useTwo = "use-1", "use-2"

// breakGlassStage has these Releases: shop, for which the on-call engineer erin can use break-glass, and
// which has promoted DigestTwo of dev before; fresh without a candidate; crowded with the maximum
// number of annotations; and open without an ApprovalPolicy.
func breakGlassStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Actors["dana on call"], s.Actors["sam"] = onCall(t, s, harness.Email("dana")), onCall(t, s, harness.Email("sam"))
	s.Actors["odd on call"], s.Actors["mallory as erin"] = onCall(t, s, "odd one@example.com"), actingAs(t, s, harness.Email("erin"))
	for name, status := range map[string]func(*unstructured.Unstructured){"shop": harness.Candidate(harness.DigestOne), "fresh": nil, "crowded": harness.Candidate(harness.DigestOne), "later": harness.Candidate(harness.DigestOne),
		"open": harness.All(harness.Candidate(harness.DigestOne), harness.Set("status.conditions", []any{harness.ApprovedIs("NoPolicy")}))} {
		o := harness.Object(t, harness.ReleaseText(name))
		harness.Stamp(harness.Email("dana"), harness.Email("dev"))(o)
		s.Put(t, "dev", withStamp(o, harness.Email("dev")))
		s.Alter(t, "dana", "releases/"+name, harness.All(harness.Image("v2"), harness.Stamp(harness.Email("dana"), harness.Email("dev"))))
		if status != nil {
			s.Alter(t, "operator", "releases/"+name+"/status", harness.All(status,
				harness.Set("status.candidate.authors", []any{harness.Email("sam")}), harness.Set("status.breakGlassReviews", []any{waiting(useOne, harness.DigestTwo), waiting(useTwo, digestThree)})))
		}
	}
	s.Alter(t, "erin", "releases/shop", harness.BreakGlassOf("erin", harness.Email("erin"), harness.DigestOne, harness.Cause))
	s.Alter(t, "erin", "releases/later", harness.BreakGlassOf("erin", harness.Email("erin"), harness.DigestOne, harness.Cause))
	s.Alter(t, "alice", "releases/later", reviewOf("alice", harness.Email("alice"), useOne))
	s.Alter(t, "operator", "releases/later/status", harness.All(harness.Set("status.candidate.digest", "sha256:"+strings.Repeat("4", 64)), harness.Set("status.breakGlassReviews", []any{waiting(useTwo, digestThree)})))
	for i := range 8 {
		name := fmt.Sprintf("crowd-%d", i)
		s.Actors[name] = onCall(t, s, harness.Email(name))
		s.Alter(t, name, "releases/crowded", harness.BreakGlassOf(name, harness.Email(name), harness.DigestOne, harness.Cause))
	}
	return s
}

func withStamp(o *unstructured.Unstructured, users ...string) *unstructured.Unstructured {
	harness.Stamp(users...)(o)
	return o
}

func waiting(id, digest string) map[string]any {
	return map[string]any{"id": id, "digest": digest, "by": harness.Email("bob"), "ticket": "INC-0", "reason": "it was down", "authors": []any{harness.Email("dev")}, "dueTime": "2026-01-01T00:00:00Z"}
}

func TestBreakGlassPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := breakGlassStage(t)
	for _, r := range breakGlassRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func breakGlassRules() []rule {
	rules := append(breakGlassUserRules(), breakGlassKeys()...)
	for i := range rules {
		rules[i].policy, rules[i].row = breakGlassPolicy, "sec/61"
	}
	return rules
}

func breakGlassUserRules() []rule {
	erin, alice, dev := harness.Email("erin"), harness.Email("alice"), harness.Email("dev")
	again := harness.BreakGlassOf("erin", erin, harness.DigestOne, ";INC-2;down still")
	ok := harness.Attempt{What: "a request with another ticket", Who: "erin", On: "releases/shop", Change: again}
	sees := harness.Attempt{What: "a review by another person", Who: "alice", On: "releases/shop", Change: reviewOf("alice", alice, useOne)}
	return []rule{{
		says: "You cannot create a Release with a break-glass or a review", doubled: true,
		refused: []harness.Attempt{
			{What: "a new Release with a break-glass request", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.Stamp(dev), harness.Annotate("break-glass.countersign.dev/erin", harness.DigestOne+harness.Cause))},
			{What: "a new Release with a review", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.Stamp(dev), harness.Annotate("reviews.countersign.dev/alice", harness.DigestOne))},
			{What: "a new Release with a receipt", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.Stamp(dev), harness.BreakGlassReceipt("erin", erin, harness.DigestOne))},
		},
		admitted: []harness.Attempt{{What: "a new Release without them", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.Stamp(dev))}},
	}, {
		says: "You can vote, use break-glass or review a break-glass only once in a request",
		refused: []harness.Attempt{
			{What: "break-glass and a vote", Who: "erin", On: "releases/shop", Change: harness.All(again, harness.Cast("erin", erin, harness.DigestOne))},
			{What: "two reviews", Who: "alice", On: "releases/shop", Change: harness.All(reviewOf("a", alice, useOne), reviewOf("b", alice, useTwo))},
		},
		admitted: []harness.Attempt{ok, sees},
	}, {
		says: "You cannot use or review a break-glass and change the spec in one request",
		refused: []harness.Attempt{
			{What: "break-glass and other replicas", Who: "erin", On: "releases/shop", Change: harness.All(again, harness.Set("spec.replicas", int64(2)))},
			{What: "a review and other replicas", Who: "alice", On: "releases/shop", Change: harness.All(reviewOf("alice", alice, useOne), harness.Set("spec.replicas", int64(2)))},
			{What: "a removed request and other replicas", Who: "erin", On: "releases/shop",
				Change: harness.All(noBreakGlass("erin"), harness.Set("spec.replicas", int64(2)))},
		},
		admitted: []harness.Attempt{ok},
	}, {
		says: "Only people can use or review a break-glass of Release ",
		refused: []harness.Attempt{
			{What: "break-glass by a pipeline", Row: "sec/239", Who: "pipeline", On: "releases/shop", Change: harness.BreakGlassOf("ci", harness.PipelineName, harness.DigestOne, harness.Cause)},
			{What: "a review by a ServiceAccount", Who: "robot", On: "releases/shop", Change: func(o *unstructured.Unstructured) {
				reviewOf("robot", "system:serviceaccount:"+o.GetNamespace()+":robot", useOne)(o)
			}},
			{What: "a review by the operator", Who: "operator", On: "releases/shop", Change: reviewOf("x", framework.OperatorUser, useOne)},
		},
		admitted: []harness.Attempt{sees},
	}, {
		says:     "because your username has unsupported characters",
		refused:  []harness.Attempt{{What: "a username with a space", Who: "odd on call", On: "releases/shop", Change: harness.BreakGlassOf("odd", "odd one@example.com", harness.DigestOne, harness.Cause)}},
		admitted: []harness.Attempt{ok},
	}, {
		says: ", because the request does not prove ",
		refused: []harness.Attempt{
			{What: "mallory impersonates erin", Who: "mallory as erin", On: "releases/shop", Change: again},
			{What: "a review with a client certificate", Who: "admin", On: "releases/shop", Change: reviewOf("admin", "admin", useOne)},
		},
		admitted: []harness.Attempt{ok, sees},
	}, {
		says: " needs the digest of the current candidate, a ticket of at ",
		refused: []harness.Attempt{
			{What: "another digest", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestTwo, harness.Cause)},
			{What: "no candidate", Who: "erin", On: "releases/fresh", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, harness.Cause)},
			{What: "no ticket", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";;x")},
			{What: "no reason", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";INC-1;")},
			{What: "only a digest", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, "")},
			{What: "a ticket that is too long", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";"+strings.Repeat("t", 65)+";x")},
			{What: "a reason that is too long", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";"+strings.Repeat("t", 64)+";"+strings.Repeat("x", 513))},
			{What: "a terminal escape sequence", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";INC-1;\x1b[2Jdown")},
			{What: "a line break", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";INC-1;down\nby bob")},
			{What: "text that is displayed backward", Who: "erin", On: "releases/shop",
				Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";INC-1;down\u202enwod")},
		},
		admitted: []harness.Attempt{ok, {What: "the longest possible ticket and reason", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";"+strings.Repeat("t", 64)+";"+strings.Repeat("x", 512))}},
	}, {
		says:     " with this ID waits for a review",
		refused:  []harness.Attempt{{What: "a review that names a digest", Who: "alice", On: "releases/shop", Change: reviewOf("alice", alice, harness.DigestTwo)}},
		admitted: []harness.Attempt{sees, {What: "a review of another pending break-glass", Who: "alice", On: "releases/shop", Change: reviewOf("alice", alice, useTwo)}},
	}, {
		says: ", because no ApprovalPolicy covers ",
		refused: []harness.Attempt{
			{What: "break-glass in a namespace without a policy", Row: "sec/62", Who: "erin", On: "releases/open",
				Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, harness.Cause)},
			{What: "a review in a namespace without a policy", Row: "sec/62", Who: "alice", On: "releases/open",
				Change: reviewOf("alice", alice, useOne)},
		},
		admitted: []harness.Attempt{ok, sees},
	}, {
		says: ", so you cannot use break-glass for it (signed in as ",
		refused: []harness.Attempt{
			{What: "an author", Who: "dana on call", On: "releases/shop", Change: harness.BreakGlassOf("dana", harness.Email("dana"), harness.DigestOne, harness.Cause)},
			{What: "an author whom only the status lists", Who: "sam", On: "releases/shop", Change: harness.BreakGlassOf("sam", harness.Email("sam"), harness.DigestOne, harness.Cause)},
		},
		admitted: []harness.Attempt{ok},
	}, {
		says: " or changed it, so you cannot review this break-glass ",
		refused: []harness.Attempt{
			{What: "the user of break-glass", Who: "bob", On: "releases/shop", Change: reviewOf("bob", harness.Email("bob"), useOne)},
			{What: "the author of the revision", Who: "dev", On: "releases/shop", Change: reviewOf("dev", dev, useOne)},
			{What: "the author, with a verdict", Who: "dev", On: "releases/shop", Change: reviewOf("dev", dev, useOne+";justified;fine")},
		},
		admitted: []harness.Attempt{sees, {What: "a verdict", Who: "alice", On: "releases/shop", Change: reviewOf("alice", alice, useOne+";unjustified;no")}},
	}}
}

func breakGlassKeys() []rule {
	erin, alice, mallory := harness.Email("erin"), harness.Email("alice"), harness.Email("mallory")
	return []rule{{
		says: "The webhook countersign did not sign the request of ",
		refused: []harness.Attempt{
			{What: "no receipt", Who: "alice", On: "releases/shop", Change: harness.Annotate("reviews.countersign.dev/alice", useOne)},
			{What: "another user's receipt", Who: "mallory", On: "releases/shop", Change: reviewOf("alice", alice, useOne)},
			{What: "a receipt for another use", Who: "alice", On: "releases/shop", Change: harness.All(reviewOf("alice", alice, useOne), harness.Annotate("reviews.countersign.dev/alice", useTwo))},
			{What: "a request removed without its receipt", Who: "erin", On: "releases/shop",
				Change: harness.Annotate("break-glass.countersign.dev/erin", "")},
		},
		admitted: []harness.Attempt{{What: "a request removed with its receipt", Who: "erin", On: "releases/shop", Change: noBreakGlass("erin")}},
	}, {
		says: " belongs to another user",
		refused: []harness.Attempt{
			{What: "mallory removes erin's request", Who: "mallory", On: "releases/shop", Change: noBreakGlass("erin")},
			{What: "another user writes to erin's slot", Who: "crowd-0", On: "releases/shop",
				Change: harness.BreakGlassOf("erin", harness.Email("crowd-0"), harness.DigestOne, ";INC-3;x")},
		},
		admitted: []harness.Attempt{{What: "erin changes her request", Who: "erin", On: "releases/shop",
			Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, ";INC-3;x")}},
	}, {
		says:     "The Release has 8 annotations for break-glass or 8 for reviews, which is the limit",
		refused:  []harness.Attempt{{What: "a ninth request", Who: "erin", On: "releases/crowded", Change: harness.BreakGlassOf("erin", erin, harness.DigestOne, harness.Cause)}},
		admitted: []harness.Attempt{{What: "a change of one of the eight requests", Who: "crowd-0", On: "releases/crowded", Change: harness.BreakGlassOf("crowd-0", harness.Email("crowd-0"), harness.DigestOne, ";INC-3;x")}},
	}, {
		says: "You cannot write receipts.break-glass.countersign.dev/* or receipts.reviews.countersign.dev/*",
		refused: []harness.Attempt{
			{What: "only a receipt", Who: "alice", On: "releases/shop", Change: harness.BreakGlassReceipt("alice", alice, harness.DigestOne)},
			{What: "erin's receipt removed", Who: "mallory", On: "releases/shop", Change: harness.Annotate("receipts.break-glass.countersign.dev/erin", "")},
			{What: "the operator removes a valid receipt", Who: "operator", On: "releases/shop", Change: harness.Annotate("receipts.break-glass.countersign.dev/erin", "")},
			{What: "a receipt with mallory's name", Who: "mallory", On: "releases/shop", Change: harness.BreakGlassReceipt("erin", mallory, harness.DigestOne)},
		},
		admitted: []harness.Attempt{
			{What: "the operator removes the request for an earlier revision", Who: "operator", On: "releases/later", Change: noBreakGlass("erin")},
			{What: "the operator removes a finished review", Who: "operator", On: "releases/later", Change: harness.All(harness.Annotate("reviews.countersign.dev/alice", ""), harness.Annotate("receipts.reviews.countersign.dev/alice", ""))},
		},
	}}
}

// onCall returns an on-call engineer with a personal token.
func onCall(t *testing.T, s *harness.Stage, user string) *harness.Actor {
	return impersonatingAs(t, s, user, map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}})
}

// actingAs returns an on-call engineer without a credential ID, as with kubectl --as.
func actingAs(t *testing.T, s *harness.Stage, user string) *harness.Actor {
	return impersonatingAs(t, s, user, nil)
}

// impersonatingAs returns an on-call engineer with these extra fields.
func impersonatingAs(t *testing.T, s *harness.Stage, user string, extra map[string][]string) *harness.Actor {
	return s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: user, Groups: []string{"system:authenticated", "sre-oncall"}, Extra: extra})
}
