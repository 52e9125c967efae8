// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/countersign/countersign/api/v1alpha1"
)

// ServingReplicas is the number of Pods that the colors of the promoted revisions should have. active can be nil.
func (w *World) ServingReplicas(active *v1alpha1.ActiveStatus) int32 {
	if active == nil || w.IsUninstalled() || !w.DefersReplicas(active, "") {
		return w.Replicas()
	}
	return max(w.Replicas(), w.Deployment(active.Color).Replicas)
}

// DefersReplicas reports whether the replicas of a worker, or of the color, are meant for a newer template than the active one. The
// active Pods then keep their number if that is larger. For example, v1 serves with 3 Pods:
//
//	the next write                      Pods of v1
//	has v2 and 1 replica                3
//	has 1 replica                       1
//	names another Deployment with 1     3
//
//guard:i2
func (w *World) DefersReplicas(active *v1alpha1.ActiveStatus, worker string) bool {
	written := &w.Spec.Written
	hasMainWorker := w.HasNoColors() && written.HasMainWorkload()
	isMain := worker == "" || (worker == v1alpha1.MainWorker && hasMainWorker)
	if isMain && written.Replicas != nil {
		isDeferred := w.Release.Annotations[v1alpha1.DeferredReplicasAnnotation] == strconv.Itoa(int(*written.Replicas))
		return isDeferred && active.SpecHash != w.SpecHash
	}
	if slices.ContainsFunc(written.Workers, func(entry v1alpha1.Worker) bool { return entry.Name == worker && entry.Replicas != nil }) {
		return false
	}

	source := w.Source
	if worker != "" {
		source = w.SourceOfPart(worker)
	}
	running := cmp.Or(WorkloadBehind(worker, w.WorkloadsOf(&active.RevisionStatus)), &v1alpha1.Workload{})
	if running.Source != "" && source.Name != "" && running.Source != source.Name {
		return true
	}
	return source.DeferredReplicas == strconv.Itoa(int(source.Replicas)) && !slices.Contains(active.Sources, source.Ref())
}
