// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// IsClosedForPods reports whether the candidate starts after its approval, and must not run now. It ignores the
// self-test, because a new leader has not run it yet. Otherwise, each restart would stop approved Pods.
//
//guard:i21
func IsClosedForPods(in *world.World, flow traffic.State, active serving.State, cand candidate.State) bool {
	if cand.Status == nil || !in.StartsAfterApproval() {
		return false
	}
	g := CountVotes(in, flow, active, cand)
	return g.PromotionReason() == ""
}

// Permits returns what the candidate may do in this decision.
func (g *State) Permits() candidate.Permits {
	return candidate.Permits{
		RunSteps:        g.stepPermit(),
		StartPods:       g.podPermit(),
		ScaleUp:         g.needsOnlyScaleUp(),
		IgnoredRequests: g.IgnoredRequests,
	}
}

// MayStart reports whether the gate is open for a start: of a step, or of Pods that wait for the approval.
// Verification has to precede the action that starts them.
//
//guard:i21
func (g *State) MayStart() bool {
	return g.candidate.MayChangeIdleColor() && g.prepared() && g.in.CopiesAreUsable(g.candidate.Status.Config) && g.in.StoredRevision(g.candidate.Status.Digest) != nil &&
		g.PromotionReason() != "" && g.in.SelfTest.Intact && !g.in.Audit.StartFailed &&
		!(g.candidate.WaitsForApprovalToStart() && g.candidate.OwnSteps() == nil && g.awaitsRecords())
}

// Verification returns the action that makes the operator confirm a start like a promotion. Call it only if MayStart is true.
//
//guard:i21
func (g *State) Verification() effect.VerifyGate {
	v := effect.VerifyGate{Reason: g.PromotionReason(), Policies: g.in.Policies, Config: g.candidate.Status.Config, ValidUntil: g.openUntil(g.PromotionReason())}
	if v.Reason == v1alpha1.SwitchBreakGlass {
		v.BreakGlass = g.BreakGlass
	}
	return v
}

// podPermit returns the Verification for the Pods of a candidate that starts after its approval. It is nil if they have to wait.
//
//guard:i21
func (g *State) podPermit() *effect.VerifyGate {
	if !g.candidate.NeedsPermitToStart() || !g.MayStart() || !g.candidate.StepsDone() {
		return nil
	}
	return new(g.Verification())
}

// prepared reports whether the digest of the candidate is for the current revision and its Deployment.
//
//guard:i1
func (g *State) prepared() bool {
	c := g.candidate.Status
	return c.Digest != "" && c.RevisionHash == g.in.RevisionHash && candidate.IsDeployed(c, g.in.Deployment(c.Color)) && !g.candidate.UndoesWithOtherPorts() &&
		!g.AwaitsAttestations()
}

// AwaitsAttestations reports whether approvals have to wait, because an unread attestation could name a voter.
//
//guard:i6
func (g *State) AwaitsAttestations() bool {
	return g.in.Attestations.Unread > 0 && g.PromotionReason() == v1alpha1.SwitchPromote
}

// awaitsReview reports whether approvals wait for the review of a break-glass. A use for the candidate itself does not count,
// because people could not approve the switch after break-glass has started the steps.
//
//guard:i1
func (g *State) awaitsReview() bool {
	c := g.candidate.Status
	return slices.ContainsFunc(g.traffic.PendingReviews, func(r v1alpha1.PendingReview) bool { return c == nil || r.Digest != c.Digest })
}

// belowReviewLimit reports whether the status can hold the review of the valid break-glass request.
//
//guard:i1
func (g *State) belowReviewLimit() bool {
	pending := g.traffic.PendingReviews
	return len(pending) < approval.ReviewLimit || slices.ContainsFunc(pending, func(r v1alpha1.PendingReview) bool { return r.ID == g.BreakGlass.ID })
}
