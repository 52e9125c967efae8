// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/identity"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
)

// World holds a Release and the objects around it. Only the Release is always set, because
// the user may lack permission to read the others.
type World struct {
	Release     v1alpha1.Release
	Policies    []v1alpha1.ApprovalPolicy
	Deployments map[v1alpha1.Color]*appsv1.Deployment
	// Sources are missing if the user cannot read them.
	Sources Sources
	// PartRecords are the stored workers and CronJobs by hash. People can write them, so readers verify the hash.
	PartRecords map[string]v1alpha1.Workload
	// Services of the Release by name, with the preview Services.
	Services map[string]*corev1.Service
	// ConfigMaps by name. They are the copies that the operator made.
	ConfigMaps map[string]*corev1.ConfigMap
	// CheckTemplates that the Release uses, by name.
	CheckTemplates map[string]*v1alpha1.CheckTemplate
	// PoliciesHidden is true if the user may not list ApprovalPolicies.
	PoliciesHidden bool
	// TooLarge is true if ConfigMaps, sources or records are missing because of their size.
	TooLarge bool
	// Cluster is the ID of the cluster, or empty if it is unknown.
	Cluster string
	// Person is the user, or nil if the command did not ask the API server.
	Person *Person
	// People says which users are people. It is the zero value if the user may not read the admission policies.
	People identity.Rule
	// Logins are the logins that can vote, or nil if they are unknown.
	Logins identity.Logins
	// Unread has a note for each kind of object that the user is not allowed to read.
	Unread []string
	Now    time.Time
}

// Person is the user that the API server authenticated.
type Person struct {
	User   string
	Groups []string
	// Extra is what the identity provider adds. It proves whether the user signed in personally.
	Extra map[string]authenticationv1.ExtraValue
	// Permitted has the IDs of the approval rules that RBAC allows the user.
	Permitted []string
	// Unrestricted is true if RBAC allows the user everything, which does not count as an
	// approval role.
	Unrestricted bool
	// ReadOnly is true if RBAC does not let the user write Releases, and a vote is a write.
	ReadOnly bool
}

// spec returns the spec of the Release with the content of its CheckTemplates and sources.
func (w *World) spec() v1alpha1.ReleaseSpec {
	spec := w.Sources.Fill(w.Release.Spec)
	spec.Checks = spec.Checks.Resolve(w.CheckTemplates)
	return spec
}

func (w *World) status() *v1alpha1.ReleaseStatus { return &w.Release.Status }

// NotRead adds a note to Unread, unless it is already there.
func (w *World) NotRead(note string) {
	if !slices.Contains(w.Unread, note) {
		w.Unread = append(w.Unread, note)
	}
}

// Applicable returns the policies of the Release. It is empty if the user may not list them.
func (w *World) Applicable() []approval.Policy {
	return approval.Applicable(w.Policies, w.Release.Namespace)
}

// SpecIsNewer reports whether the digest of the candidate belongs to an earlier spec.
func (w *World) SpecIsNewer() bool {
	return digest.Rejectable(&w.Release) != digest.OfCandidate(&w.Release)
}
