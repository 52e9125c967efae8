// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

const breakGlassPolicy = "requests-name-their-sender.countersign.dev"

var digestThree = "sha256:" + strings.Repeat("3", 64)

// breakGlassOf adds a break-glass request with the receipt that the webhook would add.
func breakGlassOf(suffix, user, digest, cause string) func(*unstructured.Unstructured) {
	return all(annotate("break-glass.countersign.dev/"+suffix, digest+cause), breakGlassReceipt(suffix, user, digest))
}

func breakGlassReceipt(suffix, user, digest string) func(*unstructured.Unstructured) {
	return annotate("receipts.break-glass.countersign.dev/"+suffix, "v1 "+user+" "+digest+" envelope")
}

func reviewOf(suffix, user, value string) func(*unstructured.Unstructured) {
	id, _, _ := strings.Cut(value, ";")
	return all(annotate("reviews.countersign.dev/"+suffix, value), annotate("receipts.reviews.countersign.dev/"+suffix, "v1 "+user+" "+id+" envelope"))
}

// noBreakGlass removes a break-glass request with its receipt.
func noBreakGlass(suffix string) func(*unstructured.Unstructured) {
	return all(annotate("break-glass.countersign.dev/"+suffix, ""), annotate("receipts.break-glass.countersign.dev/"+suffix, ""))
}

// The IDs of two uses of break-glass.
const useOne, useTwo = "use-1", "use-2"

const cause = ";INC-1;checkout is down"

// breakGlassStage has these Releases: shop, for which the on-call engineer erin can use break-glass, and
// which has promoted digestTwo of dev before; fresh without a candidate; crowded with the maximum
// number of annotations; and open without an ApprovalPolicy.
func breakGlassStage(t *testing.T) *stage {
	s := newStage(t)
	s.actors["dana on call"], s.actors["sam"] = s.onCall(t, email("dana")), s.onCall(t, email("sam"))
	s.actors["odd on call"], s.actors["mallory as erin"] = s.onCall(t, "odd one@example.com"), s.actingAs(t, email("erin"))
	for name, status := range map[string]func(*unstructured.Unstructured){"shop": candidate(digestOne), "fresh": nil, "crowded": candidate(digestOne), "later": candidate(digestOne),
		"open": all(candidate(digestOne), set("status.conditions", []any{approvedIs("NoPolicy")}))} {
		o := object(t, releaseText(name))
		stamp(email("dana"), email("dev"))(o)
		s.put(t, "dev", withStamp(o, email("dev")))
		s.alter(t, "dana", "releases/"+name, all(image("v2"), stamp(email("dana"), email("dev"))))
		if status != nil {
			s.alter(t, "operator", "releases/"+name+"/status", all(status,
				set("status.candidate.authors", []any{email("sam")}), set("status.breakGlassReviews", []any{waiting(useOne, digestTwo), waiting(useTwo, digestThree)})))
		}
	}
	s.alter(t, "erin", "releases/shop", breakGlassOf("erin", email("erin"), digestOne, cause))
	s.alter(t, "erin", "releases/later", breakGlassOf("erin", email("erin"), digestOne, cause))
	s.alter(t, "alice", "releases/later", reviewOf("alice", email("alice"), useOne))
	s.alter(t, "operator", "releases/later/status", all(set("status.candidate.digest", "sha256:"+strings.Repeat("4", 64)), set("status.breakGlassReviews", []any{waiting(useTwo, digestThree)})))
	for i := range 8 {
		name := fmt.Sprintf("crowd-%d", i)
		s.actors[name] = s.onCall(t, email(name))
		s.alter(t, name, "releases/crowded", breakGlassOf(name, email(name), digestOne, cause))
	}
	return s
}

func withStamp(o *unstructured.Unstructured, users ...string) *unstructured.Unstructured {
	stamp(users...)(o)
	return o
}

func waiting(id, digest string) map[string]any {
	return map[string]any{"id": id, "digest": digest, "by": email("bob"), "ticket": "INC-0", "reason": "it was down", "authors": []any{email("dev")}, "dueTime": "2026-01-01T00:00:00Z"}
}

