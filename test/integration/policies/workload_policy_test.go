// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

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
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	workloadPolicy = "workloads-run-as-approved.countersign.dev"
	scalePolicy    = "no-unapproved-pods.countersign.dev"
	podPolicy      = "pods-run-as-approved.countersign.dev"
	bindingPolicy  = "pods-run-as-approved.countersign.dev"
)

// testLabels are the labels of the Pods of a check's Job.
const testLabels = "{countersign.dev/release: shop, countersign.dev/check: e2e}"

const pinCommand = "command: [" + pin.Command + "],"

// pinPodText returns the Pod of a Job that pins tags, with more fields of its container and of its spec.
func pinPodText(container, spec string) string {
	return harness.Transform(fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: made, labels: {countersign.dev/release: shop, countersign.dev/pin: "true"}}
spec: {%s automountServiceAccountToken: false, containers: [{%s name: app, image: "registry/app:v1"}]}
`, spec, container), harness.ControlledBy("Job"))
}

// bindingText returns a Binding with labels that assigns Pod foreign to a node.
func bindingText(labels string) string {
	return "apiVersion: v1\nkind: Binding\nmetadata: {name: foreign, labels: " + labels + "}\ntarget: {apiVersion: v1, kind: Node, name: any}"
}

// workloadStage has a Deployment of Release shop with its ReplicaSet and Pod. The Release of
// Deployment returned was deleted and created again, and that of orphan was deleted. Deployment
// foreign belongs to nobody.
func workloadStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"deployment-controller", "replicaset-controller", "statefulset-controller", "job-controller", "namespace-controller", "generic-garbage-collector", "node-controller"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.Actors["kubelet"] = s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: "fake kubelet", Groups: []string{"system:nodes", "system:masters"}})
	s.InstallObjects(t, harness.Documents(t, []byte("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default, namespace: "+s.Namespace+"}"))...)
	release := harness.Object(t, harness.ReleaseText("shop"))
	harness.Stamp(harness.Email("dev"))(release)
	s.Put(t, "dev", release)
	s.Put(t, "operator", harness.Object(t, harness.IndexText("shop", "shop", "shop-preview")))
	s.Put(t, "operator", harness.Object(t, harness.Transform(harness.WorkloadText("Deployment", "shop-blue", harness.OurLabels, harness.OurLabels), harness.Drop("spec.selector.matchLabels.tier"))))
	const ofAPI = "{countersign.dev/release: shop, countersign.dev/workload: api, countersign.dev/color: green}"
	s.Put(t, "operator", harness.Object(t, harness.WorkloadText("Deployment", "api-green", ofAPI, ofAPI)))
	s.Put(t, "operator", harness.Object(t, harness.WorkloadText("Deployment", "planted", harness.OurLabels, harness.OurLabels)))
	s.Put(t, "deployment-controller", harness.Object(t, harness.WorkloadText("ReplicaSet", "shop-blue-1", harness.OurLabels, harness.OurLabels)))
	s.Put(t, "deployment-controller", harness.Object(t, harness.WorkloadText("ReplicaSet", "shop-blue-kept, finalizers: [example.com/keep]", harness.OurLabels, harness.OurLabels)))
	s.Put(t, "replicaset-controller", harness.Object(t, harness.Transform(harness.PodText("shop-blue-1-x", harness.OurLabels, "ReplicaSet"), harness.Label("injected", "yes"))))
	s.Put(t, "job-controller", harness.Object(t, harness.PodText("shop-e2e-x", testLabels, "Job")))
	s.Put(t, "operator", harness.Object(t, harness.WorkloadText("Deployment", "returned", "{team: shop}", harness.OurLabels)))
	s.Put(t, "operator", harness.Object(t, harness.WorkloadText("Deployment", "orphan", "{team: shop}", "{countersign.dev/release: gone, countersign.dev/color: blue}")))
	s.Put(t, "dev", harness.Object(t, harness.WorkloadText("Deployment", "foreign", "{team: shop}", "{app: foreign}")))
	s.Put(t, "dev", harness.Object(t, harness.WorkloadText("Deployment", "source", "{team: shop}", "{app: source}")))
	s.Alter(t, "operator", "deployments/source", harness.All(harness.Label("countersign.dev/template-of", "shop"), harness.Set("spec.paused", true)))
	s.Put(t, "replicaset-controller", harness.Object(t, harness.Transform(harness.PodText("shop-blue-1-plain", harness.OurLabels, "ReplicaSet"),
		harness.All(harness.Drop("spec.volumes"), harness.Label("tier", "web"), harness.Label("pod-template-hash", "1"), harness.Label("debug", "yes")))))
	s.Put(t, "replicaset-controller", harness.Object(t, harness.Transform(harness.PodText("shop-blue-1-all", harness.OurLabels, "ReplicaSet"), harness.Annotate("countersign.dev/approved-keys", "metadata.annotations/* metadata.labels/* tier"))))
	s.Put(t, "job-controller", harness.Object(t, harness.Transform(harness.PodText("shop-invoices-x", "{countersign.dev/release: shop, batch.kubernetes.io/controller-uid: x}", "Job"),
		harness.Annotate("batch.kubernetes.io/job-completion-index", "0"))))
	s.Put(t, "dev", harness.Object(t, harness.PodText("foreign", "{app: foreign}", "")))
	s.Put(t, "replicaset-controller", harness.Object(t, harness.Transform(harness.PodText("candidate", harness.OurLabels, "ReplicaSet"),
		harness.Annotate("countersign.dev/approved-keys", "countersign.dev/role"))))
	s.Alter(t, "operator", "pods/candidate", harness.Label("countersign.dev/role", "candidate"))
	putTerminatingPods(t, s)
	s.SaysSoon(t, harness.Attempt{What: "scaled", Who: "dev", On: "deployments/shop-blue/scale", Change: harness.Set("spec.replicas", int64(3))}, " cannot scale ")
	return s
}

func TestWorkloadPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := workloadStage(t)
	for _, r := range workloadRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func workloadRules() []rule {
	return slices.Concat(deploymentRules(), podRules(), []rule{orphanRule(), routingLabelRule(), podRoleRule()})
}

const routingLabels = `{countersign.dev/release: shop, countersign.dev/color: blue, countersign.dev/routable: "true",
  countersign.dev/workload: shop, countersign.dev/in-place: mail, countersign.dev/content: a, countersign.dev/revision: a}`

var unroute = harness.All(harness.Label("countersign.dev/color", ""), harness.Label("countersign.dev/routable", ""), harness.Label("countersign.dev/in-place", ""))

// putTerminatingPods creates Pods that mount all their labels, and that a finalizer keeps. Pod oversized exceeds the policy's limits.
func putTerminatingPods(t *testing.T, s *harness.Stage) {
	for _, name := range []string{"terminating", "unrouted", "oversized"} {
		pod := harness.Object(t, harness.PodText(name+", finalizers: [example.com/keep]", routingLabels, "ReplicaSet"))
		harness.Annotate("countersign.dev/approved-keys", "metadata.labels/* countersign.dev/in-place")(pod)
		for i := 0; name == "oversized" && i < 300; i++ {
			harness.Annotate(fmt.Sprint("example.com/", i), "a")(pod)
		}
		s.Put(t, "replicaset-controller", pod)
		framework.Must(t, harness.DeleteForGood(t, s.Admin.Resource("pods", s.Namespace), name))
	}
	s.Alter(t, "operator", "pods/unrouted", unroute)

	// The apply has no labels. Otherwise the manager of the status would own them too, and no later apply could remove them.
	status := harness.Object(t, "{apiVersion: v1, kind: Pod, metadata: {name: oversized}}")
	harness.Set("status.message", strings.Repeat("x", 270000))(status)
	s.Put(t, "kubelet", status, "status")
}

func routingLabelRule() rule {
	noApply := []string{"server-side apply"}
	r := rule{
		policy: podPolicy, row: "sec/980",
		says: " cannot change the labels countersign.dev/* and pod-template-hash of Pod ",
		refused: []harness.Attempt{
			{What: "the operator, before the deletion", Who: "operator", On: "pods/shop-blue-1-x", Change: unroute},
			{What: "the operator removes the Release", Who: "operator", On: "pods/terminating", Change: harness.Label("countersign.dev/release", "")},
			{What: "the operator adds a label", Who: "operator", On: "pods/unrouted", Change: harness.Label("countersign.dev/in-place", "mail")},
			{What: "the protection removed", Who: "dev", On: "pods/unrouted", Change: harness.Label("countersign.dev/release", "")},
		},
		admitted: []harness.Attempt{
			{What: "removed by the operator", Who: "operator", On: "pods/terminating", Change: unroute},
			{What: "removed from an oversized Pod", Who: "operator", On: "pods/oversized", Change: unroute},
			{What: "released by its ReplicaSet", Who: "replicaset-controller", On: "pods/unrouted", Change: harness.Drop("metadata.ownerReferences")},
			{What: "finalized", Who: "generic-garbage-collector", On: "pods/unrouted", Change: harness.Drop("metadata.finalizers")},
			{What: "stopped", Who: "kubelet", On: "pods/unrouted/status", Change: harness.Set("status.phase", "Failed"), Not: noApply},
		},
	}
	for _, name := range []string{"color", "routable", "workload", "in-place", "content", "revision"} {
		key := "countersign.dev/" + name
		r.refused = append(r.refused,
			harness.Attempt{What: name + " removed", Who: "dev", On: "pods/terminating", Change: harness.Label(key, "")},
			harness.Attempt{What: name + " written after the removal", Who: "dev", On: "pods/unrouted", Change: harness.Label(key, "b")},
			harness.Attempt{What: name + " forged", Who: "dev", On: "pods/foreign", Change: harness.Label(key, "b")})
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
		refused: []harness.Attempt{
			{What: "after the Release was deleted", Who: "dev", On: "deployments/orphan", Deletion: cascade(metav1.DeletePropagationOrphan)},
			{What: "after it was created again", Who: "dev", On: "deployments/returned", Deletion: cascade(metav1.DeletePropagationOrphan)},
			{What: "with the deprecated option", Who: "dev", On: "deployments/orphan", Deletion: legacy},
			{What: "with the finalizer", Who: "dev", On: "deployments/orphan", Change: harness.Set("metadata.finalizers", []any{"orphan"})},
		},
		admitted: []harness.Attempt{
			{What: "deleted after its ReplicaSets", Who: "dev", On: "deployments/orphan", Deletion: cascade(metav1.DeletePropagationForeground)},
			{What: "another Deployment", Who: "dev", On: "deployments/foreign", Deletion: cascade(metav1.DeletePropagationOrphan)},
			{What: "another Deployment with the finalizer", Who: "dev", On: "deployments/foreign", Change: harness.Set("metadata.finalizers", []any{"orphan"})},
		},
	}
}

// ofAnotherController writes what Rancher, Kyverno or a cost tool writes on any object.
var ofAnotherController = harness.All(harness.Annotate("field.cattle.io/publicEndpoints", "[]"), harness.Label("example.com/cost", "a"),
	harness.Set("metadata.finalizers", []any{"example.com/keep"}))

// large adds an annotation that the API server just accepts.
var large = harness.Annotate("example.com/notes", strings.Repeat("x", 260000))

func pullSecrets(n int) func(*unstructured.Unstructured) {
	var secrets []any
	for i := range n {
		secrets = append(secrets, map[string]any{"name": fmt.Sprintf("%050d", i)})
	}
	return harness.Set("spec.imagePullSecrets", secrets)
}

func deploymentRules() []rule {
	more := harness.Set("spec.replicas", int64(3))
	rollBack := harness.Annotate("deprecated.deployment.rollback.to", "1")
	ofOther := "{countersign.dev/release: other, countersign.dev/color: blue}"
	return []rule{{
		policy: workloadPolicy, row: "sec/14",
		says: ", because it belongs to Release ",
		refused: []harness.Attempt{
			{What: "another image", Who: "dev", On: "deployments/shop-blue", Change: harness.Image("evil")},
			{Row: "sec/17", What: "other replicas", Who: "dev", On: "deployments/shop-blue", Change: more},
			{Row: "sec/13", What: "the Release label removed", Who: "dev", On: "deployments/shop-blue",
				Change: harness.Label("countersign.dev/release", "")},
			{What: "a restart", Who: "dev", On: "deployments/shop-blue", Change: harness.Restarts("countersign.dev/restarts", "1")},
			{What: "a restart with kubectl rollout restart", Who: "dev", On: "deployments/shop-blue", Change: harness.Restarts("kubectl.kubernetes.io/restartedAt", "2026-11-28T12:00:00Z")},
			{What: "a restart of the ReplicaSet", Who: "admin", On: "replicasets/shop-blue-1", Change: harness.Restarts("countersign.dev/restarts", "1")},
			{What: "paused", Who: "admin", On: "deployments/shop-blue", Change: harness.Set("spec.paused", true)},
			{What: "another status", Who: "dev", On: "deployments/shop-blue/status", Change: harness.Set("status", map[string]any{"replicas": int64(9)}), Not: []string{"server-side apply"}},
			{Row: "sec/21", What: "deleted", Who: "dev", On: "deployments/shop-blue"},
			{Row: "sec/21", What: "a workload that is not named after its Release deleted", Who: "dev", On: "deployments/api-green"},
			{What: "the label of another workload", Who: "dev", On: "deployments/api-green", Change: harness.Label(v1alpha2.WorkloadLabel, "shop")},
			{Row: "sec/19", What: "an owner that can be deleted", Who: "dev", On: "deployments/shop-blue", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{Row: "sec/19", What: "another owner of the ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "a ReplicaSet deleted, whose finalizer would keep its Pods", Who: "dev", On: "replicasets/shop-blue-kept"},
			{What: "another image in the ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1", Change: harness.Image("evil")},
			{What: "another status of the ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1/status", Change: harness.Set("status.replicas", int64(9))},
			{Row: "sec/710", What: "a size that stops each rollout", Who: "dev", On: "replicasets/shop-blue-1", Change: harness.Annotate("deployment.kubernetes.io/desired-replicas", "7")},
			{Row: "sec/710", What: "the same through the status", Who: "dev", On: "replicasets/shop-blue-1/status",
				Change: harness.Annotate("deployment.kubernetes.io/desired-replicas", "7"), Not: []string{"server-side apply"}},
			{Row: "sec/710", What: "a share that scales up old Pods", Who: "dev", On: "replicasets/shop-blue-1", Change: harness.Annotate("deployment.kubernetes.io/max-replicas", "1")},
			{Row: "sec/710", What: "the number of a ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1", Change: harness.Annotate("deployment.kubernetes.io/revision", "x")},
			{What: "the label by which a Deployment finds its ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1", Change: harness.Label("pod-template-hash", "other")},
			{What: "a new Deployment", Who: "dev", Create: harness.WorkloadText("Deployment", "made", harness.OurLabels, harness.OurLabels)},
			{What: "a new ReplicaSet", Who: "dev", Create: harness.WorkloadText("ReplicaSet", "made", harness.OurLabels, harness.OurLabels)},
			{What: "another Deployment added to a Release", Who: "dev", On: "deployments/foreign", Change: harness.Label("countersign.dev/release", "shop")},
			{Row: "sec/129", What: "an empty Release label", Who: "dev", On: "deployments/orphan", Change: harness.Set("metadata.labels", map[string]any{"countersign.dev/release": ""})},
		},
		admitted: []harness.Attempt{
			{What: "changed by the operator", Who: "operator", On: "deployments/shop-blue", Change: harness.Image("v2")},
			{What: "restarted by the operator", Who: "operator", On: "deployments/shop-blue", Change: harness.Restarts("countersign.dev/restarts", "1")},
			{What: "created by the operator", Who: "operator", Create: harness.WorkloadText("Deployment", "made", harness.OurLabels, harness.OurLabels)},
			{What: "deleted by the operator", Who: "operator", On: "deployments/shop-blue"},
			{What: "the ReplicaSet scaled by its controller", Who: "deployment-controller", On: "replicasets/shop-blue-1", Change: more},
			{What: "the revision written by the Deployment controller", Who: "deployment-controller", On: "deployments/shop-blue", Change: harness.Annotate("deployment.kubernetes.io/revision", "2")},
			{What: "metadata of another controller", Who: "robot", On: "deployments/shop-blue", Change: ofAnotherController},
			{What: "metadata of another controller on the ReplicaSet", Who: "robot", On: "replicasets/shop-blue-1", Change: ofAnotherController},
			{What: "a condition of another controller", Who: "robot", On: "deployments/shop-blue/status", Change: podCondition("example.com/Seen"), Not: []string{"server-side apply"}},
			{What: "the ReplicaSet deleted, which Kubernetes replaces", Who: "dev", On: "replicasets/shop-blue-1"},
			{What: "a Deployment with the labels that is no color deleted", Who: "dev", On: "deployments/planted"},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "deployments/shop-blue"},
			{What: "deleted with its owner", Who: "generic-garbage-collector", On: "replicasets/shop-blue-1"},
			{What: "another Deployment", Who: "dev", On: "deployments/foreign", Change: harness.Image("v2")},
			{What: "the Deployment of a deleted Release", Who: "dev", On: "deployments/orphan", Change: harness.All(harness.Image("v2"), more)},
			{What: "the Deployment of a deleted Release is deleted", Who: "dev", On: "deployments/returned"},
		},
	}, {
		policy: workloadPolicy, row: "sec/710",
		says: " the annotation deprecated.deployment.rollback.to, ",
		refused: []harness.Attempt{
			{Row: "sec/14", What: "the Deployment of a color", Who: "dev", On: "deployments/shop-blue", Change: rollBack},
			{Row: "sec/90", What: "the Deployment of a Release that was created again", Who: "dev", On: "deployments/returned", Change: rollBack},
			{What: "the Deployment of a deleted Release", Who: "dev", On: "deployments/orphan", Change: rollBack},
			{What: "a listed Deployment", Who: "dev", On: "deployments/source", Change: rollBack},
		},
		admitted: []harness.Attempt{
			{What: "another Deployment", Who: "dev", On: "deployments/foreign", Change: rollBack},
			{What: "the revision of a listed Deployment", Who: "dev", On: "deployments/source", Change: harness.Annotate("deployment.kubernetes.io/revision", "1")},
		},
	}, {
		policy: workloadPolicy, row: "sec/710",
		says: " would exceed 64 KiB, ",
		refused: []harness.Attempt{
			{What: "an annotation that leaves no room in a new ReplicaSet", Who: "dev", On: "deployments/shop-blue", Change: large},
			{What: "an annotation of a ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1", Change: large},
		},
		admitted: []harness.Attempt{
			{What: "a report of another controller", Who: "robot", On: "deployments/shop-blue", Change: harness.Annotate("example.com/notes", strings.Repeat("x", 60000))},
			{What: "another Deployment", Who: "dev", On: "deployments/foreign", Change: large},
		},
	}, {
		policy: workloadPolicy, row: "sec/15",
		says: " cannot give the Pods of ",
		refused: []harness.Attempt{
			{What: "a new Deployment with the labels in its template", Who: "dev",
				Create: harness.WorkloadText("Deployment", "made", "{team: shop}", harness.OurLabels)},
			{What: "a new ReplicaSet with the labels in its template", Who: "dev",
				Create: harness.WorkloadText("ReplicaSet", "made", "{team: shop}", harness.OurLabels)},
			{What: "another Deployment whose template gets the labels", Who: "dev", On: "deployments/foreign", Change: harness.Set("spec.template.metadata.labels", map[string]any{"app": "foreign", "countersign.dev/release": "shop"})},
			{What: "an additional label in the template of a deleted Release", Who: "dev", On: "deployments/orphan", Change: harness.Set("spec.template.metadata.labels.countersign~dev/revision", "0123456789abcdef")},
			{What: "the labels of another Release", Who: "dev", Create: harness.WorkloadText("Deployment", "made", "{team: shop}", ofOther)},
		},
		admitted: []harness.Attempt{
			{What: "other labels in the template", Who: "dev", On: "deployments/foreign", Change: harness.Set("spec.template.metadata.labels", map[string]any{"app": "foreign", "tier": "front"})},
			{What: "the Deployment of a deleted Release keeps its labels", Who: "dev", On: "deployments/orphan", Change: harness.Image("v2")},
		},
	}, {
		policy: scalePolicy, row: "sec/17",
		says: " cannot scale ",
		refused: []harness.Attempt{
			{What: "a Deployment", Who: "dev", On: "deployments/shop-blue/scale", Change: more},
			{What: "a Deployment without replicas", Who: "admin", On: "deployments/shop-blue/scale", Change: harness.Drop("spec.replicas")},
			{What: "a ReplicaSet", Who: "dev", On: "replicasets/shop-blue-1/scale", Change: more},
		},
		admitted: []harness.Attempt{
			{What: "scaled by the operator", Who: "operator", On: "deployments/shop-blue/scale", Change: more},
			{What: "another Deployment", Who: "dev", On: "deployments/foreign/scale", Change: more},
			{What: "the Deployment of a deleted Release", Who: "dev", On: "deployments/orphan/scale", Change: more},
		},
	}, {
		policy: scalePolicy, row: "sec/90",
		says: ", because Services of Release ",
		refused: []harness.Attempt{
			{What: "another image", Who: "dev", On: "deployments/returned", Change: harness.Image("evil")},
			{What: "another image by an admin", Who: "admin", On: "deployments/returned", Change: harness.Image("evil")},
			{What: "a restart", Who: "dev", On: "deployments/returned", Change: harness.Restarts("kubectl.kubernetes.io/restartedAt", "2026-11-28T12:00:00Z")},
			{What: "zero replicas", Who: "dev", On: "deployments/returned", Change: harness.Set("spec.replicas", int64(0))},
			{What: "paused", Who: "dev", On: "deployments/returned", Change: harness.Set("spec.paused", true)},
		},
		admitted: []harness.Attempt{
			{What: "changed by the Deployment controller", Who: "deployment-controller", On: "deployments/returned", Change: harness.Annotate("deployment.kubernetes.io/revision", "2")},
			{What: "scaled by the operator", Who: "operator", On: "deployments/returned", Change: more},
			{What: "metadata of another controller", Who: "robot", On: "deployments/returned", Change: ofAnotherController},
			{What: "deleted while no Service selects its Pods", Who: "dev", On: "deployments/returned"},
			{What: "the Deployment of a deleted Release", Who: "dev", On: "deployments/orphan", Change: harness.Image("v2")},
			{What: "another Deployment", Who: "dev", On: "deployments/foreign", Change: harness.Image("v2")},
		},
	}}
}

func podRules() []rule {
	return []rule{{
		policy: podPolicy, row: "sec/15",
		says: "You cannot create a Pod with the labels countersign.dev/*",
		refused: []harness.Attempt{
			{What: "created by a person", Who: "dev", Create: harness.PodText("made", harness.OurLabels, "")},
			{What: "created by a person, with a ReplicaSet as its owner", Who: "dev", Create: harness.PodText("made", harness.OurLabels, "ReplicaSet")},
			{What: "created by an admin", Who: "admin", Create: harness.PodText("made", "{countersign.dev/release: shop}", "ReplicaSet")},
			{What: "created by a StatefulSet", Who: "statefulset-controller", Create: harness.PodText("made", harness.OurLabels, "StatefulSet")},
			{Row: "sec/264", What: "created by a Job, with the label of an overlap", Who: "job-controller",
				Create: harness.PodText("made", `{countersign.dev/release: shop, countersign.dev/routable: "true"}`, "Job")},
			{What: "created by a Job, with a color", Who: "job-controller", Create: harness.PodText("made", harness.OurLabels, "Job")},
			{What: "created by a Job, with a ReplicaSet as its owner", Who: "job-controller", Create: harness.PodText("made", testLabels, "ReplicaSet")},
			{What: "created by a person, with a Job as its owner", Who: "dev", Create: harness.PodText("made", testLabels, "Job")},
			{What: "created by the operator", Who: "operator", Create: harness.PodText("made", harness.OurLabels, "ReplicaSet")},
		},
		admitted: []harness.Attempt{
			{What: "created by a ReplicaSet", Who: "replicaset-controller", Create: harness.PodText("made", harness.OurLabels, "ReplicaSet")},
			{What: "created by a Job", Who: "job-controller", Create: harness.PodText("made", testLabels, "Job")},
			{What: "created without the labels", Who: "dev", Create: harness.PodText("made", "{app: shop}", "")},
		},
	}, {
		policy: bindingPolicy, row: "sec/70",
		says: " cannot bind a Pod with the labels ",
		refused: []harness.Attempt{
			{What: "a Binding that adds the labels to a Pod", Who: "admin", On: "pods/foreign/binding", Create: bindingText(harness.OurLabels)},
			{What: "a Binding that separates a Pod from its ReplicaSet", Who: "admin", On: "pods/shop-blue-1-x/binding", Create: bindingText("{pod-template-hash: other}")},
			{What: "a Binding that claims to come from a backup", Who: "admin", On: "pods/foreign/binding",
				Create: bindingText("{countersign.dev/release: shop, velero.io/restore-name: monday}")},
			{What: "a Binding through the older API", Who: "admin", Create: bindingText(harness.OurLabels), Not: []string{"create by server-side apply", "create by update"}},
		},
		admitted: []harness.Attempt{{What: "other labels", Who: "dev", On: "pods/foreign/binding", Create: bindingText("{topology.kubernetes.io/zone: a}")}},
	}, {
		policy: bindingPolicy, row: "sec/121",
		says: "You cannot write labels or annotations to a Pod ",
		refused: []harness.Attempt{
			{What: "an annotation that a Pod reads", Who: "dev", On: "pods/foreign/binding", Create: bindingText("{}, annotations: {version: v9}")},
			{What: "a label that a Pod reads", Who: "dev", On: "pods/foreign/binding", Create: bindingText("{version: v9}")},
		},
		admitted: []harness.Attempt{{What: "a Binding by a user who can bind all Pods", Who: "admin", On: "pods/foreign/binding", Create: bindingText("{}, annotations: {version: v9}")}},
	}, {
		policy: podPolicy,
		says:   "because it may only pull images",
		refused: []harness.Attempt{
			{What: "the command of the image", Who: "job-controller", Create: pinPodText("", "")},
			{What: "a path that a VOLUME can supply", Who: "job-controller", Create: pinPodText("command: [/dev/null/countersign],", "")},
			{What: "an init container", Who: "job-controller", Create: pinPodText(pinCommand, "initContainers: [{name: mesh, image: mesh}],")},
		},
		admitted: []harness.Attempt{{What: "a command that cannot start", Who: "job-controller", Create: pinPodText(pinCommand, "")}},
	}, {
		policy: podPolicy, row: "sec/15",
		says: " cannot change the labels countersign.dev/* and pod-template-hash of Pod ",
		refused: []harness.Attempt{
			{What: "the other color", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Label("countersign.dev/color", "green")},
			{What: "another workload", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Label(v1alpha2.WorkloadLabel, "api")},
			{What: "another workload by the operator", Who: "operator", On: "pods/shop-blue-1-x", Change: harness.Label(v1alpha2.WorkloadLabel, "api")},
			{Row: "sec/13", What: "a label removed", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Label("countersign.dev/color", "")},
			{What: "the other color through the status", Who: "dev", On: "pods/shop-blue-1-x/status", Change: harness.Label("countersign.dev/color", "green"), Not: []string{"server-side apply"}},
			{What: "the Release label for another Pod", Who: "dev", On: "pods/foreign", Change: harness.Label("countersign.dev/release", "shop")},
			{What: "the other color by the operator", Who: "operator", On: "pods/shop-blue-1-x", Change: harness.Label("countersign.dev/color", "green")},
			{What: "separated from its ReplicaSet", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Label("pod-template-hash", "other")},
			{What: "a color for the Pod of a check", Who: "dev", On: "pods/shop-e2e-x", Change: harness.Label("countersign.dev/color", "blue")},
		},
		admitted: []harness.Attempt{
			{What: "another label", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Label("quarantined", "yes")},
			{What: "a label of another Pod", Who: "dev", On: "pods/foreign", Change: harness.Label("app", "other")},
			{What: "deleted", Who: "dev", On: "pods/shop-blue-1-x"},
		},
	}, {
		policy: podPolicy, row: "sec/15",
		says:    " cannot change the images of Pod ",
		refused: []harness.Attempt{{What: "another image", Who: "dev", On: "pods/shop-blue-1-x", Change: podImage("evil")}},
		admitted: []harness.Attempt{
			{What: "another image in another Pod", Who: "dev", On: "pods/foreign", Change: podImage("v2")},
			{What: "an annotation", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Annotate("example.com/seen", "yes")},
		},
	}, {
		policy: podPolicy, row: "sec/16",
		says:     " cannot add containers to Pod ",
		refused:  []harness.Attempt{{What: "kubectl debug", Who: "dev", On: "pods/shop-blue-1-x/ephemeralcontainers", Change: debug, Not: []string{"server-side apply"}}},
		admitted: []harness.Attempt{{What: "kubectl debug for another Pod", Who: "dev", On: "pods/foreign/ephemeralcontainers", Change: debug, Not: []string{"server-side apply"}}},
	}, {
		policy: podPolicy, row: "sec/19",
		says: " cannot change the owners of Pod ",
		refused: []harness.Attempt{
			{What: "an owner that can be deleted", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "the owner removed", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Drop("metadata.ownerReferences")},
			{What: "the owner removed by an admin", Who: "admin", On: "pods/shop-blue-1-x", Change: harness.Drop("metadata.ownerReferences")},
		},
		admitted: []harness.Attempt{
			{What: "the owner removed by the ReplicaSet controller", Who: "replicaset-controller", On: "pods/shop-blue-1-x",
				Change: harness.Drop("metadata.ownerReferences")},
			{What: "the owner removed by the garbage collector", Who: "generic-garbage-collector", On: "pods/shop-blue-1-x",
				Change: harness.Drop("metadata.ownerReferences")},
			{What: "another owner of another Pod", Who: "dev", On: "pods/foreign", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
		},
	}, {
		policy: podPolicy, row: "sec/18",
		says: "You cannot change the status of Pod ",
		refused: []harness.Attempt{
			{What: "another address", Who: "dev", On: "pods/shop-blue-1-x/status", Change: podAddress, Not: []string{"server-side apply"}},
			{What: "the status Succeeded for a failed check", Who: "dev", On: "pods/shop-e2e-x/status", Change: harness.Set("status.phase", "Succeeded"), Not: []string{"server-side apply"}},
			{Row: "sec/197", What: "the finalizer of the Job controller", Who: "dev", On: "pods/shop-e2e-x",
				Change: harness.Set("metadata.finalizers", []any{"batch.kubernetes.io/job-tracking"})},
			{What: "ready, although the Pod is not", Who: "dev", On: "pods/shop-blue-1-x/status",
				Change: podReady, Not: []string{"server-side apply"}},
			{Row: "sec/10", What: "other images in containerStatuses", Who: "dev", On: "pods/shop-blue-1-x/status", Change: podRuns("containerStatuses"), Not: []string{"server-side apply"}},
			{Row: "sec/10", What: "other images in initContainerStatuses", Who: "dev", On: "pods/shop-blue-1-x/status", Change: podRuns("initContainerStatuses"), Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{
			{What: "changed by the kubelet", Who: "kubelet", On: "pods/shop-blue-1-x/status", Change: harness.All(podAddress, podRuns("containerStatuses")), Not: []string{"server-side apply"}},
			{What: "the finalizer changed by the Job controller", Who: "job-controller", On: "pods/shop-e2e-x",
				Change: harness.Set("metadata.finalizers", []any{"batch.kubernetes.io/job-tracking"})},
			{What: "changed by the node controller", Who: "node-controller", On: "pods/shop-blue-1-x/status", Change: podReady, Not: []string{"server-side apply"}},
			{What: "a finalizer of another controller", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Set("metadata.finalizers", []any{"example.com/stay"})},
			{What: "a readiness gate", Who: "dev", On: "pods/shop-blue-1-x/status", Change: podCondition("example.com/registered"), Not: []string{"server-side apply"}},
			{What: "the status of another Pod", Who: "dev", On: "pods/foreign/status", Change: podReady, Not: []string{"server-side apply"}},
		},
	}, {
		policy: podPolicy, row: "sec/103",
		says: " through the downward API",
		refused: []harness.Attempt{
			{What: "an annotation that the Pod reads", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Annotate("account", "mallory")},
			{What: "a label that the Pod reads", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Label("tier", "back")},
			{What: "the list of approved keys", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Annotate("countersign.dev/approved-keys", "none")},
		},
		admitted: []harness.Attempt{
			{What: "a label that the template does not have", Who: "robot", On: "pods/shop-blue-1-x", Change: harness.Label("injected", "")},
			{What: "an annotation that the Pod does not read", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.Annotate("example.com/seen", "yes")},
			{What: "changed by the kubelet", Who: "kubelet", On: "pods/shop-blue-1-x", Change: harness.Annotate("account", "other")},
			{What: "an annotation of another Pod", Who: "dev", On: "pods/foreign", Change: harness.Annotate("account", "other")},
		},
	}, {
		policy: podPolicy,
		says:   " has from its template",
		refused: []harness.Attempt{
			{What: "the removal of a label", Who: "dev", On: "pods/shop-blue-1-plain", Change: harness.Drop("metadata.labels.tier")},
			{What: "another value", Who: "dev", On: "pods/shop-blue-1-plain", Change: harness.Label("tier", "quarantine")},
		},
		admitted: []harness.Attempt{
			{What: "a label that people have added", Who: "dev", On: "pods/shop-blue-1-plain", Change: harness.Label("debug", "no")},
		},
	}, {
		policy: podPolicy, row: "sec/103",
		says: ", because its approved template mounts all of ",
		refused: []harness.Attempt{
			{What: "a new annotation", Who: "dev", On: "pods/shop-blue-1-all", Change: harness.Annotate("debug", "true")},
			{What: "a new label", Who: "dev", On: "pods/shop-blue-1-all", Change: harness.Label("debug", "true")},
			{What: "through the status", Who: "dev", On: "pods/shop-blue-1-all/status", Change: harness.Annotate("debug", "true"), Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{
			{What: "by a program with rights in all namespaces", Who: "admin", On: "pods/shop-blue-1-all", Change: harness.Annotate("cni.projectcalico.org/podIP", "10.244.0.9/32")},
			{What: "a finalizer", Who: "dev", On: "pods/shop-blue-1-all", Change: harness.Set("metadata.finalizers", []any{"example.com/stay"})},
		},
	}, {
		policy: podPolicy, row: "sec/710",
		says: " batch.kubernetes.io/* of Pod ",
		refused: []harness.Attempt{
			{What: "separated from its Job", Who: "dev", On: "pods/shop-invoices-x", Change: harness.Label("batch.kubernetes.io/controller-uid", "")},
			{What: "another index", Who: "dev", On: "pods/shop-invoices-x", Change: harness.Annotate("batch.kubernetes.io/job-completion-index", "1")},
			{What: "an index that the Pod would read", Who: "dev", On: "pods/shop-invoices-x", Change: harness.Label("batch.kubernetes.io/job-completion-index", "1")},
		},
		admitted: []harness.Attempt{{What: "another label", Who: "dev", On: "pods/shop-invoices-x", Change: harness.Label("example.com/cost", "a")}},
	}, {
		policy: podPolicy, row: "sec/79",
		says: " annotations, and the limit is 256 of each",
		refused: []harness.Attempt{
			{What: "too many annotations", Who: "dev", On: "pods/shop-blue-1-x", Change: annotated(257)},
			{Row: "sec/74", What: "too many labels", Who: "dev", On: "pods/shop-blue-1-x", Change: filled(257)},
		},
		admitted: []harness.Attempt{{What: "many annotations of another Pod", Who: "dev", On: "pods/foreign", Change: annotated(257)}},
	}, {
		policy: podPolicy, row: "sec/218",
		says: " KiB, and the limit is 256 KiB: ",
		refused: []harness.Attempt{
			{What: "thousands of imagePullSecrets", Who: "replicaset-controller", Create: harness.Transform(harness.PodText("shop-blue-1-y", harness.OurLabels, "ReplicaSet"), pullSecrets(6000))},
			{Row: "sec/74", What: "large annotations", Who: "dev", On: "pods/shop-blue-1-x", Change: harness.All(filled(50), harness.Annotate("example.com/notes", strings.Repeat("x", 262000)))},
		},
		admitted: []harness.Attempt{
			{What: "some imagePullSecrets", Who: "replicaset-controller", Create: harness.Transform(harness.PodText("shop-blue-1-y", harness.OurLabels, "ReplicaSet"), pullSecrets(100))},
			{What: "some labels", Who: "dev", On: "pods/shop-blue-1-x", Change: filled(50)},
			{What: "a large Pod of another controller", Who: "dev", Create: harness.Transform(harness.PodText("large", "{}", "ReplicaSet"), pullSecrets(6000))},
		},
	}, {
		policy: workloadPolicy, row: "sec/293",
		says: " cannot request a restart of ",
		refused: []harness.Attempt{
			{What: "in the name of a program", Who: "dev", On: "deployments/shop-blue", Change: harness.Annotate("countersign.dev/restart-request", "reloader 1 x")},
		},
		admitted: []harness.Attempt{
			{What: "in one's own name", Who: "dev", On: "deployments/shop-blue", Change: harness.Annotate("countersign.dev/restart-request", harness.Email("dev")+" 1 x")},
		},
	}, {
		policy: workloadPolicy, row: "sec/293",
		says: " cannot request a restart of ",
		refused: []harness.Attempt{
			{What: "a new Deployment with such a request", Who: "robot",
				Create: harness.Transform(strings.ReplaceAll(harness.ReferencedText, "NAME", "made"), harness.Annotate("countersign.dev/restart-request", harness.Email("dev")+" 1 x"))},
			{What: "in the name of a person", Who: "robot", On: "deployments/foreign", Change: harness.Annotate("countersign.dev/restart-request", harness.Email("dev")+" 1 x")},
		},
		admitted: []harness.Attempt{
			{What: "in one's own name", Who: "dev", On: "deployments/foreign", Change: harness.Annotate("countersign.dev/restart-request", harness.Email("dev")+" 1 x")},
		},
	}, {
		policy: harness.OthersPolicy, row: "sec/14",
		says: " cannot resize Pod ", newer: true,
		refused: []harness.Attempt{
			{What: "the CPU of a container", Who: "dev", On: "pods/shop-blue-1-x/resize", Change: podCPU("2"), Not: []string{"server-side apply"}},
			{Row: "sec/134", What: "the CPU of the Pod", Who: "dev", On: "pods/shop-blue-1-x/resize", Change: harness.Set("spec.resources", map[string]any{"limits": map[string]any{"cpu": "2"}}), Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{{What: "the CPU of another Pod", Who: "dev", On: "pods/foreign/resize", Change: podCPU("2"), Not: []string{"server-side apply"}}},
	}}
}

// Without a ReleaseIndex, no program is trusted. Other Pods need no index.
func TestResizePolicyWithoutIndex(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := harness.NewStage(t)
	if harness.Oldest {
		t.Skip("the oldest Kubernetes cannot resize Pods")
	}
	s.Actors["replicaset-controller"] = s.Account(t, "system:serviceaccount:kube-system:replicaset-controller")
	s.Put(t, "admin", harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}"))
	s.Put(t, "replicaset-controller", harness.Object(t, harness.PodText("ours", harness.OurLabels, "ReplicaSet")))
	s.Put(t, "dev", harness.Object(t, harness.PodText("foreign", "{}", "")))
	s.SaysSoon(t, harness.Attempt{Who: "dev", On: "pods/ours/resize", Change: podCPU("2")}, "no-unapproved-resize")
	s.SaysSoon(t, harness.Attempt{Who: "dev", On: "pods/foreign/resize", Change: podCPU("2")}, "")
}

var podReady = podCondition("Ready")

func podCondition(kind string) func(*unstructured.Unstructured) {
	return harness.Set("status.conditions", []any{map[string]any{"type": kind, "status": "True"}})
}

func podAddress(o *unstructured.Unstructured) {
	harness.All(harness.Set("status.podIP", "192.0.2.1"), harness.Set("status.podIPs", []any{map[string]any{"ip": "192.0.2.1"}}))(o)
}

func podRuns(field string) func(*unstructured.Unstructured) {
	return harness.Set("status."+field, []any{map[string]any{"name": "app", "ready": true, "restartCount": int64(0),
		"image": "registry/app:v1", "imageID": "registry/app@" + harness.DigestOne}})
}

func podCPU(amount string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		containers, _, err := unstructured.NestedSlice(o.Object, "spec", "containers")
		if err != nil {
			panic(err)
		}
		containers[0].(map[string]any)["resources"] = map[string]any{
			"requests": map[string]any{"cpu": amount}, "limits": map[string]any{"cpu": amount}}
		harness.Set("spec.containers", containers)(o)
	}
}

func podImage(version string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		containers, _, err := unstructured.NestedSlice(o.Object, "spec", "containers")
		if err != nil {
			panic(err)
		}
		containers[0].(map[string]any)["image"] = "registry/app:" + version
		harness.Set("spec.containers", containers)(o)
	}
}

func debug(o *unstructured.Unstructured) {
	harness.Set("spec.ephemeralContainers", []any{map[string]any{
		"name": "debugger", "image": "registry/shell:v1", "imagePullPolicy": "Always", "terminationMessagePath": "/dev/termination-log",
		"terminationMessagePolicy": "File", "resources": map[string]any{},
	}})(o)
}

// podRoleRule uses the Pods of workloadStage. Pod shop-blue-1-all mounts all its labels, and Pod oversized exceeds the policy's limits.
func podRoleRule() rule {
	active := harness.Label(v1alpha2.RoleLabel, v1alpha2.RoleActive)
	return rule{
		policy: podPolicy, row: "sec/990",
		says: " cannot change the labels countersign.dev/* and pod-template-hash of Pod ",
		refused: []harness.Attempt{
			{What: "a role set", Who: "dev", On: "pods/shop-blue-1-plain", Change: active},
			{What: "a role set through the status", Who: "dev", On: "pods/shop-blue-1-plain/status", Change: active},
			{What: "a role set on a Pod of others", Who: "dev", On: "pods/foreign", Change: active},
			{What: "a role changed", Who: "dev", On: "pods/candidate", Change: active},
			{What: "a role removed", Who: "dev", On: "pods/candidate", Change: harness.Label(v1alpha2.RoleLabel, "")},
			{What: "a role with a color", Who: "operator", On: "pods/candidate", Change: harness.All(active, harness.Label(v1alpha2.ColorLabel, "green"))},
			{What: "a role with an annotation", Who: "operator", On: "pods/candidate", Change: harness.All(active, harness.Annotate("example.com/a", "b"))},
		},
		admitted: []harness.Attempt{
			{What: "a role changed by the operator", Who: "operator", On: "pods/candidate", Change: active},
			{What: "a role removed by the operator", Who: "operator", On: "pods/candidate", Change: harness.Label(v1alpha2.RoleLabel, "")},
			{What: "a role for a Pod that mounts all labels", Who: "operator", On: "pods/shop-blue-1-all", Change: active},
			{What: "a role for an oversized Pod", Who: "operator", On: "pods/oversized", Change: active},
		},
	}
}
