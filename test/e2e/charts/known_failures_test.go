// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package charts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// knownFailures lists the product's defects that the charts in testdata expose. The test fails if one of them no longer occurs.
var knownFailures knownFailureList

// A knownFailure matches exactly one finding of one change.
type knownFailure struct {
	chart, change string
	judge         judge
	// object and detail are the complete text of the finding.
	object, detail string
	// warnsOf is an object that Helm's warnings must name in the meantime. It is optional.
	warnsOf string
	reason  string
}

func (k knownFailure) matches(f finding, messages string) bool {
	lacksWarning := k.warnsOf != "" && isUnnamed(k.warnsOf, messages)
	return k.judge == f.judge && k.object == f.object && k.detail == strings.Join(f.details, "\n") && !lacksWarning
}

type knownFailureList []knownFailure

func (l knownFailureList) without(drop func(knownFailure) bool) knownFailureList {
	return slices.DeleteFunc(slices.Clone(l), drop)
}

func (l knownFailureList) ofChart(name string) knownFailureList {
	return l.without(func(k knownFailure) bool { return k.chart != name })
}

func (l knownFailureList) ofChange(name string) knownFailureList {
	return l.without(func(k knownFailure) bool { return k.change != name })
}

// missingFrom returns the entries whose change does not exist.
func (l knownFailureList) missingFrom(changes []change) knownFailureList {
	return l.without(func(k knownFailure) bool {
		return slices.ContainsFunc(changes, func(c change) bool { return c.name == k.change })
	})
}

// notSeenIn returns the entries that match no failure of a result.
func (l knownFailureList) notSeenIn(r *result) knownFailureList {
	return l.without(func(k knownFailure) bool {
		return slices.ContainsFunc(r.findings, func(f finding) bool { return k.matches(f, r.messages) && !r.accepts(f) })
	})
}

func (l knownFailureList) find(f finding, messages string) *knownFailure {
	for _, entry := range l {
		if entry.matches(f, messages) {
			return &entry
		}
	}
	return nil
}

func TestKnownFailuresHaveAChartAndAReason(t *testing.T) {
	for _, entry := range knownFailures {
		if _, err := os.Stat(filepath.Join("testdata", entry.chart, "chart")); err != nil {
			t.Errorf("a known failure names the chart %q: %v", entry.chart, err)
		}
		if entry.reason == "" {
			t.Errorf("the known failure of %s/%s has no reason", entry.chart, entry.change)
		}
	}
}

func TestAKnownFailureMatchesOnlyItsFinding(t *testing.T) {
	const warning = "Job migrate gets no Pod"
	list := knownFailureList{{chart: "shop", change: "install", judge: jobs, object: "Job migrate", detail: "failed", warnsOf: "Job migrate"}}
	listed := finding{judge: jobs, object: "Job migrate", details: []string{"failed"}}
	if list.find(listed, warning) == nil || len(list.notSeenIn(&result{findings: []finding{listed}, messages: warning})) > 0 {
		t.Error("the entry does not match its finding")
	}
	if list.find(listed, "") != nil {
		t.Error("the entry matches without its warning")
	}
	for _, other := range []finding{
		{judge: unapproved, object: listed.object, details: listed.details},
		{judge: jobs, object: "Job seed", details: listed.details},
		{judge: jobs, object: listed.object, details: []string{"failed", "twice"}},
	} {
		if list.find(other, warning) != nil {
			t.Errorf("the entry matches %s", other)
		}
	}
	if len(list.ofChart("wiki")) > 0 || len(list.ofChange("rollback")) > 0 {
		t.Error("the entry applies to another chart or change")
	}
	if len(list.notSeenIn(&result{})) != 1 {
		t.Error("a listed change can pass unnoticed")
	}
	if len(list.missingFrom([]change{{name: "adopt"}})) != 1 {
		t.Error("a listed change can disappear unnoticed")
	}
}
