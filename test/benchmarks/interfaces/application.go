// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// pause is how long a person needs between two steps.
const pause = 3 * time.Second

func (b *bench) newApplication(name string, s size) application {
	namespace := b.newNamespace(fmt.Sprint(name, "-", s))
	return application{namespace: namespace, deployments: 3 * int(s), configs: 6 * int(s), largeConfigs: 4 * int(s) / 10, version: 1}
}

func (b *bench) driver(a application) *framework.App {
	return &framework.App{Cluster: b.Cluster, Namespace: a.namespace, Name: "shop"}
}

// chartOf returns the chart of an application with its Release.
func (b *bench) chartOf(a application) (chart, manifests string) {
	return b.writeChart(slices.Insert(a.objects(b.random(0)), a.configs, client.Object(a.release())))
}

// plainChartOf returns the same objects for a namespace without a policy. They have no Pods, which would take CPU from Countersign.
func (b *bench) plainChartOf(a application) (namespace, chart, manifests string) {
	a.namespace = "plain-" + a.namespace
	b.Apply(b.t, framework.Admin, &corev1.Namespace{Name: a.namespace})
	objects := a.objects(b.random(0))
	for _, object := range objects {
		if deployment, isDeployment := object.(*appsv1.Deployment); isDeployment {
			deployment.Spec.Replicas = new(int32(0))
		}
	}
	chart, manifests = b.writeChart(objects)
	return a.namespace, chart, manifests
}

func (b *bench) apply(manifests string) figures {
	return b.timeKubectl(0, "apply", "--server-side", "--validate=false", "-f", manifests)
}

// awaitGate returns the digest of the candidate that has the newest manifests.
func (b *bench) awaitGate(a application) string {
	b.timeCommand(0, b.plugin, "wait", "shop", "-n", a.namespace, "--for", "tested", "--timeout=3m", "--context", framework.Developer)
	return b.driver(a).Release(b.t).Status.Candidate.Digest
}

// install promotes the first version.
func (b *bench) install(a application) {
	_, manifests := b.chartOf(a)
	b.apply(manifests)
	b.driver(a).Approve(b.t, framework.QA, b.awaitGate(a))
	b.driver(a).AwaitStable(b.t)
}

func (b *bench) measureApplications() {
	for _, s := range sizes {
		a := b.newApplication("application", s)
		b.install(a)
		b.measureRelease(a)
	}
	for _, s := range sizes {
		b.measureHelm(b.newApplication("chart", s))
	}
}

// measureRelease takes the second version from the apply to its rollback.
func (b *bench) measureRelease(a application) {
	input := a.describe()
	plainNamespace, _, plain := b.plainChartOf(a)
	b.apply(plain)
	a.version++
	_, _, plain = b.plainChartOf(a)
	plainApply := baseline{"plain apply", b.apply(plain).wall}
	patches := b.patchServices(plainNamespace, a)

	_, manifests := b.chartOf(a)
	untilGate, _ := b.timeOperator(a.namespace, func() {
		b.table.add("kubectl apply", input, b.apply(manifests), plainApply)
		b.driver(a).AwaitPhase(b.t, v1alpha2.PhaseAwaitingApproval)
	})
	b.table.add("operator: from the apply to the gate", input, untilGate, plainApply)
	digest := b.awaitGate(a)

	get := b.kubectlGet("deployments,services", "-n", a.namespace)
	timePlugin := func(verb string, flags ...string) {
		b.table.add(verb, input, b.timePlugin(append([]string{verb, "shop", "-n", a.namespace}, flags...)...), get)
	}
	b.measureReading(a, get)
	timePlugin("reject", "--digest", digest, "--comment", "not yet")
	timePlugin("withdraw", "--digest", digest)
	b.driver(a).AwaitCandidate(b.t)
	time.Sleep(pause)

	b.table.add("operator: from the approval to the last Service", input, b.timeSwitch(a.namespace, func() {
		timePlugin("approve", "--digest", digest)
		b.driver(a).AwaitPhase(b.t, v1alpha2.PhaseObserving)
	}), patches)
	b.table.add("operator: from the rollback to the last Service", input, b.timeSwitch(a.namespace, func() {
		timePlugin("rollback", "--yes")
		b.driver(a).AwaitRolledBack(b.t)
	}), patches)
	timePlugin("pause")
	timePlugin("resume", "--yes")
}

