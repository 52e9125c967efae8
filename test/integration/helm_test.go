// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// helm runs Helm on a cluster, in the version that hack/gen/chart pins.
type helm struct {
	*controlPlane
	home string
	// flags are part of each command.
	flags []string
}

// newHelm returns Helm with its own home directory.
func newHelm(t *testing.T, plane *controlPlane, flags ...string) *helm {
	return &helm{controlPlane: plane, home: t.TempDir(), flags: flags}
}

func (h *helm) run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := h.try(t, args...)
	framework.Must(t, err)
	return out
}

func (h *helm) try(t *testing.T, args ...string) (string, error) {
	return h.cluster.TryExec(t, framework.Command{
		Path: framework.HelmBinary(t),
		Args: slices.Concat(args, h.flags),
		Env:  []string{"HOME=" + h.home, "HELM_CACHE_HOME=" + h.home, "HELM_CONFIG_HOME=" + h.home, "HELM_DATA_HOME=" + h.home},
	})
}

func (h *helm) get(t *testing.T, resource, namespace, name string) *unstructured.Unstructured {
	t.Helper()
	o, err := h.admin.resource(resource, namespace).Get(framework.Context(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func (h *helm) patch(t *testing.T, resource, namespace, name, patch string) {
	t.Helper()
	_, err := h.admin.resource(resource, namespace).Patch(framework.Context(), name, types.MergePatchType, []byte(patch),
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
	plane := startEmptyPlane(t, local.Options{APIServerArgs: []string{"--admission-control-config-file=" + limitCriticalPods(t)}})
	h := newHelm(t, plane, "--namespace", framework.SystemNamespace)
	h.install(t, object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+framework.SystemNamespace+", labels: {pod-security.kubernetes.io/enforce: restricted}}"))

	notes := h.run(t, "install", "countersign", chart)
	if !strings.Contains(notes, "kubectl rollout status deployment/countersign-operator") {
		t.Errorf("the notes do not say what to do next:\n%s", notes)
	}
	for _, part := range []string{"crd", "rbac", "policy", "webhook", "manager"} {
		for _, o := range manifests(t, part) {
			if h.get(t, resourceOf(o), o.GetNamespace(), o.GetName()) == nil {
				t.Errorf("%s %s is missing", o.GetKind(), o.GetName())
			}
		}
	}

	t.Run("GKE and a hardened Rancher admit the Pods", h.admitsPods)

	// From now on, the platform team has changed the policy.
	h.patch(t, "approvalpolicies", "", "default", `{"spec":{"namespaces":["default","shop"]}}`)

	// This cluster has no operator and no webhook, so the Release can only be created without the
	// policies.
	for _, kind := range []string{"MutatingWebhookConfiguration", "ValidatingAdmissionPolicyBinding"} {
		for _, part := range []string{"webhook", "policy"} {
			for _, o := range manifests(t, part) {
				if o.GetKind() == kind {
					h.delete(t, o)
				}
			}
		}
	}
	served := []*unstructured.Unstructured{
		object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}"),
		object(t, "apiVersion: countersign.dev/v1alpha2\nkind: Release\nmetadata: {namespace: shop, name: shop, finalizers: [countersign.dev/release]}\n"+
			"spec: {replicas: 1, services: [{name: shop}], template: {spec: {containers: [{name: app, image: app}]}}}"),
		object(t, "apiVersion: v1\nkind: Service\nmetadata: {namespace: shop, name: shop, labels: {countersign.dev/release: shop}}\n"+
			"spec: {selector: {countersign.dev/release: shop, countersign.dev/color: blue}, ports: [{port: 80}]}"),
		object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {namespace: shop, name: shop-blue, labels: {countersign.dev/release: shop}}\n"+
			"spec: {selector: {matchLabels: {countersign.dev/color: blue}}, template: {metadata: {labels: {countersign.dev/color: blue}}, spec: {containers: [{name: app, image: app}]}}}"),
	}
	h.install(t, served...)
	before := map[string]*unstructured.Unstructured{}
	for _, o := range served {
		before[o.GetKind()] = h.get(t, resourceOf(o), o.GetNamespace(), o.GetName())
	}
	untouched := func(t *testing.T, when string) {
		t.Helper()
		for _, o := range served {
			if got := h.get(t, resourceOf(o), o.GetNamespace(), o.GetName()); !reflect.DeepEqual(got, before[o.GetKind()]) {
				t.Errorf("%s, %s %s was %v and is %v", when, o.GetKind(), o.GetName(), before[o.GetKind()], got)
			}
		}
		policy := h.get(t, "approvalpolicies", "", "default")
		if policy == nil {
			t.Fatalf("%s, the first policy is missing", when)
		}
		if namespaces, _, _ := unstructured.NestedStringSlice(policy.Object, "spec", "namespaces"); len(namespaces) != 2 {
			t.Errorf("%s, the first policy is for %v, and not for the namespaces of its owner", when, namespaces)
		}
	}

	const guard = "only-releases-route-traffic.countersign.dev"
	h.patch(t, "validatingadmissionpolicies", "", guard, `{"spec":{"failurePolicy":"Ignore"}}`)
	if out, err := h.try(t, "upgrade", "countersign", chart); err == nil || !strings.Contains(out, "failurePolicy") {
		t.Errorf("an upgrade fails after a change of an admission policy: %v\n%s", err, out)
	}
	h.run(t, "upgrade", "countersign", chart, "--set", "operator.replicas=3", "--force-conflicts")
	untouched(t, "upgraded")
	if policy, _, _ := unstructured.NestedString(h.get(t, "validatingadmissionpolicies", "", guard).Object, "spec", "failurePolicy"); policy != "Fail" {
		t.Errorf("after an upgrade, %s has failurePolicy %s", guard, policy)
	}
	if replicas, _, _ := unstructured.NestedInt64(h.get(t, "deployments", framework.SystemNamespace, framework.OperatorName).Object, "spec", "replicas"); replicas != 3 {
		t.Errorf("the operator has %d replicas, want 3", replicas)
	}
	for _, o := range manifests(t, "policy") {
		if h.get(t, resourceOf(o), "", o.GetName()) == nil {
			t.Errorf("an upgrade does not restore %s %s", o.GetKind(), o.GetName())
		}
	}

	h.run(t, "uninstall", "countersign")
	untouched(t, "uninstalled")
	for _, part := range []string{"rbac", "policy", "webhook", "manager"} {
		for _, o := range manifests(t, part) {
			left := h.get(t, resourceOf(o), o.GetNamespace(), o.GetName())
			own := o.GetKind() == "Namespace" // one is kept, and without controllers the other one stays Terminating
			if o.GetName() == holdPolicy {
				if left == nil {
					t.Errorf("an uninstall deletes %s %s", o.GetKind(), o.GetName())
				}
			} else if left != nil && !own {
				t.Errorf("an uninstall leaves %s %s", o.GetKind(), o.GetName())
			}
		}
	}

	// kubectl countersign leave deletes a Release this way if the operator is gone.
	h.install(t,
		object(t, "apiVersion: countersign.dev/v1alpha2\nkind: Release\nmetadata: {namespace: shop, name: other, finalizers: [countersign.dev/release]}\n"+
			"spec: {replicas: 1, services: [{name: shop}], template: {spec: {containers: [{name: app, image: app}]}}}"),
	)
	if err := h.admin.resource("releases", "shop").Delete(framework.Context(), "other", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if h.get(t, "releases", "shop", "other") == nil {
		t.Error("a Release was deleted before the operator removed its finalizer")
	}
	h.patch(t, "releases", "shop", "other", `{"metadata":{"finalizers":null}}`)
	if h.get(t, "releases", "shop", "other") != nil {
		t.Error("a Release without a finalizer was not deleted")
	}
	untouched(t, "with another Release gone")

	h.endNamespace(t, "countersign-probe")
	h.run(t, "install", "countersign", chart)
	untouched(t, "installed again")
	for _, o := range manifests(t, "policy") {
		if h.get(t, resourceOf(o), "", o.GetName()) == nil {
			t.Errorf("after another installation, %s %s is missing", o.GetKind(), o.GetName())
		}
	}
}

// endNamespace finishes the deletion of an empty namespace, as the controllers would.
func (h *helm) endNamespace(t *testing.T, name string) {
	t.Helper()
	client, err := kubernetes.NewForConfig(h.admin.config)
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
