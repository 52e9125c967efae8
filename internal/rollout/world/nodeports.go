// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

// NodePortsAreApproved reports whether a revision has the change of the type or the node ports that waits on a Service.
func NodePortsAreApproved(with *v1alpha2.RevisionStatus, svc *Service) bool {
	waiting := svc.Manifest.NodePorts
	return waiting != nil && slices.ContainsFunc(with.NodePortChanges, func(approved v1alpha2.NodePortChange) bool {
		return approved.ID() == waiting.ID()
	})
}

// unapprovedNodePorts returns the change that a listed Service gets with the next promotion, or nil.
func (w *World) unapprovedNodePorts(svc *Service) *v1alpha2.NodePortChange {
	active := w.Release.Status.Active
	if svc == nil || (active != nil && NodePortsAreApproved(&active.RevisionStatus, svc)) {
		return nil
	}
	return svc.Manifest.NodePorts
}

// unapprovedNodePortChanges returns those changes for all Services of the spec.
func (w *World) unapprovedNodePortChanges() (changes []v1alpha2.NodePortChange) {
	for _, ref := range w.Spec.Written.Services {
		if change := w.unapprovedNodePorts(w.Service(ref.Name)); change != nil {
			changes = append(changes, *change)
		}
	}
	return changes
}

// nodePortChangesOf returns the changes that belong to the newest revision. They are no lasting part of the manifests, so a known
// revision keeps its own, and with them its hash. For example, v2 has a new image, and moves a node port:
//
//	what happens                     waiting change  the newest revision is
//	v2 is applied                    to 30081        v2 with that change
//	v2 is promoted                   none            v2 with that change, which is the active revision
//	helm rollback applies v1         to 30080        v1 without a change, which is the rollback target
//	the operator has rolled back     to 30080        v1 with that change, a new candidate
func (w *World) nodePortChangesOf(newest revision.Revision) []v1alpha2.NodePortChange {
	status := &w.Release.Status
	waiting := w.unapprovedNodePortChanges()
	known := status.PromotedRevisions()
	if status.RolledBack != nil {
		known = append(known, &status.RolledBack.RevisionStatus)
	}
	hasChanges := func(r *v1alpha2.RevisionStatus) bool { return len(r.NodePortChanges) > 0 }
	if len(waiting) == 0 && !slices.ContainsFunc(known, hasChanges) {
		return nil
	}

	for _, same := range known {
		newest.NodePortChanges = same.NodePortChanges
		if newest.Hash() != same.RevisionHash {
			continue
		}
		if len(waiting) == 0 || same == status.RollbackRevision() {
			return same.NodePortChanges
		}
		break
	}
	return waiting
}
