// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// storeActiveRevisionIfLost stores the active revision again if its ControllerRevision is lost, and the spec and the
// Deployment still give the same digest.
//
//guard:i1
func (s *State) storeActiveRevisionIfLost() {
	active := s.Active
	if active == nil || s.in.StoredRevision(active.Digest) != nil || active.RevisionHash != s.in.RevisionHash {
		return
	}
	content := s.in.ContentOf(&active.RevisionStatus).WithTemplate(s.in.Deployment(active.Color).Template)
	if rebuilt, err := s.in.SealRevision(content, ""); err == nil && rebuilt.Digest == active.Digest {
		s.out.EnsureRevisionIsStored(rebuilt, active.RevisionHash)
	}
}

// redeployableRevision returns the revision that the operator would deploy again for a rollback, or nil.
//
//guard:i1
func (s *State) redeployableRevision() *v1alpha1.RevisionStatus {
	return s.Active.RedeployableRevision(s.Previous)
}

// People can request a rollback after the previous revision has lost its Pods. redeployPreviousIfRequested then deploys
// that revision to the idle color, and rolls back once all its Pods are available. Until then, nothing else may use the
// idle color. This needs no votes, because the revision was approved before.
//
// While the Deployment of the previous revision is unchanged, rollBackIfRequested handles the request.
//
//guard:i1
func (s *State) redeployPreviousIfRequested() {
	active := s.Active
	if active == nil {
		return
	}
	target := s.redeployableRevision()
	isStillDeployed := s.Previous != nil && s.in.DeploymentIsUnchanged(s.Previous.RevisionStatus)
	if target == nil || s.isSwitching() || isStillDeployed {
		return
	}

	idle := s.in.Deployment(active.Color.Other())
	requester := s.rollbackRequester()
	if requester == "" && active.IdleColor == v1alpha1.IdleColorReclaimed && s.canReclaimIdleColor() {
		s.reclaimIdleColor(*target)
		return
	}
	if requester == "" {
		s.keepRedeployedRevision(*target, idle)
		return
	}

	content := s.in.ContentOf(target)
	switch {
	case content == nil:
		because := "somebody deleted or changed ControllerRevision " + revision.ObjectName(s.in.Release.Name, target.Digest)
		s.reportImpossibleRollback(requester, active.Replaced, because).
			Advise("To withdraw the request: %s", s.howToWithdrawRequest())
	case idle.Foreign:
		s.reportImpossibleRollback(requester, active.Replaced, "Deployment "+idle.Name+" does not belong to this Release").
			Advise("To withdraw the request: %s", s.howToWithdrawRequest())
	default:
		s.RedeployingPrevious = true
		s.advanceRedeployment(*target, content, requester)
	}
}

// keepRedeployedRevision makes a revision the previous one again, if the operator has deployed it for a request that was
// then withdrawn. The observation still needs its Pods.
//
//guard:i3
func (s *State) keepRedeployedRevision(target v1alpha1.RevisionStatus, idle world.Deployment) {
	candidate := s.in.Release.Status.Candidate
	if candidate != nil && candidate.Digest != "" && candidate.RevisionHash == target.RevisionHash {
		return // these are the Pods of the candidate
	}
	observesWithoutPrevious := s.IsObserving() && s.Previous == nil && s.Active.IdleColor == ""
	runsInIdleColor := target.Color != s.Active.Color && idle.Exists && idle.RevisionHash == target.RevisionHash
	if observesWithoutPrevious && runsInIdleColor && s.in.DeploymentIsUnchanged(target) {
		s.Previous = &v1alpha1.PreviousStatus{RevisionStatus: target}
		s.Active.Retired = nil
	}
}

// rewriteDelay is the time before the operator writes a template again that admission made unusable.
const rewriteDelay = time.Minute

// advanceRedeployment does the next thing that a requested rollback needs in the idle color.
//
//guard:i1
func (s *State) advanceRedeployment(to v1alpha1.RevisionStatus, content *revision.Revision, requester string) {
	to, isDeployed := s.deployAgain(to, content, requester)
	switch {
	case isDeployed && s.in.HasNoColors():
		s.startRequestedRollback(to)
	case isDeployed:
		s.rollBackIfPodsAreAvailable(to, s.in.Deployment(to.Color), requester)
	}
}

