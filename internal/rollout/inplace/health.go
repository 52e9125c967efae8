// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

func (s *State) isObserving() bool { return s.active.CompletionTime == nil }

// reportHealth says what is wrong with a workload, and whether the active revision is the cause.
//
// For example, a promotion gives worker mail a new image, and its new Pods crash during the observation. That fails the
// revision. But the observation only waits if the promotion has not changed mail, or if its Pods crashed before the promotion too.
//
//guard:i11
func (s *State) reportHealth(workload *v1alpha1.Workload, object *world.Instance, status *v1alpha1.PartStatus) {
	slot := object.Slot
	isWritten := status.Written != "" // the object has the content of the active revision
	pods := s.in.HealthOf(object, s.active.ProgressDeadlineSeconds, time.Time{})
	s.out.WakeBy(pods.ValidUntil)

	// Until the operator has written the new template, the Pods show whether the worker failed before.
	status.FailedBefore = s.lastStatus(slot).FailedBefore
	if !isWritten && s.getsNewPods(workload, object) {
		allPodsKeepFailing := pods.HasRepeatedFault && !pods.Ready
		status.FailedBefore = pods.CrashLoops || allPodsKeepFailing
	}

	// Tell people what is wrong.
	lacksPods := status.AvailableReplicas < status.Replicas
	switch {
	case status.Message != "":
		// An earlier cause is more exact.
	case !isWritten:
		status.Message = "the operator writes its " + string(slot.Kind)
	case pods.CrashLoops:
		status.Message = cmp.Or(pods.Trouble, "its Pods keep crashing")
	case pods.IsUnsteady() || lacksPods:
		status.Message = cmp.Or(pods.Trouble, pods.InitMessage)
	}
	hasNoReadyPod := status.Replicas > 0 && !object.HasServingPod()
	if pods.CrashLoops || hasNoReadyPod {
		s.WorkerOutage = cmp.Or(s.WorkerOutage, "Worker "+workload.Name+" has no working Pod"+causeSuffix(status.Message))
	}

	// The observation waits for a workload that is not available.
	podsWork := !pods.IsUnsteady() && (pods.Ready || status.Replicas == 0)
	if status.UpToDate && !lacksPods && podsWork {
		return
	}
	s.WaitingFor = cmp.Or(s.WaitingFor, slot.String()+" to become available"+causeSuffix(status.Message))

	// The workload can fail the revision only if a rollback could help.
	if !s.isObserving() || status.FailedBefore || !s.rollbackWouldChange(workload) || s.awaitsOldPods(workload) {
		return
	}
	subject := health.Subject{Instance: object, AwaitsContent: !isWritten, UnreadySince: s.lastStatus(slot).UnreadyTime}
	verdict := health.Judge(s.in, s.active, subject)
	s.out.WakeBy(verdict.ValidUntil)
	status.UnreadyTime = verdict.UnreadySince
	s.MayStillFail = s.MayStillFail || verdict.IsUnsteady
	if verdict.Failure != "" && s.Failure == "" {
		s.Failure = verdict.Failure + causeSuffix(status.Message)
		s.FailedPods = object.Pods
	}
}

// getsNewPods reports whether a workload is a worker whose Deployment has another Pod template than the active revision.
//
//guard:i11
func (s *State) getsNewPods(workload *v1alpha1.Workload, object *world.Instance) bool {
	return workload.Kind == v1alpha1.Deployment && ContentHash(s.activeContent, workload) != object.RevisionHash
}

// rollbackWouldChange reports whether a rollback would change a workload. Otherwise the rollback could not help.
//
//guard:i11
func (s *State) rollbackWouldChange(workload *v1alpha1.Workload) bool {
	previous := s.previousContent.Workload(workload.Name)
	return previous == nil || hashOf(render(s.previousContent, previous)) != hashOf(render(s.activeContent, workload))
}

// causeSuffix returns a cause after a colon, or nothing.
func causeSuffix(cause string) string {
	if cause == "" {
		return ""
	}
	return ": " + text.Clip(cause, 256)
}
