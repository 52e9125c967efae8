// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/propagation"
	"github.com/countersign/countersign/internal/workload/restart"
)

// Source is a Deployment from which a Release takes its Pod template. The operator pauses it. Kubernetes creates no
// ReplicaSet for a paused Deployment, so it runs nothing once the operator has deleted the old ones.
type Source struct {
	// Name and Hash are empty if the object is missing or unusable. World.SpecProblems then says why.
	Name, Hash string
	// CronJob is true if the object is a CronJob. Paused then means that it is suspended.
	CronJob    bool
	UID        string
	Generation int64
	// CreationTime is when somebody created the object.
	CreationTime time.Time
	// Gone is true if the Deployment does not exist.
	Gone bool
	// Labeled is true when it has v1alpha1.TemplateOfLabel with the name of the Release.
	Labeled, Paused bool
	// StatusIsCurrent is true when Kubernetes has seen its newest spec.
	StatusIsCurrent bool
	// RollingOut is true while it has Pods of another template.
	RollingOut bool
	// Replicas is the number in the spec of a Deployment.
	Replicas int32
	// DeferredReplicas is the value of v1alpha1.DeferredReplicasAnnotation.
	DeferredReplicas string
	// Metadata is what the operator's Deployments and CronJobs inherit from the object.
	Metadata propagation.Metadata
	// UnusedSince is since when this process has seen the spec without a former source, or zero.
	UnusedSince time.Time
	// MayRunAlone is true if the policies let a former source run its Pods without a Release.
	MayRunAlone bool
	// MirroredPods is what the operator last told the Deployment to show in its status.
	MirroredPods mirror.Pods
	// StatusMatchesMirror is true if its status shows the MirroredPods.
	StatusMatchesMirror bool
	// RunRequest is when somebody last asked for one run of a CronJob, in seconds since 1970, or 0.
	RunRequest int64
	// RestartRequest is the last request to restart its Pods.
	RestartRequest restart.Request
	// UsesRecreate is true if its strategy is Recreate.
	UsesRecreate bool
	// ReplicaSets are read while it may have some. Those without Pods come first.
	ReplicaSets []ReplicaSet
	// HasTerminatingReplicaSet is true while a deleted ReplicaSet waits for its Pods to end.
	HasTerminatingReplicaSet bool
	// InitialContent is what the source of a part ran before the Release arrived, and InitialHash is its hash. It is nil if a
	// Deployment has no ReplicaSet, or if a CronJob has never started a Job.
	InitialContent *v1alpha1.Workload
	InitialHash    string
	// InitialPodsAreMissing is true if no Pod shows that this content has run, for example because a policy refuses its Pods.
	InitialPodsAreMissing bool
	// HasJob is true while a Job of a CronJob runs.
	HasJob bool
	// WasScheduled is true if a CronJob ran until the operator suspended it, and its manifest has not suspended it since.
	WasScheduled bool
	// Unchanged is true if the spec of that CronJob is still the same. Reverted is true if its last change has restored earlier
	// content. Only FormerSources have Reverted.
	Unchanged, Reverted bool
}

// PartSource is the object from which a worker or CronJob takes its content.
type PartSource struct {
	Part string
	Source
}

// SourceOfPart returns the source of a part of the spec. It is the zero value if the part has no usable one.
func (w *World) SourceOfPart(name string) Source {
	return ptr.Deref(Find(w.PartSources, func(s *PartSource) bool { return s.Part == name }), PartSource{}).Source
}

// OldPodsRemain reports whether the Deployment that a worker comes from may still run Pods of its own.
func (w *World) OldPodsRemain(part *v1alpha1.Workload) bool {
	if part.Kind != v1alpha1.PartWorker || part.Source == "" {
		return false
	}
	return slices.ContainsFunc(w.PartSources, func(s PartSource) bool {
		mayRunPods := !s.PausedByRelease() || s.HasTerminatingReplicaSet || len(s.ReplicaSets) > 0
		return !s.CronJob && s.Name == part.Source && mayRunPods
	})
}

// Ref identifies the object and its content.
func (s Source) Ref() v1alpha1.Source {
	return v1alpha1.Source{ConfigRef: v1alpha1.ConfigRef{Kind: s.Kind(), Name: s.Name}, Hash: s.Hash}
}

// AllSources returns the objects in the workloadRefs of the spec. That of the blue/green workload is first, and has no Part.
func (w *World) AllSources() []PartSource {
	if w.Spec.BlueGreenSource() == "" {
		return w.PartSources
	}
	return append([]PartSource{{Source: w.Source}}, w.PartSources...)
}

