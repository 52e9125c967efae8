// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package interfaces times everything that a person waits for: the commands of the plugin, the web UI, kubectl and Helm, the switch
// and the rollback. Each row has a usual size and ten times that size, and a baseline without Countersign from the same run.
//
// The API server is real, and the nodes are simulated. Commands and pages reach it through a proxy that adds 50 ms to each request.
package interfaces

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// A size multiplies the usual input of a row.
type size int

const (
	usual size = 1
	large size = 10
)

var sizes = []size{usual, large}

// parts are the values of --only, in the order in which they run.
var parts = []string{"offline", "application", "fleet", "crash", "memory", "audit"}

// bench is one run.
type bench struct {
	*testbed.Testbed
	t      framework.T
	seed   uint64
	plugin string
	proxy  *proxy
	table  table
}

// Command returns the subcommand.
func Command(t framework.T) *cobra.Command {
	b := &bench{t: t}
	var only []string
	var options testbed.Options
	cmd := &cobra.Command{
		Use: "interfaces", Short: "Time each command, page, switch and rollback, at a usual size and at ten times that", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if i := slices.IndexFunc(only, func(part string) bool { return !slices.Contains(parts, part) }); i >= 0 {
				return fmt.Errorf("there is no part %q; choose from %v", only[i], parts)
			}
			options.Progress = t.Output()
			b.seed = cmp.Or(b.seed, rand.Uint64N(1e6)+1)
			b.run(options, only, os.Stdout)
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&only, "only", parts, "parts to run")
	flags.Uint64Var(&b.seed, "seed", 0, "seed of the inputs; 0 chooses one")
	flags.StringVar(&b.plugin, "plugin", "", "path of another build of the plugin; empty builds this checkout")
	flags.StringVar(&options.Binary, "program", "", "path of another build of the operator; empty builds this checkout")
	flags.BoolVar(&options.Unlimited, "unlimited", os.Getuid() != 0, "run without memory limits, which need root on Linux")
	return cmd
}

func (b *bench) run(options testbed.Options, only []string, out io.Writer) {
	if b.plugin == "" {
		b.plugin = framework.PluginBinary(b.t)
	}
	framework.HelmBinary(b.t) // so that no compiler runs beside a measurement
	framework.RequirePackages(b.t, "jq")
	b.Testbed = testbed.Start(b.t, options)
	for _, role := range []string{"view", "countersign-auditor", "countersign-release-auditor", "countersign-policy-viewer"} {
		b.Kubectl(b.t, framework.Admin, "create", "clusterrolebinding", "qa:"+role, "--clusterrole", role, "--group", "qa")
	}
	b.proxy = startProxy(b.t, b.Cluster)
	b.table.progress = b.t.Output()
	defer func() { // also after a failure
		b.table.print(out)
		fmt.Fprintf(out, "\nSeed %d, Kubernetes %s, %d CPUs.\n", b.seed, testbed.ServerVersion(b.t, b.Cluster), runtime.NumCPU())
	}()

	run := map[string]func(){
		"offline": b.measureOffline, "application": b.measureApplications, "fleet": b.measureFleets,
		"crash": b.measureCrash, "memory": b.measureMemory, "audit": b.measureAudit,
	}
	for _, part := range parts {
		if slices.Contains(only, part) {
			run[part]()
		}
	}
}

// newNamespace waits for the ReleaseIndex, without which the authors of the first objects would be unknown.
func (b *bench) newNamespace(suffix string) string {
	index := &v1alpha2.ReleaseIndex{Namespace: b.CreateNamespace(b.t, suffix), Name: v1alpha2.IndexName}
	framework.Eventually(b.t, "the namespace has a ReleaseIndex", func() error {
		return b.Client(b.t, framework.Admin).Get(b.t.Context(), client.ObjectKeyFromObject(index), index)
	})
	return index.Namespace
}

// random returns the same numbers for the same seed and stream.
func (b *bench) random(stream int) *rand.Rand { return rand.New(rand.NewPCG(b.seed, uint64(stream))) }
