// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package standby

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/routing"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hazard"
)

// A switch moves only new connections. A proxy or a pool of connections keeps using the previous Pods for as long as they
// run, so the observation would watch a revision that has no users yet. In a rolling update, the end of the old Pods moves
// such clients. So the operator replaces the previous Pods too, but keeps that revision ready for a rollback all the time.
//
// For example, blue has the Pods A and B, and the traffic has moved to green:
//
//	replicas  Pods of blue  what the operator does
//	2         A B           It waits for a minute, and then scales blue to 3.
//	3         A B c         It waits until the successor c is ready.
//	3         A B C         It deletes A, and Kubernetes creates another Pod.
//	3         B C d         It waits until d is ready.
//	3         B C D         It marks B as the first Pod to end, and scales blue to 2.
//	2         C D           Nothing is left to do.
//
// The operator does not start a rolling update for this, because other admission controllers can change a template with each
// write, and because a rollback could not cancel that update. The creation times of the Pods show how far it got, so the
// status needs no field. The observation waits for the last of these Pods, so the pauses end when its time is complete.

const (
	// connectionsMoveAfter leaves the first minute to the new revision. If it fails in that time, open connections never met it.
	connectionsMoveAfter = time.Minute
	// successorRunsFor is how long a successor has to exist before it replaces a Pod. Without a readiness probe, a Pod is
	// ready until it crashes.
	successorRunsFor = 5 * time.Second
)

const movesConnections = "clients with open connections to this Pod have to move to the active revision"

// endOfSwitch is when the Services stopped selecting the previous Pods.
func endOfSwitch(r promoted.Revisions) time.Time {
	return r.Active.StartTime.Add(world.Seconds(max(r.Active.OverlapSeconds, r.Previous.OverlapSeconds)))
}

// isTimeToMoveConnections reports whether the first Pod may terminate that had the traffic before the last promotion.
func isTimeToMoveConnections(out *effect.Output, r promoted.Revisions, services traffic.Services, isUrgent bool) bool {
	switch {
	case isUrgent:
		return out.IsDue(services.EndOfAbortDelay(r.Active.StartTime.Time))
	case observedTimeIsComplete(r.Active):
		return out.IsDue(endOfSwitch(r))
	}
	return out.IsDue(endOfSwitch(r).Add(connectionsMoveAfter))
}

func observedTimeIsComplete(active *v1alpha2.ActiveStatus) bool {
	return active.ObservedSeconds >= active.ObservationSeconds
}

// isBroken reports whether the previous revision had failed, or one of some of its Deployments has failed since its first check.
// Their clients then need the fix urgently. The other Deployments stay warm, because the active revision can be the cause.
func isBroken(r promoted.Revisions, facts Facts, deployments ...*world.Instance) bool {
	since := r.Active.Health.PreviousFailureTime
	failsSinceSwitch := since != nil && since.Sub(r.Active.StartTime.Time) <= world.Seconds(CheckPeriodSeconds)
	isOfDeployments := func(failure health.Failure) bool { return world.Environment(deployments).Has(failure.Slot) }
	return r.Previous.Failed || (failsSinceSwitch && slices.ContainsFunc(facts.Previous.Failures, isOfDeployments))
}

// CheckPeriodSeconds is the longest time between two checks of the standby.
const CheckPeriodSeconds = 5

func teamKeepsPreviousPods(in *world.World, active *v1alpha2.ActiveStatus) bool {
	content := in.ContentOf(&active.RevisionStatus)
	return content == nil || content.Spec.KeepPreviousPods || in.Spec.Written.KeepPreviousPods
}

// notRestartable returns the Deployments of the standby whose Pods stay until it expires, because a new Pod would run an init container
// against the data of the active revision. With spec.revisionServices, the backends that these Pods call stay too.
func notRestartable(in *world.World, r promoted.Revisions) (kept world.Environment) {
	previous := &r.Previous.RevisionStatus
	for _, deployment := range in.EnvironmentOf(previous) {
		isCalled := len(kept) > 0 && len(in.RevisionServicesOf(previous)) > 0
		if isCalled || hazard.InitContainer(&deployment.Template.Spec) != "" {
			kept = append(kept, deployment)
		}
	}
	return kept
}

