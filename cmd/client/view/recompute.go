// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	corev1 "k8s.io/api/core/v1"
)

// Recomputed is the result of computing the candidate's digest on the user's machine. It
// shows whether the candidate in the cluster is the one that people vote on.
type Recomputed struct {
	// Matches is true if the result equals the digest in the status.
	Matches bool `json:"matches"`
	// Computed is empty if objects are missing.
	Computed string `json:"computed,omitempty"`
	// Why explains the result or the missing objects.
	Why []string `json:"why,omitempty"`
}

// Differs reports whether the objects in the cluster contradict the digest. Nobody should approve it then.
func (r Recomputed) Differs() bool { return r.Computed != "" && !r.Matches }

// recompute computes the digest from the objects in the API server, like the operator.
func recompute(w *World) (r Recomputed) {
	c := w.status().Candidate
	cluster := cmp.Or(w.Cluster, unverifiedCluster(&w.Release))
	because := func(why string) { r.Why = append(r.Why, why) }
	if cluster == "" {
		because("The ID of the cluster is unknown. Ask an administrator for permission to get namespace kube-system")
	}
	var template corev1.PodTemplateSpec
	switch d := w.Deployments[c.Color]; {
	case c.Digest == "":
		because("The candidate has no digest yet. Wait until its Deployment exists: " + Line(&w.Release, "status"))
	case d != nil:
		template = d.Spec.Template
	case !w.Release.Spec.Colorless():
		because(fmt.Sprintf("You cannot read the %s Deployment. Ask an administrator for ClusterRole view in namespace %s", c.Color, w.Release.Namespace))
	}
	services := make([]digest.Service, 0, len(w.Release.Spec.Services))
	for _, ref := range w.Release.Spec.Services {
		svc := w.Services[ref.Name]
		if svc == nil {
			because(fmt.Sprintf("You cannot read Service %s. Ask an administrator for ClusterRole view in namespace %s", ref.Name, w.Release.Namespace))
			continue
		}
		routed := v1alpha1.RoutedService{SwitchedPorts: servicespec.Waiting(svc)}
		services = append(services, digest.Service{Name: ref.Name, Preview: ref.PreviewServiceName(), Ports: routed.ApprovedPorts(svc.Spec.Ports)})
	}
	spec := w.spec()
	for _, name := range spec.Checks.Templates() {
		because(fmt.Sprintf("You cannot read CheckTemplate %s. Ask an administrator for a ClusterRoleBinding to ClusterRole policy-viewer", name))
	}
	parts, unread := w.coveredParts(&spec)
	for _, name := range unread {
		because(fmt.Sprintf("The source of %s is missing, or you cannot read it. Check your access: kubectl get deployments,cronjobs -n %s", name, w.Release.Namespace))
	}
	if len(r.Why) > 0 {
		return r
	}
	computed, err := digest.Of(digest.Input{
		Cluster: cluster, Namespace: w.Release.Namespace, Name: w.Release.Name, UID: string(w.Release.UID), RevisionNumber: c.RevisionNumber,
		Template: template, Parts: parts, Services: services, Config: c.Config, Spec: spec,
		Adopted: w.status().AdoptedRevision(),
	})
	if err != nil {
		because(err.Error())
		return r
	}
	r.Computed, r.Matches = computed, computed == c.Digest
	if !r.Matches {
		because("Do not approve this candidate. Either its objects were modified, or the plugin and the operator have different versions")
		because("If somebody is changing the Release at this moment, check again later: " + Line(&w.Release, "diff"))
	}
	w.copies(c, &r)
	return r
}

// coveredParts returns the parts of the candidate, each with the hash of the content that the user can read.
// unread names those without such content.
//
//guard:i1
func (w *World) coveredParts(spec *v1alpha1.ReleaseSpec) (parts []v1alpha1.Part, unread []string) {
	parts = slices.Clone(w.status().Candidate.Parts)
	for i, p := range parts {
		if w.content(p) != nil {
			continue
		}
		all := spec.Parts()
		if k := slices.IndexFunc(all, func(c v1alpha1.Workload) bool { return c.Name == p.Name && len(c.Pod().Spec.Containers) > 0 }); k >= 0 {
			parts[i].Hash, _ = digest.PartHash(all[k]) // an empty hash matches no digest either
		} else {
			unread = append(unread, title(p))
		}
	}
	return parts, unread
}

// copies compares the data of the ConfigMap copies with the hashes that the digest covers.
func (w *World) copies(c *v1alpha1.CandidateStatus, r *Recomputed) {
	secrets, unread := 0, 0
	for _, copied := range c.Config {
		m := w.ConfigMaps[copied.Copy]
		switch {
		case copied.Kind == v1alpha1.Secret:
			secrets++
		case m == nil:
			unread++
		case configcopy.NewHasher(nil).ConfigMap(m) != copied.Hash:
			r.Matches = false
			r.Why = append(r.Why, fmt.Sprintf("Do not approve this candidate. The data of ConfigMap %s, the copy of %s, does not match the digest", copied.Copy, copied.Name))
		}
	}
	if secrets > 0 {
		r.Why = append(r.Why, fmt.Sprintf("Only the operator can verify the data of %s, because it has the key", plural(secrets, "Secret")))
	}
	if unread > 0 {
		r.Why = append(r.Why, fmt.Sprintf("You cannot read %s, so the data is not verified", plural(unread, "ConfigMap")))
	}
}
