// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/selftest"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/telemetry"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// labelsThereAre are the allowed labels. They have few values, except for namespace and name of a
// Release. Revision and image have one value for each Release at a time.
var labelsThereAre = []string{
	"namespace", "name", "phase", "reason", "from", "to", "outcome", "step", "trigger", "counted", "guard", "kind", "stage", "result",
	"handler", "operation", "allowed", "version", "commit", "go", "revision", "image",
}

// TestMetricsAreInOrder checks that metrics follow Prometheus' rules for names, have only allowed
// labels, and explain what to do.
func TestMetricsAreInOrder(t *testing.T) {
	all, err := families(slices.Concat(operatorMetrics(), webhook.Collectors(), []prometheus.Collector{telemetry.BuildInfo()}))
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.NewWithMetricFamilies(all).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	if len(all) < 18 {
		t.Errorf("only %d metrics", len(all))
	}
	for _, f := range all {
		if !strings.HasPrefix(f.GetName(), "countersign_") {
			t.Errorf("%s is not named after the program", f.GetName())
		}
		if !strings.Contains(f.GetHelp(), ". ") {
			t.Errorf("%s does not explain what to do: %s", f.GetName(), f.GetHelp())
		}
		for _, l := range f.GetMetric()[0].GetLabel() {
			if !slices.Contains(labelsThereAre, l.GetName()) {
				t.Errorf("%s has the label %s", f.GetName(), l.GetName())
			}
		}
	}
}

// TestEventsAreExplained checks that the pages explain all events of the self-test and of the keys.
func TestEventsAreExplained(t *testing.T) {
	ofAPI := map[string]string{
		"v1alpha2.SelfTestPassed": v1alpha2.SelfTestPassed, "v1alpha2.ReasonGateBroken": v1alpha2.ReasonGateBroken, "v1alpha2.ReasonGateNotVerified": v1alpha2.ReasonGateNotVerified,
	}
	for file, events := range map[string][]effect.Explanation{
		"../../../controllers/selftest/events.go": selftest.Events(), "../../../controllers/signingkey/events.go": signingkey.Events(),
	} {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var declared, explained []string
		for _, found := range regexp.MustCompile(`(?m)^\tevent\w+ += "?([\w.]+)"?$`).FindAllSubmatch(source, -1) {
			declared = append(declared, cmp.Or(ofAPI[string(found[1])], string(found[1])))
		}
		for _, e := range events {
			explained = append(explained, e.Reason)
		}
		if len(declared) == 0 || !slices.Equal(declared, explained) {
			t.Errorf("%s declares %q and explains %q", file, declared, explained)
		}
	}
}

func TestSummarize(t *testing.T) {
	for text, want := range map[string]string{
		"The field status.warnings has a new entry. Follow the message.": "The field status.warnings has a new entry.",
		"Always 1. The labels show the version. Upgrade both.":           "Always 1. The labels show the version.",
		"Queued notifications.": "Queued notifications.",
	} {
		if got := summarize(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
