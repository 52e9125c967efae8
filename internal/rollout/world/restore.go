// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// Restore is the revision from a backup that the Services select.
type Restore struct {
	Color v1alpha2.Color
	// Config are the snapshots that its Pods use, with the hashes of their data in this cluster.
	Config []v1alpha2.ConfigSnapshot
	// Stored is the revision that the backup has for the Deployment of that color, or nil.
	Stored *revision.Stored
	// Missing is a snapshot that the backup did not have, or the zero value.
	Missing v1alpha2.ConfigRef
	// Confirmed is the digest that the user ConfirmedBy has confirmed, verified by its signature.
	Confirmed, ConfirmedBy string
}

// MemoryOfDeletedRelease returns what a deleted Release with this name knew about a restored revision. It is nil if that
// Release has left another revision, or none.
func (w *World) MemoryOfDeletedRelease(restored *v1alpha2.RevisionStatus) *v1alpha2.LeftMemory {
	left := w.RevisionOfDeletedRelease
	if left.Color != restored.Color || left.TemplateHash != restored.TemplateHash {
		return nil
	}
	return left.Memory
}

// PreviousOfDeletedRelease returns the rollback target that the Release gets when it has returned. It is nil afterward, and
// if there is no such revision.
func (w *World) PreviousOfDeletedRelease() *v1alpha2.RevisionStatus {
	memory := w.RevisionOfDeletedRelease.Memory
	if memory == nil || w.Release.Status.Active != nil {
		return nil
	}
	return memory.Active.Retired
}

// IsFromBackup reports whether an instance has the labels of the Release, but was made for another UID.
func (w *World) IsFromBackup(instance *Instance) bool {
	origin := digest.OriginOf(instance.Template)
	hasOtherOrigin := origin != "" && origin != digest.Origin(string(w.Release.UID))
	hasEarlierPromotion := instance.Digest != "" && w.Release.Status.Active == nil
	return instance.IsManaged() && (hasOtherOrigin || hasEarlierPromotion)
}

// RestoredColor returns the color from a backup that had the traffic last, or is empty. The Services tell, because
// only the operator could write their selectors. Of two colors that overlap, it returns the older one.
func (w *World) RestoredColor() (color v1alpha2.Color) {
	var epoch int64
	for i := range w.Services {
		svc := &w.Services[i]
		if svc.Owner != w.Release.Name || !svc.IsRouted() || svc.Epoch <= epoch {
			continue
		}
		selected := w.restoredColorOf(svc)
		environment := w.RestoredEnvironment(selected)
		hasDeployment := len(environment) > 0 || w.IsFromBackup(w.Instance(svc.Slot()))
		if selected != "" && hasDeployment && environment.All(w.IsFromBackup) {
			color = selected
			epoch = svc.Epoch
		}
	}
	return color
}

// restoredColorOf returns the color of the revision that a routed Service belongs to. It is empty if the Service does not show that.
func (w *World) restoredColorOf(svc *Service) v1alpha2.Color {
	written := func(color v1alpha2.Color) (last int64) {
		for _, deployment := range w.InColors(color) {
			last = max(last, v1alpha2.ParseNumber(deployment.Template.Annotations[v1alpha2.WrittenAnnotation]))
		}
		return last
	}
	hasColorService := slices.ContainsFunc(w.Services, func(other Service) bool {
		return other.Slot().Color != "" && other.Epoch > 0 // The spec can also list a preview Service, which no switch has written.
	})
	hasColorFromBackup := w.InColors(v1alpha2.Blue, v1alpha2.Green).Any(w.IsFromBackup)
	switch {
	case svc.SelectsBothColors && written(v1alpha2.Green) < written(v1alpha2.Blue):
		return v1alpha2.Green
	case svc.SelectsBothColors:
		return v1alpha2.Blue
	case hasColorService:
		return svc.Color
	case !hasColorFromBackup && w.IsFromBackup(w.Instance(svc.Slot())):
		return cmp.Or(w.RevisionOfDeletedRelease.Color, v1alpha2.Blue)
	}
	return w.RevisionOfDeletedRelease.Color
}

// RestoredEnvironment returns the Deployments of the revision that had the traffic in a color. It leaves out those that an earlier
// candidate has left there.
func (w *World) RestoredEnvironment(color v1alpha2.Color) Environment {
	existing := slices.DeleteFunc(w.InColors(color), func(d *Instance) bool { return !d.Exists })
	routed := existing.Find(func(d *Instance) bool {
		return slices.ContainsFunc(w.Services, func(svc Service) bool { return svc.Slot() == d.Slot && svc.Revision == d.RevisionHash })
	})
	if routed == nil {
		return existing
	}
	return slices.DeleteFunc(existing, func(d *Instance) bool { return d.RevisionHash != routed.RevisionHash })
}

// RestoredRevision returns the revision that the Deployment of a backup runs, without its ConfigMaps, Secrets and Services. If the
// backup lacks that revision, it comes from the running objects. Checks and settings then have their defaults, because those of
// the spec may be unapproved.
func (w *World) RestoredRevision() revision.Revision {
	defaults := resolved.Spec{Written: v1alpha2.ReleaseSpec{ObservationSeconds: 600, ProgressDeadlineSeconds: 600}}
	r := revision.New(w.Owner(), defaults, "", revision.Objects{})
	environment := w.RestoredEnvironment(w.Restore.Color)
	for _, deployment := range environment {
		r.Workloads = append(r.Workloads, deployment.AsWorkload())
	}
	for i := range w.Instances {
		if instance := &w.Instances[i]; instance.IsManaged() && instance.Hash != "" {
			r.Workloads = append(r.Workloads, instance.AsWorkload())
		}
	}
	if stored := w.Restore.Stored; stored != nil {
		r = stored.Revision
		r.Owner = w.Owner()
		r.Number = 0
		r.Adopted = nil
		r.RemovedServices = nil
	}
	return r.WithTemplates(environment.Templates())
}

// RemoveOperatorMetadata removes the labels and annotations that the operator writes for one Deployment.
func RemoveOperatorMetadata(template *corev1.PodTemplateSpec) {
	delete(template.Annotations, v1alpha2.RestartsAnnotation)
	delete(template.Annotations, v1alpha2.WrittenAnnotation)
	delete(template.Annotations, v1alpha2.ApprovedKeysAnnotation)
	delete(template.Annotations, v1alpha2.OriginAnnotation)
	delete(template.Labels, v1alpha2.ContentLabel)
}

// AsWorkload returns what an instance runs, for a revision whose ControllerRevision is lost.
func (d *Instance) AsWorkload() v1alpha2.Workload {
	workload := d.Content.DeepCopy()
	workload.Kind = d.Slot.Kind
	workload.Name = d.Slot.Workload
	workload.Strategy = d.Slot.Backend().Strategy
	RemoveOperatorMetadata(workload.Pod())
	return *workload
}

// RestoredDeployment returns the Deployment by which users and the operator recognize a restored revision: the first one of its
// color, or else one behind a Service.
func (w *World) RestoredDeployment() *Instance {
	if environment := w.RestoredEnvironment(w.Restore.Color); len(environment) > 0 {
		return environment[0]
	}
	routed := Find(w.Services, func(svc *Service) bool { return svc.Owner == w.Release.Name && w.Instance(svc.Slot()).Exists })
	return w.Instance(cmp.Or(routed, &Service{}).Slot())
}