// measureReading times the commands and pages that show a waiting candidate.
func (b *bench) measureReading(a application, get baseline) {
	input := a.describe()
	for _, verb := range []string{"status", "diff", "history", "doctor"} {
		b.table.add(verb, input, b.timePlugin(verb, "shop", "-n", a.namespace), get)
	}
	b.table.add("wait", input, b.timePlugin("wait", "shop", "-n", a.namespace, "--for", "tested"), get)
	b.table.add("policies", input, b.timePlugin("policies", "-n", a.namespace), get)

	ui := b.startWebUI()
	defer ui.stop()
	b.table.add("page of a Release", input, ui.timePage(a.namespace+"/shop"), get)
	b.table.add("page of its history", input, ui.timePage(a.namespace+"/shop/history"), get)
	b.table.add("page of a switch", input, ui.timePage(fmt.Sprint(a.namespace, "/shop/history/", b.driver(a).Release(b.t).Status.Active.Epoch)), get)
}

// patchServices changes the selector of each Service, one after the other, as a script would.
func (b *bench) patchServices(namespace string, a application) baseline {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"selector": {"color": "green"}}}`))
	start := time.Now()
	for i := range a.deployments {
		service := &corev1.Service{Namespace: namespace, Name: workloadName(i)}
		framework.Must(b.t, b.Client(b.t, framework.Developer).Patch(b.t.Context(), service, patch))
	}
	return baseline{"plain patches", time.Since(start)}
}

func (b *bench) measureHelm(a application) {
	a.largeConfigs = 0 // Helm stores a whole release in one Secret.
	upgrade := func(namespace, chart string) figures {
		return b.timeCommand(0, framework.HelmBinary(b.t), "upgrade", "--install", "shop", chart, "-n", namespace, "--kube-context", framework.Developer)
	}
	for ; ; a.version++ {
		namespace, chart, _ := b.plainChartOf(a)
		plain := baseline{"plain upgrade", upgrade(namespace, chart).wall}
		chart, _ = b.chartOf(a)
		ours := upgrade(a.namespace, chart)
		digest := b.awaitGate(a)
		if a.version > 1 {
			b.table.add("helm upgrade", a.describe(), ours, plain)
			return
		}
		b.driver(a).Approve(b.t, framework.QA, digest)
		b.driver(a).AwaitStable(b.t)
	}
}

// measureMemory adds large applications with a candidate until there are three, beside the Releases of the earlier parts.
func (b *bench) measureMemory() {
	var releases v1alpha2.ReleaseList
	framework.Must(b.t, b.Client(b.t, framework.Admin).List(b.t.Context(), &releases))
	isSmall := func(release v1alpha2.Release) bool { return len(release.Spec.Workloads) < 3*int(large) }
	total := len(releases.Items)
	restarts := b.OperatorSupervisor.Restarts()
	for n := len(slices.DeleteFunc(releases.Items, isSmall)); n < 3; n++ {
		a := b.newApplication(fmt.Sprint("memory-", n), large)
		b.install(a)
		a.version++
		_, manifests := b.chartOf(a)
		b.apply(manifests)
		b.awaitGate(a)
		total++
	}
	b.table.note("With %d Releases, of which three are large, the operator has a peak of %d MiB with a limit of %d MiB, and %d restarts.",
		total, b.usageOf(b.OperatorSupervisor.Pid()).Peak>>20, b.Operator.Memory>>20, b.OperatorSupervisor.Restarts()-restarts)
}
