// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package serving is the stage that watches the active revision, and keeps the previous revision ready for a
// rollback. A rollback has to work in an emergency, so it needs no approvals. Decide calls the stage three times:
//
//	Watch            observes the active revision, and may request a rollback or a repair
//	CopyAdopted      runs a copy of the adopted Deployment in the color that the candidate leaves free
//	SyncDeployments  scales, restarts and restores the Deployments of promoted revisions
//
// Only a rollback to the previous revision needs no approval. Otherwise, one person could roll back past a
// security fix. Applying the previous revision counts as a rollback too, because that is what helm rollback and
// git revert do.
//
// Package health decides whether the active revision has failed. Time in which the operator could not watch the Pods
// counts neither as observation nor against a deadline.
//
// Each file has one topic:
//
//	switches.go     which revision is active after a switch
//	observation.go  whether the active revision fails, and when its observation ends
//	jobs.go         the checks of the observation that are Jobs
//	previous.go     the checks of the previous revision
//	failure.go      what follows from the verdict of package health
//	stop.go         failed workloads that may hold what a rollback needs
//	idlecolor.go    when a candidate need not wait for the observation
//	rollback.go     the start of a rollback, and requests for one
//	revert.go       an apply of the previous revision as such a request
//	redeploy.go     a rollback to a revision that has no Pods any more
//	prepromotion.go the effect of an irreversible pre-promotion Job on a rollback
//	services.go     new, deleted and changed Services
//	reclaim.go      the Services that a rollback needs again
//	scaling.go      the Deployments of the two colors
//	workloads.go    the workloads that only one of two revisions has
//	connections.go  the replacement of the previous Pods, which moves open connections
//	room.go         a shortage of quota or nodes for the active Pods
//	restart.go      restarts of the active Pods
//	adopted.go      when package adoption may copy or terminate the adopted Pods
//	mirror.go       the Pods that a source shows in its status
//	restore.go      a Release from a backup
//	return.go       what a Release remembers when it returns after its deletion
package serving

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/adoption"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
)

// State is the state of the active revision, and of the revision that is the rollback target.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output
	// traffic says how far the last switch got.
	traffic traffic.State

	// Active and Previous are the next values of these fields of the status. Each can be nil.
	Active   *v1alpha2.ActiveStatus
	Previous *v1alpha2.PreviousStatus
	// Adoption has the Pods that ran before the Release existed.
	Adoption adoption.State
	// UnconfirmedRestore is the revision from a backup that waits for a confirmation, or nil.
	UnconfirmedRestore *v1alpha2.RestoreStatus
	// InPlace has the in-place workloads of the active revision.
	InPlace inplace.State
	// Checks are the results of the checks after the switch.
	Checks checklist.List
	// Health is the assessment of the active revision during its observation.
	Health health.Assessment
	// SwitchRequest is the rollback, the repair or the end of an overlap that this stage requests, or nil.
	SwitchRequest *effect.SwitchRequest
	// RolledBackRevision is the revision that a rollback replaced in this decision, or nil.
	RolledBackRevision *v1alpha2.ActiveStatus
	// RedeployingPrevious is true while the operator deploys the previous revision to the idle color for a
	// rollback.
	RedeployingPrevious bool
	// SpecIsRollbackTarget is true if the previous revision has been reapplied. The operator treats that as a
	// request for a rollback, and deploys no candidate.
	SpecIsRollbackTarget bool
	// UnreachableCheck says which check gets no response, if the operator's own network can be the cause. Otherwise it is nil.
	UnreachableCheck *effect.Wait
	// KnowsPods is true if this decision has looked at the Deployments, so that MirroredPods has a current result.
	KnowsPods bool

	// passedImages is the next status.passedImages.
	passedImages map[string]v1alpha2.PassedImage
	// previousFailures are the failures of the previous revision during the observation.
	previousFailures []health.Failure
	// pendingRollback is set while a rollback waits for the Pods of its target. It has no message if the rollback was requested.
	pendingRollback *v1alpha2.RollbackEvidence
	// startedForRollback are the in-place workloads that a rollback waits for.
	startedForRollback []v1alpha2.Slot
	// promotionStarts is true if a promotion starts at the end of this decision. Watch cannot know that yet.
	promotionStarts bool
	// applyRequestsRollback is true if an apply requests a rollback, and no annotation does.
	applyRequestsRollback bool
}

// Watch observes the active revision from the decision to switch to it until its observation ends. If the revision
// fails, the result requests a rollback.
func Watch(in *world.World, services traffic.State) State {
	s := FromStatus(in, services)
	s.UnconfirmedRestore = nil

	// 1. Bring status.active up to date, because everything below reads it. The deleted Services are first, so that a
	// completed rollback does not take them over.
	s.completeListedServices()
	s.forgetDeletedServices()
	s.followCompletedSwitch()
	s.acceptChangesOfAdmission()

	// 2. Look at the in-place workloads. The warning and the observation below need the result.
	s.InPlace = inplace.Watch(s.in, s.Active, s.automaticRollbackTarget())

	// 3. Take over from the sources.
	adoption.PauseSources(in, &s.out, s.promoted())
	s.Adoption = adoption.Track(in, &s.out, s.promoted())

	// 4. Ask for a switch. The first request wins, so a rollback comes before each change of the Services. An apply is
	// one way to request that rollback, so detectRollbackByApply comes before the observation.
	s.detectRollbackByApply()
	s.rollBackOnRequest()
	s.observeActiveRevision()
	s.rollBackIfDeploymentIsGone()
	s.continueReclaim()
	s.endObservationIfRequested()
	s.passedImages = nextPassedImages(in, s.Active, s.RolledBackRevision, s.ReadyPods)
	s.measureAfterRollback()
	s.routeNewServices()
	s.repairDriftedServices()
	s.endOverlapIfDue()

	// 5. Recreate missing objects of the active and previous revisions, and free capacity for pending Pods. makeRoom is last,
	// because it must not take Pods that a rollback needs.
	s.storeActiveRevisionIfLost()
	s.startPreviousAfterReturn()
	s.stopFailedWorkloads()
	s.replaceLostPodsAfterRollback()
	s.makeRoom()

	// 6. Remove the in-place workloads of other revisions, unless steps 4 and 5 have started them for a rollback, or they still serve.
	kept := slices.Concat(s.nextBackends(), s.slotsAwaitingHandover())
	s.InPlace = inplace.RemoveOthers(s.InPlace, kept, s.formerBackends(), s.traffic.Switch)
	return s
}

