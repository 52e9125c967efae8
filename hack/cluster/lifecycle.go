// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
)

func upCommand(s *settings) *cobra.Command {
	var nodes int
	cmd := &cobra.Command{
		Use: "up", Short: "Start the cluster if it does not run", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			start := time.Now()
			c, running, err := local.Up(cmd.Context(), local.UpOptions{Name: s.name, Form: local.Form(s.form), Nodes: nodes, Progress: os.Stderr})
			if err != nil {
				return err
			}
			wrapper, err := writeWrapper(c)
			if err != nil {
				return err
			}
			printUsage(c, running, time.Since(start), wrapper)
			return nil
		},
	}
	cmd.Flags().IntVar(&nodes, "nodes", 0, "number of nodes, 1 by default; several real nodes also get DNS and NetworkPolicies")
	return cmd
}

func buildCommand(s *settings) *cobra.Command {
	return &cobra.Command{
		Use: "build", Short: "Build the programs of the cluster and of tests, without starting anything", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, f := range []local.Form{local.Fake, cmp.Or(local.Form(s.form), local.BestForm())} {
				if _, err := local.Build(cmd.Context(), f, build.SelectedKubernetes(), os.Stderr); err != nil {
					return err
				}
			}
			fmt.Println("All programs are built.")
			return nil
		},
	}
}

func installCommand() *cobra.Command {
	var withNode, optional bool
	cmd := &cobra.Command{
		Use: "install PROGRAM...", Short: "Install the programs of a test that this machine lacks",
		RunE: func(cmd *cobra.Command, programs []string) error {
			if withNode && build.CanRunContainers() {
				programs = build.WithNode(programs...)
			}
			err := build.EnsurePrograms(cmd.Context(), os.Stderr, programs...)
			if optional && errors.Is(err, build.ErrMissing) {
				fmt.Fprintln(os.Stderr, "Some tests will not run, because", err)
				return nil
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&withNode, "with-node", false, "also install the programs of a real node, if this user can run one")
	cmd.Flags().BoolVar(&optional, "optional", false, "succeed if a person has to install some programs")
	return cmd
}

func printUsage(c *local.Cluster, running bool, took time.Duration, wrapper string) {
	if running {
		fmt.Printf("Cluster %s is already running (form %s).\n", c.Name(), c.Form())
	} else {
		fmt.Printf("Cluster %s is ready after %s (form %s).\n", c.Name(), took.Round(100*time.Millisecond), c.Form())
	}
	if c.Form() == local.Fake {
		fmt.Println("Its node is simulated: Pods have status Running, but no containers run.")
	}
	selection := ""
	if c.Name() != local.DefaultName {
		selection = " " + local.NameVariable + "=" + c.Name()
	}
	fmt.Printf(`
  export PATH=%s:$PATH%s
  kubectl get nodes                                    # as admin
  kubectl --context alice auth whoami                  # also dev, dana, mallory, quinn, bob, carol, erin
  eval "$(hack/run cluster env)"                       # sets KUBECONFIG, for helm and other tools
  hack/run cluster exec -- COMMAND...                  # for a program that connects to Pods or Services
  hack/run cluster down                                # deletes the cluster

kubeconfig: %s
`, filepath.Dir(wrapper), selection, c.Kubeconfig())
}

// writeWrapper writes a kubectl to the repository's bin directory, which git ignores. It works in any directory. The script is the
// same for all clusters, and chooses one as hack/run cluster does, so starting another cluster never redirects an open terminal.
func writeWrapper(c *local.Cluster) (string, error) {
	sources, err := build.Sources()
	if err != nil {
		return "", err
	}
	stateDir, program := filepath.Split(c.Program())
	clusters := filepath.Dir(filepath.Clean(stateDir))
	script := fmt.Sprintf(`#!/bin/sh
# kubectl for the local clusters, written by hack/cluster.
name=%s
program=%s/$name/%s
if [ ! -x "$program" ]; then
  echo "cluster $name is not running, or belongs to another user; start it with: hack/run cluster --name $name up" >&2
  exit 1
fi
%s=%s exec "$program" --name "$name" kubectl "$@"
`, local.MeantNameInShell, quote(clusters), program, build.SourcesVariable, quote(sources))
	return build.WriteBin("kubectl", script, 0o755)
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

func downCommand(s *settings) *cobra.Command {
	return &cobra.Command{
		Use: "down", Short: "Delete the cluster and all its files, also after a crash", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			was, err := local.Down(cmd.Context(), s.name, os.Stderr)
			if err != nil {
				return err
			}
			if !was {
				fmt.Printf("Cluster %s does not exist.\n", s.name)
				return nil
			}
			fmt.Printf("Cluster %s is deleted.\n", s.name)
			return nil
		},
	}
}

func statusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "List all clusters, also those that crashed", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := local.List(cmd.Context())
			if err != nil {
				return err
			}
			if len(list) == 0 {
				fmt.Println("There are no clusters.")
				return nil
			}
			w := tabwriter.NewWriter(os.Stdout, 0, 4, 3, ' ', 0)
			fmt.Fprintln(w, "NAME\tFORM\tPID\tNODES\tPODS\tSTATE")
			for _, st := range list {
				fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%s\n", st.Name, st.Form, st.Pid, st.Nodes, st.Pods, st.State)
			}
			return w.Flush()
		},
	}
}

func envCommand(s *settings) *cobra.Command {
	return &cobra.Command{
		Use: "env", Short: "Print shell commands that select the cluster", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.open(cmd.Context())
			if err != nil {
				return err
			}
			fmt.Printf("export KUBECONFIG=%s\n", quote(c.Kubeconfig()))
			if c.Form() == local.Existing {
				return nil
			}
			wrapper, err := writeWrapper(c)
			if err != nil {
				return err
			}
			fmt.Printf("export PATH=%s:$PATH\n", quote(filepath.Dir(wrapper)))
			return nil
		},
	}
}
