// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func get(t *testing.T, h *harness.Helm, resource, namespace, name string) *unstructured.Unstructured {
	t.Helper()
	o, err := h.Admin.Resource(resource, namespace).Get(framework.Context(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func patch(t *testing.T, h *harness.Helm, resource, namespace, name, patch string) {
	t.Helper()
	_, err := h.Admin.Resource(resource, namespace).Patch(framework.Context(), name, types.MergePatchType, []byte(patch),
		metav1.PatchOptions{FieldManager: "somebody"})
	if err != nil {
		t.Fatal(err)
	}
}

// TestHelm installs, upgrades, uninstalls and installs again. An existing Release, its application
// and changes by people must remain.
func TestHelm(t *testing.T) {
	const chart = "charts/countersign"
	framework.SkipIfShort(t)
	framework.HelmBinary(t) // before the parallel tests start, because the compiler would starve their control planes
	t.Parallel()
	plane := harness.StartEmptyPlane(t, local.Options{APIServerArgs: []string{"--admission-control-config-file=" + limitCriticalPods(t)}})
	h := harness.NewHelm(t, plane, "--namespace", framework.SystemNamespace)
	h.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+framework.SystemNamespace+", labels: {pod-security.kubernetes.io/enforce: restricted}}"))

	notes := h.Run(t, "install", "countersign", chart)
	if !strings.Contains(notes, "kubectl rollout status deployment/countersign-operator") {
		t.Errorf("the notes do not say what to do next:\n%s", notes)
	}
	for _, part := range []string{"crd", "rbac", "policy", "webhook", "manager"} {
		for _, o := range harness.Manifests(t, part) {
			if get(t, h, harness.ResourceOf(o), o.GetNamespace(), o.GetName()) == nil {
				t.Errorf("%s %s is missing", o.GetKind(), o.GetName())
			}
		}
	}

	t.Run("GKE and a hardened Rancher admit the Pods", func(t *testing.T) { admitsPods(t, h) })

	// From now on, the platform team has changed the policy.
	patch(t, h, "approvalpolicies", "", "default", `{"spec":{"namespaces":["default","shop"]}}`)

	// This cluster has no operator and no webhook, so the Release can only be created without the
	// policies.
	for _, kind := range []string{"MutatingWebhookConfiguration", "ValidatingAdmissionPolicyBinding"} {
		for _, part := range []string{"webhook", "policy"} {
			for _, o := range harness.Manifests(t, part) {
				if o.GetKind() == kind {
					h.Delete(t, o)
				}
			}
		}
	}
	served := []*unstructured.Unstructured{
		harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}"),
		harness.Object(t, "apiVersion: countersign.dev/v1alpha2\nkind: Release\nmetadata: {namespace: shop, name: shop, finalizers: [countersign.dev/release]}\n"+
			"spec: {replicas: 1, services: [{name: shop}], template: {spec: {containers: [{name: app, image: app}]}}}"),
		harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {namespace: shop, name: shop, labels: {countersign.dev/release: shop}}\n"+
			"spec: {selector: {countersign.dev/release: shop, countersign.dev/color: blue}, ports: [{port: 80}]}"),
		harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {namespace: shop, name: shop-blue, labels: {countersign.dev/release: shop}}\n"+
			"spec: {selector: {matchLabels: {countersign.dev/color: blue}}, template: {metadata: {labels: {countersign.dev/color: blue}}, spec: {containers: [{name: app, image: app}]}}}"),
	}
	h.InstallObjects(t, served...)
	before := map[string]*unstructured.Unstructured{}
	for _, o := range served {
		before[o.GetKind()] = get(t, h, harness.ResourceOf(o), o.GetNamespace(), o.GetName())
	}
	untouched := func(t *testing.T, when string) {
		t.Helper()
		for _, o := range served {
			if got := get(t, h, harness.ResourceOf(o), o.GetNamespace(), o.GetName()); !reflect.DeepEqual(got, before[o.GetKind()]) {
				t.Errorf("%s, %s %s was %v and is %v", when, o.GetKind(), o.GetName(), before[o.GetKind()], got)
			}
		}
		policy := get(t, h, "approvalpolicies", "", "default")
		if policy == nil {
			t.Fatalf("%s, the first policy is missing", when)
		}
		if namespaces, _, _ := unstructured.NestedStringSlice(policy.Object, "spec", "namespaces"); len(namespaces) != 2 {
			t.Errorf("%s, the first policy is for %v, and not for the namespaces of its owner", when, namespaces)
		}
	}

	const guard = "only-releases-route-traffic.countersign.dev"
	patch(t, h, "validatingadmissionpolicies", "", guard, `{"spec":{"failurePolicy":"Ignore"}}`)
	if out, err := h.Try(t, "upgrade", "countersign", chart); err == nil || !strings.Contains(out, "failurePolicy") {
		t.Errorf("an upgrade fails after a change of an admission policy: %v\n%s", err, out)
	}
	h.Run(t, "upgrade", "countersign", chart, "--set", "operator.replicas=3", "--force-conflicts")
	untouched(t, "upgraded")
	if policy, _, _ := unstructured.NestedString(get(t, h, "validatingadmissionpolicies", "", guard).Object, "spec", "failurePolicy"); policy != "Fail" {
		t.Errorf("after an upgrade, %s has failurePolicy %s", guard, policy)
	}
	if replicas, _, _ := unstructured.NestedInt64(get(t, h, "deployments", framework.SystemNamespace, framework.OperatorName).Object, "spec", "replicas"); replicas != 3 {
		t.Errorf("the operator has %d replicas, want 3", replicas)
	}
	for _, o := range harness.Manifests(t, "policy") {
		if get(t, h, harness.ResourceOf(o), "", o.GetName()) == nil {
			t.Errorf("an upgrade does not restore %s %s", o.GetKind(), o.GetName())
		}
	}

	h.Run(t, "uninstall", "countersign")
	untouched(t, "uninstalled")
	for _, part := range []string{"rbac", "policy", "webhook", "manager"} {
		for _, o := range harness.Manifests(t, part) {
			left := get(t, h, harness.ResourceOf(o), o.GetNamespace(), o.GetName())
			own := o.GetKind() == "Namespace" // one is kept, and without controllers the other one stays Terminating
			if o.GetName() == harness.HoldPolicy {
				if left == nil {
					t.Errorf("an uninstall deletes %s %s", o.GetKind(), o.GetName())
				}
			} else if left != nil && !own {
				t.Errorf("an uninstall leaves %s %s", o.GetKind(), o.GetName())
			}
		}
	}

	// kubectl countersign leave deletes a Release this way if the operator is gone.
	h.InstallObjects(t,
		harness.Object(t, "apiVersion: countersign.dev/v1alpha2\nkind: Release\nmetadata: {namespace: shop, name: other, finalizers: [countersign.dev/release]}\n"+
			"spec: {replicas: 1, services: [{name: shop}], template: {spec: {containers: [{name: app, image: app}]}}}"),
	)
	if err := h.Admin.Resource("releases", "shop").Delete(framework.Context(), "other", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if get(t, h, "releases", "shop", "other") == nil {
		t.Error("a Release was deleted before the operator removed its finalizer")
	}
	patch(t, h, "releases", "shop", "other", `{"metadata":{"finalizers":null}}`)
	if get(t, h, "releases", "shop", "other") != nil {
		t.Error("a Release without a finalizer was not deleted")
	}
	untouched(t, "with another Release gone")

	endNamespace(t, h, "countersign-probe")
	h.Run(t, "install", "countersign", chart)
	untouched(t, "installed again")
	for _, o := range harness.Manifests(t, "policy") {
		if get(t, h, harness.ResourceOf(o), "", o.GetName()) == nil {
			t.Errorf("after another installation, %s %s is missing", o.GetKind(), o.GetName())
		}
	}
}

