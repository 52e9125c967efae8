// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package parts

import (
	"cmp"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// StartBeforePromotion returns the write that runs a new worker of the candidate. ok is false if its Deployment is up to date. The
// promotion then finds the same content, and keeps the Pods. active can be nil.
//
//guard:i19
func StartBeforePromotion(
	in *world.World, active *v1alpha1.ActiveStatus, candidate *revision.Revision, worker string,
) (write effect.ApplyPart, ok bool) {
	s := State{in: in}
	object := in.Worker(worker)
	content := s.renderPart(candidate, candidate.Workload(v1alpha1.PartWorker, worker))
	write = effect.ApplyPart{
		Seen:          effect.SeenPartOf(world.IDOf(*content), object),
		Epoch:         cmp.Or(active, &v1alpha1.ActiveStatus{}).Epoch,
		Content:       content,
		Sent:          hashOf(content),
		Replicas:      in.Spec.Workload(v1alpha1.PartWorker, worker).Replicas,
		Metadata:      s.metadataFor(worker),
		IsOfCandidate: true,
	}
	return write, !object.IsTerminating() && changesSettings(write, object)
}

// metadataFor returns what the new object of a part inherits. A rollback can restore a part whose source is gone, and the policies
// of the cluster may still require some metadata. Such a part takes that of the main Deployment.
func (s *State) metadataFor(part string) propagation.Metadata {
	if source := s.in.SourceOfPart(part); source.Name != "" {
		return source.Metadata
	}
	return s.in.Source.Metadata
}
