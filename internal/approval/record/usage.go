// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package record

// Annotations of an AuditRecord that describe the store. They prove nothing.
const (
	// SizeAnnotation is about the size of the AuditRecord in etcd, in bytes.
	SizeAnnotation = "countersign.dev/size"
	// LimitAnnotation is the bound for the sum of all sizes.
	LimitAnnotation = "countersign.dev/limit"
	// BucketAnnotation is "true" if the operator uploads the records to a bucket.
	BucketAnnotation = "countersign.dev/bucket"
	// DropAnnotation is "true" if the operator drops records that have no other copy.
	DropAnnotation = "countersign.dev/drop-unsaved"
)

// WarnPercent is the usage of the size limit at which Releases and doctor warn, like the alert CountersignRecordsNearLimit.
const WarnPercent = 70