// warnOfKeptPods says why open connections do not move. The copy of adopted Pods, which has the number 0, never had any.
func warnOfKeptPods(in *world.World, out *effect.Output, r promoted.Revisions, kept world.Environment) {
	if teamKeepsPreviousPods(in, r.Active) || r.Active.Irreversible || r.Previous.RevisionNumber == 0 || !anyHadTraffic(r, kept) {
		return
	}
	out.Warn("Open connections stay with the previous Pods of workload %s until their scale-down, "+
		"because new Pods would run its earlier init container %s again",
		kept[0].Slot.Workload, hazard.InitContainer(&kept[0].Template.Spec)).
		Advise("To move them sooner, lower spec.scaleDownDelaySeconds. To accept that, set spec.keepPreviousPods: true")
}

func anyHadTraffic(r promoted.Revisions, deployments world.Environment) bool {
	return slices.ContainsFunc(deployments.Pods(), func(pod world.Pod) bool { return HadTraffic(r, pod) })
}

// HadTraffic reports whether a Pod of the standby can still have open connections that nothing has asked to close.
func HadTraffic(r promoted.Revisions, pod world.Pod) bool {
	return !pod.Terminating && !pod.Ended && !pod.CreationTime.After(endOfSwitch(r))
}

// AwaitsOpenConnections reports whether the operator has yet to terminate previous Pods that had the traffic.
func AwaitsOpenConnections(in *world.World, r promoted.Revisions) bool {
	if !r.HasUnmodifiedStandby(in) || teamKeepsPreviousPods(in, r.Active) {
		return false
	}
	deployments := in.EnvironmentOf(&r.Previous.RevisionStatus)
	if !r.Active.Irreversible { // Otherwise all Pods terminate without a successor.
		kept := notRestartable(in, r)
		deployments = slices.DeleteFunc(deployments, func(d *world.Instance) bool { return kept.Has(d.Slot) })
	}
	return anyHadTraffic(r, deployments)
}

// mayMoveConnections reports whether the operator may terminate such Pods, once it isTimeToMoveConnections.
func mayMoveConnections(in *world.World, r promoted.Revisions, services traffic.Services) bool {
	active := r.Active
	if teamKeepsPreviousPods(in, active) || !services.IsSettled() || services.IsOverlapping() {
		return false
	}
	activeIsFailing := active.UnreadyTime != nil || active.FailureTime != nil || active.Failed != ""
	return !activeIsFailing && r.HasReadyPods(in) && routing.ServiceWithoutActivePods(in, active) == ""
}

// mayReplacePods reports whether new Pods of the standby may start. After an irreversible revision, their init containers could damage
// the data.
func mayReplacePods(in *world.World, r promoted.Revisions, services traffic.Services) bool {
	activeNeedsCapacity := r.Active.Shortage != nil && !observedTimeIsComplete(r.Active)
	return !r.Active.Irreversible && !activeNeedsCapacity && !services.CanReach(r.Previous.Color) && mayMoveConnections(in, r, services)
}

