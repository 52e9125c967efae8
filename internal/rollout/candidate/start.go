// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// A candidate starts after its approval if it has a hazard (hazards.go), with previewReplicas 0, or under a policy that requires it. Its
// Deployment has zero replicas until the gate opens, and loses its Pods when the gate closes again.

// StartsAfterApproval reports whether the candidate may have Pods and Jobs only while the gate is open.
func (c *Candidate) StartsAfterApproval() bool { return c.in.StartsAfterApproval(c.Status) }

// WaitsForApprovalToStart reports whether the candidate has no Pods and runs no checks, because it starts after its approval.
func (c *Candidate) WaitsForApprovalToStart() bool {
	return c.Status != nil && c.Status.Size == v1alpha2.NoSize
}

// needsPermitToStart reports whether only the step Starting may give the candidate Pods. A reinstatement needs a permit under
// each policy, because the operator has to store its AuditRecord before its Pods start.
func (c *Candidate) needsPermitToStart() bool { return c.StartsAfterApproval() || c.IsReinstating() }

// isUnapproved reports whether the candidate must not run, however it got its Pods. Its color then drains, and stage
// retention deletes the Jobs that the checks no longer list.
func (c *Candidate) isUnapproved() bool {
	podsMayBeNeeded := c.traffic.IsSwitching() || c.promoted.TargetIsReapplied || c.IsRolledBack()
	return c.permit.IsClosed && c.StartsAfterApproval() && !podsMayBeNeeded
}

// announceClosedGate asks for the approval, or says that the Pods of the candidate have lost it.
func (c *Candidate) announceClosedGate() {
	cand := c.Status
	stored := c.in.Release.Status.Candidate
	switch {
	case cand.Digest == "" || c.AwaitsTeam(): // Voting is not open yet.
	case stored == nil || stored.Digest != cand.Digest:
		message := fmt.Sprintf("Revision %d (%s) needs approval. Its Pods and checks start afterwards",
			cand.RevisionNumber, wording.ShortDigest(cand.Digest))
		if cand.StartHazard != "" {
			message += ", because they may change data through " + cand.StartHazard
		}
		c.out.RecordEvent(effect.EventApprovalRequested, text.Sentences(message, c.in.IrreversibleWarning()))
	case stored.Size != "" && stored.Size != v1alpha2.NoSize:
		c.out.RecordWarningEvent(effect.EventCandidateStopped, fmt.Sprintf(
			"The operator stops revision %d in %s, which may run only while its promotion is allowed", cand.RevisionNumber, cand.Color))
	}
}

// mayStartEarlierTemplate reports whether a ReplicaSet of an earlier template may still have or want Pods. Kubernetes would scale it up.
func mayStartEarlierTemplate(deployment *world.Instance) bool {
	hasEarlierPods := deployment.WantsExtraPods || deployment.Total != deployment.Updated
	return !deployment.StatusIsCurrent || (deployment.Replicas == 0 && hasEarlierPods)
}

// noteStartedCode remembers that the candidate has Pods or Jobs. A veto stops them, but does not undo what they have done.
func (c *Candidate) noteStartedCode() {
	cand := c.Status
	hasPods := c.environment().Any(func(d *world.Instance) bool { return d.Replicas > 0 && d.RevisionHash == cand.RevisionHash })
	getsPods := slices.ContainsFunc(c.claims, func(claim colors.Claim) bool {
		return claim.Role == colors.Candidate && slices.ContainsFunc(slices.Collect(maps.Values(claim.Replicas)), isPositive)
	})
	wasActive := c.RolledBack != nil && c.RolledBack.RevisionHash == cand.RevisionHash
	hasOtherPods := c.OwnJobs() != nil || len(cand.StartedWorkloads) > 0
	runsNow := hasPods || getsPods || hasOtherPods
	cand.HasRun = cand.HasRun || runsNow || wasActive
}

func isPositive(replicas int32) bool { return replicas > 0 }
