// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/approval/provenance"
	"github.com/countersign/countersign/internal/workload/manifests"
)

// Manifests returns the normal form of the newest revision, to compare it with attestations.
func (w *World) Manifests() manifests.Live {
	in := manifests.Input{Spec: w.Spec, Config: w.Config.Wanted, CheckTemplates: w.CheckTemplates, Ports: map[string][]corev1.ServicePort{}}
	in.Routes = w.SpecServices()
	in.NodePortChanges = w.unapprovedNodePortChanges()
	for i, ref := range in.Routes {
		if svc := w.Service(ref.Name); svc != nil && svc.Exists {
			in.Routes[i].Backend = svc.backendAmong(w.Spec.Contents())
			in.Ports[ref.Name] = w.ApprovedPorts(ref)
		}
	}
	return manifests.Of(in)
}

// RequiresManifests reports whether a policy requires an attestation of the manifests.
func (w *World) RequiresManifests() bool { return slices.ContainsFunc(w.Policies, requiresManifests) }

func requiresManifests(p approval.Policy) bool {
	return p.Attestations != nil && p.Attestations.Manifests
}

// manifestsSubject describes the manifests of the newest revision for package provenance.
func (w *World) manifestsSubject() provenance.Subject {
	live := w.Manifests()
	name := manifests.SubjectName(w.Release.Namespace, w.Release.Name)
	return provenance.Subject{
		Name: v1alpha2.ManifestsSubject, Repository: v1alpha2.ManifestsSubject, Flag: "--manifests FILE -n " + w.Release.Namespace,
		Required: func(a *v1alpha2.Attestations) bool { return a.Manifests },
		Matches: func(s *attestation.Statement) (about bool, difference string) {
			if !slices.ContainsFunc(s.Subject, func(subject attestation.Subject) bool { return subject.Name == name }) {
				return false, ""
			}
			return true, live.Difference(s.Predicate.Manifests)
		},
	}
}

// FromGit returns what the matching attestations for some policies say about the newest revision. It ignores one that lacks
// the commit of the active revision. Such an attestation can be old, and it does not name who chose that commit.
func (w *World) FromGit(active *v1alpha2.ActiveStatus, policies ...approval.Policy) (g authors.Attested) {
	if !w.RequiresManifests() {
		return g
	}
	subject := w.manifestsSubject()
	activeCommit := ""
	if active != nil {
		activeCommit = active.Commits[v1alpha2.ManifestsSubject]
	}
	for _, found := range w.Attestations.Found {
		signed := slices.ContainsFunc(policies, func(p approval.Policy) bool { return requiresManifests(p) && found.SignedFor(p) })
		isActiveCommit := func(change v1alpha2.Change) bool { return change.Commit == activeCommit }
		followsActive := activeCommit == "" || slices.ContainsFunc(found.Statement.Predicate.Changes, isActiveCommit)
		if !signed || !followsActive {
			continue
		}
		if about, difference := subject.Matches(found.Statement); about && difference == "" {
			g = authors.Attested{Release: true, Objects: append(g.Objects, manifests.Covered(found.Statement.Predicate.Manifests)...)}
			for _, absent := range w.Spec.Absent { // The manifests match, so they lack it too.
				g.Objects = append(g.Objects, absent.SourceRef())
			}
		}
	}
	return g
}
