// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollback

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// A failed revision can hold what the target of its rollback needs to become ready, such as all connections of a database. A workload
// without any ready Pod has no users to lose, so the operator scales it to zero before the switch. If that does not help the target,
// or the request is withdrawn, the workload starts again.

// StopFailedWorkloads updates status.active.stopped. The claim of the active color then leaves those workloads without Pods.
func StopFailedWorkloads(
	in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services, progress Progress,
) promoted.Revisions {
	if r.Active == nil || services.IsSwitching() {
		return r
	}
	r = r.Clone()
	active := r.Active
	if progress.pending == nil {
		// Pods that are ready only briefly must not cause one stop after another.
		hasRecovered := r.HasReadyPods(in) && (!r.IsObserving() || active.ObservedSeconds > 0)
		if hasRecovered || in.IsScaledToZero() {
			active.Stopped = nil
		}
		return r
	}
	target := in.InColors(active.Color.Other())
	for _, deployment := range r.Environment(in) {
		hasFailed := !deployment.HasServingPod() && slices.ContainsFunc(deployment.CurrentPods(), world.Pod.HasFailed)
		if hasFailed && target.Any(mayLackResource) {
			first := &v1alpha2.StoppedWorkloads{Time: in.Timestamp(), Replicas: map[string]int32{}, Evidence: *progress.pending}
			active.Stopped = cmp.Or(active.Stopped, first)
			active.Stopped.Replicas[deployment.Slot.Workload] = r.Size(in)(deployment.Slot.Workload)
		}
	}
	if stopped := Stopped(in, r, services, progress); len(stopped) > 0 {
		out.WakeBy(endOfStop(in, active))
		out.Warn("The operator scales Deployment %s to zero, because it has no ready Pod, and may hold what the rollback needs",
			stopped[0].Name).
			Advise("It starts again if the previous revision still fails after %s", wording.Duration(health.SharedFailureLimit))
		resetCrashBackoff(out, target, active.Stopped.Time.Time)
	}
	return r
}

// resetCrashBackoff replaces the crashed Pods from before a time, because the kubelet can delay their next start by five minutes.
func resetCrashBackoff(out *effect.Output, target world.Environment, before time.Time) {
	hasCrashed := func(fault world.Fault) bool { return !fault.IsOver && fault.Exits > 0 }
	for _, pod := range target.Pods() {
		if pod.CreationTime.Before(before) && slices.ContainsFunc(pod.Faults, hasCrashed) {
			out.Delete(effect.Pod, pod.Name, pod.UID, "a rollback needs this Pod, which is in a crash back-off")
		}
	}
}

// mayLackResource is false if the Pods of a rollback's target cannot even start, for example without their image or ServiceAccount.
func mayLackResource(target *world.Instance) bool {
	runsUnready := func(pod world.Pod) bool { return !pod.Ready && (pod.HasFailed() || pod.Trouble == "") }
	return target.PodsWithoutCapacity() > 0 || slices.ContainsFunc(target.CurrentPods(), runsUnready)
}

// endOfStop gives the target the progress deadline only while it is still starting.
func endOfStop(in *world.World, active *v1alpha2.ActiveStatus) time.Time {
	limit := world.Seconds(active.ProgressDeadlineSeconds)
	if slices.ContainsFunc(in.InColors(active.Color.Other()).Pods(), world.Pod.HasFailed) {
		limit = min(limit, health.SharedFailureLimit)
	}
	return active.Stopped.Time.Add(limit)
}

// Stopped returns the active Deployments that should have no Pods, until the traffic has left them.
func Stopped(in *world.World, r promoted.Revisions, services traffic.Services, progress Progress) world.Environment {
	if r.Active.Stopped == nil || in.HasPassed(endOfStop(in, r.Active)) {
		return nil
	}
	return slices.DeleteFunc(r.Environment(in), func(deployment *world.Instance) bool {
		staysStopped := progress.pending != nil && !deployment.HasServingPod()
		if services.IsSwitching() {
			staysStopped = deployment.Replicas == 0
		}
		return r.Active.Stopped.Replicas[deployment.Slot.Workload] == 0 || !staysStopped
	})
}
