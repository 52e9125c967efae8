// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

// Failure is a request that failed, or that the wrong revision answered.
type Failure struct {
	Kind    Kind
	Request load.Record
	Why     string
	// Nearest is the switch closest to the request. The request was sent After this time from it.
	Nearest Switch
	After   time.Duration
}

func (f Failure) String() string {
	text := fmt.Sprintf("%s %s, request %d of its connection, after %s: %s",
		f.Request.At.UTC().Format("15:04:05.000"), f.Kind, f.Request.Nth, f.Request.Took.Round(time.Millisecond), f.Why)
	if f.Request.Version != "" {
		text += fmt.Sprintf(", answered by %s of version %s", f.Request.Pod, f.Request.Version)
	}
	if !f.Nearest.Written.IsZero() {
		text += fmt.Sprintf("; sent %+.3f s from %s", f.After.Seconds(), f.Nearest)
	}
	return text
}

// Figures are the results for one kind of traffic.
type Figures struct {
	Sent, Failed, Sick int
	// Connections is the number of connections that the requests used.
	Connections int
	// Around and Away are the durations of successful requests. Around has those that were in
	// progress within a second of a switch.
	Around, Away Times
}

// Verdict is the result of a run.
type Verdict struct {
	Sent, Failed, Sick int

	Kinds    map[Kind]*Figures
	Failures []Failure
	// VoteToSwitch is the time from the last required vote to the write of the Service's selector.
	// SickToReturned is the time from the failure of the application to the write that rolls back.
	VoteToSwitch, SickToReturned Times
	// Followed has, for each switch, the time for which new connections still reached the previous
	// revision.
	Followed Times
	// SickKept has, for each rollback, the time for which open connections still reached the failed
	// revision.
	SickKept Times
}

// Judge evaluates every request and every switch of a run.
func Judge(run Run) Verdict {
	v := Verdict{Kinds: map[Kind]*Figures{}}
	for _, kind := range Kinds() {
		v.Kinds[kind] = v.judge(run, kind)
	}
	slices.SortStableFunc(v.Failures, func(a, b Failure) int { return a.Request.At.Compare(b.Request.At) })
	for _, s := range run.judged() {
		if s.Rollback {
			v.SickToReturned = append(v.SickToReturned, s.Written.Sub(s.Asked))
		} else {
			v.VoteToSwitch = append(v.VoteToSwitch, s.Written.Sub(s.Asked))
		}
	}
	v.Followed = run.lingering(false)
	v.SickKept = run.lingering(true)
	for _, times := range []Times{v.VoteToSwitch, v.SickToReturned, v.Followed, v.SickKept} {
		slices.Sort(times)
	}
	return v
}

func (v *Verdict) judge(run Run, kind Kind) *Figures {
	f := &Figures{}
	for _, q := range run.Records[kind] {
		f.Sent++
		if q.Nth == 1 {
			f.Connections++
		}
		sick, why := run.examine(q)
		switch {
		case why != "":
			f.Failed++
			failure := Failure{Kind: kind, Request: q, Why: why}
			failure.Nearest, failure.After = run.nearest(q.At)
			v.Failures = append(v.Failures, failure)
		case sick:
			f.Sick++
		case run.around(q):
			f.Around = append(f.Around, q.Took)
		default:
			f.Away = append(f.Away, q.Took)
		}
	}
	slices.Sort(f.Around)
	slices.Sort(f.Away)
	v.Sent, v.Failed, v.Sick = v.Sent+f.Sent, v.Failed+f.Failed, v.Sick+f.Sick
	return f
}

// examine returns why a request failed. why is empty if it succeeded, or if the application was
// unhealthy on purpose. In the second case sick is true.
func (r Run) examine(q load.Record) (sick bool, why string) {
	if q.Cause != "" {
		return false, q.Cause + ": " + q.Error
	}
	switch promoted, reachable := r.served(q); {
	case q.Version == "":
		return false, fmt.Sprintf("status %d, which did not come from the application", q.Status)
	case !promoted:
		return false, "a revision answered that was not promoted yet"
	case q.Nth == 1 && !reachable:
		return false, fmt.Sprintf("its new connection reached the previous revision more than %s after the switch", followWithin)
	}
	if since, is := r.Sick[q.Version]; is && q.Status >= 500 && !q.Done().Before(since) {
		return true, ""
	}
	if q.Status < 200 || q.Status > 299 {
		return false, fmt.Sprintf("status %d, although the application was healthy", q.Status)
	}
	return false, ""
}

// lingering returns, for each switch, how long requests still reached the previous revision. With
// kept it looks at open connections and at rollbacks only, otherwise at new connections.
func (r Run) lingering(kept bool) Times {
	var all Times
	switches := r.Switches
	for i := 1; i < len(switches); i++ {
		s := switches[i]
		if kept && !s.Rollback {
			continue
		}
		kind, until := New, s.Written.Add(followWithin)
		if kept {
			kind, until = Kept, r.end()
		}
		if i+1 < len(switches) && switches[i+1].To == switches[i-1].To && switches[i+1].Received.Before(until) {
			until = switches[i+1].Received // this switch routes to the same revision again
		}
		all = append(all, r.lastTo(kind, switches[i-1].To, s.Written, until))
	}
	return all
}

// end returns when the last request ended.
func (r Run) end() (end time.Time) {
	for _, records := range r.Records {
		for _, q := range records {
			if q.Done().After(end) {
				end = q.Done()
			}
		}
	}
	return end
}

// lastTo returns the time from a switch to the last request that a version answered. It is zero
// without such a request.
func (r Run) lastTo(kind Kind, version string, from, until time.Time) time.Duration {
	var last time.Duration
	for _, q := range r.Records[kind] {
		if q.Version == version && !q.Done().After(until) {
			last = max(last, q.At.Sub(from))
		}
	}
	return last
}
