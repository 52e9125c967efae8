// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

const (
	// restartPenalty is how long a restarted container still counts as failing. Without a readiness probe, it is ready immediately, so
	// its crashes would never add up.
	restartPenalty = 10 * time.Second
	// reportingLag covers the way of a result through the kubelet and the caches, and the whole seconds of the status.
	reportingLag = 3 * time.Second
)

// Workload is a Deployment of a revision.
type Workload struct {
	*world.Instance
	// HasService is true if it is behind a listed Service. TargetPorts are the ports to which those Services send traffic.
	HasService  bool
	TargetPorts []intstr.IntOrString
	// AwaitsContent is true until an in-place update has written the revision. Its Pods then say nothing about that revision.
	AwaitsContent bool
	// IsInBothRevisions is true for an in-place workload that the promotion has not changed.
	IsInBothRevisions bool
	// HasReplacedPrevious is true for a changed in-place workload whose Pods stop before the new ones start, such as a database.
	// The previous revision then depends on the new Pods too.
	HasReplacedPrevious bool
	// IsExcused is true if it failed before the promotion, or waits for adopted Pods to terminate. Its failures count as Unknown.
	IsExcused bool
}

func (a *assessor) addWorkload(w Workload) {
	var failure *Failure
	var hasWorkingPod, hasOldPod, canStillFail bool
	var workingNewPods int32
	for _, pod := range w.Pods {
		switch {
		case pod.Terminating:
		case w.AwaitsContent || pod.RevisionHash != w.RevisionHash:
			hasOldPod = hasOldPod || !pod.Ended
			hasWorkingPod = hasWorkingPod || pod.Ready
		default:
			found := a.assessPod(w, pod)
			failure = later(failure, found)
			if found == nil && w.isWorking(pod) {
				workingNewPods++
			}
			canStillFail = canStillFail || pod.HasFailed() || !pod.StartTime.IsZero()
		}
	}
	hasWorkingNewPod := workingNewPods > 0
	if failure != nil && !hasWorkingPod && !hasWorkingNewPod {
		failure.Extent = Total
	}
	if failure == nil && w.cannotCreatePods() {
		canStillFail = true
		failure = a.assessMissingPods(w)
	}

	a.LacksPods = a.LacksPods || !w.HasServingPod()
	// The successor of a StatefulSet's Pod starts only when that Pod is gone.
	lacksMembers := w.StatefulSet != nil && !w.IsInBothRevisions && workingNewPods < w.Replicas
	isUpdating := lacksMembers || (hasOldPod && !w.HasRolledOut())
	switch {
	case failure != nil && !w.IsExcused:
		failure.Slot = w.Slot
		failure.IsInBothRevisions = w.IsInBothRevisions
		cannotRun := failure.Fault == nil || failure.Fault.Exits > 0 // A failed probe can also come from a dependency.
		failure.BreaksPrevious = w.HasReplacedPrevious && failure.Extent == Total && cannotRun
		failure.Lag = probeLag(w.Instance)
		a.Failures = append(a.Failures, *failure)
	case failure != nil || !hasWorkingNewPod || isUpdating:
		a.IsUnknown = true
		a.IsStuck = a.IsStuck || w.IsExcused || !canStillFail
	}
}

func later(x, y *Failure) *Failure {
	if x == nil || (y != nil && y.Time.After(x.Time)) {
		return y
	}
	return x
}

// assessPod returns nil unless the Pod is failing.
func (a *assessor) assessPod(w Workload, pod world.Pod) (failure *Failure) {
	for _, fault := range pod.Faults {
		failure = later(failure, a.assessFault(w, fault))
	}
	if failure != nil || pod.StartTime.IsZero() {
		return failure
	}
	a.StartingPod = cmp.Or(a.StartingPod, pod.Name)
	isOverdue := a.expireAt(a.in.DeadlineAfter(pod.StartTime, a.ProgressDeadlineSeconds))
	if !isOverdue {
		return nil
	}
	return a.missedDeadline("Pod "+pod.Name+" did not become ready", cmp.Or(pod.Trouble, pod.DescribeStartup()))
}

