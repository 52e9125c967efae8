// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "time"

const (
	// maxLooks limits the search for the next change, counted in evaluated windows of all policies
	// together. People write the windows, and those of two policies can alternate every minute for
	// years.
	maxLooks = 3000
	// horizon is how far into the future the search goes.
	horizon = 5 * 366 * 24 * time.Hour
)

// state says whether windows are open, and until when this is certain. until is zero if the state
// never changes.
type state struct {
	open  bool
	until time.Time
}

// and combines two states that both have to be open.
//
//guard:i1
func (s state) and(other state) state {
	switch {
	case !s.open:
		return s
	case !other.open:
		return other
	}
	return state{true, Earliest(s.until, other.until)}
}

// at returns whether the policy's windows are open at a time.
//
//guard:i1
func (c calendar) at(t time.Time) state {
	all := c.allowed(t)
	for _, s := range c.exclude {
		excluded := c.covers(s, t)
		all = all.and(state{!excluded.open, excluded.until})
	}
	return all
}

// allowed returns whether any of the allowed windows is open. Without allowed windows, every time
// is allowed.
//
//guard:i1
func (c calendar) allowed(t time.Time) (now state) {
	now.open = len(c.allow) == 0
	for _, s := range c.allow {
		one := c.covers(s, t)
		if one.open {
			return one
		}
		now.until = Earliest(now.until, one.until)
	}
	return now
}

// calendars are the windows of several policies. Traffic can move only when all of them are open.
type calendars []calendar

func (all calendars) at(t time.Time) state {
	now := state{open: true}
	for _, c := range all {
		now = now.and(c.at(t))
	}
	return now
}

// changes returns when the windows open or close next. If the search ends without an answer, it
// returns when to search again. It returns zero if nothing changes within the horizon.
//
//guard:i18
func (all calendars) changes(t time.Time) time.Time {
	windows := 1
	for _, c := range all {
		windows += len(c.allow) + len(c.exclude)
	}
	now, end := all.at(t), t.Add(horizon)
	for range maxLooks / windows {
		if now.until.IsZero() || now.until.After(end) {
			return time.Time{}
		}
		next := all.at(now.until)
		if next.open != now.open {
			break
		}
		now = next
	}
	return now.until
}

// Earliest returns the earlier time and ignores zero times.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