// deployAgain gives the idle color the template of an earlier revision. It returns that revision as it runs there.
//
//guard:i1
func (s *State) deployAgain(
	to v1alpha1.RevisionStatus, content *revision.Revision, requester string,
) (deployed v1alpha1.RevisionStatus, isDeployed bool) {
	to.Color = s.Active.Color.Other()
	idle := s.in.Deployment(to.Color)

	// 1. Wait until the color is free.
	if s.mayStillGetTraffic(to.Color) || idle.IsTerminating() {
		return to, false
	}

	// 2. Restore the copies of the ConfigMaps and Secrets.
	canRestoreCopies := s.restoreConfigCopies(to.Config)
	if !canRestoreCopies {
		s.reportImpossibleRollback(requester, s.Active.Replaced, "a copy of a ConfigMap or Secret is gone, and the original has changed").
			Advise("Restore the original, or withdraw the request: %s", s.howToWithdrawRequest())
		return to, false
	}
	if !s.in.CopiesAreUsable(to.Config) {
		return to, false
	}

	// 3. If the operator has written the template already, see what other admission controllers have made of it.
	lastWrite := s.in.LastTemplateWrite(to.Color)
	isWritten := lastWrite != nil && lastWrite.Digest == to.Digest && idle.RevisionHash == to.RevisionHash
	if isWritten && lastWrite.LostDigest == "" {
		to.TemplateHash = lastWrite.Stored
	}
	if idle.NotNeeded { // a Release without colors has no Pods to wait for
		return to, true
	}
	if isWritten && lastWrite.LostDigest != "" && !s.in.HasPassed(lastWrite.Time.Add(rewriteDelay)) {
		s.out.WakeBy(lastWrite.Time.Add(rewriteDelay))
		because := "another admission controller removes the digest from the image of container " + lastWrite.LostDigest
		s.reportImpossibleRollback(requester, s.Active.Replaced, because).
			Advise("Ask the platform team to fix that rule")
		return to, false
	}

	// 4. Write the template.
	hasTemplate := idle.Exists && idle.RevisionHash == to.RevisionHash && idle.TemplateHash == to.TemplateHash
	if !hasTemplate || idle.Restarts != 0 {
		s.retirePrevious()
		write := effect.NewApplyDeployment(s.in, content, to.RevisionHash, to.Color, s.Replicas())
		write.Digest = to.Digest
		s.out.Do(write)
		return to, false
	}
	return to, true
}

// rollBackIfPodsAreAvailable scales the redeployed revision up, and starts the rollback when its Pods can replace the active ones.
//
//guard:i1
func (s *State) rollBackIfPodsAreAvailable(to v1alpha1.RevisionStatus, idle world.Deployment, requester string) {
	if idle.Replicas != s.Replicas() {
		s.out.Scale(to.Color, s.Replicas(), "a requested rollback needs these Pods")
	}
	requiredPods := max(1, s.ReadyPods()) // and not spec.replicas, which anybody can increase
	if s.in.IsScaledToZero() {
		requiredPods = 0
	}
	hasOutdatedPods := s.endOutdatedPods(idle, requiredPods)
	if hasOutdatedPods || !idle.IsComplete(requiredPods) {
		if trouble := s.in.TroubleSuffix(to.Color); trouble != "" {
			s.reportImpossibleRollback(requester, s.Active.Replaced, "its Pods do not start"+trouble)
		}
		return
	}
	s.startRequestedRollback(to)
	s.SwitchRequest.NewPods = true
}

// terminationTimeout is how long a rollback waits for a Pod of another revision to end.
const terminationTimeout = 30 * time.Second

// endOutdatedPods deletes the Pods of other revisions in the color of a rollback, and reports whether any still run.
//
// The template of such a Pod says how long it may take to end, and a candidate needs no approval before its Pods start.
// So after 30 seconds, the operator deletes the Pods without waiting for their nodes. They then get no more traffic, and
// do not use up a quota.
//
//guard:i1
func (s *State) endOutdatedPods(idle world.Deployment, requiredPods int32) (stillRun bool) {
	for _, pod := range idle.OutdatedPods() {
		if pod.Ended {
			continue
		}
		stillRun = true
		deadline := pod.DeletionTime.Add(terminationTimeout)
		s.out.WakeBy(deadline)
		isOverdue := pod.Terminating && s.in.HasPassed(deadline)
		isReplaced := !pod.Terminating && idle.IsComplete(requiredPods)
		if isOverdue || isReplaced {
			s.out.Do(effect.Delete{
				Ref:     effect.Ref{Kind: effect.Pod, Name: pod.Name, UID: pod.UID},
				Now:     isOverdue,
				Because: "a rollback waits for this Pod of another revision",
			})
		}
	}
	return stillRun
}

// mayStillGetTraffic reports whether a Service of the active revision can reach the Pods of a color, now or through a
// canceled switch. Other Services must not stop a rollback, because anybody can create them.
//
//guard:i1
func (s *State) mayStillGetTraffic(color v1alpha1.Color) bool {
	if !s.traffic.AllCanceledSwitchesAreFenced() || s.traffic.CanceledSwitchMayStillRoute() {
		return true
	}
	return s.traffic.HasJustLeft(color) || s.activeServiceReaches(color)
}

func (s *State) activeServiceReaches(color v1alpha1.Color) bool {
	return slices.ContainsFunc(s.in.Services, func(svc world.Service) bool {
		return svc.Owner == s.in.Release.Name && s.Active.Routes(svc.Name) && s.in.ServiceReaches(&svc, color)
	})
}

// restoreConfigCopies creates the missing copies of ConfigMaps and Secrets for an earlier revision. It returns false if
// that is impossible, because an original has changed.
//
//guard:i1
func (s *State) restoreConfigCopies(config []v1alpha1.ConfigCopy) (possible bool) {
	for _, wanted := range config {
		if !s.canRestoreCopy(wanted) {
			return false
		}
	}
	s.out.EnsureConfigCopies(config)
	return true
}

// canRestoreCopy reports whether a copy may still have its data, or whether the original has.
//
//guard:i1
func (s *State) canRestoreCopy(wanted v1alpha1.ConfigCopy) bool {
	if s.in.CopyIsUsable(wanted) {
		return true
	}
	if existing := s.in.CopyOf(wanted); existing != nil {
		isOnlyUnused := existing.Unused && existing.Hash == wanted.Hash
		if existing.Unread || isOnlyUnused {
			return true
		}
		if existing.Foreign {
			return false
		}
	}
	return slices.Contains(s.in.Config.Wanted, wanted)
}
