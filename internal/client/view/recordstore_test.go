// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import "testing"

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
