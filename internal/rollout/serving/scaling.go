// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// Replicas is the number of Pods that the active and the previous revision should have.
func (s *State) Replicas() int32 { return s.in.ServingReplicas(s.Active) }

// ReadyPods is the number of ready Pods of the active revision.
func (s *State) ReadyPods() int32 {
	if s.Active == nil {
		return 0
	}
	deployment := s.in.Deployment(s.Active.Color)
	return min(deployment.Ready, deployment.Replicas)
}

// scaleBothColorsToZero stops an uninstalled application. The revisions stay, so that the application returns with its
// Deployment and Services.
func (s *State) scaleBothColorsToZero() {
	for _, color := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		if canScaleDown(s.in.Deployment(color)) {
			s.out.Scale(color, 0, "the Deployment and all Services of the application are gone")
		}
	}
}

// canScaleDown reports whether a Deployment belongs to the Release, and wants any Pods.
//
//guard:i1
func canScaleDown(deployment world.Deployment) bool {
	return deployment.Exists && !deployment.Foreign && deployment.Replicas > 0
}

// retirePreviousIfDue gives up the Pods of the previous revision, scaleDownDelaySeconds after the observation. In a
// Release without colors, the previous revision has no Pods, and stays the rollback target.
//
//guard:i2
func (s *State) retirePreviousIfDue() {
	if s.Active == nil {
		if s.trafficIsSettled() && s.canceledSwitchIsHarmless() {
			s.Previous = nil // the first promotion was canceled, and the next one sets its own rollback target
		}
		return
	}
	previous := s.Previous
	if previous == nil || s.in.HasNoColors() {
		return
	}
	if !s.trafficIsSettled() || s.IsObserving() || s.RedeployingPrevious {
		return
	}

	delay := s.Active.ScaleDownDelaySeconds
	if previous.ScaleDownTime == nil {
		previous.ScaleDownTime = world.WholeSeconds(s.Active.CompletionTime.Add(world.Seconds(delay)))
	}
	if claim := s.in.DeletedClaimOf(previous.Color); claim != "" {
		// Until these Pods end, the claim keeps its name, so an upgrade could not create it again.
		s.retirePrevious()
		s.out.RecordEvent(effect.EventColorRetired,
			fmt.Sprintf("The operator scales %s to zero, because its PersistentVolumeClaim %s has been deleted", previous.Color, claim))
		return
	}
	s.out.WakeBy(previous.ScaleDownTime.Time)
	if s.in.HasPassed(previous.ScaleDownTime.Time) {
		s.retirePrevious()
		s.out.RecordEvent(effect.EventColorRetired,
			fmt.Sprintf("The operator scales %s to zero, because it has been a rollback target for %s",
				previous.Color, wording.Seconds(delay)))
	}
}

// retirePrevious gives up the Pods of the previous revision. The revision moves to status.active.retired, so a rollback
// can deploy it again.
func (s *State) retirePrevious() {
	if s.Active != nil {
		s.Active.Retired = s.redeployableRevision()
	}
	s.Previous = nil
}

// A slow process of the operator can still write a switch that its successor has canceled. canceledSwitchIsHarmless
// reports whether no such write can happen any more, and whether none still has an effect on the endpoints.
//
//guard:i2
func (s *State) canceledSwitchIsHarmless() bool {
	return s.traffic.AllCanceledSwitchesAreFenced() && !s.traffic.CanceledSwitchMayStillRoute()
}

// scaleDownIdleColor scales the idle color to zero when nothing needs its Pods. The Pods of a revision that failed, or
// that people stopped, get abortScaleDownDelaySeconds. Their clients connect again only when these Pods end.
//
//guard:i2
func (s *State) scaleDownIdleColor(idleUse effect.IdleColorUse) {
	if !s.mayScaleDownIdleColor(idleUse) {
		return
	}
	idle := s.in.Deployment(idleUse.Idle)
	if !idle.Exists || idle.Foreign || idle.Replicas == 0 {
		return
	}

	isUnused := idleUse.Candidate == ""
	if !idleUse.StoppedSince.IsZero() {
		endOfDelay := s.endOfAbortDelay(idleUse.StoppedSince)
		s.out.WakeBy(endOfDelay)
		isUnused = s.in.HasPassed(endOfDelay) || s.answersNothingWell(idle)
	}
	isUnapproved := idleUse.Unapproved && !idleUse.ReplacesPrevious

	replicas := s.LimitIdleReplicas(idle.Replicas)
	if isUnused || isUnapproved {
		replicas = 0
	}
	if replicas < idle.Replicas && !s.traffic.CanReach(idleUse.Idle) {
		s.out.Scale(idleUse.Idle, replicas, "these Pods of the idle color are unused or unapproved, or the active Pods need their capacity")
	}
}

