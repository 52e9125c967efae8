// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
	"github.com/countersign/countersign/internal/revision/imageref"
)

// SubjectOfCheck describes a revision for a check of the kind api.
func (w *World) SubjectOfCheck(digest string, color v1alpha2.Color, start time.Time) apirequest.AskedRevision {
	subject := apirequest.AskedRevision{
		Namespace: w.Release.Namespace,
		Release:   w.Release.Name,
		Digest:    digest,
		Start:     start.UTC(),
		Tickets:   apirequest.Values{Problem: "only a precondition can query a candidate's tickets"},
	}
	subject.Images = w.ImagesByDigest(digest)
	subject.ServingImages = slices.Sorted(maps.Keys(w.ServingImages(digest)))
	if tested := w.Spec.Target(""); tested != nil {
		subject.Deployment = tested.Slot(color).ObjectName()
	}
	return subject
}

// SubjectOfPrecondition describes a candidate of the current spec for a precondition. active can be nil.
func (w *World) SubjectOfPrecondition(cand *v1alpha2.CandidateStatus, active *v1alpha2.ActiveStatus) apirequest.AskedRevision {
	subject := w.SubjectOfCheck(cand.Digest, cand.Color, cand.StartTime.Time)
	subject.Tickets = w.TraceProvenance(cand, active).Tickets(w.Policies, active.LatestCommits())
	if w.Attestations.Unread > 0 {
		subject.Tickets = apirequest.Values{Problem: "the operator is still reading the attestations"}
	}
	return subject
}

// ImagesByDigest returns all images of a stored revision as NAME@sha256:..., sorted. A tag does not identify an image, so an image
// without a digest makes the list incomplete.
func (w *World) ImagesByDigest(digest string) (all apirequest.Values) {
	stored := w.StoredRevision(digest)
	if stored == nil {
		return apirequest.Values{Problem: "the operator has not stored the revision yet"}
	}
	for _, reference := range imageref.All(stored.ResolvedSpec(), stored.Images) {
		image := imageref.Parse(reference)
		if image.Digest == "" {
			all.Problem = "image " + reference + " has no digest; pull it from a registry, or name it by its digest"
			continue
		}
		all.List = append(all.List, image.Name+"@"+image.Digest)
	}
	slices.Sort(all.List)
	all.List = slices.Compact(all.List)
	return all
}

// ServingImages maps each image of a stored revision that serves traffic (NAME@sha256:...) to the workloads in which it does.
func (w *World) ServingImages(digest string) map[string][]string {
	stored := w.StoredRevision(digest)
	if stored == nil {
		return nil
	}
	serving := map[string][]string{}
	references := imageref.All(stored.ResolvedSpec(), stored.Images)
	for _, workload := range stored.Workloads {
		if !v1alpha2.ServesTraffic(stored.Routes(), workload.Name) {
			continue
		}
		pod := stored.Render(&workload).Pod()
		for _, reference := range references {
			if image := imageref.Parse(reference); image.Digest != "" && usesImage(&pod.Spec, reference) {
				withoutTag := image.Name + "@" + image.Digest
				serving[withoutTag] = append(serving[withoutTag], workload.Name)
			}
		}
	}
	return serving
}

// usesImage reports whether any container of a Pod runs or mounts an image. A sidecar can take the port of the Service, and an
// init container can write the code that another container runs.
func usesImage(pod *corev1.PodSpec, reference string) bool {
	mountsImage := func(mount corev1.VolumeMount) bool {
		volume := Find(pod.Volumes, func(volume *corev1.Volume) bool { return volume.Name == mount.Name })
		return volume != nil && volume.Image != nil && volume.Image.Reference == reference
	}
	return slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool {
		return c.Image == reference || slices.ContainsFunc(c.VolumeMounts, mountsImage)
	})
}