func TestBreakGlassPolicy(t *testing.T) {
	policyPool.join(t)
	s := breakGlassStage(t)
	for _, r := range breakGlassRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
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
	erin, alice, dev := email("erin"), email("alice"), email("dev")
	again := breakGlassOf("erin", erin, digestOne, ";INC-2;down still")
	ok := attempt{what: "a request with another ticket", who: "erin", on: "releases/shop", change: again}
	sees := attempt{what: "a review by another person", who: "alice", on: "releases/shop", change: reviewOf("alice", alice, useOne)}
	return []rule{{
		says: "You cannot create a Release with a break-glass or a review", doubled: true,
		refused: []attempt{
			{what: "a new Release with a break-glass request", who: "dev", create: withAnnotations(releaseText("brought"), stamp(dev), annotate("break-glass.countersign.dev/erin", digestOne+cause))},
			{what: "a new Release with a review", who: "dev", create: withAnnotations(releaseText("brought"), stamp(dev), annotate("reviews.countersign.dev/alice", digestOne))},
			{what: "a new Release with a receipt", who: "dev", create: withAnnotations(releaseText("brought"), stamp(dev), breakGlassReceipt("erin", erin, digestOne))},
		},
		admitted: []attempt{{what: "a new Release without them", who: "dev", create: withAnnotations(releaseText("brought"), stamp(dev))}},
	}, {
		says: "You can vote, use break-glass or review a break-glass only once in a request",
		refused: []attempt{
			{what: "break-glass and a vote", who: "erin", on: "releases/shop", change: all(again, cast("erin", erin, digestOne))},
			{what: "two reviews", who: "alice", on: "releases/shop", change: all(reviewOf("a", alice, useOne), reviewOf("b", alice, useTwo))},
		},
		admitted: []attempt{ok, sees},
	}, {
		says: "You cannot use or review a break-glass and change the spec in one request",
		refused: []attempt{
			{what: "break-glass and other replicas", who: "erin", on: "releases/shop", change: all(again, set("spec.replicas", int64(2)))},
			{what: "a review and other replicas", who: "alice", on: "releases/shop", change: all(reviewOf("alice", alice, useOne), set("spec.replicas", int64(2)))},
			{what: "a removed request and other replicas", who: "erin", on: "releases/shop",
				change: all(noBreakGlass("erin"), set("spec.replicas", int64(2)))},
		},
		admitted: []attempt{ok},
	}, {
		says: "Only people can use or review a break-glass of Release ",
		refused: []attempt{
			{what: "break-glass by a pipeline", row: "sec/239", who: "pipeline", on: "releases/shop", change: breakGlassOf("ci", pipelineName, digestOne, cause)},
			{what: "a review by a ServiceAccount", who: "robot", on: "releases/shop", change: func(o *unstructured.Unstructured) {
				reviewOf("robot", "system:serviceaccount:"+o.GetNamespace()+":robot", useOne)(o)
			}},
			{what: "a review by the operator", who: "operator", on: "releases/shop", change: reviewOf("x", framework.OperatorUser, useOne)},
		},
		admitted: []attempt{sees},
	}, {
		says:     "because your username has unsupported characters",
		refused:  []attempt{{what: "a username with a space", who: "odd on call", on: "releases/shop", change: breakGlassOf("odd", "odd one@example.com", digestOne, cause)}},
		admitted: []attempt{ok},
	}, {
		says: ", because the request does not prove ",
		refused: []attempt{
			{what: "mallory impersonates erin", who: "mallory as erin", on: "releases/shop", change: again},
			{what: "a review with a client certificate", who: "admin", on: "releases/shop", change: reviewOf("admin", "admin", useOne)},
		},
		admitted: []attempt{ok, sees},
	}, {
		says: " needs the digest of the current candidate, a ticket of at ",
		refused: []attempt{
			{what: "another digest", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestTwo, cause)},
			{what: "no candidate", who: "erin", on: "releases/fresh", change: breakGlassOf("erin", erin, digestOne, cause)},
			{what: "no ticket", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";;x")},
			{what: "no reason", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";INC-1;")},
			{what: "only a digest", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, "")},
			{what: "a ticket that is too long", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";"+strings.Repeat("t", 65)+";x")},
			{what: "a reason that is too long", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";"+strings.Repeat("t", 64)+";"+strings.Repeat("x", 513))},
			{what: "a terminal escape sequence", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";INC-1;\x1b[2Jdown")},
			{what: "a line break", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";INC-1;down\nby bob")},
			{what: "text that is displayed backward", who: "erin", on: "releases/shop",
				change: breakGlassOf("erin", erin, digestOne, ";INC-1;down\u202enwod")},
		},
		admitted: []attempt{ok, {what: "the longest possible ticket and reason", who: "erin", on: "releases/shop", change: breakGlassOf("erin", erin, digestOne, ";"+strings.Repeat("t", 64)+";"+strings.Repeat("x", 512))}},
	}, {
		says:     " with this ID waits for a review",
		refused:  []attempt{{what: "a review that names a digest", who: "alice", on: "releases/shop", change: reviewOf("alice", alice, digestTwo)}},
		admitted: []attempt{sees, {what: "a review of another pending break-glass", who: "alice", on: "releases/shop", change: reviewOf("alice", alice, useTwo)}},
	}, {
		says: ", because no ApprovalPolicy covers ",
		refused: []attempt{
			{what: "break-glass in a namespace without a policy", row: "sec/62", who: "erin", on: "releases/open",
				change: breakGlassOf("erin", erin, digestOne, cause)},
			{what: "a review in a namespace without a policy", row: "sec/62", who: "alice", on: "releases/open",
				change: reviewOf("alice", alice, useOne)},
		},
		admitted: []attempt{ok, sees},
	}, {
		says: ", so you cannot use break-glass for it (signed in as ",
		refused: []attempt{
			{what: "an author", who: "dana on call", on: "releases/shop", change: breakGlassOf("dana", email("dana"), digestOne, cause)},
			{what: "an author whom only the status lists", who: "sam", on: "releases/shop", change: breakGlassOf("sam", email("sam"), digestOne, cause)},
		},
		admitted: []attempt{ok},
	}, {
		says: " or changed it, so you cannot review this break-glass ",
		refused: []attempt{
			{what: "the user of break-glass", who: "bob", on: "releases/shop", change: reviewOf("bob", email("bob"), useOne)},
			{what: "the author of the revision", who: "dev", on: "releases/shop", change: reviewOf("dev", dev, useOne)},
			{what: "the author, with a verdict", who: "dev", on: "releases/shop", change: reviewOf("dev", dev, useOne+";justified;fine")},
		},
		admitted: []attempt{sees, {what: "a verdict", who: "alice", on: "releases/shop", change: reviewOf("alice", alice, useOne+";unjustified;no")}},
	}}
}

