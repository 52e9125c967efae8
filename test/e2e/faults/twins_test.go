// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
)

// twins are a Release and a plain Deployment with the same Pods on the same nodes, each with a witness.
type twins struct {
	*app
	plain    *testapp.App
	scenario nodeScenario

	faultyNode, healthyNode string
	// unblockSwitches is set by the scenarios that call BlockSwitches.
	unblockSwitches func()
	// acceptedErrorTime, if set, replaces the plain Deployment as the limit.
	acceptedErrorTime time.Duration
}

func (w *twins) createNamespaces(t *testing.T, c *framework.Cluster, fault nodeFault, faultyNode string) {
	t.Helper()
	plainNamespace := w.scenario.name + "-plain"
	c.Create(t, &corev1.Namespace{Name: plainNamespace})
	w.plain = testapp.Wrap(c.App(t, plainNamespace, "shop"))
	w.app = newApp(t, c, w.scenario.name, w.scenario.title)

	healthyNodes := slices.DeleteFunc(c.Local.Nodes(), func(node string) bool { return node == faultyNode })
	w.faultyNode = faultyNode
	w.healthyNode = healthyNodes[0]
	if fault.killsClients {
		w.ClientNodes = healthyNodes
		w.plain.ClientNodes = healthyNodes
	}
}

func (w *twins) runPhase(t *testing.T, phase func(*testing.T, *twins)) {
	if phase != nil {
		phase(t, w)
	}
}

// beginComparison ends the time in which no request may fail. From now on, the plain Deployment sets the limit.
func (w *twins) beginComparison(t *testing.T) {
	w.start = time.Now()
	if err := w.Testimony().Harm(); err != nil {
		t.Fatalf("before the fault: %v", err)
	}
	w.AllowDowntime()
}

func stopWitnesses(t *testing.T, w *twins) {
	w.plain.StopWitness(t)
	w.StopWitness(t)
}

func compareTwins(t *testing.T, w *twins) {
	release := w.Testimony()
	plain := w.plain.Testimony().Since(w.start)
	w.notef("plain Deployment: %d s; failed requests: %d and %d", plain.ErrorTime(), release.Lost(), plain.Lost())
	w.notef("in the seconds %v and %v", release.ErrorSpans(w.start), plain.ErrorSpans(w.start))
	if w.acceptedErrorTime == 0 {
		framework.Must(t, release.WorseThan(plain))
	} else if release.ErrorTime() > int(w.acceptedErrorTime.Seconds()) {
		t.Fatalf("users saw errors for %d s, want at most %s", release.ErrorTime(), w.acceptedErrorTime)
	}
}

// bootstrapBoth rolls out v1 in both twins, and starts their witnesses.
func (w *twins) bootstrapBoth(t *testing.T, options ...framework.ReleaseOption) {
	t.Helper()
	service := framework.NewService(w.plain.Namespace, w.plain.Name)
	service.Spec.Selector = map[string]string{"app": w.plain.Name}
	w.plain.Apply(t, framework.Admin, service)
	w.deployPlain(t, "v1", options...)

	w.Bootstrap(t, options...)
	w.StartWitness(t, "v1")

	w.awaitPlainRollout(t)
	w.plain.AwaitRoutes(t)
	w.plain.StartWitness(t, "v1")
}

// updateBoth rolls out another version in both twins at the same time.
func (w *twins) updateBoth(t *testing.T, version string, options ...framework.ReleaseOption) {
	t.Helper()
	w.deployPlain(t, version, options...)
	w.Propose(t, version, options...)
	w.PromoteAndReconnect(t)
	w.awaitPlainRollout(t)
}

// deployPlain begins a rolling update of the plain Deployment.
func (w *twins) deployPlain(t *testing.T, version string, options ...framework.ReleaseOption) {
	t.Helper()
	w.plain.Logf(t, "applying %s", version)
	framework.Must(t, w.tryDeployPlain(w.Client(t, framework.Admin), version, options...))
}

