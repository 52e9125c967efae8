// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// Command runs the tests of a table's rows and reports the results.
type Command struct {
	Naming
	// Document writes the table as Markdown. files has the test files of each row.
	Document func(w io.Writer, files map[int][]string) error
	// Report prints a line for each row. closed is false if a row failed or has no test.
	Report func(w io.Writer, found Evidence) (closed bool, err error)
}

// Main runs the tests, prints their progress to stderr, and reports the results. With -docs, it
// only writes the table. With -read, it reads the output of an earlier go test -json.
func (c Command) Main() {
	docs := flag.String("docs", "", "only write the table to this file")
	results := flag.String("read", "", "only report the results in this output of go test -json")
	flag.Parse()
	closed, err := c.run(*docs, *results)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	if err != nil || !closed {
		os.Exit(1)
	}
}

func (c Command) run(docs, results string) (closed bool, err error) {
	files, err := c.Sources(".")
	if err != nil {
		return false, err
	}
	if docs != "" {
		var text bytes.Buffer
		if err := c.Document(&text, files); err != nil {
			return false, err
		}
		return true, os.WriteFile(docs, text.Bytes(), 0o644)
	}
	found, err := c.try(results, files)
	if err != nil {
		return false, err
	}
	return c.Report(os.Stdout, found)
}

// try runs the tests of all rows, or reads the results of an earlier run.
func (c Command) try(results string, files map[int][]string) (Evidence, error) {
	if results != "" {
		raw, err := os.ReadFile(results)
		if err != nil {
			return Evidence{}, err
		}
		return c.Read(bytes.NewReader(raw), os.Stderr)
	}
	// The random runs of the simulation name no row, and take as long as all other tests. make sim runs them.
	args := append([]string{"test", "-json", "-count=1", "-timeout=30m", "-skip=^Test(Seeds|BadSeeds|Rough.*)$"}, packages(files)...)
	command := exec.Command("go", args...)
	command.Stderr = os.Stderr
	reader, err := command.StdoutPipe()
	if err != nil {
		return Evidence{}, err
	}
	if err := command.Start(); err != nil {
		return Evidence{}, fmt.Errorf("run the tests: %w", err)
	}
	found, readErr := c.follow(reader, os.Stderr, progress{os.Stderr, time.Now()}.about)
	if readErr != nil {
		_, _ = io.Copy(io.Discard, reader) // go test would not end otherwise
	}
	// A failed test is already in the results.
	var exit *exec.ExitError
	if err := command.Wait(); err != nil && !errors.As(err, &exit) {
		return found, fmt.Errorf("run the tests: %w", err)
	}
	return found, readErr
}