// replaceNextPod deletes one Pod that had the traffic, if its successor is ready. replicas is the usual size of the standby. The result is 1
// while the Deployment needs one more Pod than that, and otherwise 0.
func replaceNextPod(
	in *world.World, out *effect.Output, r promoted.Revisions, facts Facts, deployment *world.Instance, replicas int32,
) (surge int32) {
	var old, successors []world.Pod
	for _, pod := range deployment.Pods {
		switch {
		case HadTraffic(r, pod):
			old = append(old, pod)
		case !pod.Terminating && !pod.Ended:
			successors = append(successors, pod)
		}
	}
	// The extra Pods of a scale-down end soon, but those of a stuck rolling update never do.
	hasExtraPods := deployment.Replicas == replicas && int32(len(old)+len(successors)) > replicas
	if len(old) == 0 || replicas == 0 || (hasExtraPods && !givesUpOnSuccessors(out, r.Active, false)) {
		return 0
	}

	// An unready Pod is no standby, and its clients get errors. So it needs no successor.
	problem := whySuccessorsFail(in, out, r, deployment, successors)
	givesUpStandby := givesUpOnSuccessors(out, r.Active, problem != nil) || isBroken(r, facts, deployment)
	expendable := slices.DeleteFunc(slices.Clone(old), func(pod world.Pod) bool { return pod.Ready && !givesUpStandby })
	if len(expendable) > 0 && facts.Active.IsHealthy() {
		for _, pod := range expendable {
			out.Delete(effect.Pod, pod.Name, pod.UID, movesConnections)
		}
		return 0
	}
	if problem != nil {
		out.Report(effect.Warning, problem).
			Advise("So open connections stay with the previous Pods until the observation period is over").
			Advise("To move them now, and lose the warm standby: kubectl delete pods -n %s -l %s",
				in.Release.Namespace, in.SelectorOf(deployment.Slot))
		return 1
	}
	if deployment.Replicas != replicas+1 || !deployment.IsComplete(replicas+1) {
		return 1
	}
	mayStillCrash := func(pod world.Pod) bool { return !out.IsDue(pod.CreationTime.Add(successorRunsFor)) }
	isUnproven := !observedTimeIsComplete(r.Active) && slices.ContainsFunc(successors, mayStillCrash)
	if isUnproven || deployment.Ready <= replicas { // this counts the Pods, because the status of the Deployment can be late
		return 1
	}

	out.Do(effect.Delete{
		Kind: effect.Pod, Name: old[0].Name, UID: old[0].UID,
		ByScaling: len(old) == 1, // Kubernetes would replace a deleted Pod before it sees the lower replicas.
		Because:   movesConnections,
	})
	return min(int32(len(old))-1, 1)
}

// givesUpOnSuccessors reports whether the observation waits only for the Pods that had the traffic, and no successor is about to
// replace them.
func givesUpOnSuccessors(out *effect.Output, active *v1alpha2.ActiveStatus, successorsFail bool) bool {
	if !observedTimeIsComplete(active) {
		return false
	}
	isOverdue := active.ObservedTime != nil && out.IsDue(active.ObservedTime.Add(world.Seconds(active.ProgressDeadlineSeconds)))
	return isOverdue || successorsFail || active.Shortage != nil
}

// whySuccessorsFail says why the new Pods of the previous revision cannot replace the old ones, or is nil.
func whySuccessorsFail(
	in *world.World, out *effect.Output, r promoted.Revisions, deployment *world.Instance, successors []world.Pod,
) *effect.Wait {
	onlySuccessors := *deployment
	onlySuccessors.Pods = successors
	limits := health.Limits{SwitchTime: r.Active.StartTime.Time, ProgressDeadlineSeconds: r.Previous.ProgressDeadlineSeconds}
	pods := health.AssessPods(in, health.Workload{Instance: &onlySuccessors, HasService: true}, limits)
	out.WakeBy(pods.ValidUntil)
	trouble := onlySuccessors.DescribeTrouble()
	cause := text.Clip(cmp.Or(trouble, "its new Pod does not stay ready"), 256)

	hasCrashed := func(pod world.Pod) bool { return len(pod.Faults) > 0 }
	failsToRun := len(pods.Failures) > 0 || slices.ContainsFunc(successors, hasCrashed)
	switch {
	case deployment.PodsWithoutCapacity() > 0 && deployment.HasTerminatingPod():
		return nil // the Pod that was deleted last is about to free its capacity
	case deployment.PodsWithoutCapacity() > 0:
		return effect.NewWait("", "There is no capacity for one more Pod of the previous revision: %s", cause)
	case failsToRun || trouble != "":
		return effect.NewWait("", "The previous revision no longer starts: %s", cause)
	}
	return nil
}
