// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/witness"
)

// The cluster has the defaults of Kubernetes. A silent node keeps its traffic for about 50 seconds, and its Pods for five more minutes.
const (
	nodeIsMissedAfter    = time.Minute
	podsAreReplacedAfter = nodeIsMissedAfter + 5*time.Minute
)

// onCallReactsAfter is when a very fast person undoes the rollout of a plain Deployment that fails.
const onCallReactsAfter = 30 * time.Second

// nodeFaults returns all faults of nodes, in the order in which they play.
func nodeFaults() []nodeFault {
	type t = twins
	powerOff, powerOn := controlNode(local.Kill, local.Machine), controlNode(local.Restart, local.Machine)
	return []nodeFault{
		{begin: controlNode(local.Freeze, "kube-proxy"), end: controlNode(local.Thaw, "kube-proxy"), lasts: 20 * time.Second, scenarios: []nodeScenario{
			{name: "late-promotion", title: "one kube-proxy is 20 s late at a promotion", prepare: (*t).awaitVotes, during: (*t).promoteBoth, after: (*t).keepV2},
			{name: "late-rollback", title: "one kube-proxy is 20 s late at a rollback", prepare: (*t).observe, during: (*t).rollBackBoth, after: (*t).keepV1},
		}},
		{hitsLeader: true, begin: cutOff(local.OtherNodes), end: cutOff(), lasts: 40 * time.Second, scenarios: []nodeScenario{
			{name: "cut-from-some", title: "the leader's node reaches only one Pod of each color", prepare: (*t).observe, after: (*t).keepV2},
			{name: "cut-from-active", title: "the leader's node reaches only the previous Pods", prepare: (*t).exposePrevious, after: (*t).keepV2},
		}},
		{hitsLeader: true, begin: cutOff(local.APIServer), end: cutOff(), lasts: nodeIsMissedAfter + 20*time.Second, scenarios: []nodeScenario{
			{name: "cut-from-api", title: "the leader's node loses the API server", prepare: (*t).observe, after: (*t).keepV2},
			{name: "cut-with-step", title: "that node keeps running a step that Kubernetes evicts", prepare: (*t).exposeImpatientStep, during: (*t).waitForLostStep, after: (*t).finishStep},
		}},
		{hitsLeader: true, endsClients: true, begin: powerOff, end: powerOn, lasts: nodeIsMissedAfter, scenarios: []nodeScenario{
			{name: "dies-in-switch", title: "the leader's node dies in the middle of a switch", prepare: (*t).holdPromotion, trigger: (*t).beginPromotion, during: (*t).finishPromotion, after: (*t).keepV2},
			{name: "dies-in-rollback", title: "the leader's node dies during the rollback of a failing v2", prepare: (*t).holdRollback, trigger: (*t).beginRollback, during: (*t).finishRollback, after: (*t).keepV1},
		}},
		{begin: (*app).drainAll, end: func(*app, string) {}, scenarios: []nodeScenario{
			{name: "drains-waiting", title: "all nodes are drained in turn while a candidate has one vote", prepare: (*t).awaitLastVote, after: (*t).giveLastVote},
			{name: "drains-observing", title: "all nodes are drained in turn during an observation", prepare: (*t).observeWithBudget, after: (*t).keepV2},
		}},
		{endsClients: true, begin: powerOff, end: powerOn, lasts: nodeIsMissedAfter, scenarios: []nodeScenario{
			{name: "active-dies", title: "the node with all active Pods dies during the observation", prepare: (*t).exposeActive, during: (*t).awaitNewPods, after: (*t).keepV2},
			{name: "previous-dies", title: "the node with the previous Pods dies, and on-call rolls back before Kubernetes notices", prepare: (*t).exposePrevious, during: (*t).rollBackWithoutNode, after: (*t).keepV1},
			{name: "candidate-dies", title: "a candidate with one vote loses the node of a Pod", prepare: (*t).awaitLastVote, during: (*t).promoteWithoutNode, after: (*t).keepV2},
			{name: "dies-before-vote", title: "the node with all Pods of a candidate dies, and the last vote comes before Kubernetes notices", prepare: (*t).exposeCandidate, during: (*t).voteWithoutNode, after: (*t).keepV2},
			{name: "step-dies", title: "the node with a running step dies", prepare: (*t).exposeStep, during: (*t).waitForLostStep, after: (*t).finishStep},
			{name: "dies-in-test", title: "a Job check fails because an active Pod has lost its node", prepare: (*t).holdJobCheck, during: (*t).continueJobCheck, after: (*t).keepV2},
			{name: "node-stays-dead", title: "two versions are released while a node with Pods of both colors is dead", prepare: (*t).awaitVotes, during: (*t).releaseTwice},
		}},
	}
}

