// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
	"github.com/countersign/countersign/internal/revision/imageref"
)

// SubjectOfCheck describes a revision for a check of the kind api.
func (w *World) SubjectOfCheck(digest string, color v1alpha1.Color, start time.Time) apirequest.AskedRevision {
	subject := apirequest.AskedRevision{
		Namespace: w.Release.Namespace,
		Release:   w.Release.Name,
		Digest:    digest,
		Start:     start.UTC(),
		Tickets:   apirequest.Values{Problem: "only a precondition can ask about the tickets of a candidate"},
	}
	subject.Images, subject.ServingImages = w.ImagesByDigest(digest)
	if !w.HasNoColors() {
		subject.Deployment = DeploymentName(w.Release.Name, color)
	}
	return subject
}

// SubjectOfPrecondition describes a candidate of the current spec for a precondition. active can be nil.
//
//guard:i23
func (w *World) SubjectOfPrecondition(cand *v1alpha1.CandidateStatus, active *v1alpha1.ActiveStatus) apirequest.AskedRevision {
	subject := w.SubjectOfCheck(cand.Digest, cand.Color, cand.StartTime.Time)
	subject.Tickets = w.TraceProvenance(cand, active).Tickets(w.Policies, active.LatestCommits())
	if w.Attestations.Unread > 0 {
		subject.Tickets = apirequest.Values{Problem: "the operator is still reading the attestations"}
	}
	return subject
}

// ImagesByDigest returns all images of a stored revision as NAME@sha256:..., sorted. A tag does not identify an image, so an image
// without a digest makes the list incomplete. serving has those that the Pods of the colors use.
//
//guard:i23
func (w *World) ImagesByDigest(digest string) (all apirequest.Values, serving []string) {
	stored := w.StoredRevision(digest)
	if stored == nil {
		return apirequest.Values{Problem: "the operator has not stored the revision yet"}, nil
	}
	spec := stored.ResolvedSpec()
	template := spec.BlueGreenTemplate()
	web := template.DeepCopy()
	imageref.UsePinned(web, stored.Images)

	for _, reference := range imageref.All(spec, stored.Images) {
		image := imageref.Parse(reference)
		if image.Digest == "" {
			all.Problem = "image " + reference + " has no digest; pull it from a registry, or name it by its digest"
			continue
		}
		withoutTag := image.Name + "@" + image.Digest
		all.List = append(all.List, withoutTag)
		if usesImage(&web.Spec, reference) {
			serving = append(serving, withoutTag)
		}
	}
	slices.Sort(all.List)
	all.List = slices.Compact(all.List)
	return all, serving
}

// usesImage reports whether any container of a Pod runs or mounts an image. A sidecar can take the port of the Service, and an
// init container can write the code that another container runs.
//
//guard:i23
func usesImage(pod *corev1.PodSpec, reference string) bool {
	mountsImage := func(mount corev1.VolumeMount) bool {
		volume := Find(pod.Volumes, func(volume *corev1.Volume) bool { return volume.Name == mount.Name })
		return volume != nil && volume.Image != nil && volume.Image.Reference == reference
	}
	return slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool {
		return c.Image == reference || slices.ContainsFunc(c.VolumeMounts, mountsImage)
	})
}
