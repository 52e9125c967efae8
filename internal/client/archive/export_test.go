// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"io/fs"
	"time"

	"github.com/countersign/countersign/internal/approval/record"
)

// These let the tests of the report, which imports this package, make archives with real receipts.

var (
	Story       = story
	Dissent     = dissent
	VoteBy      = voteBy
	Abandonment = abandonment
)

func Promotion(rel record.Release, epoch int64, from string, at time.Time) *record.Record {
	return operator.promotion(rel, epoch, from, at)
}

func Approval(r *record.Record, rule, user string, at time.Time) record.Approval {
	counted := operator.countedApproval(r.Release, approvalBy(user, r.Switch.To, at))
	counted.Rule = rule
	return counted
}

func Of(all []*record.Record) fs.FS {
	lines, _ := linked(all)
	return filed(lines)
}
