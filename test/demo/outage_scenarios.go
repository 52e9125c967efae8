// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/selftest"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// scenarios returns all scenarios, in the order in which they play.
func scenarios() []scenario {
	return []scenario{
		{"upgrade", "Countersign 0.2.0 is upgraded during an observation and a vote, then v2 fails", first, (*app).upgraded},
		{"both-colors-fail", "v2 fails twice while v1 fails too", together, (*app).bothColorsFail},
		{"blip", "v2 fails for two seconds, five times", together, (*app).blips},
		{"v1-recovers-first", "the probes of both versions fail, and pass again for v1 first", together, sharedOutage("40s", "47s")},
		{"v2-recovers-first", "the probes of both versions fail, and pass again for v2 first", together, sharedOutage("47s", "40s")},
		{"fix-starts-now", "an approver ends the observation of v2, and on-call rolls back", together, (*app).fixStartsNow},
		{"port-moves", "v2 listens on another port", together, (*app).portMoves},
		{"eviction", "a slowly starting Pod of v2 is evicted", together, (*app).eviction},
		{"open-connections", "v2 fails", together, (*app).openConnections},
		{"connections-move", "clients keep their connections after a promotion", together, (*app).connectionsMove},
		{"proxy-pool", "Traefik keeps its connections to the Service after a promotion", together, (*app).proxyPool},
		{"rare-scrapes", "v2 fails, and Prometheus scrapes too rarely for the query", together, (*app).rareScrapes},
		{"shared-cause", "a query fails for v2, and for v1 after the rollback", together, (*app).sharedCause},
		{"plain-prometheus", "Prometheus scrapes the operator as the docs say", together, (*app).plainPrometheus},
		{"account-pruned", "an upgrade deletes the ServiceAccount of the active revision", together, (*app).accountPruned},
		{"drain", "a node is drained while a candidate waits", together, (*app).drainWithBudget},
		{"strict-mtls", "a mesh resets the operator's connections", together, (*app).strictMTLS},
		{"new-mutation", "a new policy mutates Deployments, an autoscaler adds a Pod, and v2 fails", together, (*app).newMutation},
		{"digest-dropped", "a policy removes the digest from images", together, (*app).digestDropped},
		{"other-rules", "policies of the cluster refuse the Pods of the self-test", together, (*app).otherRules},
		{"undo-in-freeze", "v2 fails once, and an approver undoes the rollback during a change freeze", together, (*app).undoInFreeze},
		{"network-fault", "the operator cannot reach any Pod", alone, (*app).networkFault},
		{"operator-away", "v2 fails while no operator runs, and recovers", alone, (*app).operatorAway},
		{"webhook-down", "on-call rolls back without the webhook", alone, (*app).webhookDown},
		{"leader-killed", "the leader is killed while v2 fails", alone, (*app).leaderKilled},
		{"leader-frozen", "the leader is frozen while v2 fails, and wakes up later", alone, (*app).leaderFrozen},
		{"api-restarted", "the API server restarts while v2 fails", alone, (*app).apiRestarted},
		{"api-frozen", "the API server is frozen while v2 fails", alone, (*app).apiFrozen},
		{"etcd-restored", "etcd is restored to the time before a promotion, then v2 fails", alone, (*app).etcdRestored},
		{"cold-start", "all programs and containers end and start again", alone, (*app).coldStart},
		{"uninstall", "Countersign is uninstalled and installed again, then v2 fails", alone, (*app).uninstalled},
	}
}

