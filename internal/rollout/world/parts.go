// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// PartID identifies a worker or CronJob of a Release. Another revision can give its name to the other kind.
type PartID struct {
	Kind v1alpha1.PartKind
	Name string
}

// IDOf returns the identity of a part of a revision.
func IDOf(p v1alpha1.Workload) PartID { return PartID{p.Kind, p.Name} }

// String names the part in the middle of a sentence.
func (id PartID) String() string {
	if id.Kind == v1alpha1.PartWorker {
		return "worker " + id.Name
	}
	return "CronJob " + id.Name
}

// ObjectKind is the kind of the object that runs the part.
func (id PartID) ObjectKind() string { return string(id.Kind.ObjectKind()) }

// Part is the Deployment or CronJob that runs a part, or a foreign object with its name.
type Part struct {
	ID PartID
	// Deployment has the fields that a color has too. Its RevisionHash, and that of its Pods, is v1alpha1.ContentLabel.
	// Its TemplateHash comes from StoredHash. A CronJob has no Pods and no counts.
	Deployment
	// Labeled is false for an object that a deleted Release has left.
	Labeled bool
	// Epoch and Hash are the annotations of the operator's last write.
	Epoch, Hash string
	// Content is the spec of the object.
	Content v1alpha1.Workload
	// Suspended and HasJob describe a CronJob. HasJob is true until all its Jobs have finished.
	Suspended, HasJob bool
	// LastRunFailed is true if no Job of a CronJob has succeeded since Kubernetes last scheduled one, and that Job has ended.
	LastRunFailed bool
}

// StoredHash returns a hash of the spec of a Deployment or CronJob, without what needs no approval.
func StoredHash(object any) string {
	hash, _ := digest.PartHash(resolved.ContentOf(object)) // the operator writes nothing without a canonical form
	return hash
}

// Fingerprint joins the hashes of a spec before and after admission.
func Fingerprint(sent, stored string) string { return sent + "/" + stored }

// Part returns the object of a part. It is the zero value if there is none.
func (w *World) Part(id PartID) Part {
	return ptr.Deref(Find(w.Parts, func(p *Part) bool { return p.ID == id }), Part{})
}

// Worker returns the Deployment of a worker. It is the zero value if there is none.
func (w *World) Worker(name string) Part {
	return w.Part(PartID{Kind: v1alpha1.PartWorker, Name: name})
}

// IsOfCandidate reports whether a part is a new worker that stage candidate has started before its promotion.
func (w *World) IsOfCandidate(id PartID) bool {
	cand := w.Release.Status.Candidate
	return cand != nil && id.Kind == v1alpha1.PartWorker && slices.Contains(cand.StartedWorkers, id.Name)
}
