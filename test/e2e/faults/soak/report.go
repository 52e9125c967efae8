// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// printedFailures is the highest number of failures that Print lists.
const printedFailures = 50

// returnWithin is the time limit for a rollback, without the period of the check that detects the
// failure.
const returnWithin = time.Second

// ReconnectWithin is the time after a rollback in which open connections have to leave the failed
// revision.
const ReconnectWithin = 45 * time.Second

// Problems returns why a run fails: failed requests, a kind of traffic without successful requests,
// or open connections that stay on a failed revision.
func (v Verdict) Problems() error {
	var all []error
	if v.Failed > 0 {
		all = append(all, fmt.Errorf("%d requests failed", v.Failed))
	}
	for _, kind := range Kinds() {
		if f := v.Kinds[kind]; len(f.Away)+len(f.Around) == 0 {
			all = append(all, fmt.Errorf("no %s request was answered, so the run proves nothing", kind))
		}
	}
	if v.SickKept.Max() > ReconnectWithin {
		all = append(all, fmt.Errorf("open connections reached a failed revision for %s after its rollback, want at most %s", v.SickKept.Max().Round(time.Second), ReconnectWithin))
	}
	if slices.Contains(v.SickKept, 0) {
		all = append(all, errors.New("no connection to the failed revision was open at a rollback, so the run proves nothing"))
	}
	return errors.Join(all...)
}

// Slow returns an error if a rollback took too long. period is the period of the health check, which
// fails at its first error.
func (v Verdict) Slow(period time.Duration) error {
	if limit := period + returnWithin; v.SickToReturned.Max() > limit {
		return fmt.Errorf("a rollback took up to %s, want at most %s", Millis(v.SickToReturned.Max()), Millis(limit))
	}
	return nil
}

// Print writes all results, and each failure with the closest switch.
func (v Verdict) Print(w io.Writer, period time.Duration) {
	for i, f := range v.Failures {
		if i == printedFailures {
			fmt.Fprintf(w, "failed: and %d more\n", len(v.Failures)-i)
			break
		}
		fmt.Fprintf(w, "failed: %s\n", f)
	}
	for _, kind := range Kinds() {
		f := v.Kinds[kind]
		fmt.Fprintf(w, "%-5s sent=%d failed=%d sick=%d on %d connections\n", kind, f.Sent, f.Failed, f.Sick, f.Connections)
		fmt.Fprintf(w, "      within 1 s of a switch (%d): %s\n", len(f.Around), f.Around)
		fmt.Fprintf(w, "      away from switches (%d): %s\n", len(f.Away), f.Away)
	}
	fmt.Fprintf(w, "last required vote to switched Service: %s\n", v.VoteToSwitch)
	fmt.Fprintf(w, "unhealthy to rolled-back Service: %s; limit %s: one period of the check and 1 s\n", v.SickToReturned, Millis(period+returnWithin))
	fmt.Fprintf(w, "switched Service to last new connection to the previous revision: %s\n", v.Followed)
	fmt.Fprintf(w, "rolled-back Service to last request on an open connection to the failed revision: %s; limit %s\n", v.SickKept, ReconnectWithin)
}

// Line returns the result line, which tools read.
func (v Verdict) Line() string {
	line := fmt.Sprintf("sent=%d failed=%d sick=%d", v.Sent, v.Failed, v.Sick)
	for _, kind := range Kinds() {
		f := v.Kinds[kind]
		line += fmt.Sprintf(" %s_p50_p99_max_ms=%s/%s(away)", kind, triple(f.Around), triple(f.Away))
	}
	return line + fmt.Sprintf(" vote_to_switch_p50_p99_ms=%.0f,%.0f unhealthy_to_rollback_p50_max_ms=%.0f,%.0f",
		millis(v.VoteToSwitch.Median()), millis(v.VoteToSwitch.P99()), millis(v.SickToReturned.Median()), millis(v.SickToReturned.Max()))
}

func triple(t Times) string {
	return fmt.Sprintf("%.0f,%.0f,%.0f", millis(t.Median()), millis(t.P99()), millis(t.Max()))
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
