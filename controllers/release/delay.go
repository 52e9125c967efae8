// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/release/observe"
)

// These say how long an event can wait for the next one.
const (
	// progressDelay is for an event that only says that Kubernetes is still at work.
	progressDelay = 2 * time.Second
	// echoDelay is for the operator's own write of a status in which a Release waits. Another decision rarely has more to do, such as
	// stopping the checks of an observation that has just ended. But it can, so the event is not dropped.
	echoDelay = 10 * time.Second
)

// EventDelay returns how long the reconcile for a changed object of a Release can wait, so that it merges with the next one. before is
// nil for a new object, and after for a deleted one. Most events of a release only report the operator's own writes, or steps toward
// the event that it waits for. The simulation uses this function too.
func EventDelay(rel *v1alpha2.Release, before, after client.Object) time.Duration {
	switch echo := echoOf(before, after); {
	case echo != nil && isAtRest(echo):
		return echoDelay
	case echo != nil && beginsPromotion(echo), onlyReportsProgress(before, after), onlyPreparesCandidate(rel, before, after):
		return progressDelay
	}
	return 0
}

// echoOf returns the Release of an event that has only one write of its status, and otherwise nil.
func echoOf(before, after client.Object) *v1alpha2.Release {
	was, existed := before.(*v1alpha2.Release)
	now, exists := after.(*v1alpha2.Release)
	if !existed || !exists || now.Status.Writes != was.Status.Writes+1 {
		return nil
	}
	metadata := was.ObjectMeta
	metadata.ResourceVersion = now.ResourceVersion
	if !equality.Semantic.DeepEqual(metadata, now.ObjectMeta) {
		return nil
	}
	return now
}

// isAtRest reports whether a Release waits for approvals, or for the end of its observation.
func isAtRest(rel *v1alpha2.Release) bool {
	status := &rel.Status
	isWaiting := status.Phase == v1alpha2.PhaseAwaitingApproval || status.Phase == v1alpha2.PhaseObserving
	return isWaiting && !status.Switch.InFlight() && priorityOf(rel, status) == progressPriority
}

// beginsPromotion reports whether the event of a switched Service follows.
func beginsPromotion(rel *v1alpha2.Release) bool {
	sw := rel.Status.Switch
	patchesServices := sw.IsPatchingServices() && len(sw.To.Services) > 0
	return patchesServices && sw.Reason.Promotes() && priorityOf(rel, &rel.Status) != rollbackPriority
}

// onlyReportsProgress reports whether an event is about a Pod that is still starting, or a Deployment that is still busy. Such events come
// in bursts, and each failure or success has an event of its own.
func onlyReportsProgress(before, after client.Object) bool {
	switch now := after.(type) {
	case *corev1.Pod:
		return isHealthyWorkloadPod(now) && !observe.IsReady(now) && podPriority(before, after) == progressPriority
	case *appsv1.Deployment:
		was, existed := before.(*appsv1.Deployment)
		if !existed || was.Generation != now.Generation || !maps.Equal(was.Annotations, now.Annotations) {
			return false
		}
		wanted := ptr.Deref(now.Spec.Replicas, 0)
		isBusy := now.Status.Replicas != wanted || now.Status.UpdatedReplicas != wanted || now.Status.AvailableReplicas != wanted
		return isBusy && now.Status.ReadyReplicas == was.Status.ReadyReplicas && len(now.Status.Conditions) == 0
	}
	return false
}

func isHealthyWorkloadPod(pod *corev1.Pod) bool {
	isAlive := pod.Status.Phase == corev1.PodPending || pod.Status.Phase == corev1.PodRunning
	return isAlive && len(caches.Faults(pod)) == 0 && pod.Labels[v1alpha2.JobLabel] == ""
}

// onlyPreparesCandidate reports whether an event is about a candidate's object, and neither the gate nor a rollback waits for it.
func onlyPreparesCandidate(rel *v1alpha2.Release, before, after client.Object) bool {
	status := &rel.Status
	if status.Active == nil || status.Switch.InFlight() || priorityOf(rel, status) != progressPriority {
		return false
	}
	switch now := after.(type) {
	case *appsv1.ControllerRevision:
		return before == nil
	case *corev1.Pod: // The status of its Deployment follows.
		hasItsLabel := func(revision *v1alpha2.RevisionStatus) bool {
			return revision != nil && revision.Label() == now.Labels[v1alpha2.RevisionLabel]
		}
		mayServe := slices.ContainsFunc([]*v1alpha2.RevisionStatus{&status.Active.RevisionStatus, status.RollbackRevision()}, hasItsLabel)
		isIdle := now.Labels[v1alpha2.ColorLabel] == string(status.Active.Color.Other())
		isReady := isHealthyWorkloadPod(now) && observe.IsReady(now) && now.DeletionTimestamp == nil
		return isIdle && !mayServe && isReady
	case *corev1.Service, *discoveryv1.EndpointSlice:
		isPreview := func(o client.Object) bool {
			return o == nil || o.GetLabels()[v1alpha2.RoleLabel] == v1alpha2.RolePreview
		}
		return isPreview(before) && isPreview(after) && status.Phase == v1alpha2.PhaseAwaitingApproval
	}
	return false
}