// Sources identifies these objects and the hook Jobs of the steps, with their content.
func (w *World) Sources() (all []v1alpha1.Source) {
	for _, s := range w.AllSources() {
		all = append(all, s.Ref())
	}
	return append(all, w.hookSources()...)
}

// SourcesWithoutPods lists the objects in workloadRefs for which no Pod shows what ran before the Release. Once the operator has stored the
// initial revision, each of its sources keeps that answer, so that scaling changes no digest.
//
//guard:i6
func (w *World) SourcesWithoutPods() (refs []v1alpha1.ConfigRef) {
	stored := cmp.Or(w.StoredRevision(w.Release.Status.Arrived), &revision.Stored{})
	for _, source := range w.AllSources() {
		ref := source.Ref().ConfigRef
		lacksPods := source.InitialContent == nil || source.InitialPodsAreMissing
		if source.Part == "" {
			lacksPods = w.AdoptedDeployment.Total == 0
		}
		if slices.ContainsFunc(stored.Sources, func(old v1alpha1.Source) bool { return old.ConfigRef == ref }) {
			lacksPods = slices.Contains(stored.WithoutPods, ref)
		}
		if lacksPods {
			refs = append(refs, ref)
		}
	}
	return refs
}

// SourceGenerations is the sum of the generations of all sources. It grows with each change of one of them.
func (w *World) SourceGenerations() int64 {
	sum := w.Source.Generation
	for _, s := range w.PartSources {
		sum += s.Generation
	}
	return sum
}

// ReplicaSet is a ReplicaSet of a Source.
type ReplicaSet struct {
	Name, UID string
	// TemplateHash is empty for an old ReplicaSet without Pods.
	TemplateHash string
	Replicas     int32
	// OfColor is true if it has the label of a Release. That happens only after a restore.
	OfColor bool
}

// PausedByRelease reports whether the operator has paused the Deployment.
func (s Source) PausedByRelease() bool { return s.Labeled && s.Paused }

// RunsItsTemplate reports whether the Deployment would start no new template if somebody resumed it. Its template has
// Pods already or, if the Deployment is scaled to zero, a ReplicaSet.
//
//guard:i17
func (s Source) RunsItsTemplate() bool {
	return slices.ContainsFunc(s.ReplicaSets, func(set ReplicaSet) bool { return set.TemplateHash == s.Hash && s.Hash != "" })
}

// MayResume reports whether a former source can run without the Release. It stays paused if it would otherwise start a template
// that people may not have approved, or run beside the CronJob that the Release has promoted.
//
// For example, an upgrade adds the Release and a new image, and Helm rolls it back. The Deployments and CronJobs then resume.
//
//guard:i17
func (s Source) MayResume(active *v1alpha1.ActiveStatus) bool {
	if !s.CronJob {
		return s.RunsItsTemplate()
	}
	return active == nil && s.WasScheduled && (s.Unchanged || s.Reverted)
}

// AwaitsAdoption reports whether the Source can still start Pods. Until then, it is not known which of them serve.
func (w *World) AwaitsAdoption() bool {
	status := &w.Release.Status
	if w.Source.Name == "" || status.Active != nil {
		return false
	}
	if !w.Source.PausedByRelease() {
		return true
	}
	// Kubernetes may not have seen the pause yet. That no longer matters after the operator has adopted the Deployment.
	isAdopted := status.Adopted != nil && status.Adopted.Name == w.Source.Name
	return !w.Source.StatusIsCurrent && !isAdopted
}

// RefusesRecreate reports whether a new Release names a Deployment whose versions must not run at the same time. A Release that has
// begun to work keeps releasing, because its team would otherwise have no way to ship a fix.
func (w *World) RefusesRecreate() bool {
	status := &w.Release.Status
	hasDigest := status.Candidate != nil && status.Candidate.Digest != ""
	hasBegun := status.Active != nil || hasDigest || w.RevisionOfDeletedRelease.Digest != ""
	return w.Spec.Unused.Recreate && !hasBegun
}

// IsUninstalled reports whether the Source and all Services are gone, as after the uninstall of a chart that does not
// contain the Release. No request can then reach a Pod.
//
//guard:i2
func (w *World) IsUninstalled() bool {
	mayReachColor := func(svc Service) bool { return svc.Exists && svc.Worker == "" }
	return w.Source.Gone && len(w.OrphanedServices) == 0 && !slices.ContainsFunc(w.Services, mayReachColor)
}

// Kind is the kind of the object.
func (s Source) Kind() v1alpha1.ConfigKind {
	if s.CronJob {
		return v1alpha1.CronJobKind
	}
	return v1alpha1.Deployment
}
