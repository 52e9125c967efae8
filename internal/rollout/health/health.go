// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package health decides whether the Pods of a workload fail the active revision. The rules are the same for every strategy:
//
//	the Pods                                                    the revision fails
//	one is at fault, and a Service has no ready Pod             immediately
//	one is in a crash loop, or misses the progress deadline     immediately
//	one is at fault                                             after readinessGraceSeconds
//	none is ready                                               after progressDeadlineSeconds
//
// A Pod is at fault if it crashes, exceeds a limit or fails a probe. Drains, scaling and lost nodes are not its fault. A workload
// that serves no traffic may crash once, and may wait for capacity.
package health

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/deadlines"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// Subject is a workload of the active revision.
type Subject struct {
	*world.Instance
	// AwaitsContent is true until an in-place update has written the active revision. Its Pods then say nothing about that revision.
	AwaitsContent bool
	// UnreadySince is that of the last Verdict, or nil.
	UnreadySince *metav1.Time
}

// Verdict is the result of Judge.
type Verdict struct {
	// Failure says why the workload fails the revision, or is empty.
	Failure string
	// IsOutage is true if that failure leaves a Service without a ready Pod.
	IsOutage bool
	// UnreadySince is when the deadlines began, or nil if none is running.
	UnreadySince *metav1.Time
	// IsUnsteady is true while a Pod has yet to show that it can run.
	IsUnsteady bool
	// ValidUntil is when time alone changes the verdict, or zero.
	ValidUntil time.Time
}

// Judge applies the rules to one workload. Crashes from before the switch do not count.
//
//guard:i11
func Judge(in *world.World, active *v1alpha1.ActiveStatus, subject Subject) Verdict {
	var pods world.Health
	if !subject.AwaitsContent {
		pods = in.HealthOf(subject.Instance, active.ProgressDeadlineSeconds, active.StartTime.Time)
	}
	servesTraffic := v1alpha1.ServesTraffic(active.Services, subject.Slot.Workload)
	needsPods := subject.Slot.Kind == v1alpha1.Deployment && !in.WantsNoPods(subject.Slot.Workload)
	isDeleted := !subject.Exists && !subject.AwaitsContent
	isOutage := servesTraffic && needsPods && (isDeleted || !subject.HasServingPod())
	lacksReadyPod := needsPods && !pods.Ready && !waitsForCapacity(subject.Instance)
	isAtFault := pods.HasRepeatedFault || pods.CrashLoops || pods.StartTimedOut
	if servesTraffic && pods.HasPodAtFault {
		isAtFault = true
	}

	verdict := Verdict{IsUnsteady: pods.IsUnsteady(), ValidUntil: pods.ValidUntil}
	if !isAtFault && !isOutage && !lacksReadyPod && !subject.AwaitsContent {
		return verdict
	}
	verdict.IsUnsteady = true
	verdict.UnreadySince = subject.UnreadySince
	if subject.UnreadySince == nil || subject.UnreadySince.Before(&active.StartTime) {
		verdict.UnreadySince = in.EndOfReading()
	}
	limit := active.ProgressDeadlineSeconds
	deadline := in.DeadlineAfter(verdict.UnreadySince.Time, limit)
	if isAtFault {
		limit = active.ReadinessGraceSeconds
		deadline = verdict.UnreadySince.Add(world.Seconds(limit))
	}

	switch slot := subject.Slot; {
	case isOutage && (isAtFault || isDeleted || in.HasPassed(deadline)):
		verdict.Failure = fmt.Sprintf("No Pod of %s is ready", slot)
		verdict.IsOutage = true
	case pods.CrashLoops:
		verdict.Failure = fmt.Sprintf("A Pod of %s is in a crash loop", slot)
	case pods.StartTimedOut:
		verdict.Failure = fmt.Sprintf("A Pod of %s did not become ready within %s", slot, wording.Seconds(active.ProgressDeadlineSeconds))
	case in.HasPassed(deadline):
		verdict.Failure = fmt.Sprintf("Some Pods of %s were not ready for %s", slot, wording.Seconds(limit))
	default:
		verdict.ValidUntil = deadlines.Earliest(verdict.ValidUntil, deadline)
	}
	return verdict
}

// waitsForCapacity reports whether new Pods wait for quota, a node or a volume, or for the old Pods to terminate.
//
//guard:i11
func waitsForCapacity(deployment *world.Instance) bool {
	isNew := func(pod world.Pod) bool {
		return !pod.Terminating && !pod.Ended && pod.RevisionHash == deployment.RevisionHash
	}
	if slices.ContainsFunc(deployment.Pods, isNew) {
		return !slices.ContainsFunc(deployment.Pods, func(pod world.Pod) bool { return isNew(pod) && !pod.Unschedulable })
	}
	return deployment.OverQuota || slices.ContainsFunc(deployment.Pods, func(pod world.Pod) bool { return pod.Terminating })
}
