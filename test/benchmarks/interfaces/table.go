// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"
)

// figures are the costs of one action. A zero means that the figure does not apply.
type figures struct {
	wall, cpu time.Duration
	// memory is the peak of the process, in bytes.
	memory               int64
	requests, roundTrips int
}

// A row is one action at one size.
type row struct {
	action string
	// input describes the size, such as "30 Deployments".
	input string
	figures
	baseline baseline
}

// A baseline is the time of comparable work without Countersign.
type baseline struct {
	name string
	time time.Duration
}

func (r row) String() string {
	ratio := ""
	if r.baseline.time > 0 {
		ratio = fmt.Sprintf("%.1f × %s", r.wall.Seconds()/r.baseline.time.Seconds(), r.baseline.name)
	}
	return fmt.Sprintf("| %s | %s | %.2f | %d | %d | %.2f | %d | %s |",
		r.action, r.input, r.wall.Seconds(), r.requests, r.roundTrips, r.cpu.Seconds(), r.memory>>20, ratio)
}

type table struct {
	rows     []row
	notes    []string
	progress io.Writer
}

func (t *table) add(action, input string, f figures, base baseline) {
	t.rows = append(t.rows, row{action, input, f, base})
	fmt.Fprintln(t.progress, t.rows[len(t.rows)-1])
}

func (t *table) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
	fmt.Fprintln(t.progress, t.notes[len(t.notes)-1])
}

// print writes Markdown, with the sizes of an action below each other.
func (t *table) print(out io.Writer) {
	firstIndex := func(r row) int {
		return slices.IndexFunc(t.rows, func(other row) bool { return other.action == r.action })
	}
	fmt.Fprint(out, "\n| action | input | s | requests | round trips | CPU, s | MiB | ratio |\n|---|---|---|---|---|---|---|---|\n")
	for _, r := range slices.SortedStableFunc(slices.Values(t.rows), func(a, b row) int { return cmp.Compare(firstIndex(a), firstIndex(b)) }) {
		fmt.Fprintln(out, r)
	}
	for _, note := range t.notes {
		fmt.Fprintf(out, "\n%s\n", note)
	}
}

// An interval is the time of one request.
type interval struct{ start, end time.Time }

// roundTrips returns the length of the longest chain of requests that do not overlap.
func roundTrips(requests []interval) (n int) {
	var end time.Time
	for _, r := range slices.SortedFunc(slices.Values(requests), func(a, b interval) int { return a.end.Compare(b.end) }) {
		if !r.start.Before(end) {
			n++
			end = r.end
		}
	}
	return n
}
