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
	const usage = "%d audit records use %d%% of their size limit of %d MiB. %s"
	add := func(state, effect string) {
		c.addFinding(GuardRecords, state, usage, s.Count, percent, s.Limit>>20, effect)
	}
	const noBucket = "No bucket is configured, so the operator drops the oldest at the size limit"
	const fixUpload = "find the upload error in the operator's log"
	switch {
	case s.HasBucket && percent >= 100:
		add(StateFail, "Promotions wait until the bucket accepts them")
		c.advise(fixUpload, "")
	case s.HasBucket && percent >= warnPercent:
		add(StateWarn, "The bucket does not accept them, and promotions will wait at the size limit")
		c.advise(fixUpload, "")
	case s.HasBucket:
		add(StatePass, "A bucket is configured")
	case percent >= warnPercent:
		add(StateWarn, noBucket)
		c.advise("configure a bucket, or export the records", "kubectl countersign audit export DIR")
	default:
		add(StatePass, noBucket)
	}
}
