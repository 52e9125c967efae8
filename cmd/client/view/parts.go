// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// Sources has the content of the objects in the workloadRefs of a Release, from digest.SourceContent.
type Sources map[v1alpha1.ConfigRef]v1alpha1.Workload

// Fill returns a spec as the operator reads it, with the content of the sources. It changes no memory of its argument.
func (s Sources) Fill(spec v1alpha1.ReleaseSpec) v1alpha1.ReleaseSpec {
	of := func(kind v1alpha1.ConfigKind, ref *v1alpha1.WorkloadRef) (content v1alpha1.Workload, found bool) {
		if ref != nil {
			content, found = s[v1alpha1.ConfigRef{Kind: kind, Name: ref.Name}]
		}
		return content, found
	}
	spec.MainAsWorker()
	spec.Workers, spec.CronJobs = slices.Clone(spec.Workers), slices.Clone(spec.CronJobs)
	if c, found := of(v1alpha1.Deployment, spec.WorkloadRef); found {
		spec.Template = c.Template
	}
	for i := range spec.Workers {
		w := &spec.Workers[i]
		if c, found := of(v1alpha1.Deployment, w.WorkloadRef); found {
			w.Template, w.Strategy, w.MinReadySeconds = c.Template, c.Strategy, c.MinReadySeconds
		}
	}
	for i, job := range spec.CronJobs {
		if c, found := of(v1alpha1.CronJobKind, job.WorkloadRef); found {
			spec.CronJobs[i].Spec = c.CronJob
		}
	}
	return spec
}

// content returns the content of a part. It is nil unless the spec, a source or a record has exactly its hash.
//
//guard:i1
func (w *World) content(part v1alpha1.Part) *v1alpha1.Workload {
	spec := w.Sources.Fill(w.Release.Spec)
	for _, c := range append(spec.Parts(), w.PartRecords[part.Hash]) {
		if c.Name != part.Name || c.Kind != part.Kind {
			continue
		}
		if hash, err := digest.PartHash(c); err == nil && hash == part.Hash {
			return &c
		}
	}
	return nil
}

// Unknown returns the parts whose content is not in the spec or in a source. Only their records have it.
func (w *World) Unknown(parts []v1alpha1.Part) []v1alpha1.Part {
	return slices.DeleteFunc(slices.Clone(parts), func(p v1alpha1.Part) bool { return w.content(p) != nil })
}

// title names a part in a heading.
func title(p v1alpha1.Part) string { return string(p.Kind) + " " + p.Name }

// hidden names the parts of the candidate that the diff cannot show.
func (w *World) hidden() Part {
	part := Part{Name: "NOT SHOWN", Level: bad}
	for _, p := range w.Unknown(w.status().Candidate.Parts) {
		part.Says = append(part.Says, fmt.Sprintf("An approval also covers %s, which you cannot see here. Its source has changed, is missing, or you cannot read it. Do not approve it unseen", title(p)))
	}
	if st := w.status(); st.AdoptedRevision() != "" && w.Deployments[st.Candidate.Color.Other()] == nil {
		part.Says = append(part.Says, fmt.Sprintf("An approval also covers a copy of the old Pods of Deployment %s, which you cannot see here. Do not approve it unseen", st.Adopted.Name))
	}
	return part
}

// partChanges has a section for each worker and CronJob of two revisions. It reads only their parts and images.
func (w *World) partChanges(before, after v1alpha1.Revision) (all []Part) {
	same := func(p v1alpha1.Part) func(v1alpha1.Part) bool {
		return func(o v1alpha1.Part) bool { return title(o) == title(p) }
	}
	for _, p := range after.Parts {
		section, now := Part{Name: title(p)}, w.content(p)
		var was any
		if i := slices.IndexFunc(before.Parts, same(p)); i < 0 {
			section.Name += " (added)"
		} else if c := w.content(before.Parts[i]); c != nil {
			was = approvedPart(*c, before.Images, after.Images)
		} else if now != nil {
			section.Says = append(section.Says, "The record of its earlier content is missing or unreadable, so you see all fields")
		}
		if now == nil {
			section.Level, section.Says = bad, []string{"You cannot see the content of " + title(p)}
		} else {
			section.Changes = changes("", was, approvedPart(*now, after.Images, before.Images))
			section.Says = append(section.Says, movableTags(now.Pod().Spec, after.Images)...)
		}
		if len(section.Changes)+len(section.Says) == 0 && !slices.ContainsFunc(before.Parts, func(o v1alpha1.Part) bool { return o.Hash == p.Hash }) {
			section.Says = []string{"It differs in a way that this comparison cannot show"}
		}
		all = append(all, section)
	}
	for _, p := range before.Parts {
		if !slices.ContainsFunc(after.Parts, same(p)) {
			all = append(all, Part{Name: title(p) + " (removed)", Says: []string{"It no longer runs after the promotion"}})
		}
	}
	return all
}

