// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

// GuardRecords is the store of the audit records.
const GuardRecords = "records"

// warnPercent is the share of the size limit at which doctor warns, like the alert CountersignRecordsNearLimit.
const warnPercent = 70

// RecordStore describes the audit records in the cluster. Size and Limit are in bytes.
type RecordStore struct {
	Count       int
	Size, Limit int64
	HasBucket   bool
}

// checkRecordStore adds nothing if the user cannot see any records.
func (c *Checkup) checkRecordStore(s RecordStore) {
	if s.Limit == 0 {
		return
	}
	percent := 100 * s.Size / s.Limit
	state := StateIntact
	advice := "No bucket is configured, so the operator drops the oldest at the size limit"
	switch {
	case s.HasBucket && percent >= 100:
		state = StateBroken
		advice = "Promotions wait until the bucket accepts them. The log of the operator has the error"
	case s.HasBucket && percent >= warnPercent:
		state = StateOpen
		advice = "The bucket does not accept them, and promotions will wait at the size limit. The log of the operator has the error"
	case s.HasBucket:
		advice = "A bucket is configured"
	case percent >= warnPercent:
		state = StateOpen
		advice += ". Set up a bucket, or run: kubectl countersign audit export DIR"
	}
	c.addFinding(GuardRecords, state, "%d records use %d%% of their size limit of %d MiB. %s", s.Count, percent, s.Limit>>20, advice)
}
