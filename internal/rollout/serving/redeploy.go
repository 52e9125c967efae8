// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// storeActiveRevisionIfLost stores the active revision again if its ControllerRevision is lost, and the spec and the
// Deployment still give the same digest.
func (s *State) storeActiveRevisionIfLost() {
	active := s.Active
	if active == nil || s.in.StoredRevision(active.Digest) != nil || active.RevisionHash != s.in.RevisionHash {
		return
	}
	content := s.in.ContentOf(&active.RevisionStatus).WithTemplates(s.environment().Templates())
	content.RemovedServices = slices.Sorted(slices.Values(active.RemovedServices))
	if rebuilt, err := s.in.SealRevision(content, ""); err == nil && rebuilt.Digest == active.Digest {
		s.out.EnsureRevisionIsStored(rebuilt, active.RevisionHash)
	}
}

// redeployableRevision returns the revision that the operator would deploy again for a rollback, or nil.
func (s *State) redeployableRevision() *v1alpha2.RevisionStatus {
	return s.Active.RedeployableRevision(s.Previous)
}

// People can request a rollback after the previous revision has lost its Pods. redeployPreviousIfRequested then deploys
// that revision to the idle color, and rolls back once it has ready Pods. Until then, nothing else may use the
// idle color. This needs no votes, because the revision was approved before.
//
// While the Deployment of the previous revision is unchanged, rollBackIfRequested handles the request.
func (s *State) redeployPreviousIfRequested() {
	active := s.Active
	if active == nil {
		return
	}
	target := s.redeployableRevision()
	isStillDeployed := s.Previous != nil && s.in.EnvironmentIsUnchanged(s.Previous.RevisionStatus)
	if target == nil || s.isSwitching() || isStillDeployed {
		return
	}

	idle := s.idleEnvironmentOf(target)
	requester := s.rollbackRequester()
	if requester == "" {
		s.keepRedeployedRevision(*target, idle)
		return
	}

	content := s.in.ContentOf(target)
	switch {
	case content == nil:
		because := "a client deleted or changed ControllerRevision " + revision.ObjectName(s.in.Release.Name, target.Digest)
		s.reportImpossibleRollback(requester, active.Replaced, because).
			Advise("To withdraw the request: %s", s.howToWithdrawRequest())
	case idle.Foreign() != nil:
		s.reportImpossibleRollback(requester, active.Replaced, "Deployment "+idle.Foreign().Name+" does not belong to this Release").
			Advise("To withdraw the request: %s", s.howToWithdrawRequest())
	default:
		s.RedeployingPrevious = true
		s.advanceRedeployment(*target, content, requester)
	}
}

// idleEnvironmentOf returns the Deployments that an earlier revision would have in the idle color.
func (s *State) idleEnvironmentOf(earlier *v1alpha2.RevisionStatus) world.Environment {
	return s.in.EnvironmentFor(s.in.WorkloadsOf(earlier), s.Active.Color.Other())
}

// keepRedeployedRevision makes a revision the previous one again, if the operator has deployed it for a request that was
// then withdrawn. The observation still needs its Pods.
func (s *State) keepRedeployedRevision(target v1alpha2.RevisionStatus, idle world.Environment) {
	candidate := s.in.Release.Status.Candidate
	if candidate != nil && candidate.Digest != "" && candidate.RevisionHash == target.RevisionHash {
		return // these are the Pods of the candidate
	}
	observesWithoutPrevious := s.IsObserving() && s.Previous == nil && s.Active.IdleColor == "" && !s.Active.Irreversible
	runsInIdleColor := target.Color != s.Active.Color && idle.Runs(target.Label()) && idle.HasOnlyNewestTemplate()
	if observesWithoutPrevious && runsInIdleColor && s.in.EnvironmentIsUnchanged(target) {
		s.Previous = &v1alpha2.PreviousStatus{RevisionStatus: target}
		s.Active.Retired = nil
	}
}

// advanceRedeployment does the next thing that a requested rollback needs in the idle color.
func (s *State) advanceRedeployment(to v1alpha2.RevisionStatus, content *revision.Revision, requester string) {
	to, isDeployed := s.deployAgain(to, content, requester)
	if isDeployed {
		s.rollBackIfPodsAreAvailable(to, s.in.EnvironmentOf(&to), requester)
	}
}

