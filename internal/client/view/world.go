// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// World holds a Release and the objects around it. Only the Release is always set, because
// the user may lack permission to read the others.
type World struct {
	Release  v1alpha2.Release
	Policies []v1alpha2.ApprovalPolicy
	// PodCounts has those of SlotsToCount that exist.
	PodCounts map[v1alpha2.Slot]PodCount
	// Pods are those of all workloads. Only the command status and the Release's page read them.
	Pods []corev1.Pod
	// Events are the latest events of the Release, newest first.
	Events []Event
	// Revisions are the stored revisions by their digest. The reader computes the digest from the content, so a
	// ControllerRevision with other content counts as missing.
	Revisions map[string]*revision.Stored
	// ConfigMaps are the copies that these revisions use, by their hash. The reader computes the hash from the data too.
	ConfigMaps revision.ConfigMaps
	// Services of the Release by name, with the preview Services.
	Services map[string]*corev1.Service
	// PoliciesHidden is true if the user may not list ApprovalPolicies.
	PoliciesHidden bool
	// TooLarge is true if revisions or ConfigMaps are missing because of their size.
	TooLarge bool
	// HasTerminal is true if commands can ask the user. Otherwise, an approval has to name the digest.
	HasTerminal bool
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

// Revision returns the content of a digest, or nil.
func (w *World) Revision(digest string) *revision.Revision {
	if stored := w.Revisions[digest]; stored != nil {
		return &stored.Revision
	}
	return nil
}

// candidateSpec returns the spec of the candidate. Lists read no stored revision, so they take the spec of the Release. If that
// is newer than the digest, they keep only its Services.
func (w *World) candidateSpec() resolved.Spec {
	if r := w.Revision(digest.Rejectable(&w.Release)); r != nil {
		return r.ResolvedSpec()
	}
	if w.SpecIsNewer() {
		return resolved.Spec{Written: v1alpha2.ReleaseSpec{Services: w.Release.Spec.Services}}
	}
	return resolved.From(&w.Release, resolved.Objects{})
}

// serviceRefs returns the Services of the spec and of the active revision. The two differ if the candidate adds or removes a Service.
func (w *World) serviceRefs() []v1alpha2.ServiceRef {
	refs := slices.Clone(w.Release.Spec.Services)
	for _, ref := range cmp.Or(w.status().Active, &v1alpha2.ActiveStatus{}).ServiceRefs() {
		if !v1alpha2.HasService(refs, ref.Name) {
			refs = append(refs, ref)
		}
	}
	return refs
}

// ServiceNames returns the Services that a report shows, with their preview Services.
func (w *World) ServiceNames() (names []string) {
	for _, ref := range w.serviceRefs() {
		names = append(names, ref.Name, ref.PreviewServiceName())
	}
	return names
}

// activeDigest returns the digest of the active revision, or an empty string.
func (w *World) activeDigest() string {
	return cmp.Or(w.status().Active, &v1alpha2.ActiveStatus{}).Digest
}

// Replaced returns the digest that served before the active revision, or an empty string if it is no longer stored.
func (w *World) Replaced() string {
	status := w.status()
	return cmp.Or(status.RollbackTarget(), cmp.Or(status.RolledBack, &v1alpha2.RolledBackStatus{}).Digest)
}

// Before returns the digest that was active before a use of break-glass, or an empty string.
func (w *World) Before(r v1alpha2.PendingReview) string {
	history := append(slices.Clip(w.status().History), v1alpha2.HistoryEntry{}) // the latest switch is first
	i := slices.IndexFunc(history, func(e v1alpha2.HistoryEntry) bool { return e.Digest == r.Digest && e.BreakGlass != nil })
	if i < 0 {
		return w.activeDigest()
	}
	return history[i+1].Digest
}

func (w *World) status() *v1alpha2.ReleaseStatus { return &w.Release.Status }

// NoteUnread adds a note to Unread, unless it is already there.
func (w *World) NoteUnread(note string) {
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
