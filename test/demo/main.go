// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command demo is the narrated `make demo`. It also has the commands that `make cluster` and the quickstart use.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

const usage = `Usage:
  hack/run demo [--keep] [--name NAME]   show three releases and a rollback on a new cluster
  hack/run demo install                  install Countersign on the cluster of "hack/run cluster up"
  hack/run demo break                    make the active Pods of the sample Release unhealthy

Flags:
`

func main() {
	name := flag.String("name", "demo", "name of the demo's cluster; an existing cluster of this name is deleted first")
	keep := flag.Bool("keep", false, "leave the demo's cluster running at the end")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()

	commands := map[string]func(framework.T){
		"":              func(t framework.T) { runDemo(t, *name, *keep) },
		"install":       runInstall,
		"break":         runBreak,
		operatorCommand: runOperator,
		webCommand:      runWebUI,
	}
	run, isKnown := commands[flag.Arg(0)]
	hasExtraArguments := flag.NArg() > 0 && len(os.Args) > 2
	if !isKnown || hasExtraArguments {
		flag.Usage()
		os.Exit(2)
	}
	framework.Run("demo", run)
}

// runDemo continues the numbered steps of hack/demo.sh.
func runDemo(t framework.T, name string, keep bool) {
	start := time.Now()
	t.Logf("[3/5] Starting the cluster")
	options := local.UpOptions{Name: name, Form: local.Form(os.Getenv(local.FormVariable)), Kubernetes: build.DemoKubernetes()}
	cluster := framework.StartLocal(t, options, keep)
	t.Logf("The cluster is ready after %.1f s", time.Since(start).Seconds())

	t.Logf("[4/5] Installing Countersign")
	install(t, cluster)
	t.Logf("Countersign is ready after %.1f s", time.Since(start).Seconds())

	t.Logf("[5/5] Running the demo (one or two minutes)")
	if !keep {
		t.Logf("To keep the cluster and open the web UI in your browser, add FLAGS=--keep to the command.")
	}
	newDemo(t, cluster).run(t)
	if keep {
		t.Logf("To delete the cluster: hack/run cluster --name %s down", name)
		startWebUI(t, cluster)
	}
}
