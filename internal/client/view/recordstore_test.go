// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import "testing"

func TestDoctorWarnsLongBeforeTheBoundOfRecords(t *testing.T) {
	for store, want := range map[RecordStore]string{
		{Size: 69, Limit: 100}:                   StateIntact,
		{Size: 70, Limit: 100}:                   StateOpen,
		{Size: 101, Limit: 100}:                  StateOpen,
		{Size: 25, Limit: 100, HasBucket: true}:  StateIntact,
		{Size: 70, Limit: 100, HasBucket: true}:  StateOpen,
		{Size: 100, Limit: 100, HasBucket: true}: StateBroken,
	} {
		var c Checkup
		if c.checkRecordStore(store); len(c.Findings) != 1 || c.Findings[0].State != want {
			t.Errorf("%+v: got %v, want %s", store, c.Findings, want)
		}
	}
}
