// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// DefaultsPatch adds what GKE Autopilot or Kyverno add to a Deployment.
const DefaultsPatch = `[
JSONPatch{op: "add", path: "/spec/template/spec/imagePullSecrets", value: [{"name": "registry"}]},
JSONPatch{op: "add", path: "/spec/template/metadata/labels/cost", value: "a"}, JSONPatch{op: "add", path: "/metadata/labels/cost", value: "a"}]`

// MutateHere applies a patch to the objects of the shop's namespace, and waits until the API server applies it to an example.
func (s *Shop) MutateHere(t *testing.T, group, operations, patch, example, want string) {
	t.Helper()
	o := Object(t, example)
	o.SetNamespace(s.Namespace)
	objects := Documents(t, fmt.Appendf(nil, `
apiVersion: %[6]s
kind: MutatingAdmissionPolicy
metadata: {name: %[1]s-%[2]s}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    resourceRules: [{apiGroups: [%[3]q], apiVersions: [v1], operations: [%[4]s], resources: [%[2]s]}]
  mutations: [{patchType: JSONPatch, jsonPatch: {expression: %[5]q}}]
---
apiVersion: %[6]s
kind: MutatingAdmissionPolicyBinding
metadata: {name: %[1]s-%[2]s}
spec: {policyName: %[1]s-%[2]s}
`, s.Namespace, ResourceOf(o), group, operations, patch, s.MutatingPolicyAPI()))
	s.InstallObjects(t, objects...)
	t.Cleanup(func() {
		for _, o := range objects {
			s.Delete(t, o)
		}
	})
	framework.Eventually(t, "the API server changes "+ResourceOf(o), func() error {
		got, err := s.Admin.Of(o).Create(framework.Context(), o, metav1.CreateOptions{DryRun: DryRun})
		if err != nil || !strings.Contains(fmt.Sprint(got), want) {
			return fmt.Errorf("got %v (error: %q)", got, Text(err))
		}
		return nil
	})
}

// OneOf returns the name of an object of the Release that matches more labels.
func (s *Shop) OneOf(t *testing.T, resource, labels string) string {
	t.Helper()
	list, err := s.Admin.Resource(resource, s.Namespace).List(framework.Context(),
		metav1.ListOptions{LabelSelector: v1alpha2.ReleaseLabel + "=shop" + labels})
	if err != nil || len(list.Items) == 0 {
		t.Fatalf("the Release has no %s: %v", resource, err)
	}
	return resource + "/" + list.Items[0].GetName()
}

// WithoutOperatorsRole deletes the operator's ClusterRoleBinding until the test ends, as an uninstallation does.
func (plane *ControlPlane) WithoutOperatorsRole(t *testing.T) {
	await := func(want bool) {
		framework.Eventually(t, "the authorizer has seen the change", func() error {
			review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
				User:               framework.OperatorUser,
				ResourceAttributes: &authorizationv1.ResourceAttributes{Group: "countersign.dev", Resource: "releases", Verb: "patch"},
			}}
			if err := plane.Server.Client(t, framework.Admin).Create(framework.Context(), review); err != nil || review.Status.Allowed != want {
				return errors.Join(err, errors.New(review.Status.Reason))
			}
			return nil
		})
	}
	for _, o := range Manifests(t, "rbac") {
		if o.GetKind() == "ClusterRoleBinding" && o.GetName() == framework.OperatorName {
			plane.Delete(t, o)
			t.Cleanup(func() {
				plane.InstallObjects(t, o)
				await(true)
			})
		}
	}
	await(false)
}

const WebhookName = "countersign"

// StartProcesses starts the operator, the webhook or both again, and waits until they are ready.
func StartProcesses(t testing.TB, processes ...*framework.Process) {
	t.Helper()
	for _, process := range processes {
		framework.Must(t, process.Start())
	}
	for _, process := range processes {
		framework.Must(t, process.AwaitReady(framework.Context()))
	}
}

