// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/robfig/cron/v3"
)

// Windows are the times at which traffic can move. It can move during any window in Allow, or at
// any time if Allow is empty, but never during a window in Exclude.
type Windows struct {
	Allow   []Window `json:"allow,omitempty"`
	Exclude []Window `json:"exclude,omitempty"`
	// TimeZone is an IANA name such as Europe/Berlin. Defaults to UTC.
	TimeZone string `json:"timeZone,omitempty"`
}

// Window is a period of time. It either repeats, with Schedule and Duration, or occurs once, with
// From and To.
type Window struct {
	Schedule string        `json:"schedule,omitempty"`
	Duration time.Duration `json:"duration,omitempty,string"`
	From     time.Time     `json:"from,omitzero"`
	To       time.Time     `json:"to,omitzero"`
}

// Restrict reports whether there are any windows.
func (w Windows) Restrict() bool { return len(w.Allow) > 0 || len(w.Exclude) > 0 }

func windowsOf(spec *v1alpha2.Windows) (w Windows) {
	if spec == nil {
		return Windows{}
	}
	w.TimeZone = spec.TimeZone
	for _, a := range spec.Allow {
		w.Allow = append(w.Allow, Window{Schedule: a.Schedule, Duration: a.Duration.Duration})
	}
	for _, e := range spec.Exclude {
		out := Window{Schedule: e.Schedule}
		if e.Duration != nil {
			out.Duration = e.Duration.Duration
		}
		if e.From != nil {
			out.From = e.From.UTC()
		}
		if e.To != nil {
			out.To = e.To.UTC()
		}
		w.Exclude = append(w.Exclude, out)
	}
	return w
}

// calendar is the parsed form of Windows.
type calendar struct {
	allow, exclude []span
	zone           *time.Location
}

// span is the parsed form of a Window. Its schedule uses local time, stored as if it were UTC.
type span struct {
	schedule cron.Schedule
	Window
}

// parseCalendar parses the windows. If it fails, problem names the field and says what to write.
func (w Windows) parseCalendar() (c calendar, problem string) {
	zone, err := time.LoadLocation(w.TimeZone)
	if err != nil || w.TimeZone == "Local" {
		return c, fmt.Sprintf("windows.timeZone %q is not in the time zone database; "+
			"write one such as Europe/Berlin, or leave it out for UTC", w.TimeZone)
	}
	c.zone = zone
	c.allow, problem = parseSpans("windows.allow", w.Allow)
	if problem != "" {
		return c, problem
	}
	c.exclude, problem = parseSpans("windows.exclude", w.Exclude)
	return c, problem
}

// parseSpans parses the windows in a field.
func parseSpans(field string, windows []Window) (all []span, problem string) {
	for i, window := range windows {
		s, problem := window.parseSpan()
		if problem != "" {
			return nil, fmt.Sprintf("%s[%d]%s", field, i, problem)
		}
		all = append(all, s)
	}
	return all, ""
}

const (
	scheduleFields  = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow
	scheduleLetters = "0123456789*/,-? ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

// parseSpan parses one window. If it fails, problem continues a sentence that begins with the path of the window.
func (w Window) parseSpan() (s span, problem string) {
	s.Window = w
	occursOnce := w.Schedule == "" && !w.From.IsZero() && w.From.Before(w.To)
	if occursOnce {
		return s, ""
	}
	if !w.From.IsZero() || !w.To.IsZero() {
		return s, " needs either schedule and duration, or from and a later to"
	}

	// The parser would also accept a time zone and words such as @daily.
	if strings.Trim(w.Schedule, scheduleLetters) != "" {
		return s, fmt.Sprintf(".schedule %q has invalid characters; write five fields, such as 0 9 * * 1-5", w.Schedule)
	}
	schedule, err := cron.NewParser(scheduleFields).Parse(w.Schedule)
	if err != nil {
		return s, fmt.Sprintf(".schedule %q is invalid (%v); "+
			"write minute, hour, day of the month, month and day of the week, such as 0 9 * * 1-5", w.Schedule, err)
	}
	if w.Duration <= 0 {
		return s, ".duration is not positive; write one such as 8h"
	}
	leapYear := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC) // has every possible date
	if schedule.Next(leapYear).IsZero() {
		return s, fmt.Sprintf(".schedule %q never occurs, because no year has this day; write another day, such as 0 9 28 2 *", w.Schedule)
	}
	s.schedule = schedule
	s.mergeAdjacentWindows()
	return s, ""
}

// mergeAdjacentWindows turns the windows of a day into one window, if there is no gap between them. The search for the
// next change is fast then. For example, the schedule "* 9-16 * * *" with the duration 1m has 480 windows a day.
// It becomes "0 9 * * *" with the duration 8h.
func (s *span) mergeAdjacentWindows() {
	spec, ok := s.schedule.(*cron.SpecSchedule)
	if !ok {
		return
	}
	// firstStart and lastStart are minutes since midnight. The fields of spec have one bit for each hour or minute.
	firstStart := -1
	lastStart := 0
	for minute := range 24 * 60 {
		startsWindow := spec.Hour&(1<<(minute/60)) != 0 && spec.Minute&(1<<(minute%60)) != 0
		if !startsWindow {
			continue
		}
		if firstStart < 0 {
			firstStart = minute
		} else if time.Duration(minute-lastStart)*time.Minute > s.Duration {
			return // There is a gap before this window.
		}
		lastStart = minute
	}
	spec.Hour = 1 << (firstStart / 60)
	spec.Minute = 1 << (firstStart % 60)
	s.Duration += time.Duration(lastStart-firstStart) * time.Minute
}

// wallClock returns the local time, stored as if it were UTC. So daylight-saving changes neither skip
// nor repeat an hour.
func (c calendar) wallClock(t time.Time) time.Time {
	t = t.In(c.zone)
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), time.UTC)
}

// instantOf returns when the wall clock, which is at t now, will show a later local time. If daylight-saving time
// begins or ends before that, it returns the time of that change.
func (c calendar) instantOf(t, wall time.Time) time.Time {
	instant := t.Add(wall.Sub(c.wallClock(t)))
	_, zoneEnd := t.In(c.zone).ZoneBounds()
	if !zoneEnd.IsZero() && zoneEnd.Before(instant) {
		return zoneEnd
	}
	return instant
}

// spanStateAt returns whether t is within the span, and when this changes.
func (c calendar) spanStateAt(s span, t time.Time) windowState {
	if s.schedule == nil {
		switch {
		case t.Before(s.From):
			return windowState{open: false, until: s.From}
		case t.Before(s.To):
			return windowState{open: true, until: s.To}
		}
		return windowState{}
	}

	wall := c.wallClock(t)
	begins := s.schedule.Next(wall.Add(-s.Duration)) // the first window that has not ended yet
	switch {
	case begins.IsZero():
		return windowState{}
	case begins.After(wall):
		return windowState{open: false, until: c.instantOf(t, begins)}
	default:
		return windowState{open: true, until: c.instantOf(t, begins.Add(s.Duration))}
	}
}
