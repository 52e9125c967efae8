// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// ApplyPart creates or changes the Deployment or CronJob of a part. The write fails if another one has changed
// the epoch of the object since it was read. So a slow process cannot restore the content of an earlier switch.
type ApplyPart struct {
	// Seen is the object as it was read. It has no UID if it does not exist.
	Seen SeenPart
	// Epoch is that of the active revision, or 0 before the first promotion.
	Epoch int64
	// Content is what the object runs, with the copies and the pinned images. It is nil if the object already has it.
	// Sent is the hash of that content in both cases. It is empty if the active revision has removed the part.
	Content *v1alpha1.Workload
	Sent    string
	// Replicas of a worker. Nil keeps the number.
	Replicas *int32
	// Suspend is for a CronJob.
	Suspend bool
	// Metadata is what a new object inherits.
	Metadata propagation.Metadata
	// IsOfCandidate is true for a new worker that starts before its promotion.
	IsOfCandidate bool
}

// SeenPart is what a write compares with the object of a part.
type SeenPart struct {
	world.PartID
	UID, ResourceVersion, Epoch string
	Generation                  int64
}

// SeenPartOf returns what was read of the object of a part.
func SeenPartOf(id world.PartID, p world.Part) SeenPart {
	return SeenPart{PartID: id, UID: p.UID, ResourceVersion: p.ResourceVersion, Epoch: p.Epoch, Generation: p.Generation}
}

// DeletePart deletes the object of a part as it was read, with its Jobs and Pods.
//
//guard:i19
func DeletePart(p world.Part) Delete {
	return Delete{
		Ref:     Ref{Kind: p.ID.ObjectKind(), Name: p.Name, UID: p.UID, ResourceVersion: p.ResourceVersion},
		Because: "no revision that runs has this worker or CronJob",
	}
}

// RunOnce creates a Job from the CronJob of a part, unless that CronJob has changed since it was read.
type RunOnce struct {
	Seen SeenPart
	Job  string
}
