// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hazard"
)

// A candidate with a hazard (see package hazard) has no Pods until the gate opens:
//
//	status.candidate  for example                 the gate opens by
//	startHazard       an init container           approvals, break-glass or a reinstatement
//	awaitedDecision   a ReadWriteOnce volume, or  only break-glass or a reinstatement. It gets a digest, because break-glass names one
//	                  a certificate that expires
//
// A hazard that appears too late stops nothing. Pods that already run have done what they do at their start, and a decision would make
// a new candidate, which would cost the votes.

// noteHazards updates both fields. While the spec is unusable, they keep describing the candidate.
func (c *Candidate) noteHazards() {
	if !c.matchesSpec() {
		return
	}
	cand := c.Status
	environment := c.environment()
	isRunning := cand.Size != "" && !c.WaitsForApprovalToStart() && IsDeployed(cand, environment) && environment.WantsPods()
	hasVotes := slices.ContainsFunc(c.in.Votes, func(vote approval.Vote) bool { return vote.Digest != "" && vote.Digest == cand.Digest })

	if !isRunning {
		cand.StartHazard = c.findStartHazard()
	}
	if c.AwaitsDecision() || (!isRunning && !hasVotes) {
		cand.AwaitedDecision = c.findAwaitedDecision()
	}
	if cand.AwaitedDecision == v1alpha2.ReasonStrategyRequired && len(c.in.AccessModes) > 0 {
		c.out.WakeBy(c.in.Now.Add(world.PollInterval)) // No watch reports a claim that is created or replaced.
	}
}

// findAwaitedDecision returns the reason of the first decision that the team has yet to make, or an empty string.
func (c *Candidate) findAwaitedDecision() string {
	unsafe, _ := c.findUnsafeDefault()
	switch {
	case c.wasPromoted() || c.Status.ChangesOnlySecrets || isRenewal(c.in, c.promoted.Active):
		return ""
	case unsafe != nil:
		return v1alpha2.ReasonStrategyRequired
	case WaitForRenewals(c.in) != nil:
		return v1alpha2.ReasonRenewalUndecided
	}
	return ""
}

// findStartHazard returns, for example, "init container migrate of workload shop". The copy of the adopted Pods starts with the first
// candidate, and people have not approved its configuration either.
func (c *Candidate) findStartHazard() string {
	workloads := c.in.Spec.Contents()
	if adopted := c.Adoption.FirstRollbackTarget(); adopted != nil && c.promoted.Active == nil {
		workloads = append(workloads, adopted.Workloads...)
	}
	workload, risk := hazard.DelayingStart(workloads)
	if risk != "" {
		return risk + " of workload " + workload
	}
	if names := c.newStatefulSets(); len(names) > 0 {
		return "the new StatefulSet " + names[0]
	}
	return ""
}

// findUnsafeDefault returns the first workload that needs an explicit strategy, or nil. why completes the word "It".
func (c *Candidate) findUnsafeDefault() (_ *resolved.Workload, why string) {
	listed := c.in.SpecServices()
	for _, workload := range c.in.DefaultBlueGreen() {
		if why := c.in.BlueGreenHazard(&workload, listed); why != "" {
			return &workload, why
		}
	}
	return nil, ""
}

// wasPromoted reports whether the candidate returns to a revision that has served: by a rollback, or by a reinstatement.
func (c *Candidate) wasPromoted() bool {
	isCandidate := func(promoted *v1alpha2.RevisionStatus) bool { return promoted.RevisionHash == c.Status.RevisionHash }
	wasRolledBack := c.RolledBack != nil && isCandidate(&c.RolledBack.RevisionStatus)
	return wasRolledBack || slices.ContainsFunc(c.in.Release.Status.PromotedRevisions(), isCandidate)
}

// AwaitsDecision reports whether approvals cannot start or promote the candidate, because only its team can say what is safe.
func (c *Candidate) AwaitsDecision() bool { return c.Status != nil && c.Status.AwaitedDecision != "" }

// AwaitsTeam reports whether the candidate lacks something that only break-glass does without.
func (c *Candidate) AwaitsTeam() bool { return c.HasUnresolvedTag() || c.AwaitsDecision() }

// WaitForDecision describes AwaitsDecision, or is nil. A missing strategy is a fault only once the claims are read.
func (c *Candidate) WaitForDecision() (wait *effect.Wait, isFault bool) {
	if !c.AwaitsDecision() || c.Status.Digest == "" {
		return nil, false
	}
	if c.Status.AwaitedDecision == v1alpha2.ReasonRenewalUndecided {
		wait := WaitForRenewals(c.in)
		if wait == nil {
			return nil, false
		}
		return wait.AsBlocker(), true
	}
	workload, why := c.findUnsafeDefault()
	if workload == nil {
		return nil, false
	}
	for _, claim := range hazard.Claims(&workload.Template.Spec) {
		if _, isRead := c.in.AccessModes[claim]; !isRead {
			return effect.WaitFor("the operator to read PersistentVolumeClaim %s", claim), false
		}
	}
	return effect.NewWait(v1alpha2.ReasonStrategyRequired, "Workload %s needs a strategy, because it %s", workload.Name, why).
		Advise("%s", hazard.StrategyAdvice(workload.Declared.Field)).AsBlocker(), true
}
