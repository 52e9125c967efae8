// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command cluster runs a Kubernetes cluster on this machine. README.md describes its commands.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/hack/cluster/local"
)

// settings are the flags of all commands.
type settings struct {
	name string
	form string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	err := newCommand().ExecuteContext(ctx)
	var exit *exec.ExitError
	switch {
	case err == nil:
	case errors.As(err, &exit) && errors.Unwrap(err) == nil: // a wrapped error has more to say, such as the compiler's output
		os.Exit(exitCode(exit)) // the command has printed its error
	default:
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

// exitCode returns the exit code of a command as a shell does.
func exitCode(exit *exec.ExitError) int {
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return exit.ExitCode()
}

func newCommand() *cobra.Command {
	s := &settings{}
	root := &cobra.Command{
		Use:              "cluster",
		Short:            "Run a Kubernetes cluster on this machine",
		SilenceUsage:     true,
		SilenceErrors:    true,
		TraverseChildren: true, // allows flags before `kubectl`, which parses its own
	}
	root.PersistentFlags().StringVar(&s.name, "name", local.MeantName(), "name of the cluster, default from $"+local.NameVariable)
	root.PersistentFlags().StringVar(&s.form, "form", os.Getenv(local.FormVariable),
		"real, fake (a control plane with a simulated node) or existing (the cluster of $KUBECONFIG); defaults to real if this machine can run it")
	root.AddCommand(
		upCommand(s), downCommand(s), buildCommand(s), installCommand(), statusCommand(), envCommand(s),
		kubectlCommand(s), execCommand(s), tokenCommand(s), loadCommand(s), imageCommand(s),
		becomeCommand(), initNodeCommand(s), hidden("init", s, local.Init), hidden("supervise", s, local.Supervise),
	)
	return root
}

func hidden(use string, s *settings, run func(name string) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return run(s.name) },
	}
}

func initNodeCommand(s *settings) *cobra.Command {
	return &cobra.Command{
		Use: "init-node", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error { return local.InitNode(s.name, args[0]) },
	}
}

func becomeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "become", Hidden: true, DisableFlagParsing: true, Args: cobra.MinimumNArgs(2),
		RunE: func(_ *cobra.Command, args []string) error { return local.Become(args[0], args[1:]) },
	}
}

// open returns the cluster that the flags select.
func (s *settings) open(ctx context.Context) (*local.Cluster, error) {
	if local.Form(s.form) == local.Existing {
		return local.OpenExisting(ctx, os.Stderr)
	}
	return local.Open(ctx, s.name)
}
