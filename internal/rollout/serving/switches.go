// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// followCompletedSwitch updates the active and the previous revision, if a switch has just changed its last Service.
func (s *State) followCompletedSwitch() {
	sw := s.traffic.CompletedSwitch
	if sw == nil {
		return
	}
	switch {
	case sw.Reason.Promotes():
		s.followPromotion(sw)
	case sw.Reason == v1alpha2.SwitchRollback:
		s.followRollback(sw)
	case sw.Reason == v1alpha2.SwitchRestore:
		s.followRestore(sw)
	case s.Active != nil: // a switch such as a repair keeps the revision
		s.Active.Epoch = sw.Epoch
	}
}

// followPromotion makes the candidate the active revision, which begins its observation.
func (s *State) followPromotion(sw *v1alpha2.SwitchStatus) {
	var record v1alpha2.HealthRecord
	if replaced := s.Active; replaced != nil {
		if s.failsOnItsOwn(replaced) {
			record = v1alpha2.HealthRecord{PreviousFailureTime: s.in.TimestampPtr(), PreviousFailedFirst: new(true)}
		}
		s.cancelRestart(&replaced.RevisionStatus)
		s.Previous = &v1alpha2.PreviousStatus{RevisionStatus: replaced.RevisionStatus, Failed: replaced.Failed != ""}
	}
	s.Active = &v1alpha2.ActiveStatus{
		RevisionStatus: sw.To,
		Epoch:          sw.Epoch,
		StartTime:      s.in.Timestamp(),
		Restored:       sw.Reason == v1alpha2.SwitchReinstate,
		Health:         record,
	}
	if s.Previous != nil {
		s.Active.Replaced = s.Previous.Digest
	}
	if s.Active.Restored { // its Pods are new
		s.cancelRestart(&s.Active.RevisionStatus)
	}
	s.Checks = s.dueJobChecks()
}

// failsOnItsOwn reports whether the revision that a promotion replaces fails, and the candidate is not a suspect. A candidate can
// overload a shared database before it gets any traffic.
func (s *State) failsOnItsOwn(replaced *v1alpha2.ActiveStatus) bool {
	pods := health.Assess(s.in, s.describeForHealth(&replaced.RevisionStatus, s.environment()), health.Revision{})
	if len(pods.Failures) > 0 {
		return true
	}
	if replaced.FailureTime == nil {
		return replaced.Failed != ""
	}
	candidate := s.in.Release.Status.Candidate
	return candidate == nil || !replaced.FailureTime.After(candidate.StartTime.Time)
}

// followRollback makes the earlier revision active again, and notes which revision failed. The operator observes the
// earlier revision, but has no rollback target for it: a rollback does not make an even older revision available.
func (s *State) followRollback(sw *v1alpha2.SwitchStatus) {
	next := &v1alpha2.ActiveStatus{RevisionStatus: *sw.To.DeepCopy(), Epoch: sw.Epoch, StartTime: s.in.Timestamp()}
	s.cancelRestart(&next.RevisionStatus)
	if before := s.Active; before != nil {
		next.Services = s.rollbackServices(&next.RevisionStatus)
		if before.Color == next.Color { // the promotion did not finish, so the same revision stays active
			next.Replaced = before.Replaced
			next.Retired = s.redeployableRevision()
			next.Restored = before.Restored
			next.ServicesToReclaim = before.ServicesToReclaim
		} else {
			s.RolledBackRevision = before
			next.ServicesToReclaim = s.servicesMissingFrom(next)
		}
	}
	s.Previous = nil
	s.Active = next
	s.out.RecordWarningEvent(effect.EventRolledBack,
		fmt.Sprintf("%s %s again. Reason for the rollback: %s", text.Describe(sw.To), s.in.ServesPhrase(), sw.Message))
}

// followRestore makes the revision from a backup active. It needs no new observation, because the traffic has not moved.
func (s *State) followRestore(sw *v1alpha2.SwitchStatus) {
	s.Active = &v1alpha2.ActiveStatus{
		RevisionStatus: *sw.To.DeepCopy(),
		Epoch:          sw.Epoch,
		StartTime:      s.in.Timestamp(),
		CompletionTime: s.in.TimestampPtr(),
	}
	s.continueAfterReturn(s.in.MemoryOfDeletedRelease(&sw.To))
}

// The operator sometimes writes the approved template of the active revision again, for example at a restart. Other
// admission controllers can then change that template. acceptChangesOfAdmission trusts them, as long as the images stay
// the same.
func (s *State) acceptChangesOfAdmission() {
	active := s.Active
	if active != nil && s.environment().All(func(d *world.Instance) bool { return wasWrittenFrom(s.in, &active.RevisionStatus, d) }) {
		active.TemplateHash = s.environment().TemplateHash()
	}
}

// wasWrittenFrom reports whether a Deployment has a template of a revision, or the result of the operator's own write of one.
func wasWrittenFrom(in *world.World, promoted *v1alpha2.RevisionStatus, deployment *world.Instance) bool {
	approved := in.EnvironmentOf(promoted).HashOf(deployment, promoted.TemplateHash)
	write := in.LastTemplateWrite(deployment)
	if write != nil && write.LostDigest == "" && (write.Sent == approved || write.Digest == promoted.Digest) {
		return true
	}
	return deployment.TemplateHash == approved
}
