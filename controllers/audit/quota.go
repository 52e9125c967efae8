// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

// quotaBytes is the daily quota of one namespace. It holds about 700 abandoned candidates with one vote each.
const quotaBytes = 2 << 20

// quotaAnnotation has the day on which a record has used the quota, and the number of bytes. So a new leader continues to count.
const quotaAnnotation = "countersign.dev/quota"

// hasQuota reports whether a record is about an event that a tenant can repeat without a switch. The chain never omits any other record.
// Those use no quota either, so that a day with many promotions loses no veto.
func hasQuota(r *record.Record) bool { return r.Details != nil && r.Type != record.TypeObservationEnd }

// quota is what each namespace has used on one day in UTC. It counts by namespace, because a tenant can create many Releases.
type quota struct {
	day  string
	used map[string]quotaUsage
}

type quotaUsage struct {
	bytes int
	// overflowed has the types that have their record with Overflow.
	overflowed []record.Type
}

// add counts a stored record.
func (q *quota) add(o *metav1.ObjectMeta) {
	var day string
	var bytes int
	if _, err := fmt.Sscan(o.Annotations[quotaAnnotation], &day, &bytes); err != nil {
		return
	}
	if day != q.day {
		*q = quota{day: day, used: map[string]quotaUsage{}}
	}
	namespace := o.Labels[v1alpha2.RecordNamespaceLabel]
	used := q.used[namespace]
	used.bytes += bytes
	if used.bytes > quotaBytes {
		used.overflowed = append(used.overflowed, record.Type(o.Labels[v1alpha2.RecordTypeLabel]))
	}
	q.used[namespace] = used
}

func (c *Chain) usedQuota(day, namespace string) quotaUsage {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index.quota.day != day {
		return quotaUsage{}
	}
	return c.index.quota.used[namespace]
}

// writeWithinQuota writes a record that has a quota. Beyond the quota of its namespace, the first record of each type becomes one with
// Overflow, and stands for the rest of the day. The caller holds appendLock.
func (c *Chain) writeWithinQuota(ctx context.Context, r *record.Record) error {
	today := c.Now().UTC().Format(time.DateOnly)
	used := c.usedQuota(today, r.Release.Namespace)
	if slices.Contains(used.overflowed, r.Type) {
		return nil
	}
	line, err := r.Line()
	if err != nil {
		return err
	}
	bytes := len(line) + overhead
	if used.bytes+bytes > quotaBytes {
		r.Details = &record.Details{Time: r.Details.Time, Overflow: true}
		r.By = nil // it also stands for the events of other users
		r.UnknownPerson = true
	}
	return c.writeWithKeys(ctx, r, map[string]string{quotaAnnotation: fmt.Sprint(today, " ", bytes)})
}
