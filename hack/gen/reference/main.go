// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command reference writes the tables of events and metrics into a page, between their markers.
//
//	hack/run gen/reference docs/operations/monitoring.md
package main

import (
	"fmt"
	"os"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: reference FILE")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

func write(file string) error {
	source, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	metrics, err := metricTables()
	if err != nil {
		return err
	}
	page := string(source)
	for name, tables := range map[string]string{"events": eventTables(), "metrics": metrics} {
		begin, end := "<!-- "+name+" -->\n", "<!-- end of "+name+" -->\n"
		before, rest, begins := strings.Cut(page, begin)
		_, after, ends := strings.Cut(rest, end)
		if !begins || !ends {
			return fmt.Errorf("%s has no markers for the %s", file, name)
		}
		page = before + begin + tables + "\n" + end + after
	}
	return os.WriteFile(file, []byte(page), 0o644)
}

// minSummaryWords keeps a short opening such as "Always 1." from being the whole summary.
const minSummaryWords = 4

// summarize returns the first sentence of a text. Users get the whole text in a notification, or in the HELP line of a metric.
func summarize(text string) string {
	var summary string
	for sentence := range strings.SplitAfterSeq(text, ". ") {
		summary += sentence
		if len(strings.Fields(summary)) >= minSummaryWords {
			break
		}
	}
	return strings.TrimSpace(summary)
}
