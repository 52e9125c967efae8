// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"time"

	"github.com/countersign/countersign/internal/approval/record"
)

// quotaBytes is the daily quota for the abandoned candidates of one namespace. It holds about 700 records with one vote each.
const quotaBytes = 2 << 20

// quota is what each namespace has used on one day in UTC. It counts by namespace, because a tenant can create many Releases.
// A new leader starts from zero.
type quota struct {
	day  string
	used map[string]int
}

// writeWithinQuota writes the record of an abandoned candidate. The record that exceeds the quota of its namespace becomes one with
// Overflow, and stands for the rest of the day. The caller holds appendLock.
func (c *Chain) writeWithinQuota(ctx context.Context, r *record.Record) error {
	if today := c.Now().UTC().Format(time.DateOnly); c.quota.day != today {
		c.quota = quota{day: today, used: map[string]int{}}
	}
	used := c.quota.used[r.Release.Namespace]
	if used > quotaBytes {
		return nil
	}
	line, err := r.Line()
	if err != nil {
		return err
	}
	used += len(line) + overhead
	if used > quotaBytes {
		r.Details = &record.Details{Time: r.Details.Time, Overflow: true}
	}
	if err := c.writeWithKeys(ctx, r); err != nil {
		return err
	}
	c.quota.used[r.Release.Namespace] = used
	return nil
}
