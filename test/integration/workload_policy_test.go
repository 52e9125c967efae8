// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/pin"
	"github.com/countersign/countersign/test/framework"
)

const (
	workloadPolicy = "workloads-run-as-approved.countersign.dev"
	scalePolicy    = "no-unapproved-pods.countersign.dev"
	podPolicy      = "pods-run-as-approved.countersign.dev"
	bindingPolicy  = "pods-run-as-approved.countersign.dev"
)

const ourLabels = "{countersign.dev/release: shop, countersign.dev/workload: shop, countersign.dev/color: blue, tier: front}"

// testLabels are the labels of the Pods of a check's Job.
const testLabels = "{countersign.dev/release: shop, countersign.dev/check: e2e}"

// workloadText returns a Deployment, ReplicaSet or StatefulSet.
func workloadText(kind, name, labels, template string) string {
	return fmt.Sprintf(`
apiVersion: apps/v1
kind: %s
metadata: {name: %s, labels: %s}
spec:
  replicas: 1
  selector: {matchLabels: %s}
  template:
    metadata: {labels: %s}
    spec: {containers: [{name: app, image: "registry/app:v1"}]}
`, kind, name, labels, template, template)
}

// podText returns a Pod. It has resources, because a resize can only change existing ones.
func podText(name, labels, owner string) string {
	text := fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: %s, labels: %s, annotations: {countersign.dev/approved-keys: account tier}}
spec:
  automountServiceAccountToken: false
  containers: [{name: app, image: "registry/app:v1", resources: {requests: {cpu: "1"}, limits: {cpu: "1"}}}]
  volumes:
  - name: self
    downwardAPI: {items: [{path: account, fieldRef: {fieldPath: "metadata.annotations['account']"}}, {path: all, fieldRef: {fieldPath: metadata.labels}}]}
`, name, labels)
	if owner == "" {
		return text
	}
	return transform(text, controlledBy(owner))
}

const pinCommand = "command: [" + pin.Command + "],"

// pinPodText returns the Pod of a Job that pins tags, with more fields of its container and of its spec.
func pinPodText(container, spec string) string {
	return transform(fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: made, labels: {countersign.dev/release: shop, countersign.dev/pin: "true"}}
spec: {%s automountServiceAccountToken: false, containers: [{%s name: app, image: "registry/app:v1"}]}
`, spec, container), controlledBy("Job"))
}

func controlledBy(kind string) func(*unstructured.Unstructured) {
	return set("metadata.ownerReferences", []any{map[string]any{
		"apiVersion": "apps/v1", "kind": kind, "name": "shop-blue-1", "uid": "x", "controller": true,
	}})
}

// bindingText returns a Binding with labels that assigns Pod foreign to a node.
func bindingText(labels string) string {
	return "apiVersion: v1\nkind: Binding\nmetadata: {name: foreign, labels: " + labels + "}\ntarget: {apiVersion: v1, kind: Node, name: any}"
}