func controlNode(action local.Action, program string) func(*app, string) {
	return func(platform *app, node string) {
		platform.must(fmt.Sprint(action, " ", program, " of ", node), func() error { return platform.cluster.On(node).Control(platform.ctx, action, program) })
	}
}

func cutOff(peers ...local.Peers) func(*app, string) {
	return func(platform *app, node string) {
		platform.must("change the network of "+node, func() error { return platform.cluster.CutOff(platform.ctx, node, peers...) })
	}
}

func (a *app) drainAll(string) {
	for _, node := range a.cluster.Nodes() {
		a.Do(identity.Admin, "drain", node, "--ignore-daemonsets", "--timeout=3m")
		a.Do(identity.Admin, "uncordon", node)
	}
}

// awaitVotes lets v2 wait for approval.
func (t *twins) awaitVotes() {
	t.start(onEachNode)
	t.release("v2", onEachNode)
}

// observe begins the observation of v2.
func (t *twins) observe() {
	t.start(onEachNode)
	t.update("v2", onEachNode)
}

func (t *twins) exposeActive()   { t.observeOn(t.spared, t.hit) }
func (t *twins) exposePrevious() { t.observeOn(t.hit, t.spared) }

func (t *twins) observeOn(nodeOfV1, nodeOfV2 string) {
	t.start(onNode(nodeOfV1))
	t.update("v2", onNode(nodeOfV2))
	t.runsOn("v1", nodeOfV1)
	t.runsOn("v2", nodeOfV2)
	t.plain.runsOn("v2", nodeOfV2)
}

// keepV2 waits until all Pods have recovered, and the observation of v2 counts again.
func (t *twins) keepV2() {
	t.awaitRecovery("v2")
	t.Await("the observation of v2 continues", func(r *v1alpha1.Release) bool {
		return r.Status.Active.ObservedTime != nil && !meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionStalled)
	})
	t.keeps("v2")
}

func (t *twins) keepV1() {
	t.awaitRecovery("v1")
	t.keeps("v1")
}

// awaitRecovery waits until all Pods of a version are ready in both twins, and for as long as a check then needs to fail.
func (t *twins) awaitRecovery(version string) {
	for _, a := range []*app{t.app, t.plain} {
		a.awaitReadyPods(version, 2*time.Minute)
		a.reconnect(version)
	}
	t.pause(witness.Grace)
}

func (a *app) awaitReadyPods(version string, limit time.Duration) {
	a.tryFor(limit, "all Pods of "+version+" should be ready", func() error {
		pods := a.podsWith(version)
		if len(pods) == 0 || slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return !isReady(&pod) }) {
			return errors.New("they are not")
		}
		return nil
	})
}

func (t *twins) promoteBoth() {
	t.deployPlain("v2", onEachNode)
	t.approveAll()
}

func (t *twins) rollBackBoth() {
	t.deployPlain("v1", onEachNode)
	t.rollBack()
}

// hold lets the operator record a switch, but keeps it from changing the Service.
func (t *twins) hold() {
	const keepsSelector = `validations: [{message: held by the test, expression: "object.metadata.name != 'shop' || object.spec.selector == oldObject.spec.selector"}]`
	t.endHold = t.admission("Validating", t.Release.Namespace, only(t.Release.Namespace), `[""], resources: [services]`, keepsSelector)
	t.must("wait for the hold", func() error { return awaitHold(t.ctx, t.cluster, t.Release.Namespace, true) })
}

func (t *twins) awaitHeldSwitch(reason v1alpha1.SwitchReason) {
	t.Await("the switch is recorded", func(r *v1alpha1.Release) bool {
		return r.Status.Switch.Reason == reason && r.Status.Switch.PatchTime == nil
	})
}

// holdPromotion gives the Release a second Service, so that its switch can stop between the two. The plain Deployment finishes its
// update first. In the middle of a rolling update, chance would decide how many Pods it loses.
func (t *twins) holdPromotion() {
	withAdmin := func(spec *v1alpha1.ReleaseSpec) {
		spec.Services = []v1alpha1.ServiceRef{{Name: "admin"}, {Name: "shop"}}
	}
	govern(t.Story)
	t.applyAsDeveloper("the second Service", strings.NewReplacer("shop", "admin", "TARGET_PORT", "8080").Replace(stageService))
	t.start(onEachNode, withAdmin)
	t.release("v2", onEachNode, withAdmin)
	t.deployPlain("v2", onEachNode)
	t.awaitPlain()
	t.hold()
}

func (t *twins) beginPromotion() {
	t.vote("alice")
	t.vote("bob")
	t.develop("wait", `--for=jsonpath={.spec.selector.countersign\.dev/color}=green`, "service/admin")
	t.awaitHeldSwitch(v1alpha1.SwitchPromote)
}

