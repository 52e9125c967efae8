// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// meshPatch adds what Istio adds to a Pod: a sidecar, a label, and a volume with all labels and annotations.
// Like Istio, it skips a Pod that opts out.
// The values are maps, because the API server of Kubernetes 1.34 fails on typed objects in a list.
const meshPatch = `object.metadata.?labels[?"sidecar.istio.io/inject"].orValue("") == "false" ? [] : [
JSONPatch{op: "add", path: "/spec/initContainers", value: [{"name": "proxy", "image": "registry/proxy:v1", "restartPolicy": "Always"}]},
JSONPatch{op: "add", path: "/metadata/labels/security.istio.io~1tlsMode", value: "istio"},
JSONPatch{op: "add", path: "/spec/volumes/-", value: {"name": dyn("podinfo"), "downwardAPI": dyn({"items": [
  {"path": dyn("labels"), "fieldRef": dyn({"fieldPath": "metadata.labels"})},
  {"path": dyn("annotations"), "fieldRef": dyn({"fieldPath": "metadata.annotations"})}]})}}]`

// TestOtherControllers replays the writes of other controllers, as their sources have them. Releases, restarts
// and rollbacks then still work.
func TestOtherControllers(t *testing.T) {
	if harness.Oldest {
		t.Skip("it needs MutatingAdmissionPolicies")
	}
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "cluster-admin", "system:serviceaccount:"+s.Namespace+":bot")
	s.MutateHere(t, "", "CREATE", meshPatch, harness.PodText("example", "{app: a}", ""), "podinfo")
	s.MutateHere(t, "apps", "CREATE, UPDATE", harness.DefaultsPatch, harness.WorkloadText("Deployment", "example", "{app: a}", "{app: a}"), "imagePullSecrets")
	writes := func(on, patch string) error {
		parts := strings.Split(on, "/")
		_, err := s.People["bot"].Resource(parts[0], s.Namespace).Patch(framework.Context(), parts[1], types.MergePatchType, []byte(patch),
			metav1.PatchOptions{}, parts[2:]...)
		return err
	}
	annotations := func(text string) string { return `{"metadata":{"annotations":{` + text + `}}}` }
	if err := writes("services/shop", `{"spec":{"type":"LoadBalancer"}}`); err != nil {
		t.Fatal(err)
	}
	mode := harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"example.com/mode": "safe"})
	first := s.Promote(t, "v1", harness.WithEdits(mode, harness.Tested(nil))).Status.Active
	s.AwaitStable(t)
	pod := s.OneOf(t, "pods", ","+v1alpha2.ColorLabel)
	for _, w := range [][3]string{
		{"Calico adds an address", pod + "/status", annotations(`"cni.projectcalico.org/podIP":"10.244.0.9/32","cni.projectcalico.org/containerID":"a"`)},
		{"Calico removes it", pod + "/status", annotations(`"cni.projectcalico.org/podIP":""`)},
		{"Calico adds one after a reboot", pod + "/status", annotations(`"cni.projectcalico.org/containerID":"b"`)},
		{"Multus adds a network", pod + "/status", annotations(`"k8s.v1.cni.cncf.io/network-status":"[1]"`)},
		{"Multus adds one after a reboot", pod + "/status", annotations(`"k8s.v1.cni.cncf.io/network-status":"[2]"`)},
		{"Istio changes its label", pod, `{"metadata":{"labels":{"security.istio.io/tlsMode":"disabled"}}}`},
		{"Rancher annotates a Deployment", "deployments/shop-blue", annotations(`"field.cattle.io/publicEndpoints":"[]"`)},
		{"a cost tool labels a ReplicaSet", s.OneOf(t, "replicasets", ""), `{"metadata":{"labels":{"example.com/cost":"a"}}}`},
		{"Kyverno annotates the Release", "releases/shop", annotations(`"policies.kyverno.io/last-applied-patches":"a"`)},
		{"AWS adds a finalizer", "services/shop", `{"metadata":{"finalizers":["service.k8s.aws/resources"]}}`},
		{"AWS reports an address", "services/shop/status", `{"status":{"loadBalancer":{"ingress":[{"hostname":"a.elb.example"}]}}}`},
		{"GKE and MetalLB annotate the Service", "services/shop/status", annotations(`"cloud.google.com/neg-status":"{}","metallb.io/ip-allocated-from-pool":"a"`)},
		{"kube-vip sets an address", "services/shop", `{"spec":{"loadBalancerIP":"192.0.2.1"}}`},
	} {
		if err := writes(w[1], w[2]); err != nil {
			t.Errorf("%s: %v", w[0], err)
		}
	}
	t.Run("sec/103 the keys of the template stay", func(t *testing.T) {
		framework.ExpectDenied(t, "an annotation", writes(pod, annotations(`"example.com/mode":"unsafe"`)), "through the downward API")
		framework.ExpectDenied(t, "a label", writes(pod, `{"metadata":{"labels":{"app":null}}}`), "through the downward API")
	})
	event := harness.Object(t, "apiVersion: events.k8s.io/v1\nkind: Event\nmetadata: {name: shop.1, namespace: "+s.Namespace+"}\n"+
		"eventTime: '2026-01-01T00:00:00.000000Z'\ntype: Normal\nreason: ResourceActionRan\naction: Run\nreportingController: argocd-server\nreportingInstance: a")
	event.Object["regarding"] = harness.FieldsOf{"apiVersion": v1alpha2.GroupVersion.String(), "kind": "Release", "name": harness.ShopName,
		"namespace": s.Namespace}
	if _, err := s.People["bot"].Of(event).Create(framework.Context(), event, metav1.CreateOptions{}); err != nil {
		t.Errorf("Argo CD writes an event: %v", err)
	}
	s.Annotate(t, "alice", v1alpha2.RestartAnnotation, first.Digest+"/1")
	s.Await(t, "the Pods have restarted", func(r *v1alpha2.Release) bool {
		return r.Status.Active.Restart != nil && !r.Status.Active.Restart.InProgress()
	})
	second := s.Promote(t, "v2", harness.WithEdits(mode)).Status.Active
	s.Annotate(t, "alice", v1alpha2.RollbackAnnotation, second.Digest)
	s.AwaitActive(t, first.Digest)
}

