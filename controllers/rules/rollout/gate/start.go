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

// Closed reports whether the candidate starts after its approval, and must not run now. It ignores the
// self-test, because a new leader has not run it yet. Otherwise, each restart would stop approved Pods.
//
//guard:i21
func Closed(in *world.World, flow traffic.Flow, active serving.State, cand candidate.State) bool {
	if cand.Status == nil || !in.StartsAfterApproval() {
		return false
	}
	g := Judge(in, flow, active, cand)
	return g.Method() == ""
}

// Permits returns what the candidate may do in this decision.
func (g *Ruling) Permits() candidate.Permits {
	return candidate.Permits{
		RunSteps:  g.stepPermit(),
		StartPods: g.podPermit(),
		ScaleUp:   g.needsOnlyScaleUp(),
		Ignored:   g.Ignored,
	}
}

// MayStart reports whether the gate is open for a start: of a step, or of Pods that wait for the approval.
// Verification has to precede the action that starts them.
//
//guard:i21
func (g *Ruling) MayStart() bool {
	return g.candidate.Workable() && g.prepared() && g.in.Copied(g.candidate.Status.Config) && g.in.Stored(g.candidate.Status.Digest) != nil &&
		g.Method() != "" && g.in.Gate.Intact && !g.in.Audit.StartFailed &&
		!(g.candidate.Held() && g.candidate.OwnSteps() == nil && g.awaitsRecords())
}

// Verification returns the action that makes the operator confirm a start like a promotion. Call it only if MayStart is true.
//
//guard:i21
func (g *Ruling) Verification() effect.VerifyGate {
	v := effect.VerifyGate{Reason: g.Method(), Policies: g.in.Policies, Config: g.candidate.Status.Config, ValidUntil: g.openUntil(g.Method())}
	if v.Reason == v1alpha1.SwitchBreakGlass {
		v.BreakGlass = g.BreakGlass
	}
	return v
}

// podPermit returns the Verification for the Pods of a candidate that starts after its approval. It is nil if they have to wait.
//
//guard:i21
func (g *Ruling) podPermit() *effect.VerifyGate {
	if !g.candidate.StartsBehindGate() || !g.MayStart() || !g.candidate.StepsDone() {
		return nil
	}
	return new(g.Verification())
}

// prepared reports whether the digest of the candidate is for the current revision and its Deployment.
//
//guard:i1
func (g *Ruling) prepared() bool {
	c := g.candidate.Status
	return c.Digest != "" && c.RevisionHash == g.in.RevisionHash && candidate.Deployed(c, g.in.Workload(c.Color)) && !g.candidate.UndoesWithOtherPorts() &&
		!g.AwaitsAttestations()
}

// AwaitsAttestations reports whether approvals have to wait, because an unread attestation could name a voter.
//
//guard:i6
func (g *Ruling) AwaitsAttestations() bool {
	return g.in.Attestations.Unread > 0 && g.Method() == v1alpha1.SwitchPromote
}

// awaitsReview reports whether approvals wait for the review of a break-glass. A use for the candidate itself does not count,
// because people could not approve the switch after break-glass has started the steps.
//
//guard:i1
func (g *Ruling) awaitsReview() bool {
	c := g.candidate.Status
	return slices.ContainsFunc(g.traffic.PendingReviews, func(r v1alpha1.PendingReview) bool { return c == nil || r.Digest != c.Digest })
}

// belowReviewLimit reports whether the status can hold the review of the valid break-glass request.
//
//guard:i1
func (g *Ruling) belowReviewLimit() bool {
	pending := g.traffic.PendingReviews
	return len(pending) < approval.ReviewLimit || slices.ContainsFunc(pending, func(r v1alpha1.PendingReview) bool { return r.ID == g.BreakGlass.ID })
}
