// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"flag"
	"path/filepath"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/test/framework"
)

const defaultDir = "test/e2e/differential/testdata/charts"

var (
	chartsDir  = flag.String("dir", defaultDir, "directory with a folder for each chart, absolute or relative to the repository root")
	mode       = flag.String("mode", "", "override the mode of each chart, such as regulated,adopted or light,installed")
	valueCount = flag.Int("values", 2, "number of boolean values of each chart to toggle")
	everything = flag.Bool("all", false, "change the ports, the replicas and the names of each chart, instead of one of the three")
	onlyPlan   = flag.Bool("plan", false, "only log the changes, which needs no cluster")
)

func TestCharts(t *testing.T) {
	framework.SkipIfShort(t)
	if !*onlyPlan {
		if !*fast {
			t.Skip("unedited charts have images that only simulated nodes can run; add -fast")
		}
		framework.RequireRoot(t)
	}
	dir := *chartsDir
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(framework.Root(t), dir)
	}
	charts, err := readCharts(dir, framework.HelmBinary(t))
	framework.Must(t, err)
	isOwnDir := filepath.Clean(dir) == filepath.Join(framework.Root(t), defaultDir)

	var judged, skipped atomic.Int64
	t.Cleanup(func() {
		if judged.Load() == 0 && skipped.Load() > 0 {
			t.Error("all changes were skipped")
		}
	})
	for _, c := range charts {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			test := newChartTest(t, c, isOwnDir)
			for i, next := range test.changes {
				if *onlyPlan {
					t.Log(next.name)
					continue
				}
				t.Run(next.name, func(t *testing.T) {
					skipReason := test.runChange(t, i)
					if skipReason != "" {
						skipped.Add(1)
						t.Skip(skipReason)
					}
					judged.Add(1)
				})
			}
		})
	}
}

// A chartTest runs the changes of one chart in order. A change continues in the namespaces of the one before it. If that one
// has left a difference, or -run has not selected it, the change gets a new installation.
type chartTest struct {
	chart   *chart
	changes []change
	// isOwn is true for the charts of this repository, all of whose changes work with plain Helm.
	isOwn bool
	// started has the indexes of the changes that -run has selected so far.
	started sets.Set[int]
	pair    *pair
}

func newChartTest(t *testing.T, c *chart, isOwn bool) *chartTest {
	changes, err := c.planChanges(framework.Context())
	framework.Must(t, err)
	test := &chartTest{chart: c, changes: changes, isOwn: isOwn, started: sets.New[int]()}
	t.Cleanup(func() { test.removePair(t) })
	return test
}

func (c *chartTest) runChange(t *testing.T, index int) (skipReason string) {
	sharedCluster(t).Monitor(t)
	c.started.Insert(index)
	next := c.changes[index]
	if next.verb == rollback && !c.started.Has(index-1) {
		c.apply(t, c.changes[index-1])
	}
	return c.apply(t, next).skipReason
}

// apply makes a change, after the installation that it may need. The findings of both count.
func (c *chartTest) apply(t *testing.T, next change) *result {
	switch {
	case next.from == nil:
		c.removePair(t)
		c.pair = newPair(sharedCluster(t), c.chart, c.changes)
	case !c.canApply(next) && next.verb != rollback:
		c.apply(t, change{name: string(install), verb: install, to: next.from})
	}
	if !c.canApply(next) {
		return &result{change: next, skipReason: "the step before this change has failed"}
	}
	outcome := c.pair.compare(t, next)
	if outcome.skipReason != "" && c.isOwn {
		t.Errorf("%s: %s", next.name, outcome.skipReason)
	}
	return outcome
}

func (c *chartTest) canApply(next change) bool {
	if c.pair == nil {
		return false
	}
	return c.pair.state == next.from || (next.verb == uninstall && c.pair.state != nil)
}

func (c *chartTest) removePair(t *testing.T) {
	if c.pair != nil {
		c.pair.remove(t)
	}
}
