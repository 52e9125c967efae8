// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/mirror"
)

// MirroredPods returns the Pods that serve in the place of a source. candidateWaits is true
// while the candidate waits for approval, or for anything other than its own start.
func (s *State) MirroredPods(source world.Source, candidateWaits bool) mirror.Pods {
	shown, isReplaced := s.deploymentShownBy(source, candidateWaits)
	pods := mirror.Pods{Generation: source.Generation, Own: !isReplaced}
	if isReplaced {
		pods.Ready = scaleToSource(shown.Ready, shown, source)
		pods.Available = scaleToSource(min(shown.Ready, shown.Available), shown, source)
		pods.Total = max(scaleToSource(shown.Total, shown, source), pods.Ready)
	}
	return pods
}

// ServesTemplateOf reports whether the Pods that serve have the newest template of a source.
func (s *State) ServesTemplateOf(source world.Source) bool {
	if s.Active == nil {
		return s.Adoption.Serves() && source.RunsItsTemplate()
	}
	return slices.Contains(s.Active.Sources, source.Ref())
}

// deploymentShownBy returns the Deployment whose Pods a source shows. isReplaced is false if the source shows its own Pods.
// A new workload has no serving Pods until its promotion. But Helm and Flux look only at the numbers, so they would wait for the
// approvers, and then undo the upgrade. While the candidate waits, such a source therefore shows other Pods of the application.
func (s *State) deploymentShownBy(source world.Source, candidateWaits bool) (shown *world.Instance, isReplaced bool) {
	mayBorrow := candidateWaits && len(source.ReplicaSets) == 0
	if s.Active == nil {
		first := &s.in.Sources[0]
		return &first.Adopted.Instance, mayBorrow && first.Workload != source.Workload
	}

	serving := s.activeInstances()
	isOfSource := func(d *world.Instance) bool {
		return d.Slot.Kind == v1alpha2.Deployment && d.Slot.Workload == source.Workload
	}
	if i := slices.IndexFunc(serving, isOfSource); i >= 0 {
		return serving[i], serving[i].IsManaged()
	}
	own := s.in.Instance(s.in.Spec.Workload(source.Workload).Slot(s.Active.Color))
	if own.IsManaged() || !mayBorrow {
		return own, own.IsManaged()
	}
	if i := slices.IndexFunc(serving, func(d *world.Instance) bool { return d.Total > 0 }); i >= 0 {
		return serving[i], true
	}
	return own, true
}

// scaleToSource converts a number of Pods of a Deployment to the size of its source. The sizes differ if the Release has its
// own replicas, and tools call a Deployment ready only with exactly the number in its spec. For example, 3 of 6 Pods
// become 1 if the source has 2 replicas.
func scaleToSource(pods int32, of *world.Instance, source world.Source) int32 {
	return int32(int64(min(pods, of.Replicas)) * int64(source.Replicas) / int64(max(1, of.Replicas)))
}
