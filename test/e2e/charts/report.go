// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha1"
)

// A result is what has happened at one change.
type result struct {
	change change
	// skipped says why the change could not be judged.
	skipped string
	// messages are the warnings and the error of Helm in the namespace with Countersign.
	messages    string
	helmFailed  bool
	votes       int
	refusedVote error
	findings    []finding
	// disturbance names a sign that the machine was too busy during the change, or is empty.
	disturbance string
	// ours and plain are the newest snapshots of the namespace with Countersign and of its twin.
	ours, plain snapshot
	// evidence has the value of ours at the moment of each judge's findings.
	evidence map[judge]snapshot
}

func (r *result) addFindings(findings []finding) {
	if r.evidence == nil {
		r.evidence = map[judge]snapshot{}
	}
	for _, f := range findings {
		r.findings = append(r.findings, f)
		r.evidence[f.judge] = r.ours
	}
}

func (r *result) hasFinding(j judge) bool {
	return slices.ContainsFunc(r.findings, func(f finding) bool { return f.judge == j })
}

func (r *result) isSilent() bool {
	return slices.ContainsFunc(r.findings, func(f finding) bool { return f.isSilent(r.messages) })
}

// addTo adds the findings to a set, and reports whether the set has grown.
func (r *result) addTo(known sets.Set[string]) (hasNews bool) {
	size := known.Len()
	for _, f := range r.findings {
		known.Insert(f.identify())
	}
	return known.Len() > size
}

// report prints each result, and counts the changes. A change with several findings is one difference.
type report struct {
	mu    sync.Mutex
	out   io.Writer
	start time.Time

	allCharts, finishedCharts          int
	playedCharts                       sets.Set[string]
	changes, differences, silent       int
	skipped, refusals, replays, errors int
	byJudge                            map[judge]int
}

func newReport(out io.Writer, charts int) *report {
	return &report{out: out, start: time.Now(), allCharts: charts, playedCharts: sets.New[string](), byJudge: map[judge]int{}}
}

func (r *report) printProgress(c *chart, text string) {
	fmt.Fprintf(r.out, "[%s, %d/%d charts] %s: %s\n", time.Since(r.start).Round(time.Second), r.finishedCharts, r.allCharts, c, text)
}

func (r *report) finishChart(c *chart, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.finishedCharts++
	if err != nil {
		r.errors++
		r.printProgress(c, "ERROR: "+err.Error())
	}
}

func (r *report) addReplay(c *chart, failed *result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replays++
	r.printProgress(c, failed.change.name+": playing it again, because "+failed.disturbance)
}

func (r *report) addResult(c *chart, res *result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if res.skipped != "" {
		r.skipped++
		r.printProgress(c, fmt.Sprintf("%s: skipped: %.600s", res.change.name, res.skipped))
		return
	}
	r.playedCharts.Insert(c.name)
	r.changes++
	if res.helmFailed {
		r.refusals++
	}
	switch {
	case len(res.findings) > 0:
		r.countDifference(res)
		r.printProgress(c, res.change.name+": DIFFERENCE")
		r.printDetails(c, res)
	case res.helmFailed:
		r.printProgress(c, res.change.name+": refused with advice")
		r.printDetails(c, res)
	default:
		r.printProgress(c, fmt.Sprintf("%s: ok (votes: %d)", res.change.name, res.votes))
	}
}

func (r *report) countDifference(res *result) {
	r.differences++
	if res.isSilent() {
		r.silent++
	}
	judges := sets.New[judge]()
	for _, f := range res.findings {
		// A Release that no longer fits its chart rightly waits for the team, if Helm has told the team so.
		waitsForTeam := f.judge == stuck && res.change.forgetful && !f.isSilent(res.messages)
		if !waitsForTeam {
			judges.Insert(f.judge)
		}
	}
	for j := range judges {
		r.byJudge[j]++
	}
}

func (r *report) printSection(title string, lines []string, limit int) {
	fmt.Fprintf(r.out, "    %s\n", title)
	for _, line := range lines[:min(limit, len(lines))] {
		fmt.Fprintf(r.out, "        %.1500s\n", line)
	}
	if len(lines) > limit {
		fmt.Fprintf(r.out, "        and %d more\n", len(lines)-limit)
	}
}

