// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollback

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
)

// whyNotRedeployable says why the operator cannot deploy the target again, or is empty.
func whyNotRedeployable(in *world.World, r promoted.Revisions) string {
	target := r.Redeployable()
	if target == nil {
		return string(r.Active.Color.Other()) + " no longer has the previous revision"
	}
	content := in.ContentOf(target)
	if content == nil {
		return "a client deleted or changed ControllerRevision " + revision.ObjectName(in.Release.Name, target.Digest)
	}
	if foreign := in.EnvironmentFor(content.Workloads, r.Active.Color.Other()).Foreign(); foreign != nil {
		return "Deployment " + foreign.Name + " does not belong to this Release"
	}
	return ""
}

// canReclaim reports whether the target has only lent its color to a candidate, and can run there again.
func canReclaim(in *world.World, r promoted.Revisions) bool {
	hasLentColor := r.Active.IdleColor != "" && r.Previous == nil
	return hasLentColor && !r.Active.Irreversible && whyNotRedeployable(in, r) == "" && !colors.HasLostSnapshot(in, r.Redeployable().Config)
}

// redeploy starts a target that has lost its Pods, and switches when they are ready. It needs no votes, because the revision was
// approved before.
func redeploy(
	in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, request Request, progress Progress,
) (promoted.Revisions, Progress) {
	r, claim, deployed := deployTarget(in, out, r, services, request)
	if deployed != nil {
		claim.Replicas = colors.Sizes(claim.Deployments, r.Size(in))
	}
	progress.Claims = []colors.Claim{claim}
	switch {
	case deployed == nil:
	case r.WhyRollbackWaits(in, deployed) == "" && claim.Deployments.HasOnlyNewestTemplate():
		progress = startSwitch(in, out, r, services, request, *deployed, progress)
	default:
		progress.pending = new(collectEvidence("", r.Environment(in).Pods()))
		if trouble := in.TroubleSuffix(claim.Color); trouble != "" {
			reportImpossible(out, request, deployed.Digest, "its Pods do not start"+trouble).
				Advise("To release a fix instead, first withdraw the request: %s", howToWithdraw(in, request))
		}
	}
	return r, progress
}

// reclaim deploys the target to the color that it has lent. Once the candidate has freed its capacity, the target is a standby again.
func reclaim(
	in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, progress Progress,
) (promoted.Revisions, Progress) {
	r, claim, deployed := deployTarget(in, out, r, services, Request{})
	idle := claim.Deployments
	hasCapacity := in.ExceptScaledToZero(idle).HasReadyPods() || idle.Sum((*world.Instance).PodsWithoutCapacity) == 0
	if deployed != nil && hasCapacity && idle.HasOnlyNewestTemplate() {
		return r.WithStandby(&v1alpha2.PreviousStatus{RevisionStatus: *deployed}), progress
	}
	progress.Claims = []colors.Claim{claim}
	return r, progress
}

// deployTarget claims the idle color for the target. deployed is that revision as it runs there, and nil until it has its templates.
func deployTarget(
	in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, request Request,
) (next promoted.Revisions, claim colors.Claim, deployed *v1alpha2.RevisionStatus) {
	r.TargetIsRedeploying = true
	target := *r.Redeployable()
	target.Color = r.Active.Color.Other()
	content := promoted.ContentOf(in, &target)
	idle := in.EnvironmentFor(content.Workloads, target.Color)
	claim = colors.Claim{Role: colors.RollbackTarget, Color: target.Color, Deployments: idle, Because: "a rollback needs these Pods"}

	obstacle := colors.Busy
	if !mayStillGetTraffic(in, r.Active, services) {
		obstacle = colors.Prepare(in, out, idle, target.Config, in.RevisionServicesOf(&target))
	}
	if obstacle == colors.LostSnapshot {
		reportImpossible(out, request, target.Digest, "a ConfigMap or Secret snapshot is missing, and the original has changed").
			Advise("Restore the original, or withdraw the request: %s", howToWithdraw(in, request))
	}
	if obstacle != colors.None {
		return r, claim, nil
	}

	if !idle.Runs(target.Label()) || !promoted.WasWrittenFrom(in, &target, idle...) {
		claim.Outdated = idle
		claim.Content = content
		claim.Replicas = colors.Sizes(idle, r.Size(in))
		return r.Retire(), claim, nil
	}
	target.TemplateHash = idle.TemplateHash()
	freeCapacity(in, out, idle)
	return r, claim, &target
}

// mayStillGetTraffic reports whether a Service of the active revision can reach the idle color, now or through a canceled switch.
// Other Services must not stop a rollback, because any user can create them.
func mayStillGetTraffic(in *world.World, active *v1alpha2.ActiveStatus, services traffic.Services) bool {
	idle := active.Color.Other()
	reachesIdle := func(svc world.Service) bool {
		return svc.Owner == in.Release.Name && active.Routes(svc.Name) && in.ServiceReaches(&svc, idle)
	}
	return !services.CanceledSwitchIsHarmless() || services.HasJustLeft(idle) || slices.ContainsFunc(in.Services, reachesIdle)
}

// terminationTimeout is how long a rollback without capacity waits for a Pod of another revision to terminate.
const terminationTimeout = 30 * time.Second

// freeCapacity force-deletes the terminating Pods of other revisions if they hold the quota or the nodes that a rollback needs.
// Their grace period can come from a candidate that was never approved.
func freeCapacity(in *world.World, out *effect.Output, idle world.Environment) {
	for _, deployment := range idle {
		for _, pod := range slices.Concat(deployment.OutdatedPods(), in.UnroutedPods) {
			holdsCapacity := deployment.PodsWithoutCapacity() > 0 && pod.GracePeriod != 0 && !pod.Ended
			if holdsCapacity && out.IsDue(pod.DeletionTime.Add(terminationTimeout)) {
				ref := effect.Ref{Kind: effect.Pod, Name: pod.Name, UID: pod.UID}
				out.Do(effect.Delete{Ref: ref, Now: true, Because: "a rollback needs the capacity of this Pod of another revision"})
			}
		}
	}
}

// runsAfterWithdrawal reports whether the operator has deployed the target for a request that was then withdrawn. The observation still
// needs its Pods.
func runsAfterWithdrawal(in *world.World, r promoted.Revisions) bool {
	lacksStandby := r.IsObserving() && r.Previous == nil && r.Active.IdleColor == "" && !r.Active.Irreversible
	target := r.Redeployable()
	if !lacksStandby || target == nil || target.Color == r.Active.Color {
		return false
	}
	candidate := in.Release.Status.Candidate
	arePodsOfCandidate := candidate != nil && candidate.Digest != "" && candidate.RevisionHash == target.RevisionHash
	idle := in.EnvironmentOf(target)
	return !arePodsOfCandidate && idle.Runs(target.Label()) && idle.HasOnlyNewestTemplate() && in.EnvironmentIsUnchanged(*target)
}
