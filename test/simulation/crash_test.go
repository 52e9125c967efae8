// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

var epochs, numbers = regexp.MustCompile(`(epoch|switch) "?\d+`), regexp.MustCompile(`/\d{12}$`)

// TestCrashAfterEachWrite promotes two revisions with a step, a worker and a CronJob, and then one whose worker
// crashes. The operator crashes after each write, or after each third one. The result must be the same as without
// crashes, and each step must run exactly once.
func TestCrashAfterEachWrite(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for name, kind := range map[string]struct{ colorless, deferred bool }{
		"with Services":             {},
		"approval before the start": {deferred: true},
		"without Services":          {colorless: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, at := range []struct{ every, offset int }{{1, 0}, {3, 0}, {3, 1}, {3, 2}} {
				s := plainSim(kind.colorless, kind.deferred)
				// A write that only repeats an earlier one, also in a new epoch, causes no crash. Otherwise no promotion could end.
				written := map[string]bool{}
				s.crashesAfter = func(what string) bool {
					if last := s.server.history[len(s.server.history)-1]; last.after != nil {
						what = numbers.ReplaceAllString(what, "") + epochs.ReplaceAllString(digestOf(last.after), "")
					}
					repeated := written[what]
					written[what] = true
					return !repeated && len(written)%at.every == at.offset
				}
				if d := threeVersions(s); d != nil {
					t.Fatalf("crashes at %+v: %v\nthe last writes:\n%s", at, d, s.trace(traceLines))
				}
				t.Logf("%d crashes after %d different writes", s.seen.events["crashes"], len(written))
				if s.seen.events["crashes"] < len(written)/at.every {
					t.Errorf("crashes at %+v: too few", at)
				}
			}
		})
	}
}

// plainSim returns a simulation without faults, whose Release has steps and parts.
func plainSim(colorless, deferred bool) *sim {
	s := newSim(1)
	s.calm, s.weather.guards, s.restarts.on, s.previews.on = true, true, false, false
	p := &s.parts
	p.ports.on, p.gitops.on, p.slow.on, p.tags.on = true, false, false, false
	p.app.on, p.app.colorless, p.start.on, p.start.byPolicy = true, colorless, deferred, true
	p.chart.on = false
	p.servers.on = false
	p.squatter.on = false
	s.fitParts()
	return s
}

// threeVersions promotes three revisions, of which the last one is rolled back.
func threeVersions(s *sim) (d *defect) {
	defer s.stopAll()
	defer func() {
		if p := recover(); p != nil {
			d = asDefect(s, p)
		}
	}()
	s.begin()
	s.fixEverything()
	s.promoteWithStep()
	s.promoteWithStep()
	s.rollBackCrashingWorker()
	got := fmt.Sprintf("%d steps, %d promotions, %d rollbacks", s.oracle.starts, s.seen.events["promotions"], s.seen.events["rollbacks"])
	if want := "3 steps, 3 promotions, 1 rollbacks"; got != want {
		s.violate("I10", "got %s, want %s", got, want)
	}
	return nil
}

func (s *sim) promoteWithStep() {
	image, _ := s.applyWith(5)
	s.mustEdit(func(rel *v1alpha2.Release) { replaceWorkloads(&rel.Spec, isCronJob, s.cronJob("invoices")) })
	s.rest("before the approval")
	s.approveUntil("a promotion", func(*v1alpha2.ReleaseStatus) bool { return s.serves(image) })
}
