// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"errors"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

// answers are the results of a client's requests, in the order in which it sent them.
type answers []load.Record

// moments are the times at which the steps of a trial began, and at which v2 reached the gate.
type moments struct{ applied, gate, promoted, broken time.Time }

// never is the time of a recovery that did not happen, and the number of requests that are then lost.
// A count would only say how long the trial waited.
var never = math.Inf(1)

// with adds lines of a trace, which has them in the order in which the requests ended.
func (a answers) with(more []load.Record) answers {
	if len(more) > 0 {
		a = append(a, more...)
		slices.SortStableFunc(a, func(x, y load.Record) int { return x.At.Compare(y.At) })
	}
	return a
}

// since returns the requests that were sent at a time or later.
func (a answers) since(t time.Time) answers {
	i, _ := slices.BinarySearchFunc(a, t, func(r load.Record, t time.Time) int { return r.At.Compare(t) })
	return a[i:]
}

func hasFailed(r load.Record) bool { return r.Cause != "" || r.Status != http.StatusOK }

// lost counts the requests without a good answer.
func (a answers) lost() (n float64) {
	for _, r := range a {
		if hasFailed(r) {
			n++
		}
	}
	return n
}

// first returns when the first good answer of a version arrived, or zero.
func (a answers) first(version string) (arrived time.Time) {
	for _, r := range a {
		if r.Version == version && !hasFailed(r) && (arrived.IsZero() || r.Done().Before(arrived)) {
			arrived = r.Done()
		}
	}
	return arrived
}

// steadyFrom returns the first answer after which a version gave only good answers. Those have to last for calm,
// because a Pod in a crash loop can answer for a moment.
func (a answers) steadyFrom(version string) (arrived time.Time, steady bool) {
	i := len(a)
	for i > 0 && a[i-1].Version == version && !hasFailed(a[i-1]) {
		i--
	}
	return a[i:].first(version), i < len(a) && a[len(a)-1].At.Sub(a[i].At) >= calm
}

// figures returns the results of a trial, with times in seconds.
func (a answers) figures(s scenario, at moments) (map[row]float64, error) {
	// A crash also ends requests that were sent a moment earlier.
	applied, promoted, broken := a.since(at.applied), a.since(at.promoted), a.since(at.broken.Add(-calm/4))
	// A request that was sent just before the promotion can already reach v2.
	switched := a.first("v2")
	if !switched.After(at.promoted) {
		return nil, errors.New("v2 answered before its promotion, or never")
	}
	recovery, lost := never, never
	if recovered, steady := broken.steadyFrom("v1"); steady {
		recovery, lost = recovered.Sub(at.broken).Seconds(), broken.lost()
	}
	return map[row]float64{
		s.gate: at.gate.Sub(at.applied).Seconds(), lostUntilVote: applied.lost() - promoted.lost(),
		afterVote: switched.Sub(at.promoted).Seconds(), lostInSwitch: promoted.lost() - broken.lost(),
		s.recovery: recovery, s.lost: lost,
	}, nil
}