// The K of this key is the Kelvin sign. Kubernetes accepts it, because it validates the key of an annotation in lower case.
func TestPodsReadOnlyApprovedValues(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	const key = "example.com/\u212Aey"
	reads := func(path string) harness.FieldsOf { return harness.FieldsOf{"fieldPath": path} }
	env := []any{harness.FieldsOf{"name": "MODE", "valueFrom": harness.FieldsOf{"fieldRef": reads("metadata.annotations['" + key + "']")}}}
	s.Promote(t, "v1", harness.WithEdits(harness.Set("spec.template.spec.initContainers",
		[]any{harness.FieldsOf{"name": "init", "image": "countersign.local/demoapp:v1", "env": env}}),
		harness.Set("spec.template.spec.volumes", []any{harness.FieldsOf{"name": "self",
			"downwardAPI": harness.FieldsOf{"items": []any{harness.FieldsOf{"path": "labels", "fieldRef": reads("metadata.labels")}}}}})))
	pod := strings.TrimPrefix(s.OneOf(t, "pods", ","+v1alpha2.ColorLabel), "pods/")
	adds := func(field, key string) error {
		_, err := s.People["dev"].Resource("pods", s.Namespace).Patch(framework.Context(), pod, types.MergePatchType,
			fmt.Appendf(nil, `{"metadata":{%q:{%q:"x"}}}`, field, key), metav1.PatchOptions{})
		return err
	}
	framework.ExpectDenied(t, "sec/103 the annotation that the template reads", adds("annotations", key), "through the downward API")
	framework.ExpectDenied(t, "sec/103 a new label", adds("labels", "debug"), "mounts all of them")
	if err := adds("annotations", "example.com/Key"); err != nil {
		t.Errorf("an annotation that the template does not read: %v", err)
	}
}
