// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// nodeFault is a fault of one node. Kubernetes needs minutes to react to some faults, so their scenarios play side by side.
type nodeFault struct {
	// hitsLeader selects the node of the leader. Otherwise the fault hits another node, which has a Pod of the webhook.
	hitsLeader bool
	// endsClients is true if no client can run on that node.
	endsClients bool
	begin, end  func(platform *app, node string)
	// lasts is the shortest time from begin to end.
	lasts     time.Duration
	scenarios []nodeScenario
}

// nodeScenario is one line of make outage. Each function can be nil. All scenarios of a fault finish one before the next begins.
type nodeScenario struct {
	name, title string
	// prepare starts the application. trigger runs just before the fault begins, and after runs when it has ended.
	prepare, trigger, during, after func(*twins)
}

// allNodeScenarios is the name that selects each nodeScenario.
const allNodeScenarios = "nodes"

func chooseNodeFaults(names []string) (chosen []nodeFault) {
	if len(names) == 0 || slices.Contains(names, allNodeScenarios) {
		return nodeFaults()
	}
	for _, f := range nodeFaults() {
		f.scenarios = slices.DeleteFunc(f.scenarios, func(s nodeScenario) bool { return !slices.Contains(names, s.name) })
		if len(f.scenarios) > 0 {
			chosen = append(chosen, f)
		}
	}
	return chosen
}

// twins are a Release and a plain Deployment with the same Pods on the same nodes, each with a witness.
type twins struct {
	*app
	plain    *app
	scenario nodeScenario
	// hit is the node of the fault, and spared is another one.
	hit, spared string
	// since is when the fault began.
	since time.Time
	// endHold lets the operator switch the Service again.
	endHold func()
}

func (d *drill) runNodeFaults(ctx context.Context, faults []nodeFault) error {
	platform, err := d.newApp(ctx, "platform")
	if err != nil {
		return err
	}
	for _, f := range faults {
		if err := errors.Join(d.playNodeFault(platform, f), platform.Err()); err != nil {
			return fmt.Errorf("%w\n%s", err, &platform.log)
		}
	}
	return ctx.Err()
}

func (d *drill) playNodeFault(platform *app, f nodeFault) error {
	node := platform.nodeToHit(f)
	platform.forgetUnansweredConnections()
	var all []*twins
	for _, s := range f.scenarios {
		t, err := d.newTwins(platform.ctx, s, f, node)
		if err := errors.Join(err, platform.Err()); err != nil {
			return err
		}
		all = append(all, t)
		fmt.Fprintf(d.out, "# playing %s on %s\n", s.name, node)
	}
	each := func(phase func(nodeScenario) func(*twins)) {
		var playing sync.WaitGroup
		for _, t := range all {
			if play := phase(t.scenario); play != nil && t.Err() == nil {
				playing.Go(func() { play(t) })
			}
		}
		playing.Wait()
	}

	each(func(s nodeScenario) func(*twins) { return s.prepare })
	start := time.Now()
	for _, t := range all {
		t.beginComparison(start)
	}
	each(func(s nodeScenario) func(*twins) { return s.trigger })
	f.begin(platform, node)
	begun := time.Now()
	each(func(s nodeScenario) func(*twins) { return s.during })
	platform.pause(f.lasts - time.Since(begun))
	f.end(platform, node)
	each(func(s nodeScenario) func(*twins) { return s.after })
	each(func(nodeScenario) func(*twins) { return (*twins).dismissBoth })

	for _, t := range all {
		t.dismissBoth() // also after a failed step
		plain := t.plain.testimony().Since(start)
		t.notes = append(t.notes, fmt.Sprintf("plain Deployment: %d s; failed requests: %d and %d", plain.ErrorTime(), t.testimony().Lost(), plain.Lost()))
		t.notes = append(t.notes, fmt.Sprintf("in the seconds %v and %v", t.testimony().ErrorSpans(start), plain.ErrorSpans(start)))
		d.judge(t.app, t.scenario.title, time.Since(start), errors.Join(t.plain.Err(), t.testimony().WorseThan(plain)), nil)
		t.plain.leave()
	}
	platform.awaitSpread()
	return nil
}

func (d *drill) newTwins(ctx context.Context, s nodeScenario, f nodeFault, node string) (t *twins, err error) {
	others := slices.DeleteFunc(d.cluster.Nodes(), func(name string) bool { return name == node })
	t = &twins{scenario: s, hit: node, spared: others[0]}
	if t.app, err = d.newApp(ctx, s.name); err != nil {
		return nil, err
	}
	if t.plain, err = d.newApp(ctx, s.name+"-plain"); err != nil {
		return nil, err
	}
	if f.endsClients {
		t.nodes, t.plain.nodes = others, others
	}
	return t, nil
}

// beginComparison ends the time in which no request may fail. From now on, the plain Deployment sets the limit.
func (t *twins) beginComparison(now time.Time) {
	t.since = now
	t.must("lose no request before the fault", t.testimony().Harm)
	t.darken()
}

func (t *twins) dismissBoth() { both(t.dismiss, t.plain.dismiss) }

func both(first, second func()) {
	var running sync.WaitGroup
	running.Go(first)
	running.Go(second)
	running.Wait()
}

// Linux remembers for two minutes to which Pod it has sent a connection that got no answer. If a client happens to use that source port
// again, its request goes to the dead Pod long after kube-proxy has removed that Pod. This hits either twin by chance, so
// forgetUnansweredConnections shortens that memory to the timeout of a request.
func (a *app) forgetUnansweredConnections() {
	for _, node := range a.cluster.Nodes() {
		a.must("configure "+node, func() error {
			return a.cluster.On(node).Run(exec.CommandContext(a.ctx, "sh", "-c", "echo 5 >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_syn_sent"))
		})
	}
}

