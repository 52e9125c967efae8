// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/countersign/countersign/hack/cluster/build"
)

// program is a main package, with the go command that leaves it in the build cache.
type program struct {
	module, pkg string
	command     []string
}

var (
	compileOnly = []string{"list", "-export"}
	// Only go run caches the linked binary, which hack/run and build.Program then reuse.
	compileAndLink = []string{"run", "-exec=true"}
)

// programs share most of their packages. They are built in sequence, because concurrent go commands would each compile those.
var programs = []program{
	{module: "test", pkg: "./demo", command: compileAndLink},
	{module: ".", pkg: ".", command: compileOnly}, // the operator
	{module: "hack", pkg: "./cluster", command: compileAndLink},
}

func (p program) goCommand(ctx context.Context, root string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", slices.Concat(args, []string{"-trimpath", "-buildvcs=false", p.pkg})...)
	cmd.Dir = filepath.Join(root, p.module)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	return cmd
}

// compiler builds the programs, and counts their packages.
type compiler struct {
	total, compiled atomic.Int64
	isDone          atomic.Bool
}

func (c *compiler) status() string {
	switch {
	case c.isDone.Load():
		return "  Countersign is compiled, waiting for the cluster's components"
	case c.total.Load() == 0:
		return "  downloading Go modules"
	default:
		// Go does not report the packages that it finds in its cache.
		return fmt.Sprintf("  compiled %d of at most %d packages", c.compiled.Load(), c.total.Load())
	}
}

func (c *compiler) run(ctx context.Context) error {
	root, err := build.Root()
	if err != nil {
		return err
	}
	packages := download(ctx, root)
	c.total.Store(int64(len(packages)))
	for _, p := range programs {
		cmd := p.goCommand(ctx, root, slices.Concat(p.command, []string{"-v"})...)
		if err := c.compile(cmd, packages); err != nil {
			return err
		}
	}
	c.isDone.Store(true)
	return nil
}

// download fetches the modules of all programs, and returns the import paths of their packages.
func download(ctx context.Context, root string) map[string]bool {
	packages := map[string]bool{}
	for _, p := range programs {
		list := p.goCommand(ctx, root, "list", "-deps")
		list.Env = append(list.Env, "GOMAXPROCS=16") // the number of concurrent downloads
		output, _ := list.Output()                   // the build reports the same error
		for path := range strings.FieldsSeq(string(output)) {
			packages[path] = true
		}
	}
	return packages
}

// compile runs a go command with -v, which prints the import path of each package that it compiles.
func (c *compiler) compile(cmd *exec.Cmd, packages map[string]bool) error {
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var diagnostics strings.Builder
	lines := bufio.NewScanner(stderr)
	for lines.Scan() {
		if packages[lines.Text()] {
			c.compiled.Add(1)
		} else {
			fmt.Fprintln(&diagnostics, lines.Text())
		}
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, &diagnostics)
	}
	return nil
}
