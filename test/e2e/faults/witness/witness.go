// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package witness compares what users got from a Service with what the status of its Release said.
//
//	new connections   200 200 503 503 503 503 200 200    ErrorTime: 4 s
//	open connections  200 200 503 503 503 503 200 200    Harm: an error or a halt of a healthy version
//	status            Available ............ Available   Untruth: a contradiction for more than Grace
package witness

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

// Grace is how long the status may contradict the requests. A default check needs up to three
// periods of 5 seconds to fail. The rest is for its timeout, and for the write of the status.
const Grace = 20 * time.Second

// Status is what a Release said at one moment.
type Status struct {
	At time.Time
	// Stale is true if no operator could have written the status: it had no lease or no API server.
	Stale bool
	// Healthy and Unhealthy are the claims of the conditions. Both are false if these claim nothing.
	Healthy, Unhealthy bool
	// Active and Halted are versions of the application. Halted is empty if nothing is halted.
	Active, Halted string
	// Adopting is true if the status says that the Pods from before the Release still serve. It then names no version.
	Adopting bool
}

// Testimony is what the witness saw of one Release. Statuses are in the order of their time.
type Testimony struct {
	New, Open []load.Record
	Statuses  []Status
	// Bad lists the versions that the scenario made fail, or that a person rolled back.
	Bad []string
	// Dark is true if the scenario ended all Pods, so that requests without an answer are expected.
	Dark bool
}

// Since returns the part of the testimony from a time on.
func (t Testimony) Since(from time.Time) Testimony {
	early := func(r load.Record) bool { return r.At.Before(from) }
	t.New, t.Open = slices.DeleteFunc(slices.Clone(t.New), early), slices.DeleteFunc(slices.Clone(t.Open), early)
	t.Statuses = slices.DeleteFunc(slices.Clone(t.Statuses), func(s Status) bool { return s.At.Before(from) })
	return t
}

// Failed reports whether the user of a request saw an error.
func Failed(r load.Record) bool { return r.Cause != "" || r.Status != 200 }

// ErrorTime returns the number of seconds in which a request failed.
func (t Testimony) ErrorTime() int { return len(t.failedSeconds()) }

// ErrorSpans lists the seconds after a time in which a request failed, such as [0-55 190-195].
func (t Testimony) ErrorSpans(after time.Time) (spans []string) {
	failed := t.failedSeconds()
	var first int64
	for _, second := range slices.Sorted(maps.Keys(failed)) {
		if !failed[second-1] {
			first = second
		}
		if !failed[second+1] {
			spans = append(spans, fmt.Sprintf("%d-%d", first-after.Unix(), second-after.Unix()))
		}
	}
	return spans
}

// failedSeconds returns a set of Unix times.
func (t Testimony) failedSeconds() map[int64]bool {
	seconds := map[int64]bool{}
	for _, r := range slices.Concat(t.New, t.Open) {
		for s := r.At.Unix(); Failed(r) && s <= r.Done().Unix(); s++ {
			seconds[s] = true
		}
	}
	return seconds
}

// Harm returns an error if a healthy version was halted, or if a request failed that the scenario
// did not make fail.
func (t Testimony) Harm() error {
	for _, s := range t.Statuses {
		if s.Halted != "" && !slices.Contains(t.Bad, s.Halted) {
			return fmt.Errorf("the healthy version %s was halted at %s", s.Halted, clock(s.At))
		}
	}
	if len(t.New) == 0 || len(t.Open) == 0 {
		return fmt.Errorf("the witness sent %d requests on new and %d on open connections, which proves nothing", len(t.New), len(t.Open))
	}
	lost := slices.DeleteFunc(slices.Concat(t.New, t.Open), func(r load.Record) bool {
		return !Failed(r) || r.Cause == "" && slices.Contains(t.Bad, r.Version) || r.Cause != "" && t.Dark
	})
	if len(lost) > 0 {
		r := lost[0]
		return fmt.Errorf("%d requests were lost, one at %s with status %d of version %q: %s", len(lost), clock(r.At), r.Status, r.Version, r.Error)
	}
	return nil
}

// WorseThan returns an error if users lost more than those of a plain Deployment under the same fault. kube-proxy picks Pods at
// random, so two equal applications differ by some requests, and by the timeout of the last one. Without any loss of the plain
// Deployment, nothing is tolerated.
func (t Testimony) WorseThan(plain Testimony) error {
	const timeout, chance = 5, 1.3
	if len(plain.New) == 0 {
		return errors.New("the plain Deployment got no requests, which proves nothing")
	}
	if limit := plain.ErrorTime() + min(plain.ErrorTime(), timeout); t.ErrorTime() > limit {
		return fmt.Errorf("users saw errors for %d s, and with a plain Deployment for %d s", t.ErrorTime(), plain.ErrorTime())
	}
	if float64(t.Lost()) > chance*float64(plain.Lost()) {
		return fmt.Errorf("%d requests failed, and with a plain Deployment %d", t.Lost(), plain.Lost())
	}
	return nil
}

// Lost returns the number of requests that failed.
func (t Testimony) Lost() int {
	return len(slices.DeleteFunc(slices.Concat(t.New, t.Open), func(r load.Record) bool { return !Failed(r) }))
}

// Untruth returns an error if the status contradicted new connections for more than Grace.
func (t Testimony) Untruth() error {
	var since time.Time
	for _, s := range t.Statuses {
		switch what := t.contradiction(s); {
		case what == "":
			since = time.Time{}
		case since.IsZero():
			since = s.At
		case s.At.Sub(since) > Grace:
			return fmt.Errorf("from %s on, for more than %s, %s", clock(since), Grace, what)
		}
	}
	return nil
}

// contradiction compares a status with the requests of the two seconds before it.
func (t Testimony) contradiction(s Status) string {
	var sent, failed, other int
	for _, r := range t.New {
		if age := s.At.Sub(r.At); age < 0 || age > 2*time.Second {
			continue
		}
		sent++
		if Failed(r) {
			failed++
		}
		if r.Version != "" && r.Version != s.Active {
			other++
		}
	}
	switch {
	case s.Stale || sent == 0:
		return ""
	case s.Healthy && failed == sent:
		return "the status reported health while all requests failed"
	case s.Unhealthy && failed == 0:
		return "the status reported a failure while all requests succeeded"
	case other == sent && !s.Adopting:
		return fmt.Sprintf("the status named %s as active while another version answered", s.Active)
	}
	return ""
}

// Lingered returns for how long after a time a version still answered on open connections.
func (t Testimony) Lingered(version string, after time.Time) (last time.Duration) {
	for _, r := range t.Open {
		if r.Version == version {
			last = max(last, r.At.Sub(after))
		}
	}
	return last
}

func clock(t time.Time) string { return t.UTC().Format(time.TimeOnly) }
