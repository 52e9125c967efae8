// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command gitops tests a Release with the code of real GitOps tools, on a real API server with the
// operator. The tools sync the Release in all phases of its life. The command prints a line for
// each tool and phase.
//
//	hack/run test/gitops          # build the tools and run TestEngines
//	hack/run test/gitops -write   # generate files in config/gitops
//
// The tools are separate modules, argocd and flux, because they need many other libraries.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/hack/cluster/build"
)

// reportMark is the prefix of the lines that TestEngines reports.
const reportMark = "report: "

func main() {
	write := flag.Bool("write", false, "only generate files in config/gitops")
	flag.Parse()
	do := run
	if *write {
		do = writeConfigMap
	}
	if err := do(); err != nil {
		fmt.Fprintln(os.Stderr, "gitops:", err)
		os.Exit(1)
	}
}

func run() error {
	programs, err := os.MkdirTemp("", "countersign-engines-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(programs)
	// Build both before the tests, which have a time limit. The first build takes long.
	if _, err := build.Ensure(context.Background(), build.Fake, build.Newest, os.Stderr); err != nil {
		return fmt.Errorf("build the cluster's programs: %w", err)
	}
	for _, engine := range []string{"argocd", "flux"} {
		fmt.Fprintf(os.Stderr, "building %s, which takes some minutes the first time\n", engine)
		if err := build.Program(context.Background(), "hack/test/gitops/"+engine, ".", filepath.Join(programs, engine)); err != nil {
			return fmt.Errorf("build engine %s: %w", engine, err)
		}
	}
	test := command("go", "-C", "hack", "test", "-count=1", "-v", "-parallel=4", "-timeout=20m", "-run=^TestEngines$", "./test/apiserver/")
	test.Env = append(os.Environ(), "COUNTERSIGN_ENGINES="+programs)
	test.Stdout = nil
	out, err := test.StdoutPipe()
	if err != nil {
		return err
	}
	if err := test.Start(); err != nil {
		return fmt.Errorf("start the test: %w", err)
	}
	log := report(out, os.Stdout)
	if err := test.Wait(); err != nil {
		fmt.Fprint(os.Stderr, log)
		return fmt.Errorf("TestEngines: %w", err)
	}
	return nil
}

// command returns a command whose output goes to stderr.
func command(name string, args ...string) *exec.Cmd {
	c := exec.Command(name, args...)
	c.Stdout, c.Stderr = os.Stderr, os.Stderr
	return c
}

// report prints the marked lines and returns the others.
func report(in io.Reader, out io.Writer) (rest string) {
	var others strings.Builder
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		// The output of a test may follow other output on the same line.
		if _, line, marked := strings.Cut(lines.Text(), reportMark); marked {
			fmt.Fprintln(out, line)
		} else {
			fmt.Fprintln(&others, lines.Text())
		}
	}
	return others.String()
}
