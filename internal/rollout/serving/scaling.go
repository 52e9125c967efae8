// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// Replicas is the number of Pods that a workload should have in the active and the previous revision.
func (s *State) Replicas(workload string) int32 { return s.in.ServingReplicas(s.Active, workload) }

// environment returns the blue/green Deployments of the active revision.
func (s *State) environment() world.Environment { return s.in.EnvironmentOf(&s.Active.RevisionStatus) }

// activeInstances returns the instances of all workloads of the active revision. It is empty before the first promotion.
func (s *State) activeInstances() []*world.Instance {
	if s.Active == nil {
		return nil
	}
	return s.in.InstancesOf(&s.Active.RevisionStatus)
}

// hasActiveContent reports whether one of the activeInstances is as the operator has written it for the active revision.
func (s *State) hasActiveContent(instance *world.Instance) bool {
	if instance.Slot.IsInPlace() {
		return s.InPlace.HasActiveContent(instance.Slot)
	}
	return instance.IsManaged() && wasWrittenFrom(s.in, &s.Active.RevisionStatus, instance)
}

// IntactInstances returns the instances that have the content of the active or the previous revision.
func (s *State) IntactInstances() []*world.Instance {
	intact := slices.DeleteFunc(s.activeInstances(), func(d *world.Instance) bool { return !s.hasActiveContent(d) })
	if s.Previous != nil && s.in.EnvironmentIsUnchanged(s.Previous.RevisionStatus) {
		intact = append(intact, s.in.EnvironmentOf(&s.Previous.RevisionStatus)...)
	}
	return intact
}

// ReadyPods is the number of ready Pods that a workload has in the active revision.
func (s *State) ReadyPods(workload string) int32 {
	for _, deployment := range s.activeInstances() {
		if deployment.Slot.Workload == workload {
			return min(deployment.Ready, deployment.Replicas)
		}
	}
	return 0
}

// HasReadyPods reports whether there is an active revision, and each Deployment of its color has a ready Pod that it will keep.
func (s *State) HasReadyPods() bool {
	if s.Active == nil {
		return false
	}
	environment := s.in.ExceptScaledToZero(s.environment())
	return environment.HasReadyPods() && environment.WantsPods()
}

// scaleBothColorsToZero stops an uninstalled application. The revisions stay, so that the application returns with its
// Deployment and Services.
func (s *State) scaleBothColorsToZero() {
	for _, color := range []v1alpha2.Color{v1alpha2.Blue, v1alpha2.Green} {
		s.out.ScaleTo(s.in.InColors(color), world.Uniform(0), "the Deployment and all Services of the application are gone")
	}
}

