// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// ordinaryApp is an application as a chart writes it, and the Release that a team adds.
const ordinaryApp = `apiVersion: apps/v1
kind: Deployment
metadata: {namespace: NAMESPACE, name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:VERSION
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {namespace: NAMESPACE, name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec:
  workloadRef: {name: shop}
  services: [{name: shop}]
  observationSeconds: 1
`

// chartStations are the states of an application with a workloadRef, and of its Service with a selector.
var chartStations = []struct {
	name  string
	enter func(*testing.T, *tool)
}{
	{"Adopted", func(t *testing.T, e *tool) {
		e.deleteService(t)
		e.commit(t, "v1", 2)
		eventually(t, "the rollout of the Deployment has ended", func() string {
			if status := fmt.Sprint(e.deployment(t).Object["status"]); !strings.Contains(status, "NewReplicaSetAvailable") {
				return status
			}
			return ""
		})
		e.judgesOtherDeployments(t)
		e.commit(t, "v1", 3)
		e.awaitTested(t)
	}},
	{"Promoted", func(t *testing.T, e *tool) { e.promoteNewest(t) }},
	{"Upgraded", func(t *testing.T, e *tool) {
		e.commit(t, "v2", 3)
		e.promoteNewest(t)
	}},
	{"Reverted", func(t *testing.T, e *tool) {
		target := e.release(t).Status.Previous.Digest
		e.commit(t, "v1", 3)
		e.awaitActive(t, target)
		e.awaitStable(t)
	}},
}

// withWorkloadRef takes each tool through chartStations in a new namespace, and returns their number. At the end, the
// tool prunes all objects at once.
func withWorkloadRef(t *testing.T, tools []*tool, lost *losses) int {
	lines, diffs := make([]string, len(tools)), make([]int, len(tools))
	t.Run("workloadRef", func(t *testing.T) {
		for i, e := range tools {
			t.Run(e.name+" "+e.mode, func(t *testing.T) {
				t.Parallel()
				e.shop = openShop(t)
				e.addThirdApprover(t)
				for _, s := range chartStations {
					s.enter(t, e)
					diffs[i] += e.diffsOfAll(t)
					got := e.deploymentJudged(t, all())
					if got != "Healthy" && got != "Current" {
						t.Errorf("%s: the tool waits for the Deployment: %s", s.name, got)
					}
					lines[i] += fmt.Sprintf("%s%s %s workloadRef %s diffs=%d, Deployment: %s\n", reportMark, e.name, e.mode, s.name, diffs[i], got)
				}
				e.mustAsk(t, request{Do: "prune", Git: e.inGit(t)})
				e.awaitNothing(t, "releases", "services", "deployments", "pods")
			})
		}
	})
	for i := range tools {
		fmt.Print(lines[i])
		lost.diffs += diffs[i]
	}
	return len(chartStations)
}

// commit syncs the first n objects of the application.
func (e *tool) commit(t *testing.T, version string, n int) {
	t.Helper()
	e.git = documents(t, []byte(strings.NewReplacer("NAMESPACE", e.namespace, "VERSION", version).Replace(ordinaryApp)))[:n]
	e.sync(t)
}

// promoteNewest approves the next candidate. A program is its author, so that takes three people.
func (e *tool) promoteNewest(t *testing.T) {
	t.Helper()
	digest := e.awaitTested(t)
	for _, who := range []string{"alice", "bob", "carol"} {
		e.mustVote(t, who, digest)
	}
	e.awaitActive(t, digest)
	e.awaitStable(t)
}

// diffsOfAll syncs twice more. It counts the differences that the tool reports, and the specs that it changes.
func (e *tool) diffsOfAll(t *testing.T) (diffs int) {
	t.Helper()
	specs := func() string {
		return fmt.Sprint(e.release(t).Generation, e.deployment(t).Object["spec"], e.readService(t).Spec.String())
	}
	e.sync(t)
	before := specs()
	for _, d := range append(e.mustAsk(t, request{Do: "compare", Git: e.inGit(t)}).Diffs, e.sync(t).Diffs...) {
		diffs++
		t.Errorf("after a sync: %s", d)
	}
	if after := specs(); after != before {
		diffs++
		t.Errorf("a sync changes %s to %s", before, after)
	}
	return diffs
}

func (e *tool) deployment(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	o, err := e.admin.resource("deployments", e.namespace).Get(within(t), shopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// deploymentJudged returns what the tool says about the Deployment after a change of its copy.
func (e *tool) deploymentJudged(t *testing.T, change func(*unstructured.Unstructured)) string {
	t.Helper()
	d := e.deployment(t)
	change(d)
	v := e.mustAsk(t, request{Do: "judge", Live: asJSON(t, d)}).Verdicts
	if e.name == "flux" {
		v["health"], v["built-in"] = v["ready-when-released"], v["kstatus"]
		if v["health"] != v["ready-while-people-decide"] {
			t.Errorf("the examples differ: %v", v)
		}
	}
	if d.GetLabels()[v1alpha1.TemplateOfLabel] == "" && v["health"] != v["built-in"] {
		t.Errorf("our check differs from the built-in one: %v for %v", v, d.Object["status"])
	}
	return v["health"]
}

// judgesOtherDeployments checks that our health checks give the built-in results for a Deployment without a Release.
func (e *tool) judgesOtherDeployments(t *testing.T) {
	t.Helper()
	late := []any{fieldsOf{"type": "Progressing", "status": "False", "reason": "ProgressDeadlineExceeded"}}
	for _, change := range []func(*unstructured.Unstructured){
		all(), set("spec.paused", true), set("status.observedGeneration", int64(0)), set("status.conditions", late),
		set("status.updatedReplicas", int64(1)), set("status.replicas", int64(3)), set("status.availableReplicas", int64(1)),
	} {
		e.deploymentJudged(t, change)
	}
}
