// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
)

// runTests runs the tests of each folder that contains an ID, and prints the result of each entry.
func runTests(entries []entry, folders map[string][]string) error {
	var events []byte
	var problems []error
	for _, folder := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(folders))...)))) {
		fmt.Fprintln(os.Stderr, "testing", folder)
		// The random runs of the simulation have no ID, and take as long as all other tests.
		test := exec.Command("go", "-C", folder, "test", "-json", "-vet=off", "-count=1", "-timeout=30m", "-skip=^Test(Seeds|Rough.*)$")
		if folder == "test/e2e/web" {
			test.Args = append(test.Args, "-run=^TestSecurity") // the other tests have no ID, and install a browser
		}
		test.Stderr = os.Stderr
		output, err := test.Output()
		if err != nil {
			problems = append(problems, fmt.Errorf("the tests of %s failed: %w", folder, err))
		}
		events = append(events, output...)
	}
	return errors.Join(append(problems, report(os.Stdout, entries, events))...)
}

// report prints a line for each entry, from the output of go test -json. It returns an error if a
// test of an entry has failed, or if none has passed.
func report(w io.Writer, entries []entry, events []byte) error {
	passed, failed := map[string]bool{}, map[string]string{}
	for line := range bytes.Lines(events) {
		var event struct{ Action, Package, Test string }
		if json.Unmarshal(line, &event) != nil {
			continue
		}
		for _, id := range idsIn(event.Test) {
			switch event.Action {
			case "pass":
				passed[id] = true
			case "fail":
				failed[id] = event.Package + " " + event.Test
			}
		}
	}
	open := 0
	for _, e := range entries {
		result := "PASS " + e.Outcome
		switch {
		case failed[e.ID] != "":
			result = "FAIL " + failed[e.ID]
			open++
		case e.Accepted:
			result = "ACCEPTED see " + threatModel
		case !passed[e.ID]:
			result = "OPEN no test shows that " + e.Outcome
			open++
		}
		fmt.Fprintln(w, e.ID, result)
	}
	if open > 0 {
		return fmt.Errorf("%d of %d entries failed or are open", open, len(entries))
	}
	return nil
}
