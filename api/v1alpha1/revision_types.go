// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// PastRevision is a promoted revision in the revision history. If the last promotion replaced it,
// a rollback can restore it, even if no color runs it any more.
type PastRevision struct {
	// digest identifies the revision.
	Digest string `json:"digest"`
	// controllerRevisionName is the ControllerRevision that stores the revision, in the
	// Release's namespace.
	ControllerRevisionName string `json:"controllerRevisionName"`
	// hash is the hash of the ControllerRevision's data. A rollback is refused if the
	// data no longer matches.
	Hash string `json:"hash"`
	// epoch is the number of the switch that promoted the revision.
	Epoch int64 `json:"epoch"`
	// startTime is when the revision was promoted.
	StartTime metav1.Time `json:"startTime"`
}

// RollbackRequestTo returns the value of RollbackAnnotation that requests a rollback from the
// active revision to k. It is empty unless the last promotion replaced k: older revisions pass
// the gate again.
func (s *ReleaseStatus) RollbackRequestTo(k PastRevision) string {
	if s.Active == nil || s.Active.Replaced != k.Digest {
		return ""
	}
	request := s.Active.Digest + "/" + k.Digest
	if s.Active.Irreversible {
		return IrreversiblePrefix + request
	}
	return request
}

// AskedByApply is in askedBy of a rollback if somebody applied the previous revision.
const AskedByApply = "an apply"
