// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

const (
	// rate is the number of requests per second. Each opens a new connection.
	rate = 100
	// checkPeriod is the time between two checks of either tool.
	checkPeriod = 5 * time.Second
	// calm is how long a version has to answer all requests before the next step begins.
	calm = 2 * time.Second
	// givenUp is how long a trial waits for good answers after the fault.
	givenUp = time.Minute
	// samplePeriod is the resolution of the time until the gate. framework.Poll backs off, which would inflate longer times.
	samplePeriod = 50 * time.Millisecond
)

// scenario is a release of v2 that ends with a fault.
type scenario struct {
	id, image string
	// isChart is true if the template is in a Deployment, and uses a ConfigMap.
	isChart bool
	// keepsConnections adds a client that connects to v2, and keeps its connections.
	keepsConnections bool
	// fault is the path of the demo application that breaks a Pod.
	fault string
	// These rows get the results.
	gate, recovery, lost row
}

// trial runs one scenario with one tool.
type trial struct {
	scenario
	tool
	// faultAfter is the time from the promotion to the fault.
	faultAfter time.Duration
	// applyAfter delays the apply of v2.
	applyAfter time.Duration

	app *framework.App
	// workload is the Release or the Rollout, as it was last read.
	workload *unstructured.Unstructured
}

// measure runs the trial in a new namespace, and adds its figures to the results.
func (tr *trial) measure(t framework.T, cluster *framework.Cluster, namespace string, all results) {
	tr.app = tr.newApp(t, cluster, namespace)
	tr.deployFirstVersion(t)
	figures := tr.releaseAndBreak(t)
	for _, r := range rows {
		if value, ok := figures[r]; ok {
			all.add(tr.name, r, value)
			t.Logf("  %s: %s", r.title, r.show(value))
		}
	}
	framework.Must(t, tr.refresh(t))
	t.Logf("  %s", tr.state())
	// This waits for the end of the deletion, whose requests would slow down the next trial.
	cluster.Kubectl(t, framework.Admin, "delete", "namespace", namespace, "--timeout=120s")
}

func (tr *trial) deployFirstVersion(t framework.T) {
	service := testbed.NewService(tr.app.Namespace, tr.app.Name)
	service.Spec.Selector = map[string]string{"app": tr.app.Name}
	framework.Must(t, tr.app.Client(t, framework.Developer).Create(t.Context(), service))
	tr.apply(t, local.DemoImage("v1"))
	if tr.gatesFirst {
		tr.awaitPhase(t, tr.atGate)
		tr.promote(t, tr)
	}
	tr.awaitPhase(t, tr.stable)
}

// releaseAndBreak promotes v2 under load, injects the fault, and waits for the rollback.
func (tr *trial) releaseAndBreak(t framework.T) map[row]float64 {
	traffic := startTracedLoad(t, tr.app, framework.LoadOptions{Rate: rate})
	at := tr.releaseSecondVersion(t, traffic)
	activePods := slices.DeleteFunc(tr.app.Pods(t, nil), func(pod corev1.Pod) bool {
		return !slices.ContainsFunc(traffic.answers, func(r load.Record) bool { return r.Pod == pod.Name && r.Version == "v2" })
	})
	var keepAlive *tracedLoad
	if tr.keepsConnections {
		keepAlive = startTracedLoad(t, tr.app, framework.LoadOptions{Rate: rate / 5, Connections: 4})
	}

	time.Sleep(time.Until(at.promoted.Add(tr.faultAfter)))
	if tr.recovery == afterFailover {
		tr.killLeader(t)
	}
	at.broken = time.Now()
	tr.app.Post(t, tr.fault, activePods...)
	traffic.awaitRecovery(t, at.broken)
	var keepAliveRecovery float64
	if tr.keepsConnections {
		keepAliveRecovery = keepAlive.awaitRecovery(t, at.broken)
		keepAlive.Stop(t)
	}
	traffic.Stop(t) // waits for the open requests
	traffic.read(t)

	figures, err := traffic.answers.figures(tr.scenario, at)
	framework.Must(t, err)
	if tr.keepsConnections {
		figures[afterErrorsOnOpen] = keepAliveRecovery
	}
	return figures
}

// releaseSecondVersion returns when each step began.
func (tr *trial) releaseSecondVersion(t framework.T, traffic *tracedLoad) (at moments) {
	framework.Must(t, traffic.awaitSteady(t, "v1", time.Now(), framework.Timeout))
	time.Sleep(tr.applyAfter)
	at.applied = tr.apply(t, tr.image)
	tr.awaitPhase(t, tr.atGate)
	at.gate = time.Now()
	if tr.analysisWasRepeated(t) {
		tr.gate = gateAfterRetry
	}
	framework.Must(t, traffic.awaitSteady(t, "v1", at.gate, framework.Timeout)) // no approver acts in the same instant
	at.promoted = time.Now()
	tr.promote(t, tr)
	framework.Must(t, traffic.awaitSteady(t, "v2", at.promoted, framework.Timeout))
	return at
}

// apply applies a version as a developer, and returns when it sent the first request.
func (tr *trial) apply(t framework.T, image string) time.Time {
	v := values{App: tr.app, Image: image, IsChart: tr.isChart, isFirst: tr.workload == nil}
	var objects []client.Object
	if tr.isChart {
		objects = append(objects, v.renderObject(t, "ConfigMap"), v.renderObject(t, "Deployment"))
	}
	tr.workload = framework.Unstructured(t, tr.newWorkload(t, v))
	objects = append(objects, tr.workload)
	sent := time.Now()
	tr.app.Apply(t, framework.Developer, objects...)
	return sent
}

// awaitPhase waits until the newest spec is in a phase. It samples both tools alike: the watch of App.AwaitPhase would give
// Countersign an advantage.
func (tr *trial) awaitPhase(t framework.T, phase string) {
	err := wait.PollUntilContextTimeout(t.Context(), samplePeriod, framework.Timeout, true, func(context.Context) (bool, error) {
		if err := tr.refresh(t); err != nil {
			return false, err
		}
		observed, _, _ := unstructured.NestedFieldNoCopy(tr.workload.Object, "status", "observedGeneration") // a string in a Rollout
		return status(tr.workload, "phase") == phase && fmt.Sprint(observed) == fmt.Sprint(tr.workload.GetGeneration()), nil
	})
	if err != nil {
		t.Fatalf("waiting for phase %s: %s: %v", phase, tr.state(), err)
	}
}

// refresh reads the workload as the approver, so that the promotion finds an open connection.
func (tr *trial) refresh(t framework.T) error {
	return tr.app.Client(t, tr.approver).Get(t.Context(), tr.app.Key(), tr.workload)
}

func (tr *trial) state() string {
	return fmt.Sprintf("the %s is %s (%s)", tr.kind, status(tr.workload, "phase"), status(tr.workload, tr.says))
}
