// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package incidents

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) { framework.Main(m) }

// concurrency is limited by the kubelet, which reports the status of one Pod at a time.
const concurrency = 10

type subtest struct {
	name string
	// duration is an estimate that orders the subtests.
	duration time.Duration
	run      func(*testing.T)
}

func TestIncidents(t *testing.T) {
	framework.RequireRoot(t)
	var results table
	var subtests []subtest
	for _, r := range slices.Concat(badVersions, harmlessEvents) {
		checked := r.incident
		checked.setup.spec = recommendedChecks
		subtests = append(subtests,
			results.newSubtest("without-checks/"+r.name, r.incident, r.withoutChecks),
			results.newSubtest("with-checks/"+r.name, checked, r.withChecks))
	}
	runLongestFirst(t, append(subtests, cases...))

	markdown := results.format("bad version", badVersions) + "\n" + results.format("harmless event", harmlessEvents)
	framework.Must(t, os.WriteFile(filepath.Join(framework.ArtifactDir(t), "outcomes.md"), []byte(markdown), 0o600))
	printAfterTests(t).WriteString(markdown)
}

// printAfterTests delays output until the end of the package, because gotestsum hides the output of a test that passes.
var printAfterTests = framework.Share(func(t framework.T) *strings.Builder {
	var output strings.Builder
	t.Cleanup(func() { t.Logf("\n%s", &output) })
	return &output
})

// runLongestFirst does not use t.Parallel, which starts subtests in no particular order.
func runLongestFirst(t *testing.T, subtests []subtest) {
	slices.SortStableFunc(subtests, func(x, y subtest) int { return cmp.Compare(y.duration, x.duration) })
	slots := make(chan struct{}, concurrency)
	var running sync.WaitGroup
	for _, s := range subtests {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(s.name, func(t *testing.T) {
				defer logStep(t, "finished")
				s.run(t)
			})
		})
	}
	running.Wait()
}

// table has the two cells of each subtest, by its name.
type table struct{ cells sync.Map }

func (tb *table) newSubtest(name string, i incident, want expectation) subtest {
	return subtest{name, want.watch, func(t *testing.T) {
		tb.cells.Store(name, "the test failed |")
		cells := i.play(t, want)
		t.Log("outcome:", cells)
		tb.cells.Store(name, cells)
	}}
}

func (tb *table) format(heading string, rows []row) string {
	var text strings.Builder
	fmt.Fprintf(&text, "| %s | without checks | seconds of errors | with checks | seconds of errors |\n|---|---|---|---|---|\n", heading)
	for _, r := range rows {
		withoutChecks, _ := tb.cells.LoadOrStore("without-checks/"+r.name, "not run |")
		withChecks, _ := tb.cells.LoadOrStore("with-checks/"+r.name, "not run |")
		fmt.Fprintf(&text, "| `%s`: %s | %s | %s |\n", r.name, r.title, withoutChecks, withChecks)
	}
	return text.String()
}
