// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package records

import (
	"testing"
	"time"

	"github.com/countersign/countersign/internal/approval/record"
)

func TestARowHasBothBreakGlassRequestsInTheirOrder(t *testing.T) {
	first := &record.BreakGlass{User: "erin", Reason: "payments fail", Time: time.Unix(100, 0)}
	use := &record.BreakGlass{User: "carol", Reason: "as discussed", Time: time.Unix(160, 0), Second: first}
	var row Row
	row.describeApproval(&record.Evidence{BreakGlass: use})
	if row.By != "erin, carol" || row.Message != "erin: payments fail; carol: as discussed" {
		t.Errorf("the row is by %q, with the message %q", row.By, row.Message)
	}
}