func (r *report) printDetails(c *chart, res *result) {
	const few, many = 5, 40
	for _, f := range res.findings {
		title := fmt.Sprintf("judge %s: %s", f.judge, f.object)
		if f.isSilent(res.messages) {
			title += " (SILENT)"
		}
		r.printSection(title, f.details, few)
	}
	r.printSection(fmt.Sprintf("Helm (failed: %t):", res.helmFailed), strings.Split(res.messages, "\n"), math.MaxInt)
	if res.disturbance != "" {
		fmt.Fprintln(r.out, "    during this change,", res.disturbance)
	}
	if res.refusedVote != nil {
		r.printSection("a vote was refused:", []string{res.refusedVote.Error()}, few)
	}
	for _, j := range sets.List(sets.KeySet(res.evidence)) {
		for _, release := range objectsOf[*v1alpha1.Release](res.evidence[j]) {
			r.printSection(fmt.Sprintf("Release %s/%s for judge %s:", release.Namespace, release.Name, j), describeRelease(release), many)
		}
	}
	if to := res.change.to; to != nil {
		fmt.Fprintf(r.out, "    values of %s/: %s\n", to.version, strings.Join(to.settings, ","))
	}
	fmt.Fprintf(r.out, "    to repeat it: --charts %s --changes '%s'\n", c.name, strings.TrimPrefix(res.change.name, "install before "))
	if err := dumpObjects(c, res); err != nil {
		fmt.Fprintln(r.out, "    cannot dump the objects:", err)
	}
}

func describeRelease(release *v1alpha1.Release) []string {
	var listed []string
	for _, ref := range release.Spec.References() {
		listed = append(listed, fmt.Sprint(ref.Kind, " ", ref.Name))
	}
	for _, service := range release.Spec.Services {
		listed = append(listed, "Service "+service.Name)
	}
	for _, step := range release.Spec.HookSteps() {
		listed = append(listed, "Job "+step.WorkloadRef.Name)
	}
	status := release.Status
	lines := []string{"lists " + strings.Join(listed, ", "), fmt.Sprintf("phase %s, epoch %d, approvals %q", status.Phase, status.Epoch, status.Approvals)}
	for _, obstacle := range status.Obstacles {
		lines = append(lines, fmt.Sprintf("obstacle %s: %s. %s", obstacle.Reason, obstacle.WaitingFor, obstacle.Advice))
	}
	for _, condition := range status.Conditions {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasSuffix(line, condition.Message) }) {
			lines = append(lines, fmt.Sprintf("%s=%s %s: %s", condition.Type, condition.Status, condition.Reason, condition.Message))
		}
	}
	for _, warning := range status.Warnings {
		lines = append(lines, "warning: "+warning)
	}
	return lines
}

// dumpObjects writes a file for the twin, and one for each judge that has findings.
func dumpObjects(c *chart, res *result) error {
	if *dumpDir == "" {
		return nil
	}
	dir := filepath.Join(*dumpDir, c.name, strings.ReplaceAll(res.change.name, " ", "-"))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	files := map[string]snapshot{"twin": res.plain}
	for j, s := range res.evidence {
		files[string(j)] = s
	}
	for name, s := range files {
		text, err := yaml.Marshal(s)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name+".yaml"), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// printTotals returns the last line as an error if the test has failed. A warning of Helm excuses only the judges after and gone.
func (r *report) printTotals() error {
	fmt.Fprint(r.out, "judges:")
	for _, j := range []judge{waiting, unapproved, stuck, after, gone, refused} {
		fmt.Fprintf(r.out, " %s=%d", j, r.byJudge[j])
	}
	fmt.Fprintf(r.out, "\nothers: refusals=%d skipped=%d replays=%d errors=%d\n", r.refusals, r.skipped, r.replays, r.errors)
	line := fmt.Sprintf("charts: charts=%d changes=%d differences=%d silent=%d stuck=%d",
		r.playedCharts.Len(), r.changes, r.differences, r.silent, r.byJudge[stuck])
	failures := r.silent + r.errors + r.byJudge[waiting] + r.byJudge[unapproved] + r.byJudge[stuck] + r.byJudge[refused]
	if failures > 0 || r.changes == 0 {
		return errors.New(line)
	}
	fmt.Fprintln(r.out, line)
	return nil
}
