// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	corev1 "k8s.io/api/core/v1"
)

// Restore is the revision from a backup that the Services select.
type Restore struct {
	Color v1alpha1.Color
	// Config are the copies that its Pods use, with the hashes of their data in this cluster.
	Config []v1alpha1.ConfigCopy
	// Stored is the revision that the backup has for the Deployment of that color, or nil.
	Stored *revision.Stored
	// Missing is a copy that the backup did not have, or the zero value.
	Missing v1alpha1.ConfigRef
	// Confirmed is the digest that the user ConfirmedBy has confirmed, verified by its receipt.
	Confirmed, ConfirmedBy string
}

// MemoryOfDeletedRelease returns what a deleted Release with this name knew about a restored revision. It is nil if that
// Release has left another revision, or none.
//
//guard:i17
func (w *World) MemoryOfDeletedRelease(restored *v1alpha1.RevisionStatus) *v1alpha1.LeftMemory {
	left := w.RevisionOfDeletedRelease
	if left.Color != restored.Color || left.TemplateHash != restored.TemplateHash {
		return nil
	}
	return left.Memory
}

// PreviousOfDeletedRelease returns the rollback target that the Release gets when it has returned. It is nil afterward, and
// if there is no such revision.
//
//guard:i17
func (w *World) PreviousOfDeletedRelease() *v1alpha1.RevisionStatus {
	memory := w.RevisionOfDeletedRelease.Memory
	if memory == nil || w.Release.Status.Active != nil {
		return nil
	}
	return memory.Active.Retired
}

// IsFromBackup reports whether the Deployment of a color has the labels of the Release, but was made for another UID.
//
//guard:i1
func (w *World) IsFromBackup(c v1alpha1.Color) bool {
	workload := w.Deployment(c)
	from := digest.OriginOf(workload.Template)
	return workload.Exists && !workload.Foreign && from != "" && from != digest.Origin(string(w.Release.UID))
}

// RestoredColor returns the color from a backup that had the traffic last, or is empty. The Services tell, because
// only the operator could write their selectors. Of two colors that overlap, it returns the older one.
//
//guard:i1
func (w *World) RestoredColor() (color v1alpha1.Color) {
	written := func(of Deployment) int64 {
		return v1alpha1.ParseNumber(of.Template.Annotations[v1alpha1.WrittenAnnotation])
	}
	older := v1alpha1.Blue
	if written(w.Green) < written(w.Blue) {
		older = v1alpha1.Green
	}
	var epoch int64
	for i := range w.Services {
		svc := &w.Services[i]
		selected := svc.Color
		if svc.SelectsBothColors {
			selected = older
		}
		selectsColor := svc.Owner == w.Release.Name && (selected == v1alpha1.Blue || selected == v1alpha1.Green)
		if selectsColor && w.IsFromBackup(selected) && svc.Epoch > epoch {
			color = selected
			epoch = svc.Epoch
		}
	}
	return color
}

// RestoredRevision returns the revision that the Deployment of a backup runs, without its ConfigMaps, Secrets and Services. If the
// backup lacks that revision, it comes from the running objects. Checks and settings then have their defaults, because nobody
// may have approved those of the spec.
//
//guard:i1
func (w *World) RestoredRevision() revision.Revision {
	defaults := resolved.Spec{Written: v1alpha1.ReleaseSpec{ObservationSeconds: 600, ProgressDeadlineSeconds: 600}}
	r := revision.New(w.Owner(), defaults, "", revision.Objects{})
	r.Workloads = []v1alpha1.Workload{{Kind: v1alpha1.BlueGreen}}
	for _, have := range w.Parts {
		if have.Exists && have.Labeled && have.Hash != "" {
			content := have.Content.DeepCopy()
			content.Name = have.ID.Name
			RemoveOperatorMetadata(content.Pod())
			r.Workloads = append(r.Workloads, *content)
		}
	}
	if stored := w.Restore.Stored; stored != nil {
		r = stored.Revision
		r.Owner = w.Owner()
		r.Number = 0
		r.Adopted = nil
	}
	return r.WithTemplate(w.Deployment(w.Restore.Color).Template)
}

// RemoveOperatorMetadata removes the labels and annotations that the operator writes for one Deployment.
func RemoveOperatorMetadata(template *corev1.PodTemplateSpec) {
	delete(template.Annotations, v1alpha1.RestartsAnnotation)
	delete(template.Annotations, v1alpha1.WrittenAnnotation)
	delete(template.Annotations, v1alpha1.ApprovedKeysAnnotation)
	delete(template.Annotations, v1alpha1.OriginAnnotation)
	delete(template.Labels, v1alpha1.ContentLabel)
}
