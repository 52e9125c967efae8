// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

// Audit is what this process knows about the records for auditors.
type Audit struct {
	Capacity
	// Stored has the IDs of the latest records that this process has stored for the Release.
	Stored []string
	// HasBacklog is true until the operator has stored all of status.unrecorded. Failure is its last error.
	HasBacklog bool
	Failure    string
	// StartFailed is true while the operator tries again to store the record of a start. HasBacklog is then true, too.
	StartFailed bool
	// AwaitsTurn is true while too many other Releases wait for their records. Promotions and starts then wait before their commit.
	AwaitsTurn bool
	// UnrecordedEpoch is the epoch of a promotion in progress whose record this process has not stored, or 0.
	UnrecordedEpoch int64
}

// Capacity says whether the cluster can hold more AuditRecords. The zero value means that it can.
type Capacity struct {
	// WhyFull says why promotions wait for capacity, and what to do. WhyNearlyFull announces that wait. At most one is set.
	WhyFull, WhyNearlyFull string
	// SizeUnknown is true until a new leader has read the sizes of the records.
	SizeUnknown bool
}
