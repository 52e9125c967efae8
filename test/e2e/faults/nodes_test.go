// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

// The cluster has the defaults of Kubernetes. An unreachable node keeps its traffic for about 50 seconds, and its Pods for
// five more minutes.
const (
	nodeNotReadyAfter = time.Minute
	podsReplacedAfter = nodeNotReadyAfter + 5*time.Minute
)

// maxSharingScenarios is how many scenarios share one occurrence of a fault. Each has two applications under load. With seven
// scenarios on two cores, the API server has responded so late that the operator lost its Lease before the fault began.
const maxSharingScenarios = 3

// nodeFault is a fault of one node. Kubernetes needs minutes to react to some faults, so several scenarios share each one.
type nodeFault struct {
	name string
	// hitsLeader selects the leader's node. Otherwise, the fault hits another node, which has a Pod of the webhook.
	hitsLeader bool
	// killsClients is true if no client can run on that node.
	killsClients bool
	// end is optional.
	begin, end nodeAction
	// minDuration is the shortest time from begin to end.
	minDuration time.Duration
	scenarios   []nodeScenario
}

type nodeAction func(t *testing.T, c *framework.Cluster, node string)

// nodeScenario has a function for each phase that it needs. All scenarios of a fault finish a phase before the next begins.
type nodeScenario struct {
	name, title string
	// prepare starts the application. trigger runs just before the fault begins, and after runs when it has ended.
	prepare, trigger, during, after func(*testing.T, *twins)
}

var nodeFaults = []nodeFault{{
	name:        "kube-proxy-frozen",
	begin:       controlNode(local.Freeze, "kube-proxy"),
	end:         controlNode(local.Thaw, "kube-proxy"),
	minDuration: 20 * time.Second,
	scenarios: []nodeScenario{{
		name: "late-promotion", title: "one kube-proxy is 20 s late at a promotion",
		prepare: proposeV2, during: promoteBoth, after: expectV2,
	}, {
		name: "late-rollback", title: "one kube-proxy is 20 s late at a rollback",
		prepare: observeV2, during: rollBackBoth, after: expectV1,
	}},
}, {
	name:        "node-partition",
	hitsLeader:  true,
	begin:       partitionFrom(local.OtherNodes),
	end:         partitionFrom(),
	minDuration: 40 * time.Second,
	scenarios: []nodeScenario{{
		name: "cut-from-some", title: "the leader's node reaches only one Pod of each color",
		prepare: observeV2, after: expectV2,
	}, {
		name: "cut-from-active", title: "the leader's node reaches only the previous Pods",
		prepare: placePreviousOnFaultyNode, after: expectV2,
	}},
}, {
	name:        "api-partition",
	hitsLeader:  true,
	begin:       partitionFrom(local.APIServer),
	end:         partitionFrom(),
	minDuration: nodeNotReadyAfter + 20*time.Second,
	scenarios: []nodeScenario{{
		name: "cut-from-api", title: "the leader's node loses the API server",
		prepare: observeV2, after: expectV2,
	}, {
		name: "cut-with-step", title: "that node keeps running a step that Kubernetes evicts",
		prepare: startStep(withImmediateEviction), during: awaitLostStep, after: finishStep,
	}},
}, {
	name:         "leader-power-loss",
	hitsLeader:   true,
	killsClients: true,
	begin:        controlNode(local.Kill, local.Machine),
	end:          controlNode(local.Restart, local.Machine),
	minDuration:  nodeNotReadyAfter,
	scenarios: []nodeScenario{{
		name: "dies-in-switch", title: "the leader's node dies in the middle of a switch",
		prepare: blockPromotion, trigger: beginPromotion, during: finishPromotion, after: expectV2,
	}, {
		name: "dies-in-rollback", title: "the leader's node dies during the rollback of a failing v2",
		prepare: blockRollback, trigger: beginRollback, during: finishRollback, after: expectV1,
	}},
}, {
	name:  "rolling-drain",
	begin: drainAllNodes,
	scenarios: []nodeScenario{{
		name: "drains-waiting", title: "all nodes are drained in turn while a candidate has one approval",
		prepare: giveFirstApproval, after: giveLastApproval,
	}, {
		name: "drains-observing", title: "all nodes are drained in turn during an observation",
		prepare: observeWithBudgets, after: expectV2,
	}},
}, {
	name:         "webhook-power-loss",
	killsClients: true,
	begin:        controlNode(local.Kill, local.Machine),
	end:          controlNode(local.Restart, local.Machine),
	minDuration:  nodeNotReadyAfter,
	scenarios: []nodeScenario{{
		name: "active-dies", title: "the node with all active Pods dies during the observation",
		prepare: placeActiveOnFaultyNode, during: awaitReplacementPods, after: expectV2,
	}, {
		name: "previous-dies", title: "the node with the previous Pods dies, and on-call rolls back before Kubernetes notices",
		prepare: placePreviousOnFaultyNode, during: rollBackBeforeNotReady, after: expectV1,
	}, {
		name: "candidate-dies", title: "a candidate with one approval loses the node of a Pod",
		prepare: giveFirstApproval, during: approveAfterNotReady, after: expectV2,
	}, {
		name: "dies-before-vote", title: "the node with all candidate Pods dies, and the last approval comes before Kubernetes notices",
		prepare: placeCandidateOnFaultyNode, during: approveBeforeNotReady, after: expectV2,
	}, {
		name: "step-dies", title: "the node with a running step dies",
		prepare: startStep(), during: awaitLostStep, after: finishStep,
	}, {
		name: "dies-in-test", title: "a Job check fails because an active Pod has lost its node",
		prepare: pauseJobCheck, during: resumeJobCheck, after: expectV2,
	}, {
		name: "node-stays-dead", title: "two versions are released while a node with Pods of both colors is dead",
		prepare: proposeV2, during: releaseTwice,
	}},
}}

