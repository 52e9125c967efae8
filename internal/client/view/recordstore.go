// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

// GuardRecords is the store of the audit records.
const GuardRecords = "records"

// RecordStore describes the audit records in the cluster. Size and Limit are in bytes.
type RecordStore struct {
	Count        int
	Size, Limit  int64
	HasBucket    bool
	DropsUnsaved bool
}

// checkRecordStore adds nothing if the user cannot see any records.
func (c *Checkup) checkRecordStore(s RecordStore, releases ...v1alpha2.Release) {
	if s.Limit == 0 {
		return
	}
	percent := 100 * s.Size / s.Limit
	const usage = "%d audit records use %d%% of their size limit of %d MiB. %s"
	add := func(state, effect string) {
		c.addFinding(GuardRecords, state, usage, s.Count, percent, s.Limit>>20, effect)
	}
	const noBucket = "No bucket is configured, so promotions wait at the size limit, after 30 days of warnings"
	const export = "export the records, configure a bucket, or raise audit.maxSize"
	const exportCommand = "kubectl countersign audit export DIR --confirm"
	const fixUpload = "find the upload error in the operator's log"
	switch {
	case s.HasBucket && percent >= 100:
		add(StateFail, "Promotions wait until the bucket accepts them")
		c.advise(fixUpload, "")
	case s.HasBucket && percent >= record.WarnPercent:
		add(StateWarn, "The bucket does not accept them, and promotions will wait at the size limit")
		c.advise(fixUpload, "")
	case s.HasBucket:
		add(StatePass, "A bucket is configured")
	case s.DropsUnsaved:
		add(StateWarn, "The operator drops the oldest at the size limit, even if they have no other copy")
		c.advise("unset audit.dropUnsaved, unless this is a test cluster", "")
	case slices.ContainsFunc(releases, waitsForCapacity):
		add(StateFail, "Promotions wait until an export is confirmed")
		c.advise(export, exportCommand)
	case percent >= record.WarnPercent:
		add(StateWarn, noBucket)
		c.advise(export, exportCommand)
	default:
		add(StatePass, noBucket)
	}
}

func waitsForCapacity(rel v1alpha2.Release) bool {
	pressure := meta.FindStatusCondition(rel.Status.Conditions, v1alpha2.ConditionAuditPressure)
	return pressure != nil && pressure.Reason == v1alpha2.ReasonAuditTrailFull
}
