// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package colors

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/hostaliases"
	"github.com/countersign/countersign/internal/rollout/world"
)

// With spec.revisionServices, a Pod keeps calling the backends of its own revision while it serves its last requests. So the workloads of
// such a revision end in the order of spec.workloads:
//
//	web-green              api-green
//	is scaled to zero      keeps running
//	its Pods have ended    is scaled to zero
//
// Only Pods from before the last switch can have clients. After an observation, the standby usually has none, and ends immediately.

// urgentPatience is how long a terminating caller can delay a candidate, which may be a hotfix, or the end of an observation.
const urgentPatience = 30 * time.Second

// AwaitsCallers reports whether a candidate with a revision label has to let the workloads in its color end, before it writes its templates.
func AwaitsCallers(in *world.World, color v1alpha2.Color, label string) bool {
	called, _ := CalledBackends(in, color, true)
	return called.Any(func(d *world.Instance) bool { return d.RevisionHash != label })
}

// CalledBackends returns the Deployments of a color that an earlier workload may still call. until is when the grace period of such a
// caller ends, or zero.
func CalledBackends(in *world.World, color v1alpha2.Color, isUrgent bool) (called world.Environment, until time.Time) {
	for _, ending := range endingRevisions(in, color) {
		active := in.Release.Status.Active
		endOfSwitch := active.StartTime.Add(world.Seconds(max(active.OverlapSeconds, ending.overlapSeconds)))
		hasCallers := false
		for _, deployment := range ending.deployments {
			if hasCallers && deployment.RevisionHash == ending.label && deployment.Replicas > 0 {
				called = append(called, deployment)
			}
			hadTraffic := slices.DeleteFunc(slices.Clone(deployment.Pods), func(pod world.Pod) bool {
				return pod.Ended || pod.ContentHash != ending.label || pod.CreationTime.After(endOfSwitch)
			})
			for _, pod := range hadTraffic {
				if end := endOfCalls(pod, isUrgent); end.IsZero() || !in.HasPassed(end) {
					hasCallers = true
					until = v1alpha2.Earliest(until, end)
				}
			}
		}
	}
	return called, until
}

// An endingRevision has served before the active one, and calls its own backends.
type endingRevision struct {
	label string
	// deployments are in the order in which they end.
	deployments    world.Environment
	overlapSeconds int32
}

// endingRevisions includes a revision that is no longer stored, because no rollback can return to it.
func endingRevisions(in *world.World, color v1alpha2.Color) (all []endingRevision) {
	status := &in.Release.Status
	if status.Active == nil {
		return nil
	}
	known := []string{status.Active.Label()}
	for _, revision := range []*v1alpha2.RevisionStatus{status.RollbackRevision(), rolledBack(status)} {
		if revision == nil || in.StoredRevision(revision.Digest) == nil {
			continue
		}
		known = append(known, revision.Label())
		if len(in.RevisionServicesOf(revision)) > 0 {
			all = append(all, endingRevision{revision.Label(), in.EnvironmentFor(in.WorkloadsOf(revision), color), revision.OverlapSeconds})
		}
	}
	forgotten := in.InColors(color).Find(func(d *world.Instance) bool {
		return !slices.Contains(known, d.RevisionHash) && len(hostaliases.Added(d.Template)) > 0
	})
	if forgotten != nil {
		all = append(all, endingRevision{label: forgotten.RevisionHash, deployments: inOrderOfActive(in, color)})
	}
	return all
}

// inOrderOfActive sorts the Deployments of a color like the workloads of the active revision. Those that it has removed come last.
func inOrderOfActive(in *world.World, color v1alpha2.Color) world.Environment {
	workloads := in.WorkloadsOf(&in.Release.Status.Active.RevisionStatus)
	position := func(d *world.Instance) int {
		if i := slices.IndexFunc(workloads, func(w v1alpha2.Workload) bool { return w.Name == d.Slot.Workload }); i >= 0 {
			return i
		}
		return len(workloads)
	}
	return slices.SortedStableFunc(slices.Values(in.InColors(color)), func(a, b *world.Instance) int { return position(a) - position(b) })
}

func rolledBack(status *v1alpha2.ReleaseStatus) *v1alpha2.RevisionStatus {
	if status.RolledBack == nil {
		return nil
	}
	return &status.RolledBack.RevisionStatus
}

// endOfCalls returns until when the operator waits for a Pod. It is zero until the Pod is deleted. On a lost node, it never ends.
func endOfCalls(pod world.Pod, isUrgent bool) time.Time {
	if !pod.Terminating {
		return time.Time{}
	}
	grace := min(pod.GracePeriod, pod.DeclaredGracePeriod)
	if isUrgent {
		grace = min(grace, urgentPatience)
	}
	return pod.DeletionTime.Add(grace)
}
