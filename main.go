// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Countersign is a Kubernetes operator for blue/green releases with approvals. This binary has two components:
//
//   - The operator reconciles Releases, and manages the keys of the webhook.
//   - The admission webhook signs who changed a Release, and who voted.
//
// A normal installation runs them as two Deployments with separate ServiceAccounts, so the webhook does not have
// the permissions of the operator. The flags --controller and --webhook select what a process runs. The argument
// version prints the version.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/manager"
	"github.com/countersign/countersign/internal/server/serve"
)

func main() {
	if len(os.Args) == 2 && strings.TrimLeft(os.Args[1], "-") == "version" {
		fmt.Println(v1alpha2.Version)
		return
	}
	var options manager.Options
	options.BindFlags(flag.CommandLine)
	serve.Main(flag.CommandLine, func(ctx context.Context) error { return manager.Run(ctx, options) })
}
