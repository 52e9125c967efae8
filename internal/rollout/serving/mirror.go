// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/mirror"
)

// MirroredPods returns the Pods that serve in the place of a Deployment in a workloadRef. candidateWaits is true
// while the candidate waits for people, or for anything else than its own start.
func (s *State) MirroredPods(source world.PartSource, candidateWaits bool) mirror.Pods {
	shown, isReplaced := s.deploymentShownBy(source, candidateWaits)
	pods := mirror.Pods{Generation: source.Generation, Own: !isReplaced}
	if isReplaced {
		pods.Ready = scaleToSource(shown.Ready, shown, source)
		pods.Available = scaleToSource(min(shown.Ready, shown.Available), shown, source)
		pods.Total = max(scaleToSource(shown.Total, shown, source), pods.Ready)
	}
	return pods
}

// ServesTemplateOf reports whether the Pods that serve have the newest template of a Deployment in a workloadRef.
func (s *State) ServesTemplateOf(source world.Source) bool {
	if s.Active == nil {
		return s.AdoptedServes() && source.RunsItsTemplate()
	}
	return slices.Contains(s.Active.Sources, source.Ref())
}

// deploymentShownBy returns the Deployment whose Pods a source shows. isReplaced is false if the source shows its own Pods.
//
// A new worker has no Pods until its promotion, and shows none. But Helm and Flux would wait for people, and then undo the
// upgrade. They look only at the numbers. So while the candidate waits, the worker shows the Pods of the application.
func (s *State) deploymentShownBy(source world.PartSource, candidateWaits bool) (shown world.Deployment, isReplaced bool) {
	isWorker := source.Part != ""
	worker := s.in.Part(world.PartID{Kind: v1alpha1.PartWorker, Name: source.Part}).Deployment
	switch {
	case isWorker && s.Active != nil && worker.Exists && !worker.Foreign:
		return worker, true
	case isWorker && (len(source.ReplicaSets) > 0 || s.runsPart(source.Part) || !candidateWaits):
		return worker, false
	case s.Active == nil:
		return s.in.AdoptedDeployment.Deployment, isWorker
	case s.in.HasNoColors():
		running := world.Find(s.in.Parts, func(part *world.Part) bool { return part.Total > 0 })
		return cmp.Or(running, &world.Part{}).Deployment, true
	}
	return s.in.Deployment(s.Active.Color), true
}

// scaleToSource converts a number of Pods of a Deployment to the size of its source. The sizes differ if the Release has its
// own replicas, and tools call a Deployment ready only with exactly the number in its spec. For example, 3 of 6 Pods
// become 1 if the source has 2 replicas.
func scaleToSource(pods int32, of world.Deployment, source world.PartSource) int32 {
	return int32(int64(min(pods, of.Replicas)) * int64(source.Replicas) / int64(max(1, of.Replicas)))
}