// endNamespace finishes the deletion of an empty namespace, as the controllers would.
func endNamespace(t *testing.T, h *harness.Helm, name string) {
	t.Helper()
	client, err := kubernetes.NewForConfig(h.Admin.Config)
	if err != nil {
		t.Fatal(err)
	}
	namespace, err := client.CoreV1().Namespaces().Get(framework.Context(), name, metav1.GetOptions{})
	if err != nil || namespace.DeletionTimestamp == nil {
		t.Fatalf("namespace %s is not terminating: %v", name, err)
	}
	namespace.Spec.Finalizers = nil
	if _, err := client.CoreV1().Namespaces().Finalize(framework.Context(), namespace, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
}

// limitCriticalPods writes the configuration with which GKE's API server requires a quota for system PriorityClasses.
func limitCriticalPods(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "admission.yaml")
	err := os.WriteFile(file, []byte(`
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: ResourceQuota
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: ResourceQuotaConfiguration
    limitedResources:
    - resource: pods
      matchScopes: [{scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}]
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// admitsPods creates a Pod of each installed Deployment in a dry run, also with a system class. The control plane has no
// controllers, so the test also writes the status of the quota.
func admitsPods(t *testing.T, h *harness.Helm) {
	status := []byte(`{"status":{"hard":{"pods":"100"},"used":{"pods":"0"}}}`)
	if _, err := h.Admin.Resource("resourcequotas", framework.SystemNamespace).Patch(framework.Context(), "countersign-critical-pods", types.MergePatchType, status, metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{framework.OperatorName, framework.WebhookName} {
		spec, _, _ := unstructured.NestedMap(get(t, h, "deployments", framework.SystemNamespace, name).Object, "spec", "template", "spec")
		pod := &unstructured.Unstructured{Object: harness.FieldsOf{"apiVersion": "v1", "kind": "Pod", "metadata": harness.FieldsOf{"name": name}, "spec": spec}}
		create := func(namespace string) error {
			_, err := h.Admin.Resource("pods", namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: harness.DryRun})
			return err
		}
		for _, class := range []any{spec["priorityClassName"], "system-node-critical"} {
			spec["priorityClassName"] = class
			framework.Eventually(t, "the API server admits a Pod of "+name, func() error { return create(framework.SystemNamespace) })
		}
		h.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {namespace: default, name: "+name+"}"))
		framework.ExpectDenied(t, "the same Pod in a namespace without the quota", create("default"), "insufficient quota to match these scopes")
	}
}
