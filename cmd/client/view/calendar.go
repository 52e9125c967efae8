// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

const (
	calendarDays = 14
	// periodsInDay limits the work for windows that open every few minutes.
	periodsInDay = 12
)

// Calendar shows when the policies of a namespace allow promotions.
type Calendar struct {
	// Policies are the names of those with windows or a change freeze.
	Policies []string
	// Freezes and Closed say why promotions are blocked now. Opens is the start of the next window, if it is known.
	Freezes []string
	Closed  string
	Opens   time.Time
	// Days are the next two weeks in the time zone of the first policy with windows. It is empty without windows.
	Days []Day
}

// Day has the open windows of one day.
type Day struct {
	Start time.Time
	Open  []Period
	// More is true if Open has only the first windows.
	More bool
}

// Period is a part of a day, in minutes on the clock.
type Period struct{ From, Length int }

// String returns a text such as 09:00–17:00.
func (p Period) String() string {
	to := p.From + p.Length
	return fmt.Sprintf("%02d:%02d–%02d:%02d", p.From/60, p.From%60, to/60, to%60)
}

// Restricting returns the policies of a namespace that have windows or a change freeze.
func Restricting(policies []v1alpha1.ApprovalPolicy, namespace string) []approval.Policy {
	return slices.DeleteFunc(approval.Applicable(policies, namespace, nil), func(p approval.Policy) bool {
		return p.ChangeFreeze == "" && !p.Windows.Restrict()
	})
}

// CalendarOf takes the result of Restricting.
func CalendarOf(policies []approval.Policy, now time.Time) (c Calendar) {
	for _, p := range policies {
		if c.Policies = append(c.Policies, p.Name); p.ChangeFreeze != "" {
			c.Freezes = append(c.Freezes, fmt.Sprintf("Policy %s has a change freeze: %s", p.Name, p.ChangeFreeze))
		}
	}
	first := slices.IndexFunc(policies, func(p approval.Policy) bool { return p.Windows.Restrict() })
	if first < 0 {
		return c
	}
	zone, err := time.LoadLocation(policies[first].Windows.TimeZone)
	if err != nil {
		zone = time.UTC // Closed reports the problem
	}
	if closed, at := approval.Closed(policies, now); closed.Reason != "" {
		if c.Closed = closed.Reason; approval.Opening(policies, at) != "" {
			c.Opens = at.In(zone)
		}
	}
	year, month, day := now.In(zone).Date()
	for i := range calendarDays {
		c.Days = append(c.Days, dayOf(policies, time.Date(year, month, day+i, 0, 0, 0, 0, zone)))
	}
	return c
}

func dayOf(policies []approval.Policy, start time.Time) Day {
	day, at, end := Day{Start: start}, start, start.AddDate(0, 0, 1)
	minute := func(t time.Time) int {
		if t = t.In(start.Location()); t.Before(end) {
			return t.Hour()*60 + t.Minute()
		}
		return 24 * 60
	}
	for i := 0; i < 2*periodsInDay && at.Before(end); i++ {
		closed, until := approval.Closed(policies, at)
		if until = approval.Earliest(until, end); closed.Reason == "" {
			day.Open = append(day.Open, Period{minute(at), max(0, minute(until)-minute(at))})
		}
		at = until
	}
	day.More = at.Before(end)
	return day
}
