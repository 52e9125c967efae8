// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import "github.com/countersign/countersign/internal/rollout/world"

// Kinds of the objects that the operator deletes or orphans.
const (
	ConfigMap          = "ConfigMap"
	ControllerRevision = "ControllerRevision"
	CronJob            = "CronJob"
	Deployment         = "Deployment"
	Job                = "Job"
	Pod                = "Pod"
	ReplicaSet         = "ReplicaSet"
	Secret             = "Secret"
	Service            = "Service"
)

// Ref is an object in the namespace of the Release, as a decision read it. A write fails if the object now has another
// UID or ResourceVersion. Leave the ResourceVersion empty if other changes of the object must not delay the write.
type Ref struct{ Kind, Name, UID, ResourceVersion string }

// Delete deletes an object with everything that it owns. It succeeds if the object is already gone.
type Delete struct {
	Ref
	// Foreground keeps the object until its Pods have ended.
	Foreground bool
	// Now deletes a Pod without waiting for its node.
	Now bool
	// ByScaling leaves a Pod to its ReplicaSet, which ends it first when it gets fewer replicas.
	ByScaling bool
	// Because is the reason for this write, which the debug log shows.
	Because string
}

// Orphan replaces the owners of a Deployment, a CronJob, a copy or a stored revision. The object keeps working without the
// Release, and Kubernetes deletes it with the last of its Owners, also if the operator no longer runs.
type Orphan struct {
	Ref
	Owners []Ref
	// Part is true if the object runs a worker or CronJob.
	Part bool
	// Protected keeps the labels by which the admission policies protect the object. Otherwise it belongs to people from then on.
	Protected bool
}

// CopyRef refers to the copy of a ConfigMap or Secret, unless somebody has changed it.
func CopyRef(c world.Copy) Ref {
	return Ref{Kind: string(c.Kind), Name: c.Name, UID: c.UID, ResourceVersion: c.ResourceVersion}
}

// Delete deletes an object, but not a newer one with the same name.
func (o *Output) Delete(kind, name, uid, because string) {
	o.Do(Delete{Ref: Ref{Kind: kind, Name: name, UID: uid}, Because: because})
}
