// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

func TestRealisticTemplate(t *testing.T) {
	got := newWorkload(true, true).template(app{"tenant-0", "app-7"}, "v2")
	if got.Labels["app"] != "app-7" || got.Spec.Containers[0].Image != "countersign.local/demoapp:v2" || got.Spec.Volumes[0].ConfigMap.Name != "app-7" {
		t.Errorf("the template is %+v", got)
	}
}

func TestGoals(t *testing.T) {
	runs := func(seconds ...float64) (all []figures) {
		for _, s := range seconds {
			all = append(all, figures{{updated, duration}: s})
		}
		return all
	}
	for want, ourRuns := range map[string][]figures{
		"0.80 1.10 met":            runs(7, 8, 20),
		"1.20 1.10 MISSED":         runs(7, 12, 20),
		"0.80 1.10 needs --runs=3": runs(8),
		"0.80 1.10 INCOMPLETE":     append(runs(8, 8, 8), figures{}),
		"0.00 1.10 INCOMPLETE":     runs(0, 0, 0),
	} {
		var out strings.Builder
		results{neighbor: runs(10, 10, 10), ours: ourRuns}.printGoals(&out)
		if got := strings.Join(strings.Fields(out.String()), " "); got != "goals result goal "+updated+" "+duration+" "+want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTable(t *testing.T) {
	runs := func(values ...float64) (all []figures) {
		for _, v := range values {
			all = append(all, figures{{untilSwitch, serverCPU}: v})
		}
		return all
	}
	var out strings.Builder
	results{byHand: runs(10, 10, 10), neighbor: runs(50, 30, 20), ours: runs(60, 60, 60)}.print(&out)
	want := untilSwitch + " floor Argo Rollouts Countersign ratio " + serverCPU + " 10.0 30.0 (20.0–50.0) 60.0 2.00 " +
		aboveFloor + " - 20.0 (10.0–40.0) 50.0 2.50"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestOnlyARunWithItsObservationHasAWholeVersion(t *testing.T) {
	first := figures{{updated, requests}: 10, {promoted, requests}: 5, {observed, requests}: 4, {updated, othersP50}: 7, {idle, idleRequests}: 30}
	second := figures{{updated, requests}: 12, {promoted, requests}: 5}
	first.sum()
	second.sum()
	if a, b := first[row{untilSwitch, requests}], second[row{untilSwitch, requests}]; a != 15 || b != 17 {
		t.Errorf("until the switch, there are %v and %v requests, want 15 and 17", a, b)
	}
	if first[row{version, requests}] != 19 || len(first) != 7 || len(second) != 3 {
		t.Errorf("the runs have the rows %v and %v", first, second)
	}
}

// Two applications have a checkpoint in the same second. The API server always uses 10 ms in a second, and 60 ms more for them.
func TestObservationCountsOnlyTheWorkForApplications(t *testing.T) {
	at := func(seconds float64) time.Time {
		return time.Unix(0, 0).Add(time.Duration(seconds * float64(time.Second)))
	}
	var samples []sample
	for second := range 61 {
		cpu := time.Duration(second) * 10 * time.Millisecond
		if second > 30 {
			cpu += 60 * time.Millisecond
		}
		samples = append(samples, sample{at(float64(second)), []testbed.Usage{{CPU: cpu}}})
	}
	checkpoint := framework.Request{
		Verb: "patch", Resource: "releases", Subresource: "status", Namespace: testbed.NamespacePrefix + "0",
		Received: at(30.4), Done: at(30.5),
	}
	lease := framework.Request{Verb: "update", Resource: "leases", Namespace: "system", Received: at(10), Done: at(10)}
	f := figures{}
	f.observe(samples, []framework.Request{checkpoint, checkpoint, lease}, weights{checkpoint: 600.0 / (2 * 150), once: 1.0 / 2})
	for at, want := range (figures{
		{observed, requests}: 4, {observed, ofKind + "patch releases/status"}: 4, {observed, serverCPU}: 120, {idle, idleRequests}: 1, {idle, idleServerCPU}: 600,
	}) {
		if math.Abs(f[at]-want) > 0.001 {
			t.Errorf("%v is %v, want %v", at, f[at], want)
		}
	}
}

func TestObservationCountsTheReplacementOfPodsOnce(t *testing.T) {
	start := time.Unix(0, 0)
	samples := []sample{
		{start, []testbed.Usage{{}}},
		{start.Add(time.Second), []testbed.Usage{{CPU: 50 * time.Millisecond}}},
	}
	deletion := framework.Request{Verb: "delete", Resource: "pods", Namespace: testbed.NamespacePrefix + "0", Received: start, Done: start}

	f := figures{}
	f.observe(samples, []framework.Request{deletion}, weights{checkpoint: 2, once: 1})
	if f[row{observed, requests}] != 1 || f[row{observed, serverCPU}] != 50 {
		t.Errorf("one request with 50 ms of CPU counts as %v", f)
	}
}

func TestJudge(t *testing.T) {
	run := func(seconds, beside float64) []figures {
		return []figures{{{untilSwitch, duration}: seconds, {whole, endpointsBeside}: beside, {whole, endpointsElsewhere}: 1}}
	}
	for name, c := range map[string]struct {
		runs results
		met  bool
	}{
		"as fast":                {results{oneNamespace: run(10, 1), ours: run(10, 1)}, true},
		"slower in one":          {results{oneNamespace: run(14, 1), ours: run(10, 1)}, false},
		"endpoints slower":       {results{oneNamespace: run(10, 3), ours: run(10, 1)}, false},
		"one run":                {results{ours: run(3600, 1)}, true},
		"one run, slow endpoint": {results{ours: run(1, 3)}, false},
	} {
		var out strings.Builder
		if err := c.runs.judge(&out); (err == nil) != c.met {
			t.Errorf("%s: %v after %s", name, err, &out)
		}
	}
}

func TestUngoverned(t *testing.T) {
	for with, met := range map[float64]bool{1.04: true, 1.07: false} {
		rounds := []cost{{1, 9}, {9, 1}} // two disturbed rounds
		for range 23 {
			rounds = append(rounds, cost{2, 2 * with})
		}
		var out strings.Builder
		if err := reportUngoverned(&out, [][]cost{rounds}); (err == nil) != met {
			t.Errorf("ratio %.2f: %v after %s", with, err, &out)
		}
	}
}
