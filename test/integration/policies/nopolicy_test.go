// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

// bareStage has Release shop, whose status says that no policy covers it, and Release leaving,
// which is terminating. There is no ApprovalPolicy.
func bareStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Actors["erin"] = onCall(t, s, harness.Email("erin"))
	for _, name := range []string{"shop", "leaving"} {
		o := withStamp(harness.Object(t, harness.ReleaseText(name)), harness.Email("dev"))
		o.SetFinalizers([]string{finalizer})
		s.Put(t, "dev", o)
	}
	s.Alter(t, "operator", "releases/shop/status", harness.All(harness.Candidate(harness.DigestOne), harness.Set("status.conditions", []any{harness.ApprovedIs("NoPolicy")}),
		harness.Set("status.breakGlassReviews", []any{waiting(useOne, harness.DigestTwo)})))
	s.WithoutApprovalPolicies(t)
	if err := harness.DeleteForGood(t, s.Actors["dev"].Resource("releases", s.Namespace), "leaving"); err != nil {
		t.Fatalf("dev cannot delete a Release: %v", err)
	}
	return s
}

func bareRules() []rule {
	dev, dana, bob := harness.Email("dev"), harness.Email("dana"), harness.Email("bob")
	return []rule{{
		policy: harness.VotesPolicy, says: "no ApprovalPolicy covers namespace ", row: "sec/62",
		refused: []harness.Attempt{
			{What: "an approval by an author", Who: "dev", On: "releases/shop", Change: harness.Cast("dev", dev, harness.DigestOne)},
			{What: "an approval by another person", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, harness.DigestOne)},
			{What: "a rejection by another person", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", bob, "reject:"+harness.DigestOne)},
		},
		admitted: []harness.Attempt{
			{What: "a new Release", Who: "dev", Create: withAnnotations(harness.ReleaseText("more"), harness.Stamp(dev))},
			{What: "a changed spec", Who: "dana", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(dana, dev))},
			{What: "a changed label", Who: "robot", On: "releases/shop", Change: harness.Label("tier", "front")},
			{What: "a deleted Release", Who: "dev", On: "releases/shop"},
			{What: "the finalizer removed by the operator", Who: "operator", On: "releases/leaving", Change: harness.Drop("metadata.finalizers")},
		},
	}, {
		policy: harness.VotesPolicy, says: "The webhook countersign did not record ", row: "sec/25",
		refused: []harness.Attempt{{What: "a changed spec without its author", Who: "dana", On: "releases/shop", Change: harness.Image("v2")}},
	}, {
		policy: deletionPolicy, says: "You cannot remove the finalizer ", row: "sec/20",
		refused: []harness.Attempt{{What: "the finalizer removed by a developer", Who: "dev", On: "releases/leaving", Change: harness.Drop("metadata.finalizers")}},
	}, {
		policy: breakGlassPolicy, says: ", because no ApprovalPolicy covers ", row: "sec/61",
		refused: []harness.Attempt{
			{What: "break-glass", Who: "erin", On: "releases/shop", Change: harness.BreakGlassOf("erin", harness.Email("erin"), harness.DigestOne, harness.Cause)},
			{What: "a review", Who: "bob", On: "releases/shop", Change: reviewOf("bob", bob, useOne)},
		},
	}}
}

// TestNoPolicyAtAll checks that people can create and delete Releases without any ApprovalPolicy,
// but nothing can be promoted.
func TestNoPolicyAtAll(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := bareStage(t)
	rules := bareRules()
	s.SaysSoon(t, rules[0].refused[0], rules[0].says)
	for _, r := range rules {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}
