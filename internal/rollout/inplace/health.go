// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// reportHealth says what is wrong with a workload, and records whether it failed before the promotion reached it.
func (s *Workloads) reportHealth(workload *v1alpha2.Workload, object *world.Instance, status *v1alpha2.InPlaceStatus) {
	slot := object.Slot
	isWritten := status.Written != ""
	subject := health.Workload{Instance: object, HasService: v1alpha2.ServesTraffic(s.active.Services, workload.Name)}
	pods := health.AssessPods(s.in, subject, health.Limits{ProgressDeadlineSeconds: s.active.ProgressDeadlineSeconds})
	s.out.WakeBy(pods.ValidUntil)
	fails := len(pods.Failures) > 0
	failsTotally := fails && pods.Failures[0].Extent == health.Total

	status.FailedBefore = s.lastStatus(slot).FailedBefore
	isRecreated := object.StatefulSet != nil && object.StatefulSet.CreationTime.After(s.active.StartTime.Time) // with any annotations
	if object.Digest != s.active.Digest && !isRecreated {
		status.FailedBefore = failsTotally || (fails && isWritten)
	}

	lacksPods := status.AvailableReplicas < status.Replicas
	switch {
	case status.Message != "":
	// An earlier cause is more exact.
	case !isWritten:
		status.Message = "the operator writes its " + string(slot.Kind)
	case fails:
		status.Message = cmp.Or(object.DescribeTrouble(), pods.Failures[0].Cause)
	case lacksPods || pods.IsUnknown:
		status.Message = cmp.Or(object.DescribeTrouble(), object.DescribeStartup())
	}
	if failsTotally || (status.Replicas > 0 && pods.LacksPods) {
		s.Outage = cmp.Or(s.Outage, "Workload "+workload.Name+" has no working Pod"+causeSuffix(status.Message))
	}
	if !status.UpToDate || lacksPods || fails {
		s.WaitingFor = cmp.Or(s.WaitingFor, slot.String()+" to become available"+causeSuffix(status.Message))
	}
}

// WithUpdateState adds what the in-place update knows about a workload of the active revision.
func (s *Workloads) WithUpdateState(subject health.Workload) health.Workload {
	workload := s.activeContent.Workload(subject.Slot.Workload)
	subject.AwaitsContent = !s.HasActiveContent(subject.Slot)
	subject.IsExcused = workload == nil || statusOf(s.Status, subject.Slot).FailedBefore || s.awaitsOldPods(workload)
	subject.IsInBothRevisions = workload != nil && !s.rollbackWouldChange(workload)
	wasInPrevious := s.previousContent.Workload(subject.Slot.Workload) != nil
	isChanged := workload != nil && wasInPrevious && !subject.IsInBothRevisions
	if isChanged && !subject.AwaitsContent {
		subject.HasReplacedPrevious = workload.Kind == v1alpha2.StatefulSetKind || (subject.HasService && workload.UsesRecreate())
	}
	return subject
}

// AllHaveActiveContent reports whether the operator has written each in-place workload of the active revision.
func (s *Workloads) AllHaveActiveContent() bool {
	if s.activeContent == nil {
		return len(s.Status) == 0
	}
	return !slices.ContainsFunc(s.activeContent.InPlace(), func(w v1alpha2.Workload) bool { return !s.HasActiveContent(w.Slot("")) })
}

// rollbackWouldChange reports whether a rollback would change a workload.
func (s *Workloads) rollbackWouldChange(workload *v1alpha2.Workload) bool {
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