// deployAgain gives the idle color the template of an earlier revision. It returns that revision as it runs there.
func (s *State) deployAgain(
	to v1alpha2.RevisionStatus, content *revision.Revision, requester string,
) (deployed v1alpha2.RevisionStatus, isDeployed bool) {
	to.Color = s.Active.Color.Other()
	idle := s.in.EnvironmentFor(content.Workloads, to.Color)

	// 1. Wait until the color is free.
	if s.mayStillGetTraffic(to.Color) || idle.Any((*world.Instance).IsTerminating) {
		return to, false
	}

	// 2. Restore the copies of the ConfigMaps and Secrets.
	canRestoreCopies := s.restoreConfigCopies(to.Config)
	if !canRestoreCopies {
		s.reportImpossibleRollback(requester, s.Active.Replaced, "a ConfigMap or Secret snapshot is missing, and the original has changed").
			Advise("Restore the original, or withdraw the request: %s", s.howToWithdrawRequest())
		return to, false
	}
	if !s.in.CopiesAreUsable(to.Config) {
		return to, false
	}

	// 3. Write the templates, unless the operator has already done that.
	if idle.Runs(to.Label()) && idle.All(func(d *world.Instance) bool { return wasWrittenFrom(s.in, &to, d) }) {
		to.TemplateHash = idle.TemplateHash()
	}
	if idle.Runs(to.Label()) && idle.TemplateHash() == to.TemplateHash {
		return to, true
	}
	s.retirePrevious()
	for _, deployment := range idle {
		s.out.Do(s.newRedeployment(&to, content, deployment))
	}
	return to, false
}

// newRedeployment returns the write that gives a Deployment its content in a promoted revision.
func (s *State) newRedeployment(of *v1alpha2.RevisionStatus, content *revision.Revision, into *world.Instance) effect.ApplyDeployment {
	write := effect.NewApplyDeployment(s.in, content, of.Label(), into, s.Replicas)
	write.Digest = of.Digest
	return write
}

// rollBackIfPodsAreAvailable scales the redeployed revision up, and starts the rollback when it has ready Pods.
func (s *State) rollBackIfPodsAreAvailable(to v1alpha2.RevisionStatus, idle world.Environment, requester string) {
	s.out.ScaleTo(idle, s.Replicas, "a requested rollback needs these Pods")
	s.freeCapacityForRollback(idle)
	if s.whyRollbackWaits(&to) != "" || !idle.HasOnlyNewestTemplate() {
		s.pendingRollback = new(collectEvidence("", s.environment().Pods()))
		if trouble := s.in.TroubleSuffix(to.Color); trouble != "" {
			s.reportImpossibleRollback(requester, s.Active.Replaced, "its Pods do not start"+trouble).
				Advise("To release a fix instead, first withdraw the request: %s", s.howToWithdrawRequest())
		}
		return
	}
	if !s.awaitsInPlaceBackends(&to) {
		s.startRequestedRollback(to)
		s.SwitchRequest.NewPods = true
	}
}

// terminationTimeout is how long a rollback without capacity waits for a Pod of another revision to terminate.
const terminationTimeout = 30 * time.Second

// freeCapacityForRollback force-deletes the terminating Pods of other revisions if they hold the quota or the nodes that a rollback needs.
// Their grace period can come from a candidate that was never approved.
func (s *State) freeCapacityForRollback(idle world.Environment) {
	for _, deployment := range idle {
		for _, pod := range slices.Concat(deployment.OutdatedPods(), s.in.UnroutedPods) {
			if deployment.PodsWithoutCapacity() == 0 || pod.GracePeriod == 0 || pod.Ended {
				continue
			}
			deadline := pod.DeletionTime.Add(terminationTimeout)
			s.out.WakeBy(deadline)
			if s.in.HasPassed(deadline) {
				s.out.Do(effect.Delete{
					Ref:     effect.Ref{Kind: effect.Pod, Name: pod.Name, UID: pod.UID},
					Now:     true,
					Because: "a rollback needs the capacity of this Pod of another revision",
				})
			}
		}
	}
}

// mayStillGetTraffic reports whether a Service of the active revision can reach the Pods of a color, now or through a
// canceled switch. Other Services must not stop a rollback, because any user can create them.
func (s *State) mayStillGetTraffic(color v1alpha2.Color) bool {
	if !s.traffic.AllCanceledSwitchesAreFenced() || s.traffic.CanceledSwitchMayStillRoute() {
		return true
	}
	return s.traffic.HasJustLeft(color) || s.activeServiceReaches(color)
}

func (s *State) activeServiceReaches(color v1alpha2.Color) bool {
	return slices.ContainsFunc(s.in.Services, func(svc world.Service) bool {
		return svc.Owner == s.in.Release.Name && s.Active.Routes(svc.Name) && s.in.ServiceReaches(&svc, color)
	})
}

// restoreConfigCopies creates the missing copies of ConfigMaps and Secrets for an earlier revision. It returns false if
// that is impossible, because an original has changed.
func (s *State) restoreConfigCopies(config []v1alpha2.ConfigSnapshot) (possible bool) {
	for _, wanted := range config {
		if !canRestoreCopy(s.in, wanted) {
			return false
		}
	}
	s.out.EnsureConfigCopies(config)
	return true
}

// canRestoreCopy reports whether a copy may still have its data, or whether the original has.
func canRestoreCopy(in *world.World, wanted v1alpha2.ConfigSnapshot) bool {
	if in.CopyIsUsable(wanted) {
		return true
	}
	if existing := in.CopyOf(wanted); existing != nil {
		isOnlyUnused := existing.Unused && existing.Hash == wanted.Hash
		if existing.Unread || isOnlyUnused {
			return true
		}
		if existing.Foreign {
			return false
		}
	}
	return slices.Contains(in.Config.Wanted, wanted)
}
