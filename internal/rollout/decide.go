// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/internal/rollout/candidate"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/gate"
	"github.com/countersign/countersign/internal/rollout/retention"
	"github.com/countersign/countersign/internal/rollout/serving"
	"github.com/countersign/countersign/internal/rollout/status"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/verification"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Decide computes the next writes from a World. It handles every input and is deterministic.
// After all its actions are done, another call returns no actions.
func Decide(w world.World) effect.Decision {
	w.CheckResults = w.ResultsWithoutStoppedPods()
	in := &w
	switch {
	case in.IsDeleting():
		return decideForDeletion(in)
	case in.Restore != nil:
		return decideForRestore(in)
	case awaitsNamespaceLabel(in):
		return effect.Decision{Status: in.Release.Status, WakeAt: labelDeadline(in)}
	}
	return withoutUnprotectedPods(in, decideForRollout(in))
}

// decideForRollout is the usual decision. Each call returns the new state of one stage, and changes none of its arguments.
func decideForRollout(in *world.World) effect.Decision {
	faults := findFaults(in)

	// 1. Look after the revision that serves. It may need a rollback, which must not wait for anything below. ManageServices
	// gets that request before step 2, so that the candidate sees it and leaves the idle color alone.
	services := traffic.Resume(in)
	active := serving.Watch(in, services)
	services = traffic.ManageServices(services, active.Routes(), active.SwitchRequest)

	// 2. Deploy and test the candidate. Before the first promotion, the other color gets a copy of the adopted Pods. That copy
	// needs the same approval as the candidate, so the candidate learns first whether the gate is closed.
	cand := candidate.Advance(in, faults.WaitsOf(effect.Blocker), services, active)
	cand = candidate.StopIfUnapproved(cand, gate.IsClosedForPods(in, services, active, cand))
	active = serving.CopyAdopted(active, cand.IdleColorUse())
	cand = candidate.RunChecks(cand, active)

	// 3. Count the votes, and do what they allow: run a pre-promotion Job, start or scale up the Pods, or request the promotion.
	votes := gate.CountVotes(in, services, active, cand)
	permits := votes.Permits()
	cand = candidate.Proceed(cand, permits)
	votes = gate.PromoteIfOpen(votes, cand)

	// 4. Scale the colors, and start at most one switch. A rollback wins over a promotion.
	active = serving.SyncDeployments(active, cand.IdleColorUse(), votes.SwitchRequest)
	services = traffic.RunSwitch(services, active.Routes(), cmp.Or(active.SwitchRequest, votes.SwitchRequest), votes.ValidUntil())
	services = traffic.RequireReviewOfStart(services, cand.Status, cand.Output().Actions)

	// 5. Verify the Pods, clean up, and report.
	verified := verification.Verify(in, services, active, cand, permits.IsClosed)
	cleanup := retention.Plan(in, services, active, cand, votes)
	return status.Report(in, faults, services, active, cand, votes, verified, cleanup)
}

// decideForDeletion decides for a deleted Release. No revision advances, but a promotion that has moved the traffic is recorded.
func decideForDeletion(in *world.World) effect.Decision {
	services := traffic.FinishForDeletion(in)
	active := serving.FollowSwitch(in, services)
	cand := candidate.FollowSwitch(in, services, active)

	const gateIsClosed = true
	verified := verification.Verify(in, services, active, cand, gateIsClosed)
	cleanup := retention.PlanDeletion(in, services, active, cand)
	if cleanup.SwitchRequest != nil {
		services = traffic.RunSwitch(services, active.Routes(), cleanup.SwitchRequest, time.Time{})
	}

	votes := gate.FromStatus(in, services, active, cand)
	return status.Report(in, effect.NewOutput(in), services, active, cand, votes, verified, cleanup)
}

// decideForRestore decides for a Release from a backup, or one that returns after its deletion. It changes no Pod and no Service
// until an administrator or the ReleaseIndex has confirmed the revision.
func decideForRestore(in *world.World) effect.Decision {
	onlyWrite := func(actions []effect.Action) effect.Decision {
		return effect.Decision{Status: in.Release.Status, Actions: actions, WakeAt: in.Now.Add(world.PollInterval)}
	}
	if actions := retention.Reclaim(in); len(actions) > 0 {
		return onlyWrite(actions)
	}

	services := traffic.FromStatus(in)
	active := serving.Restore(in, services)
	isStoringRevision := active.SwitchRequest == nil && active.Output().FirstWait(effect.Blocker) == nil
	if isStoringRevision { // tools would take any report of this short step for a failure
		return onlyWrite(active.Output().LaterActions)
	}

	// The operator may have seen the Release before its other objects, and have taken its spec for a candidate.
	cand := candidate.FromStatus(in, services, active)
	cand.Status = nil
	cand.Checks = nil

	services = traffic.RunSwitch(services, active.Routes(), active.SwitchRequest, time.Time{})
	votes := gate.FromStatus(in, services, active, cand)
	return status.Report(in, effect.NewOutput(in), services, active, cand, votes, verification.FromStatus(in), retention.State{})
}
