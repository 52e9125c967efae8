// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Command is a program to run against a cluster. It gets $KUBECONFIG, and runs inside the network of a local cluster.
type Command struct {
	Path  string
	Args  []string
	Stdin string
	// Dir defaults to the root of the repository.
	Dir string
	// Env has additional variables, as NAME=VALUE.
	Env []string
	// Quiet keeps the command line and its output out of the test's log.
	Quiet bool
	// Context ends the command early, and Progress gets its output while it runs. Both are optional, and only for [Cluster.TryExec].
	Context  context.Context
	Progress io.Writer
}

// String returns the command line as a person would type it.
func (c Command) String() string {
	words := []string{filepath.Base(c.Path)}
	for _, arg := range c.Args {
		if strings.ContainsAny(arg, " {}'\"$;") {
			arg = "'" + arg + "'"
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}

// Exec runs a command, and returns its standard output and standard error.
func (c *Cluster) Exec(t T, command Command) string {
	t.Helper()
	output, err := c.TryExec(t, command)
	Must(t, err)
	return output
}

// TryExec is [Cluster.Exec] for a command that can fail. The error contains the output.
func (c *Cluster) TryExec(t T, command Command) (string, error) {
	t.Helper()
	log := t.Output()
	if command.Quiet {
		log = io.Discard
	}
	fmt.Fprintln(log, "$", command)

	var output strings.Builder
	cmd := exec.CommandContext(cmp.Or(command.Context, Context()), command.Path, command.Args...)
	cmd.Dir = cmp.Or(command.Dir, Root(t))
	cmd.Stdin = strings.NewReader(command.Stdin)
	cmd.Stdout = &output
	if command.Progress != nil {
		cmd.Stdout = io.MultiWriter(&output, command.Progress)
	}
	cmd.Stderr = cmd.Stdout
	cmd.Env = command.Env
	err := c.run(cmd)

	for line := range strings.Lines(output.String()) {
		fmt.Fprintln(log, " ", strings.TrimSuffix(line, "\n"))
	}
	if err != nil {
		return output.String(), fmt.Errorf("%s failed: %w\n%s", filepath.Base(command.Path), err, &output)
	}
	return output.String(), nil
}

func (c *Cluster) run(cmd *exec.Cmd) error {
	if c.Local != nil {
		return c.Local.Run(cmd)
	}
	cmd.Env = slices.Concat(os.Environ(), []string{"KUBECONFIG=" + c.Kubeconfig()}, cmd.Env)
	return cmd.Run()
}

// KubectlCommand returns the command that runs kubectl as a user.
func (c *Cluster) KubectlCommand(user string, args ...string) Command {
	if user != Admin {
		args = append([]string{"--context", user}, args...)
	}
	return Command{Path: c.access.Kubectl(), Args: args}
}

// Kubectl runs kubectl as a user, and returns its output.
func (c *Cluster) Kubectl(t T, user string, args ...string) string {
	t.Helper()
	return c.Exec(t, c.KubectlCommand(user, args...))
}

// TryKubectl is [Cluster.Kubectl] for a command that can fail.
func (c *Cluster) TryKubectl(t T, user string, args ...string) (string, error) {
	t.Helper()
	return c.TryExec(t, c.KubectlCommand(user, args...))
}

// KubectlApply passes YAML to a client-side kubectl apply. args can add flags, such as the namespace.
func (c *Cluster) KubectlApply(t T, user, manifests string, args ...string) string {
	t.Helper()
	command := c.KubectlCommand(user, append([]string{"apply", "-f", "-"}, args...)...)
	command.Stdin = manifests
	return c.Exec(t, command)
}

// quietKubectl is for the framework's own commands, which would clutter the log.
func (c *Cluster) quietKubectl(args ...string) Command {
	command := c.KubectlCommand(Admin, args...)
	command.Quiet = true
	return command
}

// ExpectDenied reports an error unless err contains all the given texts. what describes the request.
func ExpectDenied(t T, what string, err error, texts ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("%s: admitted; want a denial that says %q", what, texts)
		return
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v; want a denial that says %q", what, err, text)
		}
	}
}

// runOnHost runs a build tool outside the cluster's network, where it can download modules.
func runOnHost(t T, dir, path string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(Context(), path, args...)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
}

// ExecWithoutCluster runs a command without access to a cluster, as a pipeline or an auditor does: outside the cluster's network,
// and with no other variables than command.Env. It returns only the standard output.
func ExecWithoutCluster(t T, command Command) string {
	t.Helper()
	stdout, err := TryExecWithoutCluster(t, command)
	Must(t, err)
	return stdout
}

// TryExecWithoutCluster is [ExecWithoutCluster] for a command that can fail. The error contains both output streams.
func TryExecWithoutCluster(t T, command Command) (string, error) {
	t.Helper()
	if !command.Quiet {
		fmt.Fprintln(t.Output(), "$", command)
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(Context(), command.Path, command.Args...)
	cmd.Dir = cmp.Or(command.Dir, Root(t))
	cmd.Env = append([]string{}, command.Env...) // nil would inherit the environment
	cmd.Stdin = strings.NewReader(command.Stdin)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return string(stdout), fmt.Errorf("%s: %w\n%s%s", command, err, stdout, &stderr)
	}
	return string(stdout), nil
}
