// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/term"
)

// Package is a Debian package that a program of this folder needs.
type Package struct {
	Program string // the name that people know on every distribution
	Name    string // the name in Debian
	Check   string // a shell command that succeeds if the package is installed
}

var nodePackages = []Package{
	{"ip", "iproute2", "ip -V"},
	{"iptables", "iptables", "iptables --version"},
	{"nft", "nftables", "nft --version"},
	{"conntrack", "conntrack", "conntrack --version"},
	{"gcc", "gcc", "gcc --version"},
	{"pkg-config", "pkg-config", "pkg-config --version"},
	{"the headers of libseccomp", "libseccomp-dev", "pkg-config --exists libseccomp"},
}

// EnsurePackages installs missing packages with apt-get. It prints the command first, and asks if a
// terminal can answer. Without apt-get, its error names the missing programs. The purpose follows
// the word "To" in the message, for example "run containers".
func EnsurePackages(ctx context.Context, progress io.Writer, purpose string, needs []Package) error {
	var programs, packages []string
	for _, n := range needs {
		if exec.CommandContext(ctx, "sh", "-c", n.Check).Run() != nil {
			programs, packages = append(programs, n.Program), append(packages, n.Name)
		}
	}
	if len(programs) == 0 {
		return nil
	}
	missing := "this machine lacks " + strings.Join(programs, ", ")
	if _, err := exec.LookPath("apt-get"); err != nil {
		return fmt.Errorf("%s; install them with the package manager of your distribution", missing)
	}
	line := "apt-get update && apt-get install -y --no-install-recommends " + strings.Join(packages, " ")
	fmt.Fprintf(progress, "To %s, this machine needs more packages. The next step installs them:\n  %s\n", purpose, line)
	if term.IsTerminal(int(os.Stdin.Fd())) && !agrees(ctx, progress) {
		return errors.New(missing)
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s, and apt-get failed: %w\n%s", missing, err, out)
	}
	return nil
}

// agrees asks for a yes on the terminal. It asks in the background, because Ctrl+C only ends ctx.
func agrees(ctx context.Context, out io.Writer) bool {
	fmt.Fprint(out, "Continue? [y/N] ")
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(os.Stdin).ReadString('\n')
		answer <- strings.ToLower(line)
	}()
	select {
	case line := <-answer:
		return strings.HasPrefix(line, "y")
	case <-ctx.Done():
		return false
	}
}
