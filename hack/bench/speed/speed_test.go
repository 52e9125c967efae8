// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/countersign/countersign/hack/bench/stand"
)

// interrupted ends a run when it begins with the second version.
type interrupted struct {
	contender
	interrupt func()
}

func (i interrupted) update(context.Context, app) error {
	i.interrupt()
	return context.Canceled
}

// TestMeasure runs a whole measurement with three applications. It interrupts and resumes it.
func TestMeasure(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a real API server")
	}
	program, err := stand.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	first := trial{
		name: ours, contender: interrupted{&countersign{versions: newVersions(true)}, interrupt}, n: 3, namespaces: 1,
		stand: stand.Options{Program: program, Unlimited: true, Progress: t.Output()}, state: t.TempDir(),
	}
	if _, err := first.measure(ctx); !errors.Is(err, context.Canceled) {
		t.Fatalf("the first run ended with %v", err)
	}
	second := first
	second.contender = &countersign{versions: newVersions(true)}
	run, err := second.measure(t.Context()) // it fails if a process restarts, or if it creates the applications again
	if err != nil {
		t.Fatal(err)
	}
	second.settings = "--n=4"
	if _, err := second.resume(); err == nil {
		t.Error("a run with other options resumes")
	}
	results{ours: {run}}.print(t.Output())
	if run[row{whole, ownCPU}] == 0 || run[row{updated, othersP50}] == 0 || run[row{whole, serverMemory}] == 0 || run[row{whole, ofKind + "patch services"}] < 2 {
		t.Error("a figure is missing")
	}
}

func TestSettingsNameTheOptions(t *testing.T) {
	o := options{trial: trial{n: 4, namespaces: 2, stand: stand.Options{Program: "old", Memory: 512 << 20}}, alone: true, tags: true}
	all, err := o.trials(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if got := all[0].settings; got != "--n=4 --namespaces=2 --tags=true --memory=512 --program=old" {
		t.Errorf("the settings are %s", got)
	}
}

func TestTable(t *testing.T) {
	runs := func(values ...float64) (all []figures) {
		for _, v := range values {
			all = append(all, figures{{whole, serverCPU}: v})
		}
		return all
	}
	var out strings.Builder
	results{byHand: runs(10, 10, 10), neighbor: runs(50, 30, 20), ours: runs(60, 60, 60)}.print(&out)
	want := "all phases floor Argo Rollouts Countersign ratio " + serverCPU + " 10.0 30.0 (20.0–50.0) 60.0 2.00 " +
		aboveFloor + " - 20.0 (10.0–40.0) 50.0 2.50"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestJudge(t *testing.T) {
	run := func(seconds, beside float64) []figures {
		return []figures{{{whole, duration}: seconds, {whole, endpointsBeside}: beside, {whole, endpointsElsewhere}: 1}}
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
