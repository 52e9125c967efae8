// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

const nextSteps = `
Countersign is running, and bin/release.yaml is a sample for this cluster. Continue with docs/getting-started/quickstart.md, or run:

  export PATH=$PWD/bin:$PATH
  kubectl get releases -A
  kubectl countersign --help
  hack/run cluster down                                # deletes the cluster`

const simulatedNodeNotice = `
The node of this cluster is simulated.
  Real:      Kubernetes' control plane, the operator, logins, votes, refusals, switches of Services, and the web pages.
  Simulated: Pods become ready, but run no containers. Nothing answers requests, so the sample has no checks,
             and nobody measures traffic. The operator runs as a process of this machine.
`

// runInstall is the last step of `make cluster`.
func runInstall(t framework.T) {
	cluster := framework.OpenCluster(t, local.MeantName())
	install(t, cluster)
	_, err := build.WriteBin("release.yaml", readManifests(t, cluster, samples+"/release.yaml", "v1"), 0o644)
	framework.Must(t, err)
	t.Logf(nextSteps)
	startWebUI(t, cluster)
}

// install installs the operator of this checkout, or replaces an earlier one. The operator outlives this process.
func install(t framework.T, cluster *framework.Cluster) {
	stopHeartbeat := build.Heartbeat(t.Output(), func() string { return "  still installing" })
	defer stopHeartbeat()
	if cluster.RunsContainers() {
		cluster.Install(t, framework.InstallOptions{})
		return
	}
	t.Logf("%s", simulatedNodeNotice)
	t.Logf("building and starting the operator")
	startInBackground(t, cluster, operatorCommand)
}

// runOperator runs the operator and the webhook as processes, because a simulated node cannot run their Pods.
func runOperator(t framework.T) {
	serveInBackground(t, operatorCommand, func(cluster *framework.Cluster) string {
		cluster.Install(t, framework.InstallOptions{})
		t.Cleanup(func() {
			if !cluster.Local.Alive() {
				cluster.Operator.Stop(0) // a graceful shutdown would try to release the Lease
				cluster.Webhook.Stop(0)
			}
		})
		return "The operator writes its log to " + cluster.Operator.Log + "\n"
	})
}