// upgraded has a second application, with all kinds of workloads, whose candidate has one of two votes.
func (a *app) upgraded() {
	waiting, err := a.drill.newApp(a.ctx, "upgrade-vote")
	if a.must("connect", func() error { return err }); err != nil {
		return
	}
	defer waiting.leave()
	previousPod := a.running("v1")
	a.promote()
	waiting.beginChart()
	candidate := waiting.setImage("v2")
	waiting.vote("alice")
	a.tryFor(3*time.Minute, "the previous Pod should be replaced, as after each promotion", func() error {
		if pods := a.running("v1"); len(pods) != 1 || pods[0].Name == previousPod[0].Name {
			return errors.New("it is not")
		}
		return nil
	})
	observedPods, waitingPods := a.runningContainers(), waiting.runningContainers()

	since := time.Now()
	a.helmWith("upgrade", "--reset-then-reuse-values")
	for _, each := range []*app{a, waiting} {
		each.Await("the new operator has taken over", func(r *v1alpha1.Release) bool {
			return r.Status.OperatorVersion == v1alpha1.Version && r.Status.OperatorVersion != candidate.Status.OperatorVersion
		})
	}
	a.observesSince("v2", since)
	a.pause(witness.Grace) // a restart would begin in this time
	a.keepsPods(observedPods)
	waiting.keepsPods(waitingPods)
	if waiting.keepsVote(candidate); waiting.Err() != nil {
		a.Fail("the application with a vote: %w\n%s", waiting.Err(), &waiting.log)
	}
	a.note("no vote ends, and no Pod restarts")
	a.sicken("v2")
	a.rolledBack()
}

func (a *app) bothColorsFail() {
	a.release("v2")
	a.promote()
	v1, v2 := a.running("v1"), a.running("v2")
	a.post(v1, "/sick")
	a.post(v2, "/sick?for=16s")
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonRollbackImpossible)
	a.serves("v2")
	a.Await("the operator sees that v2 has recovered", func(r *v1alpha1.Release) bool {
		return !meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionStalled)
	})
	a.post(v2, "/sick")
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonRollbackImpossible)
	a.post(v1, "/well") // now a rollback helps
	a.rolledBack()
}

// blips meets the period of the check at five different points.
func (a *app) blips() {
	a.release("v2")
	a.promote()
	pods := a.running("v2")
	for range 5 {
		a.post(pods, "/sick?for=2s")
		a.pause(6 * time.Second)
	}
	a.keeps("v2")
}

// sharedOutage takes a database away that the readiness probes depend on. They have the default period of 10 seconds. There
// are no checks, so with the default threshold, Kubernetes and the status would need 30 seconds to notice the outage.
func sharedOutage(forV1, forV2 string) func(*app) {
	needsDatabase := func(spec *v1alpha1.ReleaseSpec) {
		spec.Checks = nil
		probe := spec.Template.Spec.Containers[0].ReadinessProbe
		probe.HTTPGet.Path, probe.PeriodSeconds, probe.FailureThreshold = "/healthz", 0, 1
	}
	return func(a *app) {
		a.release("v1", needsDatabase, observeFor(1))
		a.promote()
		a.AwaitPhase(v1alpha1.PhaseStable)
		a.release("v2", needsDatabase)
		a.promote()
		v1, v2 := a.running("v1"), a.running("v2")
		a.darken()
		a.post(v1, "/sick?for="+forV1)
		a.post(v2, "/sick?for="+forV2)
		a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonRollbackImpossible)
		a.observesSince("v2", time.Now())
		a.Await("v1 has recovered", func(r *v1alpha1.Release) bool { return r.Status.Previous == nil || r.Status.Previous.Unhealthy == "" })
		a.keeps("v2")
	}
}

func (a *app) keeps(version string) {
	if rel := a.current(); a.Err() == nil && activeVersion(rel) != version {
		a.Fail("%s was rolled back: %s", version, rel.Status.Switch.Message)
	}
	a.serves(version)
}

func (a *app) fixStartsNow() {
	a.release("v2")
	a.promote()
	a.submit("v3")
	rel := a.Await("v3 waits, and its tag is pinned", func(r *v1alpha1.Release) bool {
		return r.Status.Obstacles.Find(v1alpha1.ObstacleObservation) != nil && len(r.Status.Candidate.Images) > 0
	})
	if a.Err() != nil {
		return
	}
	a.annotate("alice", v1alpha1.EndObservationAnnotation, rel.Status.Active.EndObservationRequest())
	a.AwaitCandidate(0)
	a.rollBack()
	a.rolledBack()
}