func breakGlassKeys() []rule {
	erin, alice, mallory := email("erin"), email("alice"), email("mallory")
	return []rule{{
		says: "The webhook countersign did not sign the request of ",
		refused: []attempt{
			{what: "no receipt", who: "alice", on: "releases/shop", change: annotate("reviews.countersign.dev/alice", useOne)},
			{what: "another user's receipt", who: "mallory", on: "releases/shop", change: reviewOf("alice", alice, useOne)},
			{what: "a receipt for another use", who: "alice", on: "releases/shop", change: all(reviewOf("alice", alice, useOne), annotate("reviews.countersign.dev/alice", useTwo))},
			{what: "a request removed without its receipt", who: "erin", on: "releases/shop",
				change: annotate("break-glass.countersign.dev/erin", "")},
		},
		admitted: []attempt{{what: "a request removed with its receipt", who: "erin", on: "releases/shop", change: noBreakGlass("erin")}},
	}, {
		says: " belongs to another user",
		refused: []attempt{
			{what: "mallory removes erin's request", who: "mallory", on: "releases/shop", change: noBreakGlass("erin")},
			{what: "another user writes to erin's slot", who: "crowd-0", on: "releases/shop",
				change: breakGlassOf("erin", email("crowd-0"), digestOne, ";INC-3;x")},
		},
		admitted: []attempt{{what: "erin changes her request", who: "erin", on: "releases/shop",
			change: breakGlassOf("erin", erin, digestOne, ";INC-3;x")}},
	}, {
		says:     "The Release has 8 annotations for break-glass or 8 for reviews, which is the limit",
		refused:  []attempt{{what: "a ninth request", who: "erin", on: "releases/crowded", change: breakGlassOf("erin", erin, digestOne, cause)}},
		admitted: []attempt{{what: "a change of one of the eight requests", who: "crowd-0", on: "releases/crowded", change: breakGlassOf("crowd-0", email("crowd-0"), digestOne, ";INC-3;x")}},
	}, {
		says: "You cannot write receipts.break-glass.countersign.dev/* or receipts.reviews.countersign.dev/*",
		refused: []attempt{
			{what: "only a receipt", who: "alice", on: "releases/shop", change: breakGlassReceipt("alice", alice, digestOne)},
			{what: "erin's receipt removed", who: "mallory", on: "releases/shop", change: annotate("receipts.break-glass.countersign.dev/erin", "")},
			{what: "the operator removes a valid receipt", who: "operator", on: "releases/shop", change: annotate("receipts.break-glass.countersign.dev/erin", "")},
			{what: "a receipt with mallory's name", who: "mallory", on: "releases/shop", change: breakGlassReceipt("erin", mallory, digestOne)},
		},
		admitted: []attempt{
			{what: "the operator removes the request for an earlier revision", who: "operator", on: "releases/later", change: noBreakGlass("erin")},
			{what: "the operator removes a finished review", who: "operator", on: "releases/later", change: all(annotate("reviews.countersign.dev/alice", ""), annotate("receipts.reviews.countersign.dev/alice", ""))},
		},
	}}
}

// onCall returns an on-call engineer with a personal token.
func (s *stage) onCall(t *testing.T, user string) *actor {
	return s.impersonatingAs(t, user, map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}})
}

// actingAs returns an on-call engineer without a credential ID, as with kubectl --as.
func (s *stage) actingAs(t *testing.T, user string) *actor { return s.impersonatingAs(t, user, nil) }
