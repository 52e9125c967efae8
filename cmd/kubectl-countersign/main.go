// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command kubectl-countersign is the kubectl plugin of Countersign. Run it as
// kubectl countersign, for example: kubectl countersign status shop.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/internal/client/progress"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"golang.org/x/term"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, exitAfterCleanup)
	ctrllog.SetLogger(logr.Discard()) // client-go would log into the output
	meter := &progress.Meter{}
	streams := genericiooptions.IOStreams{In: os.Stdin, Out: meter.Watch(os.Stdout), ErrOut: meter.Watch(os.Stderr)}
	flags := genericclioptions.NewConfigFlags(false)
	terminal := command.Terminal{
		Interactive: term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd())),
		IsScreen:    term.IsTerminal(int(os.Stdout.Fd())),
		Color:       term.IsTerminal(int(os.Stdout.Fd())) && os.Getenv("NO_COLOR") == "",
	}
	root := command.New(streams, terminal, session.FromFlags(flags, streams))
	command.AddKubectlFlags(root, flags)
	root.SetArgs(argumentsOf(os.Args))
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		if term.IsTerminal(int(os.Stderr.Fd())) && !command.WaitsOnPurpose(cmd) {
			go meter.Report(ctx, os.Stderr)
		}
	}
	if err := root.ExecuteContext(meter.In(ctx)); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(command.ExitCode(err))
	}
}

// exitAfterCleanup ends a command that does not notice a signal, for example because it waits for input. The others need a moment to
// remove their temporary files.
func exitAfterCleanup() {
	const interrupted = 130 // as shells report SIGINT
	time.Sleep(time.Second)
	os.Exit(interrupted)
}

// completerName is the executable that kubectl runs to complete the arguments of this plugin. A link with this name is enough.
const completerName = "kubectl_complete-countersign"

// argumentsOf returns the arguments for the root command. commandLine begins with the name of the executable.
func argumentsOf(commandLine []string) []string {
	if strings.TrimSuffix(filepath.Base(commandLine[0]), ".exe") == completerName {
		return append([]string{cobra.ShellCompRequestCmd}, commandLine[1:]...)
	}
	return commandLine[1:]
}