// StopProcesses terminates processes as the kubelet does, so that the operator releases its Lease.
func (plane *ControlPlane) StopProcesses(t testing.TB, processes ...*framework.Process) {
	t.Helper()
	plane.RequireExclusive(t)
	for _, process := range processes {
		process.Stop(framework.ShutdownGracePeriod)
	}
}

// WithoutProcesses stops processes until the test ends.
func (plane *ControlPlane) WithoutProcesses(t testing.TB, processes ...*framework.Process) {
	t.Helper()
	plane.StopProcesses(t, processes...)
	t.Cleanup(func() { StartProcesses(t, processes...) })
}

// WithOperatorFlags runs the operator with additional flags until the test ends.
func (plane *ControlPlane) WithOperatorFlags(t testing.TB, flags ...string) {
	t.Helper()
	operator := plane.Server.Operator
	plane.WithoutProcesses(t, operator)
	framework.Must(t, operator.Start(flags...))
	t.Cleanup(func() { plane.StopProcesses(t, operator) })
	framework.Must(t, operator.AwaitReady(framework.Context()))
}

// WithoutPolicies deletes the bindings of all policies until the test ends.
func (plane *ControlPlane) WithoutPolicies(t testing.TB) {
	t.Helper()
	plane.RequireExclusive(t)
	for _, o := range Manifests(t, "policy") {
		if o.GetKind() == "ValidatingAdmissionPolicyBinding" {
			plane.Delete(t, o)
		}
	}
	plane.AwaitPolicies(t)
	t.Cleanup(func() {
		plane.InstallObjects(t, Manifests(t, "policy")...)
		plane.AwaitPolicies(t)
	})
}

// WithoutWebhook deletes the webhook configuration until the test ends. It returns when the API
// server no longer calls the webhook.
func (plane *ControlPlane) WithoutWebhook(t testing.TB) {
	t.Helper()
	plane.RequireExclusive(t)
	client := plane.Admin.Resource("mutatingwebhookconfigurations", "")
	stored, err := client.Get(framework.Context(), WebhookName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	plane.Delete(t, stored)
	framework.Eventually(t, "the API server no longer calls the webhook", func() error {
		if plane.Server.ProbeWebhook(t) == nil {
			return errors.New("the webhook still signs a new Release")
		}
		return nil
	})
	t.Cleanup(func() {
		plane.InstallObjects(t, Applied(stored))
		plane.Server.AwaitWebhook(t)
	})
}

func (plane *ControlPlane) Delete(t framework.T, o *unstructured.Unstructured) {
	t.Helper()
	if err := plane.Admin.Of(o).Delete(framework.Context(), o.GetName(), metav1.DeleteOptions{}); err != nil {
		t.Fatalf("delete %s %s: %v", o.GetKind(), o.GetName(), err)
	}
}

// WithoutObject deletes an object until the test ends.
func (plane *ControlPlane) WithoutObject(t *testing.T, resource, name string) {
	t.Helper()
	plane.RequireExclusive(t)
	client := plane.Admin.Resource(resource, "")
	stored, err := client.Get(framework.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	plane.Delete(t, stored)
	t.Cleanup(func() { plane.InstallObjects(t, Applied(stored)) })
}

// Tampered changes an object until the test ends.
func (plane *ControlPlane) Tampered(t *testing.T, resource, namespace, name string, change func(*unstructured.Unstructured)) {
	t.Helper()
	client := plane.Admin.Resource(resource, namespace)
	write := func(change func(*unstructured.Unstructured)) {
		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { // a controller can write the status in between
			o, err := client.Get(framework.Context(), name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			change(o)
			_, err = client.Update(framework.Context(), o, metav1.UpdateOptions{})
			return err
		})
		if err != nil {
			t.Fatalf("write %s %s: %v", resource, name, err)
		}
	}
	var before *unstructured.Unstructured
	write(func(o *unstructured.Unstructured) {
		before = o.DeepCopy()
		change(o)
	})
	t.Cleanup(func() {
		write(func(o *unstructured.Unstructured) {
			version := o.GetResourceVersion()
			before.DeepCopyInto(o)
			o.SetResourceVersion(version)
		})
	})
}
