// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/test/harness"
	"github.com/spf13/cobra"
)

func installCommand() *cobra.Command {
	return &cobra.Command{
		Use: "install", Short: "Build the operator and install it on the cluster that `hack/cluster up` started", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := local.Open(cmd.Context(), local.MeantName())
			if err != nil {
				return err
			}
			if c.Form() != local.Real {
				return errNotReal
			}
			if err := harness.Deploy(cmd.Context(), c, os.Stderr); err != nil {
				return err
			}
			fmt.Print(`
Countersign runs in namespace countersign-system. Continue with the steps in docs/quickstart.md, or run:

  export PATH=$PWD/bin:$PATH
  kubectl get releases -A
  hack/run cluster down                                deletes the cluster
`)
			return leavePages(c)
		},
	}
}

// errNotReal is returned on machines that can only simulate nodes.
var errNotReal = errors.New("this command runs containers and needs root on Linux; on this machine, run `make test`, which needs only a control plane")
