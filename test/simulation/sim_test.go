// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"
)

var (
	seeds  = flag.Uint64("seeds", 600, "number of seeds that TestSeeds runs, beginning with -first")
	enough = flag.Uint64("enough", 0, "stop TestSeeds after this number of seeds, or later when it has reached each required event")
	first  = flag.Uint64("first", 1, "first seed of TestSeeds")
	stop   = flag.Bool("stop", false, "stop TestSeeds at the first violation")
	seed   = flag.Uint64("seed", 0, "seed that TestReplay runs and prints in full")
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	debug.SetGCPercent(800) // the heap is small, so the default collects all the time
	flag.Parse()
	os.Exit(m.Run())
}

// traceLines is the number of lines that are printed for a failed seed.
const traceLines = 40

// playAll runs seeds on all CPUs and calls each with the results, one at a time. It stops early if
// each returns false.
func playAll(from, n uint64, each func(result) (more bool)) {
	var next atomic.Uint64
	var done atomic.Bool
	var wg sync.WaitGroup
	var mu sync.Mutex
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for {
				i := next.Add(1) - 1
				if i >= n || done.Load() {
					return
				}
				r := play(from + i)
				mu.Lock()
				if !each(r) {
					done.Store(true)
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
}

func report(t *testing.T, r result) {
	t.Helper()
	if r.defect != nil {
		t.Errorf("%v\nthe last writes:\n%sreplay: go -C hack test ./sim -run TestReplay -count=1 -v -args -seed=%d",
			r.defect, r.trace(traceLines), r.seed)
	}
}

func TestSeeds(t *testing.T) {
	if testing.Short() {
		*seeds = min(*seeds, 20)
	}
	var played, steps, violations uint64
	var starts, repeats, hooks, budgets, adoptions, workerServices int
	seen, began := newCoverage(), time.Now()
	playAll(*first, *seeds, func(r result) bool {
		played++
		steps += uint64(r.steps)
		starts, repeats = starts+r.starts, repeats+r.repeats
		hooks += r.seen.events[hooksSent]
		budgets += r.seen.events[budgetsNarrowed]
		adoptions += r.seen.events[adoptionsExcused]
		workerServices += r.seen.events[workersRouted]
		seen.merge(r.seen)
		if r.defect != nil {
			violations++
			if violations <= 5 {
				report(t, r)
			} else {
				t.Errorf("%.200v", r.defect)
			}
		}
		if played%100 == 0 {
			t.Logf("%d of %d seeds, %d ticks, %d violations, %s", played, *seeds, steps, violations, time.Since(began).Round(time.Second))
		}
		if *enough > 0 && played >= *enough && !slices.ContainsFunc(reached, func(event string) bool { return seen.events[event] == 0 }) {
			return false
		}
		return !*stop || violations == 0
	})
	seen.log(t)
	fmt.Printf("seeds=%d ticks=%d steps_started=%d steps_twice=%d hooks=%d budgets=%d adoptions=%d worker_services=%d violations=%d\n",
		played, steps, starts, repeats, hooks, budgets, adoptions, workerServices, violations)
	if violations == 0 && (played >= 200 || *enough > 0) {
		seen.check(t, played)
	}
}

func TestReplay(t *testing.T) {
	if *seed == 0 {
		t.Log("choose a seed with -args -seed=N")
		return
	}
	r := play(*seed)
	t.Log("\n" + r.trace(0))
	if r.defect != nil {
		t.Error(r.defect)
	}
}

// TestSameSeedSameTrace checks that a seed can be repeated.
func TestSameSeedSameTrace(t *testing.T) {
	for n := uint64(1); n <= 3; n++ {
		if a, b := play(n), play(n); a.trace(0) != b.trace(0) {
			t.Errorf("two runs of seed %d have different traces", n)
		}
	}
}