func (a *app) vote(user string) {
	a.annotate(user, v1alpha1.VotePrefix+user, digestOf(a.AwaitCandidate(0)))
}

func (t *twins) finishPromotion() {
	t.endHold()
	t.awaitActive("v2")
}

// awaitActive fails if a switch waits until Kubernetes replaces the Pods of the node.
func (t *twins) awaitActive(version string) {
	t.Await(version+" is active", func(r *v1alpha1.Release) bool { return activeVersion(r) == version })
	t.note("%s is active %.0f s after the fault", version, time.Since(t.since).Seconds())
}

func (t *twins) holdRollback() {
	t.observe()
	t.hold()
}

func (t *twins) beginRollback() {
	t.plain.sicken("v2")
	t.sicken("v2")
	t.awaitHeldSwitch(v1alpha1.SwitchRollback)
}

func (t *twins) finishRollback() {
	t.endHold()
	both(func() { t.awaitActive("v1") }, func() {
		t.plain.pause(onCallReactsAfter - time.Since(t.since))
		t.deployPlain("v1", onEachNode)
	})
}

func (t *twins) addBudgets() {
	t.applyHere("the budget of the chart", budgetOfChart)
	t.plain.applyHere("the budget of the chart", budgetOfChart)
}

func (t *twins) observeWithBudget() {
	t.observe()
	t.addBudgets()
}

func (t *twins) awaitLastVote() {
	t.awaitVotes()
	t.vote("alice")
	t.addBudgets()
}

func (t *twins) giveLastVote() {
	t.vote("bob")
	t.Await("the vote from before the drains still counts", func(r *v1alpha1.Release) bool { return activeVersion(r) == "v2" })
	t.reconnect("v2")
}

func (t *twins) awaitNewPods() {
	t.pause(nodeIsMissedAfter)
	t.awaitReadyPods("v2", podsAreReplacedAfter)
	t.plain.awaitReadyPods("v2", podsAreReplacedAfter)
}

// rollBackWithoutNode lets on-call roll back before Kubernetes misses the node. The plain Deployment starts new Pods for that.
func (t *twins) rollBackWithoutNode() {
	t.pause(onCallReactsAfter)
	t.keeps("v2")
	t.deployPlain("v1", onNode(t.hit))
	t.rollBack()
	t.awaitActive("v1")
}

func (t *twins) promoteWithoutNode() {
	t.pause(nodeIsMissedAfter)
	t.deployPlain("v2", onEachNode)
	t.vote("bob")
	t.awaitActive("v2")
}

func (t *twins) exposeCandidate() {
	t.start(onNode(t.spared))
	t.release("v2", onNode(t.hit))
	t.runsOn("v1", t.spared)
	t.runsOn("v2", t.hit)
	t.vote("alice")
}

// voteWithoutNode gives the last vote while Kubernetes still calls the Pods of the candidate ready.
func (t *twins) voteWithoutNode() {
	t.pause(nodeIsMissedAfter / 2)
	t.deployPlain("v2", onNode(t.hit))
	t.vote("bob")
	t.awaitActive("v2")
}

// releaseTwice uses both colors. The Pods on the dead node never finish their termination.
func (t *twins) releaseTwice() {
	t.countFailedWrites()
	for _, version := range []string{"v3", "v4"} {
		t.update(version, onEachNode, observeFor(1))
		t.AwaitPhase(v1alpha1.PhaseStable)
	}
	t.note("the releases take %.0f s", (time.Since(t.since) - nodeIsMissedAfter).Seconds())
}