// SyncDeployments scales and repairs the Deployments of the active and the previous revision, after it is
// clear whether this decision starts a promotion.
func SyncDeployments(s State, idleUse effect.IdleColorUse, promotion *effect.SwitchRequest) State {
	s.copyStatusFields()

	// 1. Take note of what the stages candidate and gate have decided, because everything below depends on it.
	if idleUse.StartsIrreversibleJob {
		s.markIrreversible()
	}
	if idleUse.ReplacesPrevious {
		if s.IsObserving() {
			s.Active.IdleColor = v1alpha2.IdleColorLent
		}
		s.retirePrevious()
	}
	s.promotionStarts = promotion != nil
	if s.promotionStarts && s.Active == nil {
		// This cannot wait for the end of the switch, because the Deployment may be modified while traffic moves.
		s.Previous = s.Adoption.CopyAsPrevious(idleUse.Candidate.Other())
	}

	if s.in.IsUninstalled() {
		s.scaleBothColorsToZero()
		return s
	}

	// 2. End the Pods that nothing needs. The idle color keeps its Pods while it has the previous revision, so that
	// revision retires first.
	s.retirePreviousIfDue()
	s.scaleDownIdleColor(idleUse)
	s.deleteStrayDeployments(idleUse)
	s.Adoption = adoption.TerminatePods(s.Adoption, &s.out, s.promoted(), s.hasTakenOver)

	// 3. Keep the promoted revisions running. trackRestart only adds a restart to the status, and syncActiveDeployments
	// then replaces the Pods.
	s.trackRestart()
	s.scalePreviousDeployments(idleUse)
	s.syncActiveDeployments()
	s.reportAutomaticRollback()
	s.KnowsPods = true
	return s
}

// FollowSwitch only notes which revision is active after a switch.
func FollowSwitch(in *world.World, services traffic.State) State {
	s := FromStatus(in, services)
	s.followCompletedSwitch()
	s.Adoption = adoption.FromStatus(in, s.Active)
	return s
}

// FromStatus returns the state that the status has.
func FromStatus(in *world.World, services traffic.State) State {
	status := &in.Release.Status
	s := State{
		in:                 in,
		out:                effect.NewOutput(in),
		traffic:            services,
		Active:             status.Active,
		Previous:           status.Previous,
		Adoption:           adoption.FromStatus(in, status.Active),
		UnconfirmedRestore: status.Restore,
		InPlace:            inplace.State{Status: status.InPlaceWorkloads, FormerReplicas: status.FormerReplicas},
		Checks:             checklist.FromStatus(status, v1alpha2.StagePostPromotion),
		passedImages:       status.PassedImages,
	}
	s.copyStatusFields()
	return s
}

// Output returns the writes, events and faults that this stage has decided so far.
func (s *State) Output() effect.Output { return s.out }

// FillStatus sets the fields of the status that this stage owns.
func (s *State) FillStatus(status *v1alpha2.ReleaseStatus) {
	status.Active = s.Active
	status.Previous = s.Previous
	status.Adopted = s.Adoption.Status
	status.Restore = s.UnconfirmedRestore
	status.InPlaceWorkloads = s.InPlace.Status
	status.FormerReplicas = s.InPlace.FormerReplicas
	status.AdoptedDigest = s.Adoption.InitialDigest
	status.PassedImages = s.passedImages
}

// copyStatusFields copies the fields that this stage changes in place. So a change shows neither in the World nor in an
// earlier State.
func (s *State) copyStatusFields() {
	s.Active = s.Active.DeepCopy()
	s.Previous = s.Previous.DeepCopy()
}

// Routes returns where the Services belong.
func (s *State) Routes() effect.Routes {
	return effect.Routes{Active: s.Active, Adopted: s.Adoption.Status}
}

// requestSwitch asks stage traffic for a switch. The first request of a decision wins.
func (s *State) requestSwitch(request effect.SwitchRequest) {
	s.SwitchRequest = cmp.Or(s.SwitchRequest, &request)
}

// isSwitching reports whether the operator is changing the Services, or will at the end of this decision.
func (s *State) isSwitching() bool {
	return s.SwitchRequest != nil || s.promotionStarts || s.traffic.PatchingSwitch() != nil
}

// trafficIsSettled reports whether the endpoints have followed the last switch, and no other switch is about to start.
func (s *State) trafficIsSettled() bool { return !s.isSwitching() && s.traffic.SwitchInFlight() == nil }
