// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

// RevisionRecord is a promoted revision with the template of its Deployment. This is all that a
// rollback needs to deploy it again.
type RevisionRecord struct {
	Revision v1alpha1.Revision      `json:"revision"`
	Template corev1.PodTemplateSpec `json:"template"`
}

// StoredRecord is a record as read from its ControllerRevision.
type StoredRecord struct {
	Name, UID string
	// Hash of its data. Empty when the data cannot be read.
	Hash string
	RevisionRecord
}

// RecordName is the name of a record. It contains the hash, because records never change.
func RecordName(release, hash string) string {
	return fmt.Sprintf("%s-%.16s", release, strings.TrimPrefix(hash, "sha256:"))
}

// Record returns the stored revision with a hash. It is nil if its ControllerRevision is gone or was changed.
//
//guard:i1
func (w *World) Record(hash string) *RevisionRecord {
	for i := range w.Records {
		if r := &w.Records[i]; r.Hash == hash && hash != "" {
			return &r.RevisionRecord
		}
	}
	return nil
}

// StoredRevisions returns the active revision and the one that it replaced, if their ControllerRevisions are intact.
func (w *World) StoredRevisions(active *v1alpha1.ActiveStatus) (stored []*v1alpha1.Revision) {
	for _, hash := range active.StoredHashes() {
		if record := w.Record(hash); record != nil {
			stored = append(stored, &record.Revision)
		}
	}
	return stored
}

// KeepsRecord reports whether a ControllerRevision has the name of the active revision, or of the one that it replaced.
func (w *World) KeepsRecord(active *v1alpha1.ActiveStatus, name string) bool {
	return slices.ContainsFunc(active.StoredHashes(), func(hash string) bool { return RecordName(w.Release.Name, hash) == name })
}

// maxRecordBytes and maxRecordObjects are more than the record of any Release can have.
const maxRecordBytes, maxRecordObjects = 512 << 10, 1 << 14

// Readable reports whether a record is small enough to decode. People can write ControllerRevisions, and an empty
// container of two bytes takes a kilobyte of memory.
//
//guard:i18
func Readable(raw []byte) bool {
	return len(raw) <= maxRecordBytes && bytes.Count(raw, []byte("{")) <= maxRecordObjects
}