// retirePreviousIfDue gives up the Pods of the previous revision, scaleDownDelaySeconds after the observation. A
// previous revision without blue/green workloads has no Pods, and stays the rollback target.
func (s *State) retirePreviousIfDue() {
	if s.Active == nil {
		if s.trafficIsSettled() && s.canceledSwitchIsHarmless() {
			s.Previous = nil // the first promotion was canceled, and the next one sets its own rollback target
		}
		return
	}
	previous := s.Previous
	if previous == nil || len(s.in.EnvironmentOf(&previous.RevisionStatus)) == 0 {
		return
	}
	hasNewerRevision := s.Active.RevisionHash != s.in.RevisionHash
	if !hasNewerRevision && slices.ContainsFunc(s.slotsAwaitingHandover(), s.in.EnvironmentOf(&previous.RevisionStatus).Has) {
		return
	}
	if s.Active.Irreversible && s.AwaitsOpenConnections() && s.mayMoveConnections() {
		s.retireAfterIrreversibleRevision()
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
		// Until these Pods terminate, the claim keeps its name, so an upgrade could not recreate it.
		s.retirePrevious()
		s.out.RecordEvent(effect.EventColorRetired,
			fmt.Sprintf("The operator scales %s to zero, because its PersistentVolumeClaim %s was removed", previous.Color, claim))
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
func (s *State) canceledSwitchIsHarmless() bool {
	return s.traffic.AllCanceledSwitchesAreFenced() && !s.traffic.CanceledSwitchMayStillRoute()
}

// scaleDownIdleColor scales the idle color to zero when nothing needs its Pods. The Pods of a revision that failed, or
// that people stopped, get abortScaleDownDelaySeconds. Their clients reconnect only when these Pods terminate.
func (s *State) scaleDownIdleColor(idleUse effect.IdleColorUse) {
	if !s.mayScaleDownIdleColor(idleUse) {
		return
	}
	for _, idle := range s.in.InColors(idleUse.Idle) {
		if idle.IsManaged() && idle.Replicas > 0 {
			s.scaleDownIfUnneeded(idle, idleUse)
		}
	}
}

func (s *State) scaleDownIfUnneeded(idle *world.Instance, idleUse effect.IdleColorUse) {

	isUnused := idleUse.Candidate == ""
	if !idleUse.StoppedSince.IsZero() {
		endOfDelay := s.endOfAbortDelay(idleUse.StoppedSince)
		s.out.WakeBy(endOfDelay)
		isUnused = s.in.HasPassed(endOfDelay) || answersNothingWell(s.in, idle)
	}
	isUnapproved := idleUse.Unapproved && !idleUse.ReplacesPrevious

	replicas := s.LimitIdleReplicas(idle.Replicas)
	if isUnused || isUnapproved {
		replicas = 0
	}
	if replicas < idle.Replicas && !s.traffic.CanReach(idleUse.Idle) {
		s.out.Scale(idle, replicas, "these Pods of the idle color are unused or unapproved, or the active Pods need their capacity")
	}
}

// answersNothingWell reports whether the default delay would only keep clients with open connections on failed Pods.
func answersNothingWell(in *world.World, idle *world.Instance) bool {
	rolledBack := in.Release.Status.RolledBack
	hasFailedTotally := rolledBack != nil && rolledBack.Evidence.AllPodsFailed && rolledBack.RevisionHash == idle.RevisionHash
	return hasFailedTotally && in.Spec.Written.AbortScaleDownDelaySeconds == nil
}

// endOfAbortDelay returns when the Pods of a revision may end that has failed at some time. Proxies need the delay to drop
// these Pods. With an overlap, they begin only at the second switch, so the delay counts from there.
func (s *State) endOfAbortDelay(since time.Time) time.Time {
	if sw := s.traffic.Switch; sw != nil && sw.Reason == v1alpha2.SwitchEndOverlap {
		if sw.PatchTime != nil && sw.PatchTime.After(since) {
			since = sw.PatchTime.Time
		}
	}
	return since.Add(world.Seconds(s.in.AbortDelaySeconds()))
}

// mayScaleDownIdleColor reports whether neither a rollback nor a switch needs the Pods of the idle color.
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

// scalePreviousDeployments gives the previous revision as many Pods as the active one, so that it can take a rollback.
func (s *State) scalePreviousDeployments(idleUse effect.IdleColorUse) {
	previous := s.Previous
	if s.Active == nil || previous == nil || s.isSwitching() {
		return
	}
	if !s.in.EnvironmentIsUnchanged(previous.RevisionStatus) {
		return
	}
	for _, deployment := range s.in.EnvironmentOf(&previous.RevisionStatus) {
		replicas := s.LimitIdleReplicas(s.Replicas(deployment.Slot.Workload))
		if s.isHandedOver(deployment) && !s.mayNeedRollback() && !s.traffic.CanReach(previous.Color) {
			replicas = 0
		}
		if s.mayReplacePreviousPods(idleUse) {
			needsSuccessor := s.replaceNextPreviousPod(deployment, replicas)
			if needsSuccessor {
				replicas++
			}
		}
		if deployment.Paused || deployment.Replicas != replicas {
			s.out.Scale(deployment, replicas, "the previous revision stays ready for a rollback")
		}
	}
}

// syncActiveDeployments scales and restarts the Deployments of the active revision, and restores those that were modified or deleted.
func (s *State) syncActiveDeployments() {
	for _, deployment := range s.activeInstances() {
		replicas := s.Replicas(deployment.Slot.Workload)
		if s.isStopped(deployment) {
			replicas = 0
		}
		isIntact := s.hasActiveContent(deployment)
		switch {
		case deployment.Slot.Kind != v1alpha2.Deployment:
		case deployment.Slot.IsInPlace() && !isIntact: // Package inplace writes its content and its replicas together.
		case deployment.IsManaged() && (deployment.Paused || deployment.Replicas != replicas):
			s.out.Scale(deployment, replicas, "the active revision follows the replicas of the spec")
		case deployment.IsTerminating() || s.isSwitching():
		// Wait.
		case !isIntact:
			s.restoreActiveDeployment(deployment)
		case s.restartIsDue(deployment) && s.trafficIsSettled():
			s.out.Do(effect.Restart{Slot: deployment.Slot, Generation: deployment.Generation, Mark: s.Active.Restart.Mark})
		}
	}
}

// restoreActiveDeployment writes the approved template again. Running Pods serve until their replacements are ready.
func (s *State) restoreActiveDeployment(deployment *world.Instance) {
	active := s.Active
	content := s.in.ContentOf(&active.RevisionStatus)
	canRestore := content != nil && !deployment.Foreign && s.restoreConfigCopies(active.Config)
	switch {
	case canRestore && s.in.CopiesAreUsable(active.Config):
		write := s.newRedeployment(&active.RevisionStatus, content, deployment)
		write.EndOld = false
		s.out.Do(write)
		s.out.ReportDrift(deployment)
	case deployment.Exists:
		s.out.Alarm(v1alpha2.ReasonDrifted, "The active Deployment %s was modified, and the operator cannot restore it", deployment.Name).
			Advise("Promote a new revision, or roll back")
	case !canRestore && active.Irreversible:
		s.reportIrreversibleFailure(activeWasDeleted)
	}
}
