// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
)

// PartID identifies a worker or CronJob of a Release. Another revision can give its name to the other kind.
type PartID struct {
	Kind v1alpha1.PartKind
	Name string
}

// IDOf returns the identity of a part of a revision.
func IDOf(p v1alpha1.Part) PartID { return PartID{p.Kind, p.Name} }

// String names the part in the middle of a sentence.
func (id PartID) String() string {
	if id.Kind == v1alpha1.PartWorker {
		return "worker " + id.Name
	}
	return "CronJob " + id.Name
}

// ObjectKind is the kind of the object that runs the part.
func (id PartID) ObjectKind() string {
	if id.Kind == v1alpha1.PartWorker {
		return "Deployment"
	}
	return "CronJob"
}

// Part is the Deployment or CronJob that runs a part, or a foreign object with its name.
type Part struct {
	ID PartID
	// Workload has the fields of a Deployment. Its RevisionHash, and that of its Pods, is v1alpha1.ContentLabel.
	// Its TemplateHash comes from StoredHash. A CronJob has no Pods and no counts.
	Workload
	// Labeled is false for an object that a deleted Release has left.
	Labeled bool
	// Epoch and Hash are the annotations of the operator's last write.
	Epoch, Hash string
	// Suspended and HasJob describe a CronJob. HasJob is true until all its Jobs have finished.
	Suspended, HasJob bool
}

// PartRecord is a ControllerRevision that stores the content of a part.
type PartRecord struct {
	Name, UID string
	// Hash of its Content. It is empty if nothing needs the record, or if its data is invalid.
	Hash    string
	Content v1alpha1.PartContent
}

// StoredHash returns a hash of the spec of a Deployment or CronJob, without what needs no approval.
func StoredHash(object any) string {
	var content v1alpha1.PartContent
	switch o := object.(type) {
	case *appsv1.Deployment:
		content = v1alpha1.PartContent{Template: o.Spec.Template, Strategy: o.Spec.Strategy, MinReadySeconds: o.Spec.MinReadySeconds}
	case *batchv1.CronJob:
		content.CronJob = o.Spec
		content.CronJob.Suspend = nil
	}
	hash, _ := digest.PartHash(content) // the operator writes nothing without a canonical form
	return hash
}

// Fingerprint joins the hashes of a spec before and after admission.
func Fingerprint(sent, stored string) string { return sent + "/" + stored }

// Part returns the object of a part. It is the zero value if there is none.
func (w *World) Part(id PartID) Part {
	if i := slices.IndexFunc(w.Parts, func(p Part) bool { return p.ID == id }); i >= 0 {
		return w.Parts[i]
	}
	return Part{}
}

// PartRecord returns the ControllerRevision with the name that a part needs, or nil.
func (w *World) PartRecord(p v1alpha1.Part) *PartRecord {
	name := v1alpha1.PartRecordName(w.Release.Name, p.Hash)
	if i := slices.IndexFunc(w.PartRecords, func(r PartRecord) bool { return r.Name == name }); i >= 0 {
		return &w.PartRecords[i]
	}
	return nil
}

// Stored reports whether each part has a record with its content. Without one, the part could not follow a switch.
//
//guard:i19
func (w *World) Stored(parts ...v1alpha1.Part) bool {
	return !slices.ContainsFunc(parts, func(p v1alpha1.Part) bool { r := w.PartRecord(p); return r == nil || r.Hash != p.Hash })
}

// PartContent returns the content with the hash of a part, from its record or from the spec. It is nil if neither has it.
//
//guard:i19
func (w *World) PartContent(p v1alpha1.Part) *v1alpha1.PartContent {
	if w.Stored(p) {
		return &w.PartRecord(p).Content
	}
	if i := slices.IndexFunc(w.SpecParts, func(now v1alpha1.Part) bool { return now.Hash == p.Hash }); i >= 0 {
		return &w.Spec().Parts()[i]
	}
	return nil
}