// countFailedWrites changes the Release in dry runs, for as long as the API server can still pick the dead Pod of the webhook.
func (t *twins) countFailedWrites() {
	var sent, failed int
	for ; time.Since(t.since) < nodeIsMissedAfter && t.Err() == nil; t.pause(time.Second) {
		sent++
		change := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"observationSeconds":30}}`))
		if t.Client.Patch(t.ctx, t.object(), change, client.DryRunAll) != nil {
			failed++
		}
	}
	if failed == sent {
		t.Fail("no write of the Release succeeded until Kubernetes missed the node")
	}
	t.note("%d of %d writes fail in the first minute", failed, sent)
}

// holdJobCheck promotes v2 with a Job that asks each Pod. Its init container runs until it gets the request /finish.
func (t *twins) holdJobCheck() {
	template := fmt.Appendf(nil, `{"spec": {"nodeSelector": {%q: %q},
		"initContainers": [{"name": "hold", "image": %[3]q}],
		"containers": [{"name": "test", "image": %[3]q, "args": ["ask", "/healthz"]}]}}`, corev1.LabelHostname, t.spared, local.DemoImage("v2"))
	t.start(onEachNode)
	t.update("v2", onEachNode, func(spec *v1alpha1.ReleaseSpec) {
		job := &v1alpha1.JobCheck{Template: runtime.RawExtension{Raw: template}}
		spec.Checks.AfterSwitch = append(spec.Checks.AfterSwitch, v1alpha1.Check{Name: "smoke", Job: job})
	})
	t.tellJobCheck("/well")
}

// tellJobCheck sends a request to the init container of the Job that waits.
func (t *twins) tellJobCheck(path string) {
	t.try("the Job of the check should wait in its init container", func() error {
		var pods corev1.PodList
		if err := t.Client.List(t.ctx, &pods, client.InNamespace(t.Release.Namespace), client.HasLabels{v1alpha1.CheckLabel}); err != nil {
			return err
		}
		for _, pod := range pods.Items {
			if pod.Status.Phase == corev1.PodPending && pod.Status.PodIP != "" {
				return postTo(t.ctx, t.cluster, &pod, path)
			}
		}
		return errors.New("it has no such Pod")
	})
}

func (t *twins) continueJobCheck() {
	awaitState := func(state v1alpha1.CheckState) {
		t.Await("the check is "+string(state), func(r *v1alpha1.Release) bool {
			return slices.ContainsFunc(r.Status.Checks, func(c v1alpha1.CheckStatus) bool { return c.Name == "smoke" && c.State == state })
		})
	}
	t.tellJobCheck("/finish")
	awaitState(v1alpha1.CheckFailed)
	t.pause(nodeIsMissedAfter - time.Since(t.since))
	t.keeps("v2")
	t.tellJobCheck("/finish")
	awaitState(v1alpha1.CheckPassed)
}

func (t *twins) exposeStep() { t.startStep() }

// exposeImpatientStep lets Kubernetes evict the Pod of the step as soon as it misses the node.
func (t *twins) exposeImpatientStep() {
	t.startStep(func(spec *v1alpha1.ReleaseSpec) {
		spec.Template.Spec.Tolerations = []corev1.Toleration{
			{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(1))},
		}
	})
}

// startStep begins a migration on the node of the fault. It runs until it gets the request /finish.
func (t *twins) startStep(changes ...change) {
	migrate := func(spec *v1alpha1.ReleaseSpec) {
		spec.Steps = []v1alpha1.Step{{Name: "migrate", Args: []string{"serve"}}}
	}
	t.start(onNode(t.spared))
	t.release("v2", append(changes, onNode(t.hit), migrate)...)
	t.vote("alice")
	t.vote("bob")
	t.try("the step should run on "+t.hit, func() error {
		if pod := t.podOfStep(); pod.Status.Phase != corev1.PodRunning || pod.Spec.NodeName != t.hit {
			return fmt.Errorf("its Pod is %q on %q", pod.Status.Phase, pod.Spec.NodeName)
		}
		return nil
	})
}

// podOfStep returns the Pod of the step that may still run, or an empty Pod. It fails the scenario if there are two.
func (t *twins) podOfStep() *corev1.Pod {
	var pods corev1.PodList
	if err := t.Client.List(t.ctx, &pods, client.InNamespace(t.Release.Namespace), client.HasLabels{v1alpha1.StepLabel}); err != nil {
		t.Fail("list the Pods of the step: %w", err)
	}
	unfinished := slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool {
		return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	})
	if len(unfinished) > 1 {
		t.Fail("the step runs twice at once, in %s and %s", unfinished[0].Name, unfinished[1].Name)
	}
	if len(unfinished) == 0 {
		return &corev1.Pod{}
	}
	return &unfinished[0]
}

// waitForLostStep expects the operator to say why it waits. It cannot know whether the step still runs on the node.
func (t *twins) waitForLostStep() {
	t.tryFor(podsAreReplacedAfter+2*time.Minute, "the status should name the node of the evicted step", func() error {
		if steps := fmt.Sprint(t.current().Status.Steps); t.podOfStep().DeletionTimestamp == nil || !strings.Contains(steps, t.hit) {
			return errors.New(steps)
		}
		return nil
	})
	t.pause(witness.Grace) // Kubernetes waits for 10 seconds before it replaces the Pod of a Job
	t.podOfStep()
}

func (t *twins) finishStep() {
	t.try("the step should run again, and finish", func() error {
		pod := t.podOfStep()
		if pod.Status.PodIP == "" || pod.DeletionTimestamp != nil {
			return errors.New("it has no new Pod")
		}
		return postTo(t.ctx, t.cluster, pod, "/finish")
	})
	t.Await("v2 is promoted with the votes that it had", func(r *v1alpha1.Release) bool { return activeVersion(r) == "v2" })
	t.reconnect("v2")
}
