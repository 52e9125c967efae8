// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// StatefulSet is the team's object in the slot of that kind. Its Instance describes what the operator has made it run, and so
// Exists only while it is held, and has a valid ControllerRevision of the operator.
type StatefulSet struct {
	// Owner is the Release in its v1alpha2.TemplateOfLabel, or empty.
	Owner string
	// IsHeld is statefulset.IsHeld.
	IsHeld       bool
	CreationTime time.Time
	FirstOrdinal int32
	// CurrentRevision is the pointer, and UpdateRevision has the team's newest template.
	CurrentRevision, UpdateRevision string
	// IsUpdating is true until Kubernetes has seen that template, and has no Pod of another one.
	IsUpdating bool
	// CountsPods is true if its status has Pods. That stays so while Kubernetes replaces the only one.
	CountsPods bool
	// OwnRevision is the ControllerRevision that the Instance describes: the current one, or else the operator's newest. It can be empty.
	OwnRevision string
	// OwnRevisions has all that the operator has for it. An Invalid one has other data than its name says.
	OwnRevisions []RevisionObject
	// UnlabeledPods come from a template of the team, and lack the labels of the slot.
	UnlabeledPods []Pod
}

// StatefulSetNamed returns the instance of a StatefulSet. The result is never nil.
func (w *World) StatefulSetNamed(name string) *Instance {
	return w.Instance(v1alpha2.Slot{Kind: v1alpha2.StatefulSetKind, Workload: name})
}

// Holds reports whether the StatefulSet of an instance exists, and leaves its updates to this Release.
func (w *World) Holds(instance *Instance) bool {
	return instance.StatefulSet != nil && instance.StatefulSet.IsHeld && instance.StatefulSet.Owner == w.Release.Name
}

// Members returns all Pods of a StatefulSet, with or without the labels of its slot.
func (d *Instance) Members() []Pod {
	return slices.Concat(d.Pods, cmp.Or(d.StatefulSet, &StatefulSet{}).UnlabeledPods)
}

// HasPromotedStatefulSet reports whether a revision has a StatefulSet. active can be nil.
func HasPromotedStatefulSet(active *v1alpha2.ActiveStatus, name string) bool {
	return active != nil && slices.ContainsFunc(active.Sources, func(source v1alpha2.Source) bool {
		return source.Kind == v1alpha2.StatefulSetKind && source.Name == name
	})
}

// MemberKeysOf returns the keys by which a Service keeps choosing one Pod of the StatefulSet in a slot. It is empty for other slots.
func MemberKeysOf(svc *Service, slot v1alpha2.Slot) map[string]string {
	if slot.Kind != v1alpha2.StatefulSetKind {
		return nil
	}
	keys, _ := statefulset.SplitSelector(svc.Manifest.Selector)
	if statefulset.NamesOtherPod(keys, slot.Workload) { // That change waits for its promotion.
		keys, _ = statefulset.SplitSelector(svc.Selector)
	}
	return keys
}

// RunningImagesOfStatefulSets returns the tags that the StatefulSets of the spec already run, with their digests. active can be nil.
func (w *World) RunningImagesOfStatefulSets(active *v1alpha2.ActiveStatus) (images []string) {
	for _, source := range w.Sources {
		if !source.IsStatefulSet {
			continue
		}
		if !HasPromotedStatefulSet(active, source.Name) {
			images = imageref.Merge(images, w.AdoptedImagesOf(&source))
			continue
		}
		if running := w.ContentOf(&active.RevisionStatus).StatefulSet(source.Name); running != nil {
			for _, container := range imageref.TaggedContainers(running.Template.Spec) {
				images = imageref.Merge(images, imageref.Resolved(container.Image, active.Images))
			}
		}
	}
	return images
}

// AdoptedImagesOf returns the tags of a StatefulSet's adopted Pods, with the digests that the first of these Pods reports.
func (w *World) AdoptedImagesOf(source *Source) (images []string) {
	if !source.IsStatefulSet || source.InitialContent == nil {
		return nil
	}
	for _, pod := range w.StatefulSetNamed(source.Name).Members() {
		if pod.ControllerRevision != w.Release.Status.HeldStatefulSets[source.Name].AdoptedRevision {
			continue
		}
		for _, container := range imageref.TaggedContainers(source.InitialContent.Template.Spec) {
			images = imageref.Merge(images, imageref.PinAll([]corev1.Container{container}, pod.Images))
		}
	}
	return images
}

// StatefulSetThatRollbackKeeps names a running StatefulSet that the next promotion both adopts and changes, or is empty. The rollback
// target lacks it, so no rollback could undo that change. active can be nil.
func (w *World) StatefulSetThatRollbackKeeps(active *v1alpha2.ActiveStatus) string {
	for _, source := range w.Sources {
		joinsLater := source.IsStatefulSet && active != nil && !HasPromotedStatefulSet(active, source.Name)
		if joinsLater && source.InitialContent != nil && !source.InitialPodsAreMissing && !source.RunsItsTemplate() {
			return source.Name
		}
	}
	return ""
}

// DataUpgradesOfSpec compares the spec with the revision that it would replace.
func (w *World) DataUpgradesOfSpec() []revision.DataUpgrade {
	if !slices.ContainsFunc(w.Sources, func(source Source) bool { return source.IsStatefulSet }) {
		return nil
	}
	status := &w.Release.Status
	newest := w.NewestRevision()
	newest.Images = cmp.Or(status.Candidate, &v1alpha2.CandidateStatus{}).Images
	switch {
	case status.Active != nil:
		return newest.DataUpgradesFrom(w.ContentOf(&status.Active.RevisionStatus))
	case w.InitialRevision != nil:
		return newest.DataUpgradesFrom(&w.InitialRevision.Revision)
	}
	return nil
}