func (w *twins) tryDeployPlain(admin client.Client, version string, options ...framework.ReleaseOption) error {
	spec := w.Manifest(version, options...).Spec
	deployment := &appsv1.Deployment{Namespace: w.plain.Namespace, Name: w.plain.Name}
	return framework.Poll(framework.Context(), framework.Timeout, func(ctx context.Context) error {
		_, err := controllerutil.CreateOrPatch(ctx, admin, deployment, func() error {
			deployment.Spec.Replicas = spec.Replicas
			deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: spec.Template.Labels}
			deployment.Spec.Template = *spec.Template.DeepCopy()
			return nil
		})
		return err
	})
}

func (w *twins) awaitPlainRollout(t *testing.T) {
	t.Helper()
	w.Kubectl(t, framework.Admin, "rollout", "status", "deployment/"+w.plain.Name, "-n", w.plain.Namespace, "--timeout=3m")
}

// awaitRecovery waits until all Pods of a version are ready in both twins, and then for as long as a check needs to fail.
func (w *twins) awaitRecovery(t *testing.T, version string) {
	t.Helper()
	for _, twin := range []*testapp.App{w.App, w.plain} {
		awaitReadyPods(t, twin, version, 2*time.Minute)
		twin.Reconnect(t, version)
	}
	testapp.Sleep(t, witness.Grace)
}

// awaitFailover times out if a switch waits until Kubernetes replaces the Pods of the faulty node.
func (w *twins) awaitFailover(t *testing.T, version string) {
	t.Helper()
	w.AwaitActiveVersion(t, version)
	w.notef("%s is active %.0f s after the fault", version, time.Since(w.start).Seconds())
}

func awaitReadyPods(t *testing.T, a *testapp.App, version string, timeout time.Duration) {
	t.Helper()
	framework.EventuallyWithin(t, timeout, "all Pods of "+version+" in namespace "+a.Namespace+" are ready", func() error {
		return checkReady(a.VersionPods(t, version))
	})
}

func checkReady(pods []corev1.Pod) error {
	if len(pods) == 0 {
		return errors.New("there are no Pods")
	}
	for _, pod := range pods {
		if !framework.IsReady(pod) {
			return fmt.Errorf("%s is not ready", pod.Name)
		}
	}
	return nil
}

// expectOnNode fails the test unless the scheduler has put all Pods of a version on a node.
func expectOnNode(t *testing.T, a *testapp.App, version, node string) {
	t.Helper()
	nodes := readyNodes(a.RequirePods(t, version))
	if !slices.Equal(nodes, []string{node}) {
		t.Fatalf("%s in namespace %s runs on %v, but the scenario needs it on %s", version, a.Namespace, nodes, node)
	}
}

// onEachNode gives each available node one of three Pods.
func onEachNode(spec *v1alpha2.ReleaseSpec) {
	spec.Replicas = new(int32(3))
	spreadOver(spec, corev1.LabelHostname)
	// During a drain on two cores, Kubernetes has needed 5 seconds to remove one of them from its Service.
	framework.WithEnv("DRAIN_SECONDS", "10")(spec)
}

// onNode puts two Pods on a node, as long as that node is available.
func onNode(node string) framework.ReleaseOption {
	return func(spec *v1alpha2.ReleaseSpec) {
		spec.Replicas = new(int32(2))
		spreadOver(spec, corev1.LabelOSStable) // all nodes have the same value, so this only replaces the scheduler's default
		isNode := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}
		spec.Template.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
			PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{
				{Weight: 100, Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{isNode}}},
			},
		}}
	}
}

func spreadOver(spec *v1alpha2.ReleaseSpec, topologyKey string) {
	spec.Template.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
		MaxSkew:           1,
		TopologyKey:       topologyKey,
		WhenUnsatisfiable: corev1.DoNotSchedule,
		LabelSelector:     &metav1.LabelSelector{MatchLabels: map[string]string{"app": "shop"}},
		MatchLabelKeys:    []string{appsv1.DefaultDeploymentUniqueLabelKey},
		NodeTaintsPolicy:  new(corev1.NodeInclusionPolicyHonor),
	}}
}
