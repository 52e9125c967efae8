// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// The policy is that of the README, with a second person in rule qa and with break-glass.
func TestARejectionBlocksByDefault(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	s.SetPolicy(t, `breakGlass: {groups: [sre-oncall]},
  rules: [{name: qa, requiredApprovals: 1, groups: [qa]}, {name: security, requiredApprovals: 1, groups: [security]}]`)
	s.AddThirdApprover(t)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)

	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	digest := s.AwaitTested(t)
	s.Reject(t, "alice", digest)
	s.Approve(t, "carol", digest)
	s.Approve(t, "bob", digest)
	s.AwaitApproved(t, v1alpha2.ReasonRejected, "rejected by "+harness.Email("alice"))
	s.NeverMoves(t, "blue")

	// The approvals are present, but only break-glass can override the veto, and that needs a review.
	framework.Must(t, s.BreakGlass(t, "erin", digest+";INC-1;checkout is down"))
	status := s.AwaitActive(t, digest).Status
	if status.History[0].Reason != v1alpha2.SwitchBreakGlass || len(status.BreakGlassReviews) != 1 {
		t.Errorf("the promotion is %+v, with the reviews %+v", status.History[0], status.BreakGlassReviews)
	}

	s.RequestRollback(t, "erin")
	s.AwaitActive(t, first)
	s.Annotate(t, "erin", v1alpha2.ReinstateAnnotation, digest)
	s.AwaitActive(t, digest)
}
