// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package parts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

func (s *State) isObserving() bool { return s.active.CompletionTime == nil }

// judgeHealth says what is wrong with a part, and whether the active revision is the cause.
//
// For example, a promotion gives worker mail a new image, and its new Pods crash during the observation. That fails the
// revision. But the observation only waits if the promotion has not changed mail, or if its Pods crashed before the promotion too.
//
//guard:i11
func (s *State) judgeHealth(part *v1alpha1.Workload, object world.Part, status *v1alpha1.PartStatus) {
	id := world.IDOf(*part)
	isWritten := status.Written != "" // the object has the content of the active revision
	health := s.in.HealthOf(object.Deployment, s.active.ProgressDeadlineSeconds, time.Time{})
	s.out.WakeBy(health.ValidUntil)

	// Until the operator has written the new template, the Pods show whether the worker failed before.
	status.FailedBefore = s.lastStatus(id).FailedBefore
	if !isWritten && s.getsNewPods(part, object) {
		allPodsKeepFailing := health.HasRepeatedFault && !health.Ready
		status.FailedBefore = health.CrashLoops || allPodsKeepFailing
	}

	// Tell people what is wrong.
	lacksPods := status.AvailableReplicas < status.Replicas
	switch {
	case status.Message != "":
		// An earlier cause is more exact.
	case !isWritten:
		status.Message = "the operator writes its " + id.ObjectKind()
	case health.CrashLoops:
		status.Message = cmp.Or(health.Trouble, "its Pods keep crashing")
	case health.IsUnsteady() || lacksPods:
		status.Message = cmp.Or(health.Trouble, health.InitMessage)
	}
	hasNoReadyPod := status.Replicas > 0 && !slices.ContainsFunc(object.Pods, world.Pod.IsServing)
	if health.CrashLoops || hasNoReadyPod {
		s.WorkerOutage = cmp.Or(s.WorkerOutage, "Worker "+part.Name+" has no working Pod"+causeSuffix(status.Message))
	}

	// The observation waits for a part that is not available.
	podsWork := !health.IsUnsteady() && (health.Ready || status.Replicas == 0)
	if status.UpToDate && !lacksPods && podsWork {
		return
	}
	s.WaitingFor = cmp.Or(s.WaitingFor, id.String()+" to become available"+causeSuffix(status.Message))

	// The part can fail the revision only if a rollback could help.
	if !s.isObserving() || status.FailedBefore || !s.rollbackWouldChange(part) || s.awaitsOldPods(part) {
		return
	}
	isDown := object.Replicas > 0 && !health.Ready && !waitsForRoom(object)
	if !isWritten { // the Pods run other content, so their health says nothing
		health = world.Health{}
		isDown = true
	}
	s.watchDeadlines(id, health, isDown, status)
	if s.Failure != "" && s.FailedPods == nil {
		s.FailedPods = object.Pods
	}
}

// getsNewPods reports whether a part is a worker whose Deployment has another Pod template than the active revision.
//
//guard:i11
func (s *State) getsNewPods(part *v1alpha1.Workload, object world.Part) bool {
	return part.Kind == v1alpha1.PartWorker &&
		s.renderPart(s.activeContent, part).Template.Labels[v1alpha1.ContentLabel] != object.RevisionHash
}

// watchDeadlines fails the revision for a part that keeps failing, or that is down for too long.
//
//guard:i11
func (s *State) watchDeadlines(id world.PartID, health world.Health, isDown bool, status *v1alpha1.PartStatus) {
	s.MayStillFail = s.MayStillFail || isDown || health.IsUnsteady()
	fail := func(what string) {
		s.Failure = cmp.Or(s.Failure, fmt.Sprintf("The %s %s%s", id, what, causeSuffix(status.Message)))
	}
	switch {
	case health.CrashLoops:
		fail("is in a crash loop")
	case health.StartTimedOut:
		fail(fmt.Sprintf("has a Pod that did not become ready within %s", wording.Seconds(s.active.ProgressDeadlineSeconds)))
	}
	if !isDown && !health.HasRepeatedFault {
		return
	}

	status.UnreadyTime = s.lastStatus(id).UnreadyTime
	if status.UnreadyTime == nil || status.UnreadyTime.Before(&s.active.StartTime) {
		status.UnreadyTime = s.in.EndOfReading()
	}
	limit := s.active.ProgressDeadlineSeconds
	if health.HasRepeatedFault {
		limit = s.active.ReadinessGraceSeconds
	}
	deadline := s.in.DeadlineAfter(status.UnreadyTime.Time, limit)
	s.out.WakeBy(deadline)
	if s.in.HasPassed(deadline) {
		fail(fmt.Sprintf("was not ready for %s", wording.Seconds(limit)))
	}
}

// waitsForRoom reports whether a worker waits for quota, a node or a volume, or for its old Pods to end. Its content is
// not the cause of that.
//
//guard:i11
func waitsForRoom(worker world.Part) bool {
	isNew := func(pod world.Pod) bool {
		return !pod.Terminating && !pod.Ended && pod.RevisionHash == worker.RevisionHash
	}
	if slices.ContainsFunc(worker.Pods, isNew) {
		newPodHasRoom := slices.ContainsFunc(worker.Pods, func(pod world.Pod) bool { return isNew(pod) && !pod.Unschedulable })
		return !newPodHasRoom
	}
	return worker.OverQuota || slices.ContainsFunc(worker.Pods, func(pod world.Pod) bool { return pod.Terminating })
}

// rollbackWouldChange reports whether a rollback would change a part. Otherwise the rollback could not help.
//
//guard:i11
func (s *State) rollbackWouldChange(part *v1alpha1.Workload) bool {
	previous := s.previousContent.Workload(part.Kind, part.Name)
	return previous == nil || hashOf(s.renderPart(s.previousContent, previous)) != hashOf(s.renderPart(s.activeContent, part))
}

// causeSuffix returns a cause after a colon, or nothing.
func causeSuffix(cause string) string {
	if cause == "" {
		return ""
	}
	return ": " + text.Clip(cause, 256)
}
