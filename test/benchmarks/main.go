// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command benchmarks measures Countersign. Its subcommand client measures one application on a real cluster,
// as its users feel it. The others use simulated nodes: interfaces times each command and page, speed measures many Releases at once,
// and flood measures whether one tenant can delay the rollback of another.
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/test/benchmarks/flood"
	"github.com/countersign/countersign/test/benchmarks/interfaces"
	"github.com/countersign/countersign/test/benchmarks/speed"
	"github.com/countersign/countersign/test/benchmarks/users"
	"github.com/countersign/countersign/test/framework"
)

func main() {
	framework.Run("bench", func(t framework.T) {
		t = stderrLog{t}
		root := &cobra.Command{
			Use: "benchmarks", Short: "Measure the speed of Countersign, also during attacks", SilenceUsage: true, SilenceErrors: true,
		}
		root.AddCommand(users.Command(t), interfaces.Command(t), speed.Command(t), flood.Command(t))
		framework.Must(t, root.Execute())
	})
}

// stderrLog writes progress to standard error, so that standard output has only the results.
type stderrLog struct{ framework.T }

func (stderrLog) Output() io.Writer               { return os.Stderr }
func (stderrLog) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
