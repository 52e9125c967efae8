// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Labels of an AuditRecord. They help to find it, and prove nothing.
const (
	// RecordTypeLabel is the type of the record, such as Switch.
	RecordTypeLabel = "countersign.dev/record-type"
	// RecordNumberLabel is the number of the record, so that an export can ask for the new ones. Version 0.5.0 did not write it.
	RecordNumberLabel = "countersign.dev/record-number"
	// RecordNamespaceLabel is the namespace of its Release. ReleaseLabel is the name.
	RecordNamespaceLabel = "countersign.dev/namespace"
)

// AuditRecord is one entry in the cluster's hash-chained audit trail: a switch, a review, a changed policy or
// an inventory. Only the operator writes it. To verify and read the trail, run kubectl countersign audit
// export.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Summary",type=string,JSONPath=`.summary`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type AuditRecord struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object metadata. The name is the sequence number, with 12 digits.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// summary describes the record in one line. Its hash does not cover this field.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Summary string `json:"summary,omitempty"`
	// data is the record as one line of JSON, compressed with gzip.
	// +required
	Data []byte `json:"data"`
}

// AuditRecordList is a list of AuditRecords.
// +kubebuilder:object:root=true
type AuditRecordList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AuditRecord `json:"items"`
}

// AuditRecordName returns the name of the AuditRecord with a number. The API server lists these names in the order of the chain.
func AuditRecordName(number int64) string { return fmt.Sprintf("%012d", number) }