// approvedPart returns the fields of a part as in the spec of its Deployment or CronJob. An image gets its
// digest only if the tag has moved between the revisions.
func approvedPart(c v1alpha1.Workload, pinned, others []string) any {
	c = *c.DeepCopy()
	for _, containers := range [][]corev1.Container{c.Pod().Spec.InitContainers, c.Pod().Spec.Containers} {
		for i := range containers {
			if own, other := pinOf(containers[i].Image, pinned), pinOf(containers[i].Image, others); own != "" && other != "" && own != other {
				containers[i].Image = own
			}
		}
	}
	if c.Kind == v1alpha1.PartCronJob {
		return c.CronJob
	}
	return struct {
		Template        corev1.PodTemplateSpec    `json:"template"`
		Strategy        appsv1.DeploymentStrategy `json:"strategy,omitzero"`
		MinReadySeconds int32                     `json:"minReadySeconds,omitempty"`
	}{c.Template, c.Strategy, c.MinReadySeconds}
}

// pinOf returns an image with the digest that the Pods of a revision resolved, or an empty string.
func pinOf(image string, pinned []string) string {
	for _, p := range pinned {
		if strings.HasPrefix(p, image+"@") {
			return p
		}
	}
	return ""
}

// images returns the distinct images of a Pod.
func images(pod corev1.PodSpec) (all []string) {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if !slices.Contains(all, c.Image) {
			all = append(all, c.Image)
		}
	}
	return all
}

// movableTags names the images of a part or step that have no digest in a revision.
func movableTags(pod corev1.PodSpec, pinned []string) (says []string) {
	for _, image := range images(pod) {
		if !strings.Contains(image, "@") && pinOf(image, pinned) == "" {
			says = append(says, fmt.Sprintf("An approval does not cover the content of image %s, because its tag can move", image))
		}
	}
	return says
}

// PartState is the state of a worker or CronJob of the active revision.
type PartState struct {
	v1alpha1.PartStatus
	// Object is the name of the Deployment or CronJob that runs the part.
	Object string `json:"object"`
	// State says in a few words how the part runs.
	State string `json:"state"`
	// Healthy is true if the part is up to date, and has no problem.
	Healthy bool `json:"healthy"`
}

// Level is the weight of the state.
func (s PartState) Level() Level { return map[bool]Level{true: good, false: doubtful}[s.Healthy] }

func (w *World) partStates() (all []PartState) {
	for _, p := range w.status().Parts {
		state := fmt.Sprintf("%d/%d Pods available", p.AvailableReplicas, p.Replicas)
		if p.Suspended {
			state = "suspended"
		} else if p.Kind == v1alpha1.PartCronJob {
			state = "scheduled"
		}
		if !p.UpToDate {
			state += ", not updated yet"
		}
		all = append(all, PartState{p, v1alpha1.PartName(w.Release.Name, p.Name), state, p.UpToDate && p.Message == "" && p.AvailableReplicas >= p.Replicas})
	}
	return all
}

// partSummary says which workers and CronJobs the candidate adds, changes or removes. It needs only the status.
func partSummary(st *v1alpha1.ReleaseStatus) string {
	var all []string
	var before []v1alpha1.Part
	if st.Active != nil {
		before = st.Active.Parts
	}
	had, has := hashes(before), hashes(st.Candidate.Parts)
	for _, p := range st.Candidate.Parts {
		if had[title(p)] == "" {
			all = append(all, "adds "+title(p))
		} else if had[title(p)] != p.Hash {
			all = append(all, "changes "+title(p))
		}
	}
	for _, p := range before {
		if has[title(p)] == "" {
			all = append(all, "removes "+title(p))
		}
	}
	return strings.Join(all, ", ")
}

func hashes(parts []v1alpha1.Part) map[string]string {
	all := map[string]string{}
	for _, p := range parts {
		all[title(p)] = p.Hash
	}
	return all
}
