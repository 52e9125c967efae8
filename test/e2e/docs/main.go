// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command docs runs the commands in README.md and docs/ on a real cluster, and compares their
// output with the documents. CONTRIBUTING.md explains how to mark a block of commands.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// clusterName is a separate cluster, so that the tests do not change the one of `make cluster`.
const clusterName = "docs"

func main() {
	only := flag.String("only", "", "run only README.md and these documents, for example docs/operations.md,docs/approve.md")
	record := flag.Bool("record", false, "write the README's picture from the output of "+screenplay)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := tryAll(ctx, *only, *record); err != nil {
		fmt.Fprintln(os.Stderr, "docs:", err)
		os.Exit(1)
	}
}

func tryAll(ctx context.Context, only string, record bool) error {
	start := time.Now()
	root, err := framework.Root()
	if err != nil {
		return err
	}
	documents, err := read(root)
	if err != nil {
		return err
	}
	for _, d := range documents {
		if err := d.complain(); err != nil {
			return err
		}
	}
	if local.BestForm() != local.Real {
		fmt.Println("docs: NOT RUN, because containers need root on Linux. All blocks have marks.")
		return nil
	}
	if only != "" {
		documents = slices.DeleteFunc(documents, func(d document) bool {
			return d.name != tour && !slices.Contains(strings.Split(only, ","), d.name)
		})
	}
	checkout, err := clone(ctx, root)
	if err != nil {
		return err
	}
	defer os.RemoveAll(checkout)
	if _, err := local.Down(ctx, clusterName, os.Stderr); err != nil {
		return err
	}
	var t tally
	for _, d := range documents {
		if err := t.document(ctx, d, checkout); err != nil {
			t.failed = append(t.failed, fmt.Errorf("%s:%w", d.name, err))
			fmt.Printf("FAILED  %s:%v\n", d.name, err)
		}
		if ctx.Err() != nil || len(t.failed) > 0 && d.name == tour {
			break // the other documents need the cluster that it starts
		}
	}
	if _, err := local.Down(context.WithoutCancel(ctx), clusterName, os.Stderr); err != nil {
		return err
	}
	if len(t.failed) > 0 {
		return fmt.Errorf("failed documents=%d of %d: %w", len(t.failed), len(documents), t.failed[0])
	}
	if record {
		if err := os.WriteFile(filepath.Join(root, picture), draw(t.filmed), 0o644); err != nil {
			return err
		}
	}
	fmt.Printf("docs: ok blocks=%d run=%d not_run=%d commands=%d outputs=%d documents=%d seconds=%.0f\n",
		t.run+t.left, t.run, t.left, t.commands, t.outputs, len(documents), time.Since(start).Seconds())
	return nil
}

const (
	// tour is the first document, which starts the cluster.
	tour = "README.md"
	// These documents come last, because they uninstall Countersign and install it in another way.
	quickstart, install = "docs/quickstart.md", "docs/install.md"
)

// read returns all documents in the order in which they run.
func read(root string) ([]document, error) {
	names, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	var documents []document
	for _, file := range append([]string{filepath.Join(root, tour), filepath.Join(root, screenplay)}, names...) {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		name, err := filepath.Rel(root, file)
		if err != nil {
			return nil, err
		}
		d, err := parse(filepath.ToSlash(name), source)
		if err != nil {
			return nil, err
		}
		documents = append(documents, d)
	}
	slices.SortStableFunc(documents, func(a, b document) int { return order(a.name) - order(b.name) })
	return documents, nil
}

func order(name string) int {
	switch name {
	case tour:
		return 0
	case quickstart:
		return 2
	case install:
		return 3
	default:
		return 1
	}
}