// assessFault returns nil if a fault is over or tolerated.
func (a *assessor) assessFault(w Workload, fault world.Fault) *Failure {
	failure := &Failure{Cause: fault.Cause, Fault: &fault, Time: a.in.Now}
	if !fault.ExitTime.IsZero() {
		failure.Time = fault.ExitTime
	}
	lastChange := cmp.Or(fault.RestartTime, fault.ExitTime)
	isFirstRestart := fault.Exits == 1 || (!fault.RunTime.IsZero() && fault.RunTime.Before(a.SwitchTime))
	mayRecover := isFirstRestart && !w.hasServicePort(fault.Container)

	switch {
	case w.exitsOnPurpose(fault):
		return nil
	case fault.IsOver && (mayRecover || !lastChange.After(a.SwitchTime)):
		return nil
	case fault.IsOver:
		if isForgotten := a.expireAt(lastChange.Add(fault.ReportDelay + restartPenalty)); isForgotten {
			return nil
		}
	case mayRecover:
		limit := a.ProgressDeadlineSeconds
		if w.HasService { // Users wait for this Pod.
			limit = a.ReadinessGraceSeconds
		}
		if isOverdue := a.expireAt(lastChange.Add(world.Seconds(limit))); !isOverdue {
			a.IsUnknown = true
			return nil
		}
	}
	return failure
}

func (a *assessor) assessMissingPods(w Workload) *Failure {
	isOverdue := a.expireAt(a.in.DeadlineAfter(a.SwitchTime, a.ProgressDeadlineSeconds))
	if !isOverdue {
		return nil
	}
	return a.missedDeadline(string(w.Slot.Kind)+" "+w.Name+" did not start a Pod", cmp.Or(w.Trouble, a.in.DeniedWrite))
}

func (a *assessor) missedDeadline(what, why string) *Failure {
	cause := what + " within " + wording.Seconds(a.ProgressDeadlineSeconds)
	if why != "" {
		cause += ": " + text.Clip(why, 384)
	}
	return &Failure{Cause: cause, Time: a.in.Now}
}

// cannotCreatePods reports whether the Deployment or its Pods are rejected for anything but a quota.
func (w Workload) cannotCreatePods() bool {
	isRejected := w.Trouble != "" && !w.OverQuota && len(w.CurrentPods()) == 0
	return w.AwaitsContent || isRejected
}

// exitsOnPurpose is true for a consumer that exits after a number of tasks. A server also exits with 0 when the kubelet stops it for
// its liveness probe.
func (w Workload) exitsOnPurpose(fault world.Fault) bool {
	return fault.Exits > 0 && fault.ExitCode == 0 && !w.HasService
}

// isWorking is also true while the kubelet delays the restart of such a consumer.
func (w Workload) isWorking(pod world.Pod) bool {
	return pod.Ready || slices.ContainsFunc(pod.Faults, func(fault world.Fault) bool { return !fault.IsOver && w.exitsOnPurpose(fault) })
}

// hasServicePort reports whether a container declares a target port. If none does, each regular container of the template may serve.
func (w Workload) hasServicePort(name string) bool {
	isTarget := func(port corev1.ContainerPort) bool {
		hasNumber := slices.Contains(w.TargetPorts, intstr.FromInt32(port.ContainerPort))
		return hasNumber || slices.Contains(w.TargetPorts, intstr.FromString(port.Name))
	}
	pod := w.Template.Spec
	servers := slices.DeleteFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool {
		return !slices.ContainsFunc(c.Ports, isTarget)
	})
	if len(servers) == 0 && w.HasService {
		servers = pod.Containers
	}
	return slices.ContainsFunc(servers, func(c corev1.Container) bool { return c.Name == name })
}

// probeLag is how long the kubelet can take to report that a Pod has begun or ceased to fail.
func probeLag(deployment *world.Instance) time.Duration {
	var seconds int32
	for _, c := range slices.Concat(deployment.Template.Spec.InitContainers, deployment.Template.Spec.Containers) {
		for _, probe := range []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe} {
			if probe != nil {
				seconds = max(seconds, probe.PeriodSeconds*max(probe.FailureThreshold, probe.SuccessThreshold, 1)+probe.TimeoutSeconds)
			}
		}
	}
	return world.Seconds(seconds) + reportingLag
}