func (a *app) portMoves() {
	moved := func(spec *v1alpha1.ReleaseSpec) {
		c := &spec.Template.Spec.Containers[0]
		c.Env, c.Ports[0].ContainerPort = []corev1.EnvVar{{Name: "ADDRESS", Value: ":9090"}}, 9090
	}
	a.submit("v2", moved)
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonPortNotServed)
	a.retarget(9090)
	a.promote()
	a.rollBack()
	a.rolledBack()
}

func (a *app) eviction() {
	a.release("v2", observeFor(35), func(spec *v1alpha1.ReleaseSpec) {
		spec.Replicas = new(int32(3))
		spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "START_DELAY", Value: "25s"}}
	})
	a.promote()
	pods := a.running("v2")
	a.try("evict a Pod", func() error { return a.Client.SubResource("eviction").Create(a.ctx, &pods[0], &policyv1.Eviction{}) })
	a.AwaitPhase(v1alpha1.PhaseStable)
	a.serves("v2")
}

func (a *app) openConnections() {
	a.release("v2")
	a.promote()
	a.sicken("v2")
	a.note("open connections reach v1 %.0f s after the rollback", a.rolledBack().Seconds())
}

func (a *app) note(format string, args ...any) {
	if a.Err() == nil {
		a.notes = append(a.notes, fmt.Sprintf(format, args...))
	}
}

// strictMTLS imitates a sidecar that accepts each connection, and resets it at the first bytes of a
// client from outside the mesh. Only this scenario's checks use port 8443.
func (a *app) strictMTLS() {
	const strict = "tcp dport 8443 tcp flags & psh == psh reject with tcp reset"
	meshed := func(spec *v1alpha1.ReleaseSpec) {
		c := &spec.Template.Spec.Containers[0]
		c.Env, c.Ports[0].ContainerPort = []corev1.EnvVar{{Name: "ADDRESS", Value: ":8443"}}, 8443
	}
	a.blinded(strict, func() {
		a.retarget(8443)
		a.submit("v2", meshed)
		a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonChecksUnreachable)
		a.submit("v2", meshed, observeFor(1), func(spec *v1alpha1.ReleaseSpec) { spec.Checks.BeforeSwitch = nil })
		a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonChecksUnreachable)
	})
	a.promote()
	a.release("v3", meshed) // so that both colors are in the mesh
	a.promote()
	a.seesAgainAfter(strict, "v3")
}

func (a *app) networkFault() {
	a.promote()
	a.seesAgainAfter("ip daddr "+local.Ranges()[1].String()+" tcp dport 8080 drop", "v2")
}

// seesAgainAfter blinds the operator for a while, and waits until it observes a version again. The leader can do so before the
// other replica has lost its rule.
func (a *app) seesAgainAfter(rule, version string) {
	var stillBlind time.Time
	a.blinded(rule, func() {
		a.cannotSee()
		stillBlind = time.Now()
	})
	a.observesSince(version, stillBlind)
}

// blinded adds an nft rule for the packets that the operator sends, while it calls during.
func (a *app) blinded(rule string, during func()) {
	pods := a.podsOfComponent("operator")
	for _, pod := range pods {
		id := pod.Status.ContainerStatuses[0].ContainerID
		a.must("add the rule "+rule, func() error {
			return a.cluster.Firewall(a.ctx, id, "table ip fault { chain out { type filter hook output priority 0; "+rule+"; }; }")
		})
		defer func() { // also after a failed step, for the sake of other scenarios
			if err := a.cluster.Firewall(a.ctx, id, "delete table ip fault"); err != nil {
				a.Fail("%w", err)
			}
		}()
	}
	during()
}

// cannotSee waits until the operator says that it is blind, and for longer than a check needs to
// fail.
func (a *app) cannotSee() {
	since := time.Now()
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonChecksUnreachable)
	a.pause(witness.Grace - time.Since(since))
}

