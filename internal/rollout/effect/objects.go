// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"github.com/countersign/countersign/internal/rollout/world"
)

// Kinds of the objects that the operator deletes, orphans or marks.
const (
	ConfigMap             = "ConfigMap"
	ControllerRevision    = "ControllerRevision"
	CronJob               = "CronJob"
	Deployment            = "Deployment"
	Job                   = "Job"
	PersistentVolumeClaim = "PersistentVolumeClaim"
	Pod                   = "Pod"
	ReplicaSet            = "ReplicaSet"
	Secret                = "Secret"
	Service               = "Service"
	ServiceAccount        = "ServiceAccount"
	StatefulSet           = "StatefulSet"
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
	// IsCleanup is true if no later write needs the object to be gone, so that a denial delays none of them.
	IsCleanup bool
	// Because is the reason for this write, which the debug log shows.
	Because string
}

// Orphan replaces the owners of a Deployment, a CronJob, a snapshot or a stored revision. The object keeps working without the
// Release, and Kubernetes deletes it with the last of its Owners, also if the operator no longer runs.
type Orphan struct {
	Ref
	Owners []Ref
	// HasEpoch is true if the object has v1alpha2.EpochAnnotation.
	HasEpoch bool
	// Protected keeps the labels by which the admission policies protect the object. Otherwise it is managed by its users from then
	// on.
	Protected bool
}

// DropInheritedLabels removes the team's labels from a preview Service or a revision Service that version 0.5.0 or earlier has created.
type DropInheritedLabels struct {
	Service string
	// Original is the listed Service of a preview. A revision Service has inherited only from the Release.
	Original string
}

// MarkDependency writes the annotations of package pruning to an object that Pods need. An empty value removes an annotation.
type MarkDependency struct {
	Ref
	Annotations map[string]string
}

// CopyRef refers to the snapshot of a ConfigMap or Secret, unless it was modified.
func CopyRef(c world.Copy) Ref {
	return Ref{Kind: string(c.Kind), Name: c.Name, UID: c.UID, ResourceVersion: c.ResourceVersion}
}

// Delete deletes an object, but not a newer one with the same name.
func (o *Output) Delete(kind, name, uid, because string) {
	o.Do(Delete{Kind: kind, Name: name, UID: uid, Because: because})
}

// CleanUp deletes an object that the Release no longer needs.
func (o *Output) CleanUp(ref Ref, because string) {
	o.Do(Delete{Ref: ref, IsCleanup: true, Because: because})
}

// InstanceRef refers to a Deployment or CronJob of the Release, whatever has changed in it.
func InstanceRef(instance *world.Instance) Ref {
	return Ref{Kind: string(instance.Slot.Kind), Name: instance.Name, UID: instance.UID}
}

// DeleteInstance deletes a Deployment or CronJob with its Jobs and Pods, unless it has changed since it was read.
func DeleteInstance(instance *world.Instance, because string) Delete {
	ref := InstanceRef(instance)
	ref.ResourceVersion = instance.ResourceVersion
	// After a background deletion, the ReplicaSets could start Pods for as long as a finalizer keeps their Deployment:
	// https://kubernetes.io/docs/concepts/architecture/garbage-collection/#cascading-deletion
	return Delete{Ref: ref, Because: because, Foreground: instance.HasFinalizers}
}

// TerminatePod deletes a Pod that must not run, and removes its routing labels, so that neither a finalizer nor its grace period keeps
// it in a Service. The operator first confirms with live reads that the Pod, the status and the Services are as the decision saw them.
type TerminatePod struct {
	Name, UID, ContentHash string
	// GraceSeconds limits the Pod's own grace period.
	GraceSeconds int64
	// SelectorLabels are the keys of further labels to remove, for Services that still have the team's own selector.
	SelectorLabels []string
	// ReplicaSet is its owner, which would replace it. It has no Name if there is none, or if it has to stay.
	ReplicaSet Ref
	// Services are those of the Release. None may have a larger epoch than the status.
	Services []string
}

// UnroutePod removes the routing labels of a terminating Pod, which keeps its grace period.
type UnroutePod struct{ Name, UID string }

// SetPodRole sets v1alpha2.RoleLabel on a Pod. An empty Role removes the label.
type SetPodRole struct{ Name, UID, Role string }
