// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// During an observation, the previous revision has the idle color, and a newer candidate waits. This file has the two exceptions.
//
// A revision without Pods cannot be observed, so it lends the color. For example, an autoscaler has stopped the application at night:
//
//	what happens            green (active)  blue                   status.active.idleColor
//	v2 is promoted          v2, no Pods     v1, no Pods
//	v3 is applied           v2, no Pods     v3 waits for votes     Lent
//	v2 starts, and crashes  v2 fails        v1 starts              Reclaimed
//	v1 is healthier         v3 starts       v1 gets the traffic
//
// And a user can end the observation period, so that a fix starts now.

// KeepsPrevious reports whether a rollback of the observed revision needs the idle color. After a
// first promotion it does not, so the next candidate need not wait.
func (s *State) KeepsPrevious() bool {
	return s.IsObserving() && s.Previous != nil && !s.lendsIdleColor()
}

// lendsIdleColor reports whether a candidate has waited as long as an observation takes, and the Release has no Pods.
func (s *State) lendsIdleColor() bool {
	return s.in.IsScaledToZero() && s.Active.RevisionHash != s.in.RevisionHash && s.in.HasPassed(s.usualEndOfObservation())
}

func (s *State) usualEndOfObservation() time.Time {
	return s.in.DeadlineAfter(s.Active.StartTime.Time, s.Active.ObservationSeconds)
}

// automaticRollbackTarget returns the revision that a failure during the observation would restore, or nil.
func (s *State) automaticRollbackTarget() *v1alpha2.PreviousStatus {
	if s.Previous == nil && s.Active != nil && s.Active.IdleColor != "" && s.Active.Retired != nil {
		return &v1alpha2.PreviousStatus{RevisionStatus: *s.Active.Retired}
	}
	return s.Previous
}

// handleFailureWithoutPrevious takes a lent color back, if the previous revision can run there. If that takes too long, the
// candidate keeps the color, because it may be the fix.
func (s *State) handleFailureWithoutPrevious(why string) {
	switch {
	case !s.canReclaimIdleColor():
		s.reportFailureWithoutPrevious(why)
	case s.in.HasPassed(s.deadlineOfPrevious()):
		s.Active.Failed = text.Clip(why, 1024)
		s.endObservation()
	default:
		s.Active.IdleColor = v1alpha2.IdleColorReclaimed
		s.out.WakeBy(s.deadlineOfPrevious())
		s.out.Alarm(v1alpha2.ReasonRollbackImpossible, "%s", why).
			Advise("The operator starts the previous revision, and rolls back as soon as that is ready. A candidate keeps its votes")
	}
}

// continueReclaim deploys the replaced revision to a color that the operator takes back, unless a request has done that.
func (s *State) continueReclaim() {
	isReclaiming := s.Active != nil && s.Active.IdleColor == v1alpha2.IdleColorReclaimed
	if isReclaiming && !s.isSwitching() && s.rollbackRequester() == "" && s.canReclaimIdleColor() {
		s.reclaimIdleColor(*s.Active.Retired)
	}
}

func (s *State) canReclaimIdleColor() bool {
	target := s.Active.Retired
	if s.Active.IdleColor == "" || target == nil || s.Active.Irreversible {
		return false
	}
	lacksCopy := slices.ContainsFunc(target.Config, func(wanted v1alpha2.ConfigSnapshot) bool { return !canRestoreCopy(s.in, wanted) })
	return s.in.ContentOf(target) != nil && !lacksCopy && s.idleEnvironmentOf(target).Foreign() == nil
}

// reclaimIdleColor deploys the replaced revision. Once the candidate has freed its capacity, that revision is the previous one
// again, and the observation compares both as usual.
func (s *State) reclaimIdleColor(target v1alpha2.RevisionStatus) {
	s.RedeployingPrevious = true
	target, isDeployed := s.deployAgain(target, s.in.ContentOf(&target), "a failed observation")
	if !isDeployed {
		return
	}
	idle := s.in.EnvironmentOf(&target)
	s.freeCapacityForRollback(idle)
	hasRoom := s.in.ExceptScaledToZero(idle).HasReadyPods() || idle.Sum((*world.Instance).PodsWithoutCapacity) == 0
	if hasRoom && idle.HasOnlyNewestTemplate() {
		s.Previous = &v1alpha2.PreviousStatus{RevisionStatus: target}
		s.Active.Retired = nil
	}
}

// endObservationIfRequested ends the observation for a person, if a candidate waits for that. Only the webhook knows the groups of
// that person, so it has judged their role and the policy's minObservationSeconds.
func (s *State) endObservationIfRequested() {
	active := s.Active
	if !s.KeepsPrevious() || s.isSwitching() || s.SpecIsRollbackTarget || active.RevisionHash == s.in.RevisionHash {
		return
	}
	person := s.in.AnnotationWriter(v1alpha2.EndObservationAnnotation)
	isRequested := person != "" && s.in.Release.Annotations[v1alpha2.EndObservationAnnotation] == active.EndObservationRequest()
	if !isRequested || !approval.WaitsForObservation(&s.in.Release.Status) {
		return
	}
	if why := approval.WhyAuthorCannotEndObservation(s.in.Policies, active, person); why.Reason != "" {
		s.out.Warn("The observation continues, because %s", why.Reason)
		return
	}

	active.EndedEarly = true
	active.EndedBy = person
	if active.FailureTime != nil {
		active.Failed = "The revision was failing when " + person + " ended its observation"
	}
	s.endObservation()
	s.out.RecordWarningEvent(effect.EventObservationEnded, fmt.Sprintf(
		"%s ended the observation of %s, so that the candidate starts. The operator no longer rolls back automatically",
		person, wording.ShortDigest(active.Digest)))
}
