// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
)

// offlineRoot returns the root command as main builds it, but without a cluster.
func offlineRoot() (*cobra.Command, *bytes.Buffer) {
	out := &bytes.Buffer{}
	root := command.New(genericiooptions.IOStreams{Out: out, ErrOut: out}, command.Terminal{}, nil)
	command.AddKubectlFlags(root, genericclioptions.NewConfigFlags(false))
	return root, out
}

func outputOf(t *testing.T, commandLine ...string) string {
	t.Helper()
	root, out := offlineRoot()
	root.SetArgs(argumentsOf(commandLine))
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

var (
	exampleLine = regexp.MustCompile(`(?m)^  kubectl countersign (.*)$`)
	shellWord   = regexp.MustCompile(`"[^"]*"|\S+`)
)

func TestEachCommandHasAValidExample(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		examples := exampleLine.FindAllStringSubmatch(cmd.Example, -1)
		if len(examples) == 0 && !cmd.Hidden {
			t.Errorf("%s has no example", cmd.CommandPath())
		}
		for _, example := range examples {
			root, _ := offlineRoot()
			found, args, err := root.Find(shellWord.FindAllString(example[1], -1))
			if err == nil {
				err = found.ParseFlags(args)
			}
			if err == nil {
				err = found.ValidateArgs(found.Flags().Args())
			}
			if err != nil || !found.Runnable() {
				t.Errorf("%s is no valid command: %v", example[0], err)
			}
		}
		for _, child := range cmd.Commands() {
			visit(child)
		}
	}
	root, _ := offlineRoot()
	visit(root)
}

func TestHelpLeavesOutTheFlagsOfKubectl(t *testing.T) {
	help := outputOf(t, "kubectl-countersign", "approve", "--help")
	for text, want := range map[string]bool{"Examples:": true, "--digest": true, "--namespace": true, "kubectl options": true, "--as-uid": false} {
		if strings.Contains(help, text) != want {
			t.Errorf("the help has %s: %t\n%s", text, !want, help)
		}
	}
}

func TestKubectlCompletesThePlugin(t *testing.T) {
	if got := outputOf(t, "/usr/local/bin/"+completerName, "sta"); !strings.HasPrefix(got, "status\t") {
		t.Errorf("sta is completed as %q", got)
	}
	if got := outputOf(t, completerName, "status", "--kubec"); !strings.HasPrefix(got, "--kubeconfig") {
		t.Errorf("--kubec is completed as %q", got)
	}
}
