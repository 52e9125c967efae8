// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/countersign/countersign/test/framework"
)

// What a run measures. CPU and requests are divided by the number of applications.
const (
	duration           = "time, s"
	oneVote            = "one vote → Service changed, p50, ms"
	othersP50          = "unrelated request, p50, ms"
	othersP90          = "unrelated request, p90, ms"
	ownCPU             = "CPU of controller and webhook, ms each"
	serverCPU          = "CPU of the API server, ms each"
	aboveFloor         = "the same, less that of the floor"
	ownMemory          = "peak memory of the controller, MiB"
	webhookMemory      = "peak memory of the webhook, MiB"
	afterColdStart     = "first rollback after a cold start, s"
	sharedOnce         = "memory of both, shared pages once (Pss), MiB"
	serverMemory       = "peak memory of the API server, MiB"
	endpointsBeside    = "endpoint update beside them, ms"
	endpointsElsewhere = "endpoint update elsewhere, ms"
	requests           = "API requests, each"
	reconciles         = "reconciles, each"
	idleReconciles     = "of these, without a write"
	idleRequests       = "API requests in a minute"
	idleOwnCPU         = "CPU of controller and webhook, ms in a minute"
	idleServerCPU      = "CPU of the API server, ms in a minute"
	// ofKind begins the rows for one verb and resource.
	ofKind = "  "
)

type row struct{ Phase, What string }

// figures are the results of one run.
type figures map[row]float64

// count adds a request to the rows of a phase.
func (f figures) count(phase string, r framework.Request, weight float64) {
	f[row{phase, requests}] += weight
	f[row{phase, ofKind + r.Verb + " " + path.Join(r.Resource, r.Subresource)}] += weight
}

// sum fills the rows of untilSwitch. Only a run that has waited for the observation gets those of version.
func (f figures) sum() {
	_, hasObservation := f[row{observed, requests}]
	for at, value := range maps.Clone(f) {
		if !slices.Contains([]string{updated, promoted, observed}, at.Phase) || at.What == othersP50 || at.What == othersP90 {
			continue
		}
		if at.Phase != observed {
			f[row{untilSwitch, at.What}] += value
		}
		if _, isInObservation := f[row{observed, at.What}]; hasObservation && (isInObservation || strings.HasPrefix(at.What, ofKind)) {
			f[row{version, at.What}] += value
		}
	}
}

// The columns of the table.
const (
	byHand       = "floor"
	neighbor     = "Argo Rollouts"
	ours         = "Countersign"
	oneNamespace = "in one namespace"
)

// results are the runs of each column.
type results map[string][]figures

// values returns the sorted values of all runs.
func (r results) values(column string, at row) (values []float64) {
	for i, run := range r[column] {
		if value, has := run[at]; has {
			values = append(values, value)
		} else if server := (row{untilSwitch, serverCPU}); at == (row{untilSwitch, aboveFloor}) && column != byHand && r[byHand] != nil {
			values = append(values, run[server]-r[byHand][i][server])
		}
	}
	slices.Sort(values)
	return values
}