// observesSince waits until the operator observes a version again, and users get it.
func (a *app) observesSince(version string, since time.Time) {
	a.Await("the observation of "+version+" continues", func(r *v1alpha1.Release) bool {
		active := r.Status.Active
		return activeVersion(r) == version && active.ObservedTime != nil && active.ObservedTime.After(since) &&
			!meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionStalled)
	})
	a.serves(version)
}

func (a *app) newMutation() {
	a.release("v2")
	a.promote()
	defer a.mutateDeployments(`[JSONPatch{op: "add", path: "/spec/template/spec/containers/0/resources", value: {"requests": {"cpu": "1m"}}}]`, `"cpu":"1m"`)()
	a.Do(identity.Admin, "scale", "release", "shop", "-n", a.Release.Namespace, "--replicas=2")
	a.Await("v2 has two Pods", func(r *v1alpha1.Release) bool { return r.Status.Replicas == 2 })
	a.try("the Pods of v2 should be ready", func() error {
		if pods := a.running("v2"); len(pods) != 2 || !isReady(&pods[0]) || !isReady(&pods[1]) {
			return errors.New("they are not")
		}
		return nil
	})
	a.sicken("v2")
	a.rolledBack()
}

func (a *app) digestDropped() {
	remove := a.mutateDeployments(`[JSONPatch{op: "replace", path: "/spec/template/spec/containers/0/image", value: object.spec.template.spec.containers[0].image.split("@")[0]}]`, `"image":"probe"`)
	a.blame("v2") // its Pods could run any image
	a.submit("v2")
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonImageDigestLost)
	a.serves("v1")
	remove()
	if rel := a.current(); a.Err() == nil {
		a.annotate("erin", v1alpha1.RetryAnnotation, rel.Status.Candidate.Name())
	}
	a.promote()
}

// otherRules refuses Pods in both phases of admission. The API server runs policies in the order of
// their names, so one name comes before those of Countersign and one after them.
func (a *app) otherRules() {
	const registries = `validations: [{message: unknown registry, expression: "object.spec.containers.all(c, c.image.startsWith('countersign.local/'))"}]`
	const others = "{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, countersign-system]}"
	before := a.admission("Validating", "allowed-registries", others, `[""], resources: [pods]`, registries)
	after := a.admission("Validating", "zz-allowed-registries", others, `[""], resources: [pods]`, registries)
	a.promoteAfterSelfTest("v2")
	before()
	after()
	defer a.admission("Mutating", "security-context", only(v1alpha1.ProbeNamespace), `[""], resources: [pods]`,
		mutation(`[JSONPatch{op: "add", path: "/x", value: {"a": "b"}["unable to validate against any security context constraint"]}]`))()
	a.promoteAfterSelfTest("v3")
}

func (a *app) promoteAfterSelfTest(version string) {
	since := time.Now()
	a.release(version, observeFor(1))
	a.pause(selftest.Period + 5*time.Second - time.Since(since))
	a.promote()
}