// awaitSpread waits until Countersign would survive the loss of any one node.
func (a *app) awaitSpread() {
	a.renewOperator()
	for _, component := range []string{"operator", "webhook"} {
		a.try("the "+component+" should run on two nodes", func() error {
			if nodes := nodesOf(a.podsOfComponent(component)); len(nodes) < 2 {
				return fmt.Errorf("its ready Pods are on %v", nodes)
			}
			return nil
		})
	}
}

func (a *app) podsOfComponent(component string) []corev1.Pod {
	return a.podsOf(framework.Namespace, client.MatchingLabels{"app.kubernetes.io/component": component})
}

// nodesOf returns the sorted nodes of the Pods that are ready.
func nodesOf(pods []corev1.Pod) []string {
	nodes := sets.New[string]()
	for i := range pods {
		if isReady(&pods[i]) {
			nodes.Insert(pods[i].Spec.NodeName)
		}
	}
	return sets.List(nodes)
}

func (a *app) nodeToHit(f nodeFault) string {
	a.awaitSpread()
	var leader corev1.Pod
	a.try("find the leader", func() error {
		return a.Client.Get(a.ctx, client.ObjectKey{Namespace: framework.Namespace, Name: a.leader(a.ctx)}, &leader)
	})
	for _, node := range nodesOf(a.podsOfComponent("webhook")) {
		if !f.hitsLeader && node != leader.Spec.NodeName {
			return node
		}
	}
	return leader.Spec.NodeName
}

const plainStage = `
apiVersion: v1
kind: Namespace
metadata: {name: NAMESPACE}
---
apiVersion: v1
kind: Service
metadata: {namespace: NAMESPACE, name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: 8080}]
`

// applyHere applies a manifest as an administrator, with the app's namespace in place of NAMESPACE.
func (a *app) applyHere(what, manifest string) {
	a.Apply(identity.Admin, what, strings.ReplaceAll(manifest, "NAMESPACE", a.Release.Namespace))
}

// start brings v1 to the users of both twins.
func (t *twins) start(changes ...change) {
	both(func() {
		t.begin(changes...)
		t.awaitRoutes()
		t.witness()
	}, func() {
		t.plain.applyHere("the namespace and the Service", plainStage)
		t.deployPlain("v1", changes...)
		t.awaitPlain()
		t.plain.awaitRoutes()
		t.plain.witness()
	})
}

// awaitRoutes waits until the kube-proxy of each node knows the first Pods of the Service.
func (a *app) awaitRoutes() {
	for _, node := range a.nodes {
		a.try(node+" should reach the Service", func() error {
			address, err := a.cluster.ServiceAddress(a.ctx, a.Release.Name+"."+a.Release.Namespace)
			if err != nil {
				return err
			}
			return getFrom(a.cluster.On(node), fmt.Sprint("http://", address))
		})
	}
}

// getFrom returns an error unless a URL in the cluster's network answers with 200.
func getFrom(c *local.Cluster, url string) error {
	_, err := readFrom(c, url)
	return err
}

func readFrom(c *local.Cluster, url string) ([]byte, error) {
	inside := &http.Client{Transport: &http.Transport{DialContext: c.DialContext, DisableKeepAlives: true}, Timeout: 5 * time.Second}
	response, err := inside.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	return io.ReadAll(response.Body)
}

// update brings another version to the users of both twins.
func (t *twins) update(version string, changes ...change) {
	both(func() {
		t.release(version, changes...)
		t.promote()
	}, func() {
		t.deployPlain(version, changes...)
		t.awaitPlain()
	})
}

// deployPlain begins a rolling update of the plain Deployment.
func (t *twins) deployPlain(version string, changes ...change) {
	spec := specOf(version, changes...)
	labels := map[string]string{"app": "shop"}
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: t.plain.Release.Namespace, Name: "shop"}}
	t.plain.try("deploy "+version, func() error {
		_, err := controllerutil.CreateOrPatch(t.ctx, t.Client, deployment, func() error {
			deployment.Spec.Replicas = spec.Replicas
			deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
			deployment.Spec.Template = corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: spec.Template.Spec}
			return nil
		})
		return err
	})
}

func (t *twins) awaitPlain() {
	t.plain.Do(identity.Admin, "rollout", "status", "deployment/shop", "-n", t.plain.Release.Namespace, "--timeout=3m")
}

// onEachNode gives each available node one of three Pods.
func onEachNode(spec *v1alpha1.ReleaseSpec) {
	spec.Replicas = new(int32(3))
	spreadOver(spec, corev1.LabelHostname)
}

// onNode puts two Pods on a node, as long as that node is available.
func onNode(node string) change {
	return func(spec *v1alpha1.ReleaseSpec) {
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

func spreadOver(spec *v1alpha1.ReleaseSpec, topologyKey string) {
	spec.Template.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
		MaxSkew:           1,
		TopologyKey:       topologyKey,
		WhenUnsatisfiable: corev1.DoNotSchedule,
		LabelSelector:     &metav1.LabelSelector{MatchLabels: map[string]string{"app": "shop"}},
		MatchLabelKeys:    []string{appsv1.DefaultDeploymentUniqueLabelKey},
		NodeTaintsPolicy:  new(corev1.NodeInclusionPolicyHonor),
	}}
}

// runsOn fails unless the scheduler has put all Pods of a version on a node.
func (a *app) runsOn(version, node string) {
	if nodes := nodesOf(a.running(version)); !slices.Equal(nodes, []string{node}) {
		a.Fail("%s runs on %v, but the scenario needs it on %s", version, nodes, node)
	}
}
