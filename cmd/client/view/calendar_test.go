// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"testing"
	"time"

	"github.com/countersign/countersign/controllers/rules/approval"
)

func TestCalendar(t *testing.T) {
	policy := func(schedule string, d time.Duration) []approval.Policy {
		return []approval.Policy{{Name: "p", Windows: approval.Windows{TimeZone: "Europe/Berlin", Allow: []approval.Window{{Schedule: schedule, Duration: d}}}}}
	}
	saturday := time.Date(2027, time.March, 27, 12, 0, 0, 0, time.UTC) // daylight saving time begins on Sunday
	c := CalendarOf(policy("0 22 * * 6", 8*time.Hour), saturday)
	if got := fmt.Sprint(c.Days[0].Open, c.Days[1].Open, c.Days[2].Open, len(c.Days)); got != "[22:00–24:00] [00:00–06:00] [] 14" {
		t.Errorf("the days are %s", got)
	}
	if c.Closed == "" || !c.Opens.Equal(saturday.Add(9*time.Hour)) {
		t.Errorf("closed: %q, opens: %s", c.Closed, c.Opens)
	}
	if c := CalendarOf(policy("*/2 * * * *", time.Minute), saturday); c.Closed != "" || !c.Days[0].More {
		t.Errorf("short windows: %+v", c)
	}
}