// workloadStage has a Deployment of Release shop with its ReplicaSet and Pod. The Release of
// Deployment returned was deleted and created again, and that of orphan was deleted. Deployment
// foreign belongs to nobody.
func workloadStage(t *testing.T) *stage {
	s := newStage(t)
	for _, name := range []string{"deployment-controller", "replicaset-controller", "statefulset-controller", "job-controller", "namespace-controller", "generic-garbage-collector", "node-controller"} {
		s.actors[name] = s.account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.actors["kubelet"] = s.impersonating(t, "admin", rest.ImpersonationConfig{UserName: "fake kubelet", Groups: []string{"system:nodes", "system:masters"}})
	s.install(t, documents(t, []byte("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default, namespace: "+s.Namespace+"}"))...)
	release := object(t, releaseText("shop"))
	stamp(email("dev"))(release)
	s.put(t, "dev", release)
	s.put(t, "operator", object(t, indexText("shop", "shop", "shop-preview")))
	s.put(t, "operator", object(t, transform(workloadText("Deployment", "shop-blue", ourLabels, ourLabels), drop("spec.selector.matchLabels.tier"))))
	const ofAPI = "{countersign.dev/release: shop, countersign.dev/workload: api, countersign.dev/color: green}"
	s.put(t, "operator", object(t, workloadText("Deployment", "api-green", ofAPI, ofAPI)))
	s.put(t, "operator", object(t, workloadText("Deployment", "planted", ourLabels, ourLabels)))
	s.put(t, "deployment-controller", object(t, workloadText("ReplicaSet", "shop-blue-1", ourLabels, ourLabels)))
	s.put(t, "deployment-controller", object(t, workloadText("ReplicaSet", "shop-blue-kept, finalizers: [example.com/keep]", ourLabels, ourLabels)))
	s.put(t, "replicaset-controller", object(t, transform(podText("shop-blue-1-x", ourLabels, "ReplicaSet"), label("injected", "yes"))))
	s.put(t, "job-controller", object(t, podText("shop-e2e-x", testLabels, "Job")))
	s.put(t, "operator", object(t, workloadText("Deployment", "returned", "{team: shop}", ourLabels)))
	s.put(t, "operator", object(t, workloadText("Deployment", "orphan", "{team: shop}", "{countersign.dev/release: gone, countersign.dev/color: blue}")))
	s.put(t, "dev", object(t, workloadText("Deployment", "foreign", "{team: shop}", "{app: foreign}")))
	s.put(t, "dev", object(t, workloadText("Deployment", "source", "{team: shop}", "{app: source}")))
	s.alter(t, "operator", "deployments/source", all(label("countersign.dev/template-of", "shop"), set("spec.paused", true)))
	s.put(t, "replicaset-controller", object(t, transform(podText("shop-blue-1-plain", ourLabels, "ReplicaSet"),
		all(drop("spec.volumes"), label("tier", "web"), label("pod-template-hash", "1"), label("debug", "yes")))))
	s.put(t, "replicaset-controller", object(t, transform(podText("shop-blue-1-all", ourLabels, "ReplicaSet"), annotate("countersign.dev/approved-keys", "metadata.annotations/* metadata.labels/* tier"))))
	s.put(t, "job-controller", object(t, transform(podText("shop-invoices-x", "{countersign.dev/release: shop, batch.kubernetes.io/controller-uid: x}", "Job"),
		annotate("batch.kubernetes.io/job-completion-index", "0"))))
	s.put(t, "dev", object(t, podText("foreign", "{app: foreign}", "")))
	s.put(t, "replicaset-controller", object(t, transform(podText("candidate", ourLabels, "ReplicaSet"),
		annotate("countersign.dev/approved-keys", "countersign.dev/role"))))
	s.alter(t, "operator", "pods/candidate", label("countersign.dev/role", "candidate"))
	s.putTerminatingPods(t)
	s.saysSoon(t, attempt{what: "scaled", who: "dev", on: "deployments/shop-blue/scale", change: set("spec.replicas", int64(3))}, " cannot scale ")
	return s
}

func TestWorkloadPolicy(t *testing.T) {
	policyPool.join(t)
	s := workloadStage(t)
	for _, r := range workloadRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

func workloadRules() []rule {
	return slices.Concat(deploymentRules(), podRules(), []rule{orphanRule(), routingLabelRule(), podRoleRule()})
}

const routingLabels = `{countersign.dev/release: shop, countersign.dev/color: blue, countersign.dev/routable: "true",
  countersign.dev/workload: shop, countersign.dev/in-place: mail, countersign.dev/content: a, countersign.dev/revision: a}`

var unroute = all(label("countersign.dev/color", ""), label("countersign.dev/routable", ""), label("countersign.dev/in-place", ""))

// putTerminatingPods creates Pods that mount all their labels, and that a finalizer keeps. Pod oversized exceeds the policy's limits.
func (s *stage) putTerminatingPods(t *testing.T) {
	for _, name := range []string{"terminating", "unrouted", "oversized"} {
		pod := object(t, podText(name+", finalizers: [example.com/keep]", routingLabels, "ReplicaSet"))
		annotate("countersign.dev/approved-keys", "metadata.labels/* countersign.dev/in-place")(pod)
		for i := 0; name == "oversized" && i < 300; i++ {
			annotate(fmt.Sprint("example.com/", i), "a")(pod)
		}
		s.put(t, "replicaset-controller", pod)
		framework.Must(t, deleteForGood(t, s.admin.resource("pods", s.Namespace), name))
	}
	s.alter(t, "operator", "pods/unrouted", unroute)

	// The apply has no labels. Otherwise the manager of the status would own them too, and no later apply could remove them.
	status := object(t, "{apiVersion: v1, kind: Pod, metadata: {name: oversized}}")
	set("status.message", strings.Repeat("x", 270000))(status)
	s.put(t, "kubelet", status, "status")
}

func routingLabelRule() rule {
	noApply := []string{"server-side apply"}
	r := rule{
		policy: podPolicy, row: "sec/980",
		says: " cannot change the labels countersign.dev/* and pod-template-hash of Pod ",
		refused: []attempt{
			{what: "the operator, before the deletion", who: "operator", on: "pods/shop-blue-1-x", change: unroute},
			{what: "the operator removes the Release", who: "operator", on: "pods/terminating", change: label("countersign.dev/release", "")},
			{what: "the operator adds a label", who: "operator", on: "pods/unrouted", change: label("countersign.dev/in-place", "mail")},
			{what: "the protection removed", who: "dev", on: "pods/unrouted", change: label("countersign.dev/release", "")},
		},
		admitted: []attempt{
			{what: "removed by the operator", who: "operator", on: "pods/terminating", change: unroute},
			{what: "removed from an oversized Pod", who: "operator", on: "pods/oversized", change: unroute},
			{what: "released by its ReplicaSet", who: "replicaset-controller", on: "pods/unrouted", change: drop("metadata.ownerReferences")},
			{what: "finalized", who: "generic-garbage-collector", on: "pods/unrouted", change: drop("metadata.finalizers")},
			{what: "stopped", who: "kubelet", on: "pods/unrouted/status", change: set("status.phase", "Failed"), not: noApply},
		},
	}
	for _, name := range []string{"color", "routable", "workload", "in-place", "content", "revision"} {
		key := "countersign.dev/" + name
		r.refused = append(r.refused,
			attempt{what: name + " removed", who: "dev", on: "pods/terminating", change: label(key, "")},
			attempt{what: name + " written after the removal", who: "dev", on: "pods/unrouted", change: label(key, "b")},
			attempt{what: name + " forged", who: "dev", on: "pods/foreign", change: label(key, "b")})
	}
	return r
}

func orphanRule() rule {
	cascade := func(p metav1.DeletionPropagation) metav1.DeleteOptions {
		return metav1.DeleteOptions{PropagationPolicy: &p}
	}
	var legacy metav1.DeleteOptions // the field is deprecated, but it still works
	_ = json.Unmarshal([]byte(`{"orphanDependents": true}`), &legacy)
	return rule{
		policy: workloadPolicy, row: "sec/234",
		says: " cannot orphan the ReplicaSets of ",
		refused: []attempt{
			{what: "after the Release was deleted", who: "dev", on: "deployments/orphan", deletion: cascade(metav1.DeletePropagationOrphan)},
			{what: "after it was created again", who: "dev", on: "deployments/returned", deletion: cascade(metav1.DeletePropagationOrphan)},
			{what: "with the deprecated option", who: "dev", on: "deployments/orphan", deletion: legacy},
			{what: "with the finalizer", who: "dev", on: "deployments/orphan", change: set("metadata.finalizers", []any{"orphan"})},
		},
		admitted: []attempt{
			{what: "deleted after its ReplicaSets", who: "dev", on: "deployments/orphan", deletion: cascade(metav1.DeletePropagationForeground)},
			{what: "another Deployment", who: "dev", on: "deployments/foreign", deletion: cascade(metav1.DeletePropagationOrphan)},
			{what: "another Deployment with the finalizer", who: "dev", on: "deployments/foreign", change: set("metadata.finalizers", []any{"orphan"})},
		},
	}
}

// ofAnotherController writes what Rancher, Kyverno or a cost tool writes on any object.
var ofAnotherController = all(annotate("field.cattle.io/publicEndpoints", "[]"), label("example.com/cost", "a"),
	set("metadata.finalizers", []any{"example.com/keep"}))

// large adds an annotation that the API server just accepts.
var large = annotate("example.com/notes", strings.Repeat("x", 260000))

// restarts sets an annotation of the template, which restarts all Pods.
func restarts(key, value string) func(*unstructured.Unstructured) {
	return set("spec.template.metadata.annotations", map[string]any{key: value})
}

func pullSecrets(n int) func(*unstructured.Unstructured) {
	var secrets []any
	for i := range n {
		secrets = append(secrets, map[string]any{"name": fmt.Sprintf("%050d", i)})
	}
	return set("spec.imagePullSecrets", secrets)
}

func deploymentRules() []rule {
	more := set("spec.replicas", int64(3))
	rollBack := annotate("deprecated.deployment.rollback.to", "1")
	ofOther := "{countersign.dev/release: other, countersign.dev/color: blue}"
	return []rule{{
		policy: workloadPolicy, row: "sec/14",
		says: ", because it belongs to Release ",
		refused: []attempt{
			{what: "another image", who: "dev", on: "deployments/shop-blue", change: image("evil")},
			{row: "sec/17", what: "other replicas", who: "dev", on: "deployments/shop-blue", change: more},
			{row: "sec/13", what: "the Release label removed", who: "dev", on: "deployments/shop-blue",
				change: label("countersign.dev/release", "")},
			{what: "a restart", who: "dev", on: "deployments/shop-blue", change: restarts("countersign.dev/restarts", "1")},
			{what: "a restart with kubectl rollout restart", who: "dev", on: "deployments/shop-blue", change: restarts("kubectl.kubernetes.io/restartedAt", "2026-11-28T12:00:00Z")},
			{what: "a restart of the ReplicaSet", who: "admin", on: "replicasets/shop-blue-1", change: restarts("countersign.dev/restarts", "1")},
			{what: "paused", who: "admin", on: "deployments/shop-blue", change: set("spec.paused", true)},
			{what: "another status", who: "dev", on: "deployments/shop-blue/status", change: set("status", map[string]any{"replicas": int64(9)}), not: []string{"server-side apply"}},
			{row: "sec/21", what: "deleted", who: "dev", on: "deployments/shop-blue"},
			{row: "sec/21", what: "a workload that is not named after its Release deleted", who: "dev", on: "deployments/api-green"},
			{what: "the label of another workload", who: "dev", on: "deployments/api-green", change: label(v1alpha2.WorkloadLabel, "shop")},
			{row: "sec/19", what: "an owner that can be deleted", who: "dev", on: "deployments/shop-blue", change: set("metadata.ownerReferences", owners)},
			{row: "sec/19", what: "another owner of the ReplicaSet", who: "dev", on: "replicasets/shop-blue-1", change: set("metadata.ownerReferences", owners)},
			{what: "a ReplicaSet deleted, whose finalizer would keep its Pods", who: "dev", on: "replicasets/shop-blue-kept"},
			{what: "another image in the ReplicaSet", who: "dev", on: "replicasets/shop-blue-1", change: image("evil")},
			{what: "another status of the ReplicaSet", who: "dev", on: "replicasets/shop-blue-1/status", change: set("status.replicas", int64(9))},
			{row: "sec/710", what: "a size that stops each rollout", who: "dev", on: "replicasets/shop-blue-1", change: annotate("deployment.kubernetes.io/desired-replicas", "7")},
			{row: "sec/710", what: "the same through the status", who: "dev", on: "replicasets/shop-blue-1/status",
				change: annotate("deployment.kubernetes.io/desired-replicas", "7"), not: []string{"server-side apply"}},
			{row: "sec/710", what: "a share that scales up old Pods", who: "dev", on: "replicasets/shop-blue-1", change: annotate("deployment.kubernetes.io/max-replicas", "1")},
			{row: "sec/710", what: "the number of a ReplicaSet", who: "dev", on: "replicasets/shop-blue-1", change: annotate("deployment.kubernetes.io/revision", "x")},
			{what: "the label by which a Deployment finds its ReplicaSet", who: "dev", on: "replicasets/shop-blue-1", change: label("pod-template-hash", "other")},
			{what: "a new Deployment", who: "dev", create: workloadText("Deployment", "made", ourLabels, ourLabels)},
			{what: "a new ReplicaSet", who: "dev", create: workloadText("ReplicaSet", "made", ourLabels, ourLabels)},
			{what: "another Deployment added to a Release", who: "dev", on: "deployments/foreign", change: label("countersign.dev/release", "shop")},
			{row: "sec/129", what: "an empty Release label", who: "dev", on: "deployments/orphan", change: set("metadata.labels", map[string]any{"countersign.dev/release": ""})},
		},
		admitted: []attempt{
			{what: "changed by the operator", who: "operator", on: "deployments/shop-blue", change: image("v2")},
			{what: "restarted by the operator", who: "operator", on: "deployments/shop-blue", change: restarts("countersign.dev/restarts", "1")},
			{what: "created by the operator", who: "operator", create: workloadText("Deployment", "made", ourLabels, ourLabels)},
			{what: "deleted by the operator", who: "operator", on: "deployments/shop-blue"},
			{what: "the ReplicaSet scaled by its controller", who: "deployment-controller", on: "replicasets/shop-blue-1", change: more},
			{what: "the revision written by the Deployment controller", who: "deployment-controller", on: "deployments/shop-blue", change: annotate("deployment.kubernetes.io/revision", "2")},
			{what: "metadata of another controller", who: "robot", on: "deployments/shop-blue", change: ofAnotherController},
			{what: "metadata of another controller on the ReplicaSet", who: "robot", on: "replicasets/shop-blue-1", change: ofAnotherController},
			{what: "a condition of another controller", who: "robot", on: "deployments/shop-blue/status", change: podCondition("example.com/Seen"), not: []string{"server-side apply"}},
			{what: "the ReplicaSet deleted, which Kubernetes replaces", who: "dev", on: "replicasets/shop-blue-1"},
			{what: "a Deployment with the labels that is no color deleted", who: "dev", on: "deployments/planted"},
			{what: "deleted with its namespace", who: "namespace-controller", on: "deployments/shop-blue"},
			{what: "deleted with its owner", who: "generic-garbage-collector", on: "replicasets/shop-blue-1"},
			{what: "another Deployment", who: "dev", on: "deployments/foreign", change: image("v2")},
			{what: "the Deployment of a deleted Release", who: "dev", on: "deployments/orphan", change: all(image("v2"), more)},
			{what: "the Deployment of a deleted Release is deleted", who: "dev", on: "deployments/returned"},
		},
	}, {
		policy: workloadPolicy, row: "sec/710",
		says: " the annotation deprecated.deployment.rollback.to, ",
		refused: []attempt{
			{row: "sec/14", what: "the Deployment of a color", who: "dev", on: "deployments/shop-blue", change: rollBack},
			{row: "sec/90", what: "the Deployment of a Release that was created again", who: "dev", on: "deployments/returned", change: rollBack},
			{what: "the Deployment of a deleted Release", who: "dev", on: "deployments/orphan", change: rollBack},
			{what: "a listed Deployment", who: "dev", on: "deployments/source", change: rollBack},
		},
		admitted: []attempt{
			{what: "another Deployment", who: "dev", on: "deployments/foreign", change: rollBack},
			{what: "the revision of a listed Deployment", who: "dev", on: "deployments/source", change: annotate("deployment.kubernetes.io/revision", "1")},
		},
	}, {
		policy: workloadPolicy, row: "sec/710",
		says: " would exceed 64 KiB, ",
		refused: []attempt{
			{what: "an annotation that leaves no room in a new ReplicaSet", who: "dev", on: "deployments/shop-blue", change: large},
			{what: "an annotation of a ReplicaSet", who: "dev", on: "replicasets/shop-blue-1", change: large},
		},
		admitted: []attempt{
			{what: "a report of another controller", who: "robot", on: "deployments/shop-blue", change: annotate("example.com/notes", strings.Repeat("x", 60000))},
			{what: "another Deployment", who: "dev", on: "deployments/foreign", change: large},
		},
	}, {
		policy: workloadPolicy, row: "sec/15",
		says: " cannot give the Pods of ",
		refused: []attempt{
			{what: "a new Deployment with the labels in its template", who: "dev",
				create: workloadText("Deployment", "made", "{team: shop}", ourLabels)},
			{what: "a new ReplicaSet with the labels in its template", who: "dev",
				create: workloadText("ReplicaSet", "made", "{team: shop}", ourLabels)},
			{what: "another Deployment whose template gets the labels", who: "dev", on: "deployments/foreign", change: set("spec.template.metadata.labels", map[string]any{"app": "foreign", "countersign.dev/release": "shop"})},
			{what: "an additional label in the template of a deleted Release", who: "dev", on: "deployments/orphan", change: set("spec.template.metadata.labels.countersign~dev/revision", "0123456789abcdef")},
			{what: "the labels of another Release", who: "dev", create: workloadText("Deployment", "made", "{team: shop}", ofOther)},
		},
		admitted: []attempt{
			{what: "other labels in the template", who: "dev", on: "deployments/foreign", change: set("spec.template.metadata.labels", map[string]any{"app": "foreign", "tier": "front"})},
			{what: "the Deployment of a deleted Release keeps its labels", who: "dev", on: "deployments/orphan", change: image("v2")},
		},
	}, {
		policy: scalePolicy, row: "sec/17",
		says: " cannot scale ",
		refused: []attempt{
			{what: "a Deployment", who: "dev", on: "deployments/shop-blue/scale", change: more},
			{what: "a Deployment without replicas", who: "admin", on: "deployments/shop-blue/scale", change: drop("spec.replicas")},
			{what: "a ReplicaSet", who: "dev", on: "replicasets/shop-blue-1/scale", change: more},
		},
		admitted: []attempt{
			{what: "scaled by the operator", who: "operator", on: "deployments/shop-blue/scale", change: more},
			{what: "another Deployment", who: "dev", on: "deployments/foreign/scale", change: more},
			{what: "the Deployment of a deleted Release", who: "dev", on: "deployments/orphan/scale", change: more},
		},
	}, {
		policy: scalePolicy, row: "sec/90",
		says: ", because Services of Release ",
		refused: []attempt{
			{what: "another image", who: "dev", on: "deployments/returned", change: image("evil")},
			{what: "another image by an admin", who: "admin", on: "deployments/returned", change: image("evil")},
			{what: "a restart", who: "dev", on: "deployments/returned", change: restarts("kubectl.kubernetes.io/restartedAt", "2026-11-28T12:00:00Z")},
			{what: "zero replicas", who: "dev", on: "deployments/returned", change: set("spec.replicas", int64(0))},
			{what: "paused", who: "dev", on: "deployments/returned", change: set("spec.paused", true)},
		},
		admitted: []attempt{
			{what: "changed by the Deployment controller", who: "deployment-controller", on: "deployments/returned", change: annotate("deployment.kubernetes.io/revision", "2")},
			{what: "scaled by the operator", who: "operator", on: "deployments/returned", change: more},
			{what: "metadata of another controller", who: "robot", on: "deployments/returned", change: ofAnotherController},
			{what: "deleted while no Service selects its Pods", who: "dev", on: "deployments/returned"},
			{what: "the Deployment of a deleted Release", who: "dev", on: "deployments/orphan", change: image("v2")},
			{what: "another Deployment", who: "dev", on: "deployments/foreign", change: image("v2")},
		},
	}}
}

func podRules() []rule {
	return []rule{{
		policy: podPolicy, row: "sec/15",
		says: "You cannot create a Pod with the labels countersign.dev/*",
		refused: []attempt{
			{what: "created by a person", who: "dev", create: podText("made", ourLabels, "")},
			{what: "created by a person, with a ReplicaSet as its owner", who: "dev", create: podText("made", ourLabels, "ReplicaSet")},
			{what: "created by an admin", who: "admin", create: podText("made", "{countersign.dev/release: shop}", "ReplicaSet")},
			{what: "created by a StatefulSet", who: "statefulset-controller", create: podText("made", ourLabels, "StatefulSet")},
			{row: "sec/264", what: "created by a Job, with the label of an overlap", who: "job-controller",
				create: podText("made", `{countersign.dev/release: shop, countersign.dev/routable: "true"}`, "Job")},
			{what: "created by a Job, with a color", who: "job-controller", create: podText("made", ourLabels, "Job")},
			{what: "created by a Job, with a ReplicaSet as its owner", who: "job-controller", create: podText("made", testLabels, "ReplicaSet")},
			{what: "created by a person, with a Job as its owner", who: "dev", create: podText("made", testLabels, "Job")},
			{what: "created by the operator", who: "operator", create: podText("made", ourLabels, "ReplicaSet")},
		},
		admitted: []attempt{
			{what: "created by a ReplicaSet", who: "replicaset-controller", create: podText("made", ourLabels, "ReplicaSet")},
			{what: "created by a Job", who: "job-controller", create: podText("made", testLabels, "Job")},
			{what: "created without the labels", who: "dev", create: podText("made", "{app: shop}", "")},
		},
	}, {
		policy: bindingPolicy, row: "sec/70",
		says: " cannot bind a Pod with the labels ",
		refused: []attempt{
			{what: "a Binding that adds the labels to a Pod", who: "admin", on: "pods/foreign/binding", create: bindingText(ourLabels)},
			{what: "a Binding that separates a Pod from its ReplicaSet", who: "admin", on: "pods/shop-blue-1-x/binding", create: bindingText("{pod-template-hash: other}")},
			{what: "a Binding that claims to come from a backup", who: "admin", on: "pods/foreign/binding",
				create: bindingText("{countersign.dev/release: shop, velero.io/restore-name: monday}")},
			{what: "a Binding through the older API", who: "admin", create: bindingText(ourLabels), not: []string{"create by server-side apply", "create by update"}},
		},
		admitted: []attempt{{what: "other labels", who: "dev", on: "pods/foreign/binding", create: bindingText("{topology.kubernetes.io/zone: a}")}},
	}, {
		policy: bindingPolicy, row: "sec/121",
		says: "You cannot write labels or annotations to a Pod ",
		refused: []attempt{
			{what: "an annotation that a Pod reads", who: "dev", on: "pods/foreign/binding", create: bindingText("{}, annotations: {version: v9}")},
			{what: "a label that a Pod reads", who: "dev", on: "pods/foreign/binding", create: bindingText("{version: v9}")},
		},
		admitted: []attempt{{what: "a Binding by a user who can bind all Pods", who: "admin", on: "pods/foreign/binding", create: bindingText("{}, annotations: {version: v9}")}},
	}, {
		policy: podPolicy,
		says:   "because it may only pull images",
		refused: []attempt{
			{what: "the command of the image", who: "job-controller", create: pinPodText("", "")},
			{what: "a path that a VOLUME can supply", who: "job-controller", create: pinPodText("command: [/dev/null/countersign],", "")},
			{what: "an init container", who: "job-controller", create: pinPodText(pinCommand, "initContainers: [{name: mesh, image: mesh}],")},
		},
		admitted: []attempt{{what: "a command that cannot start", who: "job-controller", create: pinPodText(pinCommand, "")}},
	}, {
		policy: podPolicy, row: "sec/15",
		says: " cannot change the labels countersign.dev/* and pod-template-hash of Pod ",
		refused: []attempt{
			{what: "the other color", who: "dev", on: "pods/shop-blue-1-x", change: label("countersign.dev/color", "green")},
			{what: "another workload", who: "dev", on: "pods/shop-blue-1-x", change: label(v1alpha2.WorkloadLabel, "api")},
			{what: "another workload by the operator", who: "operator", on: "pods/shop-blue-1-x", change: label(v1alpha2.WorkloadLabel, "api")},
			{row: "sec/13", what: "a label removed", who: "dev", on: "pods/shop-blue-1-x", change: label("countersign.dev/color", "")},
			{what: "the other color through the status", who: "dev", on: "pods/shop-blue-1-x/status", change: label("countersign.dev/color", "green"), not: []string{"server-side apply"}},
			{what: "the Release label for another Pod", who: "dev", on: "pods/foreign", change: label("countersign.dev/release", "shop")},
			{what: "the other color by the operator", who: "operator", on: "pods/shop-blue-1-x", change: label("countersign.dev/color", "green")},
			{what: "separated from its ReplicaSet", who: "dev", on: "pods/shop-blue-1-x", change: label("pod-template-hash", "other")},
			{what: "a color for the Pod of a check", who: "dev", on: "pods/shop-e2e-x", change: label("countersign.dev/color", "blue")},
		},
		admitted: []attempt{
			{what: "another label", who: "dev", on: "pods/shop-blue-1-x", change: label("quarantined", "yes")},
			{what: "a label of another Pod", who: "dev", on: "pods/foreign", change: label("app", "other")},
			{what: "deleted", who: "dev", on: "pods/shop-blue-1-x"},
		},
	}, {
		policy: podPolicy, row: "sec/15",
		says:    " cannot change the images of Pod ",
		refused: []attempt{{what: "another image", who: "dev", on: "pods/shop-blue-1-x", change: podImage("evil")}},
		admitted: []attempt{
			{what: "another image in another Pod", who: "dev", on: "pods/foreign", change: podImage("v2")},
			{what: "an annotation", who: "dev", on: "pods/shop-blue-1-x", change: annotate("example.com/seen", "yes")},
		},
	}, {
		policy: podPolicy, row: "sec/16",
		says:     " cannot add containers to Pod ",
		refused:  []attempt{{what: "kubectl debug", who: "dev", on: "pods/shop-blue-1-x/ephemeralcontainers", change: debug, not: []string{"server-side apply"}}},
		admitted: []attempt{{what: "kubectl debug for another Pod", who: "dev", on: "pods/foreign/ephemeralcontainers", change: debug, not: []string{"server-side apply"}}},
	}, {
		policy: podPolicy, row: "sec/19",
		says: " cannot change the owners of Pod ",
		refused: []attempt{
			{what: "an owner that can be deleted", who: "dev", on: "pods/shop-blue-1-x", change: set("metadata.ownerReferences", owners)},
			{what: "the owner removed", who: "dev", on: "pods/shop-blue-1-x", change: drop("metadata.ownerReferences")},
			{what: "the owner removed by an admin", who: "admin", on: "pods/shop-blue-1-x", change: drop("metadata.ownerReferences")},
		},
		admitted: []attempt{
			{what: "the owner removed by the ReplicaSet controller", who: "replicaset-controller", on: "pods/shop-blue-1-x",
				change: drop("metadata.ownerReferences")},
			{what: "the owner removed by the garbage collector", who: "generic-garbage-collector", on: "pods/shop-blue-1-x",
				change: drop("metadata.ownerReferences")},
			{what: "another owner of another Pod", who: "dev", on: "pods/foreign", change: set("metadata.ownerReferences", owners)},
		},
	}, {
		policy: podPolicy, row: "sec/18",
		says: "You cannot change the status of Pod ",
		refused: []attempt{
			{what: "another address", who: "dev", on: "pods/shop-blue-1-x/status", change: podAddress, not: []string{"server-side apply"}},
			{what: "the status Succeeded for a failed check", who: "dev", on: "pods/shop-e2e-x/status", change: set("status.phase", "Succeeded"), not: []string{"server-side apply"}},
			{row: "sec/197", what: "the finalizer of the Job controller", who: "dev", on: "pods/shop-e2e-x",
				change: set("metadata.finalizers", []any{"batch.kubernetes.io/job-tracking"})},
			{what: "ready, although the Pod is not", who: "dev", on: "pods/shop-blue-1-x/status",
				change: podReady, not: []string{"server-side apply"}},
			{row: "sec/10", what: "other images in containerStatuses", who: "dev", on: "pods/shop-blue-1-x/status", change: podRuns("containerStatuses"), not: []string{"server-side apply"}},
			{row: "sec/10", what: "other images in initContainerStatuses", who: "dev", on: "pods/shop-blue-1-x/status", change: podRuns("initContainerStatuses"), not: []string{"server-side apply"}},
		},
		admitted: []attempt{
			{what: "changed by the kubelet", who: "kubelet", on: "pods/shop-blue-1-x/status", change: all(podAddress, podRuns("containerStatuses")), not: []string{"server-side apply"}},
			{what: "the finalizer changed by the Job controller", who: "job-controller", on: "pods/shop-e2e-x",
				change: set("metadata.finalizers", []any{"batch.kubernetes.io/job-tracking"})},
			{what: "changed by the node controller", who: "node-controller", on: "pods/shop-blue-1-x/status", change: podReady, not: []string{"server-side apply"}},
			{what: "a finalizer of another controller", who: "dev", on: "pods/shop-blue-1-x", change: set("metadata.finalizers", []any{"example.com/stay"})},
			{what: "a readiness gate", who: "dev", on: "pods/shop-blue-1-x/status", change: podCondition("example.com/registered"), not: []string{"server-side apply"}},
			{what: "the status of another Pod", who: "dev", on: "pods/foreign/status", change: podReady, not: []string{"server-side apply"}},
		},
	}, {
		policy: podPolicy, row: "sec/103",
		says: " through the downward API",
		refused: []attempt{
			{what: "an annotation that the Pod reads", who: "dev", on: "pods/shop-blue-1-x", change: annotate("account", "mallory")},
			{what: "a label that the Pod reads", who: "dev", on: "pods/shop-blue-1-x", change: label("tier", "back")},
			{what: "the list of approved keys", who: "dev", on: "pods/shop-blue-1-x", change: annotate("countersign.dev/approved-keys", "none")},
		},
		admitted: []attempt{
			{what: "a label that the template does not have", who: "robot", on: "pods/shop-blue-1-x", change: label("injected", "")},
			{what: "an annotation that the Pod does not read", who: "dev", on: "pods/shop-blue-1-x", change: annotate("example.com/seen", "yes")},
			{what: "changed by the kubelet", who: "kubelet", on: "pods/shop-blue-1-x", change: annotate("account", "other")},
			{what: "an annotation of another Pod", who: "dev", on: "pods/foreign", change: annotate("account", "other")},
		},
	}, {
		policy: podPolicy,
		says:   " has from its template",
		refused: []attempt{
			{what: "the removal of a label", who: "dev", on: "pods/shop-blue-1-plain", change: drop("metadata.labels.tier")},
			{what: "another value", who: "dev", on: "pods/shop-blue-1-plain", change: label("tier", "quarantine")},
		},
		admitted: []attempt{
			{what: "a label that people have added", who: "dev", on: "pods/shop-blue-1-plain", change: label("debug", "no")},
		},
	}, {
		policy: podPolicy, row: "sec/103",
		says: ", because its approved template mounts all of ",
		refused: []attempt{
			{what: "a new annotation", who: "dev", on: "pods/shop-blue-1-all", change: annotate("debug", "true")},
			{what: "a new label", who: "dev", on: "pods/shop-blue-1-all", change: label("debug", "true")},
			{what: "through the status", who: "dev", on: "pods/shop-blue-1-all/status", change: annotate("debug", "true"), not: []string{"server-side apply"}},
		},
		admitted: []attempt{
			{what: "by a program with rights in all namespaces", who: "admin", on: "pods/shop-blue-1-all", change: annotate("cni.projectcalico.org/podIP", "10.244.0.9/32")},
			{what: "a finalizer", who: "dev", on: "pods/shop-blue-1-all", change: set("metadata.finalizers", []any{"example.com/stay"})},
		},
	}, {
		policy: podPolicy, row: "sec/710",
		says: " batch.kubernetes.io/* of Pod ",
		refused: []attempt{
			{what: "separated from its Job", who: "dev", on: "pods/shop-invoices-x", change: label("batch.kubernetes.io/controller-uid", "")},
			{what: "another index", who: "dev", on: "pods/shop-invoices-x", change: annotate("batch.kubernetes.io/job-completion-index", "1")},
			{what: "an index that the Pod would read", who: "dev", on: "pods/shop-invoices-x", change: label("batch.kubernetes.io/job-completion-index", "1")},
		},
		admitted: []attempt{{what: "another label", who: "dev", on: "pods/shop-invoices-x", change: label("example.com/cost", "a")}},
	}, {
		policy: podPolicy, row: "sec/79",
		says: " annotations, and the limit is 256 of each",
		refused: []attempt{
			{what: "too many annotations", who: "dev", on: "pods/shop-blue-1-x", change: annotated(257)},
			{row: "sec/74", what: "too many labels", who: "dev", on: "pods/shop-blue-1-x", change: filled(257)},
		},
		admitted: []attempt{{what: "many annotations of another Pod", who: "dev", on: "pods/foreign", change: annotated(257)}},
	}, {
		policy: podPolicy, row: "sec/218",
		says: " KiB, and the limit is 256 KiB: ",
		refused: []attempt{
			{what: "thousands of imagePullSecrets", who: "replicaset-controller", create: transform(podText("shop-blue-1-y", ourLabels, "ReplicaSet"), pullSecrets(6000))},
			{row: "sec/74", what: "large annotations", who: "dev", on: "pods/shop-blue-1-x", change: all(filled(50), annotate("example.com/notes", strings.Repeat("x", 262000)))},
		},
		admitted: []attempt{
			{what: "some imagePullSecrets", who: "replicaset-controller", create: transform(podText("shop-blue-1-y", ourLabels, "ReplicaSet"), pullSecrets(100))},
			{what: "some labels", who: "dev", on: "pods/shop-blue-1-x", change: filled(50)},
			{what: "a large Pod of another controller", who: "dev", create: transform(podText("large", "{}", "ReplicaSet"), pullSecrets(6000))},
		},
	}, {
		policy: workloadPolicy, row: "sec/293",
		says: " cannot request a restart of ",
		refused: []attempt{
			{what: "in the name of a program", who: "dev", on: "deployments/shop-blue", change: annotate("countersign.dev/restart-request", "reloader 1 x")},
		},
		admitted: []attempt{
			{what: "in one's own name", who: "dev", on: "deployments/shop-blue", change: annotate("countersign.dev/restart-request", email("dev")+" 1 x")},
		},
	}, {
		policy: workloadPolicy, row: "sec/293",
		says: " cannot request a restart of ",
		refused: []attempt{
			{what: "a new Deployment with such a request", who: "robot",
				create: transform(strings.ReplaceAll(referencedText, "NAME", "made"), annotate("countersign.dev/restart-request", email("dev")+" 1 x"))},
			{what: "in the name of a person", who: "robot", on: "deployments/foreign", change: annotate("countersign.dev/restart-request", email("dev")+" 1 x")},
		},
		admitted: []attempt{
			{what: "in one's own name", who: "dev", on: "deployments/foreign", change: annotate("countersign.dev/restart-request", email("dev")+" 1 x")},
		},
	}, {
		policy: othersPolicy, row: "sec/14",
		says: " cannot resize Pod ", newer: true,
		refused: []attempt{
			{what: "the CPU of a container", who: "dev", on: "pods/shop-blue-1-x/resize", change: podCPU("2"), not: []string{"server-side apply"}},
			{row: "sec/134", what: "the CPU of the Pod", who: "dev", on: "pods/shop-blue-1-x/resize", change: set("spec.resources", map[string]any{"limits": map[string]any{"cpu": "2"}}), not: []string{"server-side apply"}},
		},
		admitted: []attempt{{what: "the CPU of another Pod", who: "dev", on: "pods/foreign/resize", change: podCPU("2"), not: []string{"server-side apply"}}},
	}}
}

// Without a ReleaseIndex, no program is trusted. Other Pods need no index.
func TestResizePolicyWithoutIndex(t *testing.T) {
	policyPool.join(t)
	s := newStage(t)
	if oldest {
		t.Skip("the oldest Kubernetes cannot resize Pods")
	}
	s.actors["replicaset-controller"] = s.account(t, "system:serviceaccount:kube-system:replicaset-controller")
	s.put(t, "admin", object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}"))
	s.put(t, "replicaset-controller", object(t, podText("ours", ourLabels, "ReplicaSet")))
	s.put(t, "dev", object(t, podText("foreign", "{}", "")))
	s.saysSoon(t, attempt{who: "dev", on: "pods/ours/resize", change: podCPU("2")}, "no-unapproved-resize")
	s.saysSoon(t, attempt{who: "dev", on: "pods/foreign/resize", change: podCPU("2")}, "")
}

var podReady = podCondition("Ready")

func podCondition(kind string) func(*unstructured.Unstructured) {
	return set("status.conditions", []any{map[string]any{"type": kind, "status": "True"}})
}

func podAddress(o *unstructured.Unstructured) {
	all(set("status.podIP", "192.0.2.1"), set("status.podIPs", []any{map[string]any{"ip": "192.0.2.1"}}))(o)
}

func podRuns(field string) func(*unstructured.Unstructured) {
	return set("status."+field, []any{map[string]any{"name": "app", "ready": true, "restartCount": int64(0),
		"image": "registry/app:v1", "imageID": "registry/app@" + digestOne}})
}

func podCPU(amount string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		containers, _, err := unstructured.NestedSlice(o.Object, "spec", "containers")
		if err != nil {
			panic(err)
		}
		containers[0].(map[string]any)["resources"] = map[string]any{
			"requests": map[string]any{"cpu": amount}, "limits": map[string]any{"cpu": amount}}
		set("spec.containers", containers)(o)
	}
}

func podImage(version string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		containers, _, err := unstructured.NestedSlice(o.Object, "spec", "containers")
		if err != nil {
			panic(err)
		}
		containers[0].(map[string]any)["image"] = "registry/app:" + version
		set("spec.containers", containers)(o)
	}
}

func debug(o *unstructured.Unstructured) {
	set("spec.ephemeralContainers", []any{map[string]any{
		"name": "debugger", "image": "registry/shell:v1", "imagePullPolicy": "Always", "terminationMessagePath": "/dev/termination-log",
		"terminationMessagePolicy": "File", "resources": map[string]any{},
	}})(o)
}