// median is 0 if no run has the row.
func (r results) median(column string, at row) float64 {
	values := r.values(column, at)
	if len(values) == 0 {
		return 0
	}
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// cell returns the median and, after several runs, the lowest and the highest value.
func (r results) cell(column string, at row) string {
	values := r.values(column, at)
	if len(values) == 0 {
		return "-"
	}
	number := func(v float64) string {
		if v < 100 {
			return fmt.Sprintf("%.1f", v)
		}
		return fmt.Sprintf("%.0f", v)
	}
	text := number(r.median(column, at))
	if low, high := number(values[0]), number(values[len(values)-1]); low != high {
		text += " (" + low + "–" + high + ")"
	}
	return text
}

// rows returns the rows of a phase. It leaves out rare kinds of requests.
func (r results) rows(phase string) []string {
	var kinds []string
	for _, runs := range r {
		for at, value := range runs[0] {
			if at.Phase == phase && strings.HasPrefix(at.What, ofKind) && value >= 0.1 {
				kinds = append(kinds, at.What)
			}
		}
	}
	slices.Sort(kinds)
	return append([]string{
		duration, oneVote, othersP50, othersP90, ownCPU, serverCPU, aboveFloor, ownMemory, webhookMemory, sharedOnce, serverMemory, afterColdStart,
		endpointsBeside, endpointsElsewhere, idleOwnCPU, idleServerCPU, reconciles, idleReconciles, requests, idleRequests,
	}, slices.Compact(kinds)...)
}

// goals are the highest ratios to Argo Rollouts that the project aims for.
var goals = []struct {
	row
	ratio float64
}{
	{row{equalWork, requests}, 0.3}, {row{equalWork, serverCPU}, 0.5}, {row{equalWork, ownCPU}, 0.8},
	{row{untilSwitch, ownCPU}, 1.8}, {row{updated, duration}, 1.1}, {row{untilSwitch, oneVote}, 1.7}, {row{promoted, duration}, 1.6},
	{row{whole, sharedOnce}, 1.4},
}

// minRuns is how many runs a verdict needs, because the speed of a machine changes. The runs of equalWork are concurrent.
const minRuns = 3

// reconcileGoal is the highest number of reconciles for one version until its switch.
const reconcileGoal = 13

// printGoals prints each ratio beside its goal. A missed goal is no error, because the ratios depend on the machine.
func (r results) printGoals(out io.Writer) {
	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	defer table.Flush()
	heading := "\ngoals\t\tresult\tgoal\t\n"
	printGoal := func(at row, result, goal float64, columns ...string) {
		fmt.Fprintf(table, "%s  %s\t%s\t%.2f\t%.2f\t%s\n", heading, at.Phase, at.What, result, goal, r.verdict(at, result <= goal, columns))
		heading = ""
	}
	for _, goal := range goals {
		if they := r.median(neighbor, goal.row); they > 0 {
			printGoal(goal.row, r.median(ours, goal.row)/they, goal.ratio, ours, neighbor)
		}
	}
	if at := (row{untilSwitch, reconciles}); r.values(ours, at) != nil {
		printGoal(at, r.median(ours, at), reconcileGoal, ours)
	}
}

// verdict never says "met" unless enough runs of each column have counted something.
func (r results) verdict(at row, isMet bool, columns []string) string {
	for _, column := range columns {
		values := r.values(column, at)
		switch {
		case len(values) == 0 || len(values) < len(r[column]) || values[0] <= 0:
			return "INCOMPLETE"
		case len(values) < minRuns && at.Phase != equalWork:
			return fmt.Sprintf("needs --runs=%d", minRuns)
		}
	}
	if isMet {
		return "met"
	}
	return "MISSED"
}

// print prints the table. Its last column divides the figures of Countersign by those of Argo Rollouts.
func (r results) print(out io.Writer) {
	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	defer table.Flush()
	columns := slices.DeleteFunc([]string{byHand, neighbor, ours, oneNamespace}, func(c string) bool { return r[c] == nil })
	for _, phase := range []string{equalWork, untilSwitch, version, updated, promoted, observed, idle, whole} {
		heading := phase + "\t" + strings.Join(columns, "\t") + "\tratio\n"
		for _, what := range r.rows(phase) {
			at := row{phase, what}
			if !slices.ContainsFunc(columns, func(c string) bool { return r.values(c, at) != nil }) {
				continue
			}
			fmt.Fprint(table, heading, "  ", what, "\t")
			heading = ""
			for _, column := range columns {
				fmt.Fprint(table, r.cell(column, at), "\t")
			}
			if we, they := r.median(ours, at), r.median(neighbor, at); we > 0 && they > 0 && !strings.HasPrefix(what, ofKind) {
				fmt.Fprintf(table, "%.2f", we/they)
			}
			fmt.Fprintln(table)
		}
	}
}