// answersNothingWell reports whether the default delay would only keep clients with open connections on failed Pods.
//
//guard:i2
func (s *State) answersNothingWell(idle world.Deployment) bool {
	rolledBack := s.in.Release.Status.RolledBack
	hasFailedTotally := rolledBack != nil && rolledBack.Evidence.AllPodsFailed && rolledBack.RevisionHash == idle.RevisionHash
	return hasFailedTotally && s.in.Spec.Written.AbortScaleDownDelaySeconds == nil
}

// endOfAbortDelay returns when the Pods of a revision may end that has failed at some time. Proxies need the delay to drop
// these Pods. With an overlap, they begin only at the second switch, so the delay counts from there.
//
//guard:i2
func (s *State) endOfAbortDelay(since time.Time) time.Time {
	if sw := s.traffic.Switch; sw != nil && sw.Reason == v1alpha1.SwitchEndOverlap {
		if sw.PatchTime != nil && sw.PatchTime.After(since) {
			since = sw.PatchTime.Time
		}
	}
	return since.Add(world.Seconds(s.in.AbortDelaySeconds()))
}

// mayScaleDownIdleColor reports whether neither a rollback nor a switch needs the Pods of the idle color.
//
//guard:i2
func (s *State) mayScaleDownIdleColor(idleUse effect.IdleColorUse) bool {
	hasNoRevision := s.Active == nil && idleUse.Candidate == ""
	runsPrevious := s.Previous != nil && s.Previous.Color == idleUse.Idle
	if hasNoRevision || runsPrevious || s.RedeployingPrevious {
		return false
	}
	if idleUse.Unapproved {
		// Unapproved Pods cannot wait for the endpoints of a switch, because those may never settle. But a late write
		// of a canceled switch would need the Pods.
		return !s.isSwitching() && s.canceledSwitchIsHarmless()
	}
	return s.trafficIsSettled()
}

// scalePreviousDeployment gives the previous revision as many Pods as the active one, so that it can take a rollback.
//
//guard:i2
func (s *State) scalePreviousDeployment(idleUse effect.IdleColorUse) {
	previous := s.Previous
	if s.Active == nil || previous == nil || s.in.HasNoColors() || s.isSwitching() {
		return
	}
	deployment := s.in.Deployment(previous.Color)
	if !deployment.Exists || deployment.TemplateHash != previous.TemplateHash {
		return
	}
	replicas := s.LimitIdleReplicas(s.Replicas())
	if s.mayReplacePreviousPods(idleUse) {
		needsSuccessor := s.replaceNextPreviousPod(deployment, replicas)
		if needsSuccessor {
			replicas++
		}
	}
	if deployment.Paused || deployment.Replicas != replicas {
		s.out.Scale(previous.Color, replicas, "the previous revision stays ready for a rollback")
	}
}

// syncActiveDeployment scales the active color to spec.replicas, restarts its Pods, or creates its Deployment again. If
// somebody has changed the template, it only reports that.
//
//guard:i2
func (s *State) syncActiveDeployment() {
	active := s.Active
	if active == nil || s.in.HasNoColors() {
		return
	}
	deployment := s.in.Deployment(active.Color)
	if deployment.Exists && deployment.TemplateHash != active.TemplateHash {
		s.out.Alarm(v1alpha1.ReasonDrifted,
			"Somebody changed the active Deployment %s, so it runs a template that nobody approved", deployment.Name).
			Advise("Promote a new revision, or roll back")
	}
	switch {
	case deployment.Exists && (deployment.Paused || deployment.Replicas != s.Replicas()):
		s.out.Scale(active.Color, s.Replicas(), "the active color follows the replicas of the Release")
	case deployment.IsTerminating() || s.isSwitching():
		// Wait.
	case deployment.Exists:
		s.replacePodsForRestart(deployment)
	default:
		s.recreateActiveDeployment()
	}
}

// recreateActiveDeployment creates a deleted active Deployment again. If the spec has changed since the promotion, the
// operator prefers a rollback, which is faster.
//
//guard:i1
func (s *State) recreateActiveDeployment() {
	active := s.Active
	specHasChanged := active.RevisionHash != s.in.RevisionHash
	if target := s.RollbackTarget(); target != nil && !active.Irreversible && specHasChanged {
		s.startRollback(*target, "Somebody deleted the active Deployment", "")
		return
	}

	content := s.in.ContentOf(&active.RevisionStatus)
	canRecreate := content != nil && s.restoreConfigCopies(active.Config)
	if !canRecreate {
		if active.Irreversible {
			s.reportIrreversibleFailure("Somebody deleted the active Deployment")
		}
		return
	}
	if s.in.CopiesAreUsable(active.Config) {
		write := effect.NewApplyDeployment(s.in, content, active.RevisionHash, active.Color, s.Replicas())
		write.Digest = active.Digest
		write.Restarts = active.Restart.LastNumber()
		write.EndOld = false
		s.out.Do(write)
	}
}
