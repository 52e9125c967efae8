// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"
)

var (
	seeds = flag.Uint64("seeds", 0, "run this many seeds with the full idle time, instead of the fixed set")
	first = flag.Uint64("first", 1, "first seed of TestSeeds")
	stop  = flag.Bool("stop", false, "skip the remaining seeds after the first violation")
	seed  = flag.Uint64("seed", 0, "seed that TestReplay runs and prints in full")
)

// The fixed set has this many consecutive seeds, followed by regressionSeeds.
const (
	defaultSeeds = 60
	shortSeeds   = 8
)

// regressionSeeds have failed in a long run.
var regressionSeeds = []uint64{
	78,  // The Service of an absent workload matches a leftover Deployment, and a cleanup is denied (I13).
	135, // A hook returns after a rollback to the adopted revision (I6).
	147, // After a rollback without endpoints, the failed Pods hold the database (I11).
	162, // A deletion gives an in-place Service its selector back while a blue/green candidate runs (I2).
	210, // A Service gets other ports while the Pods of a rolled-back candidate still run (I21).
	217, // A StatefulSet joins a Release with the Pods of an earlier one (I27).
	225, // The standby has the extra Pods of a stuck rolling update, and the observation waits for them.
	246, // A failed revision is no rollback target, and its callers still run (I26).
	247, // A new Release lists a CronJob that an earlier one has left suspended (I19).
	281, // A deleted Release has left a Deployment that serves from the candidate's slot.
	317, // A restart and a promotion follow the loss of the active revision (I19, I4).
	386, // An unapproved Pod appears while the patch of another Service is denied (I25).
	465, // One write changes the template and lowers spec.replicas (I12).
}

// traceLines is the number of lines that are printed for a failed seed.
const traceLines = 40

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	debug.SetGCPercent(800) // the heap is small, so the default collects all the time
	os.Exit(m.Run())
}

// isExhaustive reports whether the simulations watch an idle cluster for the full time.
func isExhaustive() bool {
	return *seeds > 0 || os.Getenv("COUNTERSIGN_EXHAUSTIVE") == "1"
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped with -short, because it runs many simulations")
	}
}

func selectedSeeds() []uint64 {
	count := uint64(defaultSeeds)
	if testing.Short() {
		count = shortSeeds
	}
	var selected []uint64
	for i := range cmp.Or(*seeds, count) {
		selected = append(selected, *first+i)
	}
	if *seeds == 0 {
		selected = append(selected, regressionSeeds...)
	}
	slices.Sort(selected)
	return slices.Compact(selected)
}

func replayCommand(seed uint64) string {
	command := fmt.Sprintf("go -C test test ./simulation -run TestReplay -count=1 -v -args -seed=%d", seed)
	if isExhaustive() {
		return "COUNTERSIGN_EXHAUSTIVE=1 " + command
	}
	return command
}

func TestSeeds(t *testing.T) {
	total := &totals{events: map[string]int{}, seen: newCoverage()}
	t.Cleanup(func() { // It runs after all parallel subtests.
		total.seen.log(t)
		fmt.Println(total)
		if total.violations == 0 {
			total.seen.check(t, total.seeds)
		}
	})
	hasFailed := t.Failed
	for _, seed := range selectedSeeds() {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			if *stop && hasFailed() {
				t.Skip("another seed has failed")
			}
			r := play(seed, isExhaustive())
			total.add(r)
			if r.defect != nil {
				t.Errorf("%v\nthe last writes:\n%sreplay: %s", r.defect, r.trace(traceLines), replayCommand(seed))
			}
		})
	}
}

// totals sums up the results of seeds.
type totals struct {
	mu sync.Mutex

	seeds, ticks, starts, repeats, violations int
	// events counts how often each event occurred, and seen in how many seeds.
	events map[string]int
	seen   *coverage
}

func (t *totals) add(r result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seeds++
	t.ticks += r.steps
	t.starts += r.starts
	t.repeats += r.repeats
	if r.defect != nil {
		t.violations++
	}
	for event, n := range r.seen.events {
		t.events[event] += n
	}
	t.seen.merge(r.seen)
}

func (t *totals) String() string {
	return fmt.Sprintf("seeds=%d ticks=%d steps_started=%d steps_twice=%d hooks=%d budgets=%d adoptions=%d worker_services=%d violations=%d",
		t.seeds, t.ticks, t.starts, t.repeats,
		t.events[hooksSent], t.events[budgetsNarrowed], t.events[adoptionsExcused], t.events[workersRouted], t.violations)
}

func TestReplay(t *testing.T) {
	if *seed == 0 {
		t.Skip("choose a seed with -args -seed=N")
	}
	r := play(*seed, isExhaustive())
	t.Log("\n" + r.trace(0))
	if r.defect != nil {
		t.Error(r.defect)
	}
}

// TestSameSeedSameTrace checks that a seed can be repeated.
func TestSameSeedSameTrace(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for n := uint64(1); n <= 3; n++ {
		original := play(n, isExhaustive())
		replayed := play(n, isExhaustive())
		if original.trace(0) != replayed.trace(0) {
			t.Errorf("two runs of seed %d have different traces", n)
		}
	}
}