// admission applies an admission policy for the CREATE and UPDATE of a resource, with its binding.
// It returns a function that deletes both, also after a failed step.
func (a *app) admission(kind, name, namespaces, resource, rules string) (remove func()) {
	actions := map[string]string{"Validating": ", validationActions: [Deny]"}[kind]
	a.Apply(identity.Admin, "policy "+name, fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: %[1]sAdmissionPolicy
metadata: {name: %[2]s}
spec:
  matchConstraints:
    namespaceSelector: {matchExpressions: [%[3]s]}
    resourceRules: [{apiGroups: %[4]s, apiVersions: [v1], operations: [CREATE, UPDATE]}]
  %[5]s
---
apiVersion: admissionregistration.k8s.io/v1
kind: %[1]sAdmissionPolicyBinding
metadata: {name: %[2]s}
spec: {policyName: %[2]s%[6]s}
`, kind, name, namespaces, resource, rules, actions))
	return func() {
		a.Say("%s", framework.Output(a.ctx, a.cluster, ".", "delete", kind+"AdmissionPolicyBinding,"+kind+"AdmissionPolicy", name))
	}
}

func only(namespace string) string {
	return "{key: kubernetes.io/metadata.name, operator: In, values: [" + namespace + "]}"
}

func mutation(patch string) string {
	return fmt.Sprintf("reinvocationPolicy: Never\n  mutations: [{patchType: JSONPatch, jsonPatch: {expression: '%s'}}]", patch)
}

// mutateDeployments adds a policy that patches the Deployments of the namespace. A new Deployment
// contains text while the API server applies the policy.
func (a *app) mutateDeployments(patch, text string) (remove func()) {
	namespace := a.Release.Namespace
	await := func(applied bool) {
		a.try("the API server should notice the policy", func() error {
			output := framework.Output(a.ctx, a.cluster, ".", "create", "deployment", "probe", "-n", namespace, "--image=probe@sha256:0", "--dry-run=server", "-o", "jsonpath={.spec}")
			if strings.Contains(output, text) != applied {
				return errors.New(output)
			}
			return nil
		})
	}
	end := a.admission("Mutating", namespace, only(namespace), "[apps], resources: [deployments]", mutation(patch))
	await(true)
	return func() { end(); await(false) }
}

func (a *app) undoInFreeze() {
	a.release("v2")
	a.promote()
	a.Do(identity.Admin, "patch", "approvalpolicy", a.Release.Namespace, "--type=merge", "-p", `{"spec":{"changeFreeze":{"reason":"the sale begins"}}}`)
	a.sicken("v2")
	a.rolledBack()
	rel := a.Await("the status offers an undo", func(r *v1alpha1.Release) bool {
		return r.Status.RolledBack != nil && r.Status.RolledBack.UndoDeadline != nil
	})
	if a.Err() != nil {
		return
	}
	since := time.Now() // the undo records an observation at once, and the next record is minutes away
	a.annotate("alice", v1alpha1.UndoAnnotation, rel.Status.RolledBack.Digest)
	a.reconnect("v2")
	a.observesSince("v2", since)
}

// without scales a Deployment of Countersign to zero, while it calls during.
func (a *app) without(component string, during func()) {
	scale := func(replicas string) string {
		return framework.Output(a.ctx, a.cluster, ".", "scale", "deployment/countersign-"+component, "-n", framework.Namespace, "--replicas="+replicas)
	}
	a.Say("%s", scale("0"))
	a.Do(identity.Admin, "wait", "--for=delete", "pods", "-l", "app.kubernetes.io/component="+component, "-n", framework.Namespace, "--timeout=90s")
	during()
	a.Say("%s", scale("2")) // also after a failed step, for the sake of other scenarios
}

func (a *app) operatorAway() {
	const observation = 30 * time.Second
	a.release("v2", observeFor(int32(observation.Seconds())))
	a.promote()
	var watched time.Duration
	a.without("operator", func() {
		if rel := a.current(); a.Err() == nil {
			watched = time.Since(rel.Status.Active.StartTime.Time)
		}
		a.post(a.running("v2"), "/sick?for=10s")
		a.pause(observation + time.Second - watched)
		a.serves("v2")
	})
	back := time.Now()
	a.AwaitPhase(v1alpha1.PhaseStable)
	if watched += time.Since(back); a.Err() == nil && watched < observation {
		a.misstated = true
		a.Fail("v2 is verified, but an operator ran for only %.0f s of its observation of %s", watched.Seconds(), observation)
	}
	a.note("verified %.0f s after the operator's return", time.Since(back).Seconds())
}

func (a *app) webhookDown() {
	a.promote()
	a.without("webhook", func() {
		a.rollBack()
		a.rolledBack()
		a.dismiss()
		a.leave()
		a.try("the namespace should be deleted", func() error {
			namespace := &corev1.Namespace{}
			if err := a.Client.Get(a.ctx, client.ObjectKey{Name: a.Release.Namespace}, namespace); !apierrors.IsNotFound(err) {
				return fmt.Errorf("it still exists: %v", namespace.Status.Conditions)
			}
			return nil
		})
	})
}

func (a *app) leaderKilled() {
	a.promote()
	a.sicken("v2")
	a.pause(2 * time.Second) // too early for a rollback
	a.killed(a.ctx, a.leader(a.ctx))
	a.rolledBack()
}

func (a *app) leaderFrozen() {
	a.promote()
	leader := &corev1.Pod{}
	a.must("find the leader", func() error {
		return a.Client.Get(a.ctx, client.ObjectKey{Namespace: framework.Namespace, Name: a.leader(a.ctx)}, leader)
	})
	if a.Err() != nil {
		return
	}
	id := leader.Status.ContainerStatuses[0].ContainerID
	a.must("freeze the leader", func() error { return a.cluster.SignalContainer(a.ctx, id, syscall.SIGSTOP) })
	a.sicken("v2")
	a.Await("another leader rolls back", func(r *v1alpha1.Release) bool { return activeVersion(r) == "v1" })
	// The old leader still believes that v2 is active, and leads until its next renewals have failed.
	if err := a.cluster.SignalContainer(a.ctx, id, syscall.SIGCONT); err != nil {
		a.Fail("wake the leader: %w", err)
	}
	since := time.Now()
	a.rolledBack()
	a.pause(leaseDuration - time.Since(since))
	a.serves("v1")
}

func (a *app) control(action local.Action, programs ...string) {
	a.step(fmt.Sprint(action, " ", programs))
	if err := a.cluster.Control(a.ctx, action, programs...); err != nil { // also after a failed step, for the sake of other scenarios
		a.Fail("%w", err)
	}
}

func (a *app) apiRestarted() {
	a.promote()
	a.sicken("v2")
	a.control(local.Restart, "kube-apiserver")
	a.rolledBack()
}

func (a *app) apiFrozen() {
	a.promote()
	v2 := a.running("v2")
	a.control(local.Freeze, "kube-apiserver")
	a.post(v2, "/sick")
	a.pause(leaseDuration + 5*time.Second)
	a.control(local.Thaw, "kube-apiserver")
	a.rolledBack()
}

// etcdRestored restores etcd as the documentation of Kubernetes says, but nobody restarts
// Countersign. Its caches then hold objects that no longer exist, with resource versions from the
// future.
func (a *app) etcdRestored() {
	backup := filepath.Join(a.drill.dir, "etcd")
	a.must("back up etcd", func() error { return a.cluster.BackUp(a.ctx, backup) })
	a.must("let the cluster age", func() error { // so that resource versions do not catch up by themselves
		busy := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: a.Release.Namespace, Name: "busy"}}
		err := a.Client.Create(a.ctx, busy)
		for i := 0; i < 1000 && err == nil; i++ {
			err = a.Client.Patch(a.ctx, busy, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"leaseTransitions":%d}}`, i)))
		}
		return err
	})
	a.promote()
	programs := []string{"etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager", "kubelet", "kube-proxy"}
	a.control(local.Kill, programs...)
	a.must("restore etcd", func() error { return a.cluster.Restore(backup) })
	a.control(local.Restart, programs...)
	a.reconnect("v1")
	a.promote()
	a.sicken("v2")
	a.rolledBack()
}

func (a *app) coldStart() {
	a.promote()
	a.darken()
	a.must("power off", func() error { return a.cluster.PowerOff(a.ctx) })
	dark := time.Now() // the bystander can continue first, and its next checkpoint is minutes away
	a.control(local.Restart, local.Programs()...)
	a.observesSince("v2", dark)
	if a.Err() == nil {
		if a.drill.bystander.observesSince("v2", dark); a.drill.bystander.Err() != nil {
			a.Fail("%w", ofBystander(a.drill.bystander.Err()))
		}
	}
}

func (a *app) uninstalled() {
	a.promote()
	a.uninstall()
	a.serves("v2")
	a.helmWith("install")
	a.sicken("v2")
	a.rolledBack()
}

// darken tells the witness that the scenario leaves no Pod ready.
func (a *app) darken() {
	a.mu.Lock()
	a.seen.Dark = true
	a.mu.Unlock()
}