// TestNodeFaults compares Releases with plain Deployments while one of three nodes fails.
func TestNodeFaults(t *testing.T) {
	framework.RequireRoot(t)
	cluster := framework.ShareWithin(t, func(t framework.T) *framework.Cluster {
		c := framework.StartCluster(t, framework.ClusterOptions{Name: "faults", Nodes: 3})
		installCurrentVersion(t, c)
		return c
	})
	for _, fault := range nodeFaults {
		t.Run(fault.name, func(t *testing.T) {
			for scenarios := range slices.Chunk(fault.scenarios, maxSharingScenarios) {
				fault.runWith(t, cluster, scenarios)
			}
		})
	}
}

// runWith causes the fault once, unless -run excludes all of these scenarios.
func (f nodeFault) runWith(t *testing.T, cluster func(framework.T) *framework.Cluster, scenarios []nodeScenario) {
	var subtests lockstep[*twins]
	defer subtests.abort()
	for _, s := range scenarios {
		subtests.add(t, s.name, &twins{scenario: s})
	}
	if len(subtests) > 0 {
		f.run(t, cluster(t), subtests)
	}
}

func (f nodeFault) run(t *testing.T, c *framework.Cluster, subtests lockstep[*twins]) {
	awaitHighAvailability(t, c)
	shortenConntrackTimeout(t, c)
	node := f.selectNode(t, c)
	t.Logf("the fault hits %s", node)
	subtests.runConcurrently(func(t *testing.T, w *twins) {
		w.createNamespaces(t, c, f, node)
		w.scenario.prepare(t, w)
	})
	subtests.runConcurrently(func(t *testing.T, w *twins) {
		w.beginComparison(t)
		w.runPhase(t, w.scenario.trigger)
	})

	f.begin(t, c, node)
	begun := time.Now()
	subtests.runConcurrently(func(t *testing.T, w *twins) { w.runPhase(t, w.scenario.during) })
	testapp.Sleep(t, f.minDuration-time.Since(begun))
	if f.end != nil {
		f.end(t, c, node)
	}

	subtests.runConcurrently(func(t *testing.T, w *twins) { w.runPhase(t, w.scenario.after) })
	subtests.runConcurrently(stopWitnesses)
	subtests.finishInOrder(compareTwins)
	awaitHighAvailability(t, c)
}

func (f nodeFault) selectNode(t *testing.T, c *framework.Cluster) string {
	leaderNode := leaderPod(t, c).Spec.NodeName
	if f.hitsLeader {
		return leaderNode
	}
	for _, node := range readyNodes(systemPods(t, c, client.MatchingLabels{componentLabel: "webhook"})) {
		if node != leaderNode {
			return node
		}
	}
	return leaderNode
}

func controlNode(action local.Action, component string) nodeAction {
	return func(t *testing.T, c *framework.Cluster, node string) { control(t, c.Local.On(node), action, component) }
}

// partitionFrom drops the packets between the node and its peers. Without peers, it ends the partition.
func partitionFrom(peers ...local.Peers) nodeAction {
	return func(t *testing.T, c *framework.Cluster, node string) {
		framework.Must(t, c.Local.CutOff(framework.Context(), node, peers...))
	}
}

func drainAllNodes(t *testing.T, c *framework.Cluster, _ string) {
	for _, node := range c.Local.Nodes() {
		_, err := c.TryKubectl(t, framework.Admin, "drain", node, "--ignore-daemonsets", "--timeout=3m")
		c.Kubectl(t, framework.Admin, "uncordon", node) // also after an error, because the next fault needs all nodes
		framework.Must(t, err)
	}
}

// shortenConntrackTimeout removes a source of chance. For two minutes, Linux remembers to which Pod it has sent a connection
// that got no response. If a client of either twin reuses that source port, its request goes to the dead Pod long after
// kube-proxy has removed it. The new value is the timeout of a request.
func shortenConntrackTimeout(t *testing.T, c *framework.Cluster) {
	t.Helper()
	const script = "echo 5 >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_syn_sent"
	for _, node := range c.Local.Nodes() {
		framework.Must(t, c.Local.On(node).Run(exec.CommandContext(framework.Context(), "sh", "-c", script)))
	}
}

// awaitHighAvailability waits until Countersign would survive the loss of any one node.
func awaitHighAvailability(t *testing.T, c *framework.Cluster) {
	t.Helper()
	resetCrashBackoff(t, c)
	for _, component := range []string{"operator", "webhook"} {
		framework.Eventually(t, "the "+component+" runs on two nodes", func() error {
			nodes := readyNodes(systemPods(t, c, client.MatchingLabels{componentLabel: component}))
			if len(nodes) < 2 {
				return fmt.Errorf("its ready Pods are on %v", nodes)
			}
			return nil
		})
	}
}

// readyNodes returns the sorted nodes of the Pods that are ready.
func readyNodes(pods []corev1.Pod) []string {
	nodes := sets.New[string]()
	for _, pod := range pods {
		if framework.IsReady(pod) {
			nodes.Insert(pod.Spec.NodeName)
		}
	}
	return sets.List(nodes)
}
