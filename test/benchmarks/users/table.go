// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"fmt"
	"slices"
	"strings"
)

// row is a row of the table. Its format shows one value.
type row struct{ title, format string }

const count = "%.0f"

var (
	gateByDigest  = row{"from the apply to the gate, image with a digest, s", "%.1f"}
	gateByTag     = row{"from the apply to the gate, image with a tag, s", "%.1f"}
	lostUntilVote = row{"requests lost before the approval", count}
	afterVote     = row{"from the approval to the first response of the new version, s", "%.2f"}
	lostInSwitch  = row{"requests lost in the switch", count}
	afterCrash    = row{"from a crash to recovery, s", "%.1f"}
	lostInCrash   = row{"requests lost in the crash", count}
	afterErrors   = row{"from errors to recovery, s", "%.1f"}
	lostInErrors  = row{"requests lost in the errors", count}

	gateOfChart       = row{"from the apply to the gate, with a ConfigMap and a Deployment, s", "%.1f"}
	gateAfterRetry    = row{"from the apply to the gate, if a request was faster than kube-proxy, s", "%.1f"}
	afterErrorsOnOpen = row{"from errors to recovery on open connections, s", "%.1f"}
	afterFailover     = row{"from errors to recovery while the leader fails over, s", "%.1f"}
	afterRollback     = row{"from the request to the rollback of ten Deployments, s", "%.2f"}

	rows = []row{
		gateByDigest, gateByTag, gateOfChart, gateAfterRetry, lostUntilVote, afterVote, lostInSwitch,
		afterCrash, lostInCrash, afterErrors, lostInErrors, afterErrorsOnOpen, afterFailover, afterRollback,
	}
)

func (r row) show(value float64) string {
	switch {
	case value == never && r.format == count:
		return "all"
	case value == never:
		return fmt.Sprintf("over %.0f", givenUp.Seconds())
	}
	return fmt.Sprintf(r.format, value)
}

// results are the sorted values of each cell.
type results map[cell][]float64

type cell struct {
	tool string
	row
}

func (all results) add(tool string, r row, value float64) {
	c := cell{tool, r}
	all[c] = append(all[c], value)
	slices.Sort(all[c])
}

// summary returns the median of a cell, and a text with the median and the range.
func (all results) summary(c cell) (float64, string) {
	values := all[c]
	median := (values[(len(values)-1)/2] + values[len(values)/2]) / 2
	if low, high := c.show(values[0]), c.show(values[len(values)-1]); low != high {
		return median, fmt.Sprintf("%s (%s–%s)", c.show(median), low, high)
	}
	return median, c.show(median)
}

// table returns a table in Markdown. Only times have a ratio, because the lost requests follow from them.
func (all results) table() string {
	var out strings.Builder
	fmt.Fprintf(&out, "| | %s | %s | ratio |\n|---|---|---|---|\n", rollouts.name, countersign.name)
	for _, r := range rows {
		if len(all[cell{rollouts.name, r}]) == 0 || len(all[cell{countersign.name, r}]) == 0 {
			continue
		}
		they, theirText := all.summary(cell{rollouts.name, r})
		we, ourText := all.summary(cell{countersign.name, r})
		ratio := ""
		if r.format != count && we != never && they != never {
			ratio = fmt.Sprintf("%.2f ", we/they)
		}
		fmt.Fprintf(&out, "| %s | %s | %s | %s|\n", r.title, theirText, ourText, ratio)
	}
	return out.String()
}
