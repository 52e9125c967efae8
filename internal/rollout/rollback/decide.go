// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollback decides when the traffic returns to the previous revision. A rollback has to work in an emergency, so it needs no
// approvals. Each one takes the same path: a Request names its cause, Decide chooses the next step, and handle carries that out.
//
//	cause              Warm target   Starting target   Modified target   Cold target   no target
//	Annotation, Apply  Switch        Await             Redeploy          Redeploy      Nothing
//	Health             Switch        Await             Refuse            Reclaim       Refuse
//	the others         Switch        Nothing           Nothing           Nothing       Nothing
//
// For Health, a target that is worse than the active revision counts as Starting. A rollback that has waited too long gives up if a
// newer revision waits for the color.
//
// Package health decides whether the active revision has failed. docs/concepts/rollback-policy.md has the rules for users.
package rollback

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/promoted"
)

// Cause is why a rollback is due.
type Cause int

const (
	// Annotation is a person's request, such as by kubectl countersign rollback.
	Annotation Cause = iota
	// Apply is an apply of the previous revision, such as by helm rollback or git revert.
	Apply
	// Abort is an abort of the candidate after the first Service has switched to it.
	Abort
	// StuckPromotion is a promotion that cannot switch its remaining Services.
	StuckPromotion
	// Health is a failure during the observation.
	Health
	// DeletedDeployment is the deletion of an active Deployment, while a rollback is faster than new Pods.
	DeletedDeployment
)

// Request is a rollback that is due.
type Request struct {
	Cause Cause
	// By is who has requested it, for Annotation and Apply.
	By string
	// Why is a sentence with the reason.
	Why string
	// Evidence and TargetIsWorse are for Health.
	Evidence      v1alpha2.RollbackEvidence
	TargetIsWorse bool
}

func (r Request) isManual() bool { return r.Cause == Annotation || r.Cause == Apply }

// Facts are what a rollback depends on, besides the readiness of its target.
type Facts struct {
	// IsSwitching is true while another switch changes the Services.
	IsSwitching bool
	// CanRedeploy is true if the target's content is known, and its Deployments can be written. CanReclaim also needs its snapshots, and
	// a color that it has only lent.
	CanRedeploy, CanReclaim bool
	// IsOverdue is true if the target has had its time to recover. HasNewerSpec is true if a revision waits that may be the fix.
	IsOverdue, HasNewerSpec bool
	// AwaitsBackend is true while an in-place workload that takes over a Service has no ready Pod.
	AwaitsBackend bool
}

// Step is what a rollback does next.
type Step int

const (
	// Nothing leaves the request for a later decision.
	Nothing Step = iota
	// Switch moves the traffic, once the in-place workloads that take over a Service have a ready Pod.
	Switch
	// Await waits until the target is ready, and no longer worse than the active revision.
	Await
	// Redeploy starts the target in the idle color, and switches when it is ready.
	Redeploy
	// Reclaim takes a lent color back from the candidate. The observation then compares both revisions as usual.
	Reclaim
	// Refuse tells people why there is no rollback.
	Refuse
	// GiveUp ends the observation, so that a newer revision gets the idle color.
	GiveUp
)

// Decide chooses the next step of a rollback.
func Decide(request Request, target promoted.Readiness, facts Facts) Step {
	switch {
	case request.Cause == Health && facts.AwaitsBackend && facts.IsOverdue && facts.HasNewerSpec:
		return GiveUp
	case target == promoted.Warm && !request.TargetIsWorse:
		return Switch
	case request.Cause == Health:
		return decideForFailure(target, facts)
	case !request.isManual() || target == promoted.None:
		return Nothing
	case target == promoted.Starting:
		return Await
	case !facts.CanRedeploy:
		return Refuse
	case facts.IsSwitching:
		return Nothing
	}
	return Redeploy
}

// decideForFailure is for a target that cannot take the traffic, or that is worse. Only a person makes the operator deploy it again,
// unless it has lent its color.
func decideForFailure(target promoted.Readiness, facts Facts) Step {
	hasColor := target != promoted.None && target != promoted.Cold
	switch {
	case !hasColor && !facts.CanReclaim:
		return Refuse
	case !hasColor && facts.IsOverdue:
		return GiveUp
	case !hasColor:
		return Reclaim
	case facts.HasNewerSpec && (facts.IsOverdue || target == promoted.Modified):
		return GiveUp
	case target == promoted.Modified:
		return Refuse
	}
	return Await
}
