// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestDoctorWarnsLongBeforeTheBoundOfRecords(t *testing.T) {
	for store, want := range map[RecordStore]string{
		{Size: 69, Limit: 100}:                   StatePass,
		{Size: 70, Limit: 100}:                   StateWarn,
		{Size: 101, Limit: 100}:                  StateWarn,
		{Size: 25, Limit: 100, HasBucket: true}:  StatePass,
		{Size: 70, Limit: 100, HasBucket: true}:  StateWarn,
		{Size: 100, Limit: 100, HasBucket: true}: StateFail,
	} {
		var c Checkup
		if c.checkRecordStore(store); len(c.Findings) != 1 || c.Findings[0].State != want {
			t.Errorf("%+v: got %v, want %s", store, c.Findings, want)
		}
	}
}

func TestDoctorSaysWhenRecordsAreDroppedOrPromotionsWait(t *testing.T) {
	var waiting v1alpha2.Release
	waiting.Status.Conditions = []metav1.Condition{{Type: v1alpha2.ConditionAuditPressure, Reason: v1alpha2.ReasonAuditTrailFull}}
	var c Checkup
	c.checkRecordStore(RecordStore{Size: 1, Limit: 100, DropsUnsaved: true})
	c.checkRecordStore(RecordStore{Size: 101, Limit: 100}, waiting)
	if len(c.Findings) != 2 || c.Findings[0].State != StateWarn || c.Findings[1].State != StateFail {
		t.Errorf("got %v", c.Findings)
	}
}
