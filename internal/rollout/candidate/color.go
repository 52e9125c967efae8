// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/adoption"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
)

// copyAdoptedPods claims the other color for the rollback target of the first promotion. A team that sets previewReplicas has little
// spare capacity, so that copy waits until the candidate gets its full size.
func (c *Candidate) copyAdoptedPods() {
	if c.promoted.Active != nil || c.Adoption.Status == nil || c.traffic.CanReach(c.Status.Color.Other()) {
		return
	}
	hasStarted := c.Status.Size == v1alpha2.FullSize && c.environment().WantsPods()
	allowance := adoption.FullSize
	switch {
	case !c.MayChangeIdleColor():
		allowance = adoption.Unchanged
	case c.Status.Size == v1alpha2.PreviewSize || (c.StartsAfterApproval() && !hasStarted):
		allowance = adoption.WithoutPods
	}

	adopted, claim := adoption.ClaimCopy(c.Adoption, &c.out, c.Status.Color.Other(), allowance, c.isUnapproved())
	c.Adoption = adopted
	c.claims = append(slices.Clip(c.claims), claim)
}

// Conclude returns the promoted revisions with the consequences of the candidate's progress, and what each color without a promoted
// revision should run. services has all requests for a switch, and promotion is the gate's request, or nil.
func Conclude(c Candidate, services traffic.Services, promotion *effect.SwitchRequest) (promoted.Revisions, []colors.Claim) {
	revisions := c.promoted.Clone()
	// The Job changes the data, and people have only judged whether the active revision works with the result.
	if c.startsIrreversibleJob && revisions.Active != nil {
		revisions.Active.Irreversible = true
	}
	if c.replacesPrevious {
		revisions = revisions.YieldToCandidate()
	}
	// This cannot wait for the end of the switch, because the copy may be modified while traffic moves.
	if promotion != nil && revisions.Active == nil {
		revisions = revisions.WithStandby(c.Adoption.CopyAsPrevious(promotion.To.Color.Other()))
	}
	return revisions, claimColors(c, services)
}

func claimColors(c Candidate, services traffic.Services) []colors.Claim {
	idle := claimIdleColor(c, services)
	claims := append(slices.Clone(c.claims), idle)
	if c.promoted.Active == nil {
		claims = append(claims, colors.Claim{Role: colors.Idle, Color: idle.Color.Other()})
	}

	// Deployments of other workloads stay while a restore may need them, or until their delay has ended.
	stays := func(d *world.Instance) bool { return d.Replicas > 0 && !c.stoppedSince().IsZero() }
	if c.promoted.Active == nil {
		stays = c.in.IsFromBackup
	}
	for i, claim := range claims {
		newest := c.in.NewestEnvironment(claim.Color)
		others := slices.DeleteFunc(c.in.InColors(claim.Color), func(d *world.Instance) bool { return newest.Has(d.Slot) || !stays(d) })
		claims[i].Deployments = slices.Concat(newest, others)
		claims[i].Until = idle.Until
	}
	return claims
}

// claimIdleColor drains the Pods that are unused or unapproved, or whose capacity the active Pods need. The Pods of a revision that has
// failed, or that people have stopped, get abortScaleDownDelaySeconds. Their clients reconnect only when these Pods terminate.
func claimIdleColor(c Candidate, services traffic.Services) colors.Claim {
	claim := colors.Claim{Role: colors.Idle, Color: c.IdleColor(), Replicas: map[v1alpha2.Slot]int32{}}
	claim.Because = "these Pods of the idle color are unused or unapproved, or the active Pods need their capacity"
	mayDrain := services.IsSettled() && (c.promoted.Active != nil || c.Status != nil)
	// The endpoints of a switch may never settle. But a late write of a canceled switch would need the Pods.
	mayDrainEarly := !services.IsSwitching() && services.CanceledSwitchIsHarmless()
	if c.isUnapproved() {
		mayDrain = mayDrainEarly
	}
	for _, deployment := range c.in.InColors(claim.Color) {
		// A stopped workload without a ready Pod has no users to lose, and may hold what the active Pods need to become ready.
		mayBlockActive := mayDrainEarly && !c.stoppedSince().IsZero() && !deployment.HasServingPod()
		if (!mayDrain && !mayBlockActive) || !deployment.IsManaged() || deployment.Replicas == 0 {
			continue
		}
		isUnused := c.Status == nil
		if since := c.stoppedSince(); !since.IsZero() {
			claim.Until = services.EndOfAbortDelay(since)
			isUnused = c.in.HasPassed(claim.Until) || hasFailedTotally(c.in, deployment)
		}
		replicas := c.promoted.LimitIdleReplicas(deployment.Replicas)
		callsStrangers := !c.MayContinue() && c.in.HasLostAddress(deployment) // Nothing gives it new addresses meanwhile.
		if isUnused || callsStrangers || (c.isUnapproved() && !c.replacesPrevious) {
			replicas = 0
		}
		if replicas < deployment.Replicas {
			claim.Role = colors.Draining
			claim.Replicas[deployment.Slot] = replicas
		}
	}
	return claim
}

// hasFailedTotally reports whether the default delay would only keep clients with open connections on failed Pods.
func hasFailedTotally(in *world.World, idle *world.Instance) bool {
	rolledBack := in.Release.Status.RolledBack
	allPodsFailed := rolledBack != nil && rolledBack.Evidence.AllPodsFailed && rolledBack.RevisionHash == idle.RevisionHash
	return allPodsFailed && in.Spec.Written.AbortScaleDownDelaySeconds == nil
}
