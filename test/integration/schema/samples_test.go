// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"errors"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestSamples checks that the samples for new users are valid, and that people can vote on their
// Release.
func TestSamples(t *testing.T) {
	plane := harness.ExclusivePool.Join(t)
	for _, o := range harness.Manifests(t, "samples") {
		if o.GetKind() == "Deployment" {
			// The operator must not send checks to the address of a simulated Pod, so the Pods stay unready. They then
			// report no image digest.
			containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
			harness.First("spec.template.spec.containers", "image", containers[0].(harness.FieldsOf)["image"].(string)+harness.SomeDigest)(o)
			harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"local.countersign.dev/unready": "true"})(o)
		}
		plane.Server.Create(t, o)
	}
	s := plane.Server.App(t, "shop", harness.ShopName)
	digest := s.AwaitDigest(t)
	if workloads := s.Release(t).Spec.Workloads; len(workloads) != 1 {
		t.Errorf("the Release lists the workloads %v, want one Deployment as in the README", workloads)
	}
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
}

// TestManifestsAreClean applies all manifests in config/, as kubectl does. It expects neither
// unknown fields nor warnings, for example of Pod Security.
func TestManifestsAreClean(t *testing.T) {
	plane := harness.PolicyPool.Join(t)
	for _, part := range []string{"crd", "rbac", "policy", "webhook", "manager"} {
		t.Run(part, func(t *testing.T) {
			heard := &harness.Warnings{}
			admin := plane.As(t, framework.Admin)
			admin.Hear(t, heard)
			for _, o := range harness.Manifests(t, part) {
				_, err := admin.Of(o).Apply(framework.Context(), o.GetName(), o,
					metav1.ApplyOptions{FieldManager: "install", Force: true, DryRun: harness.DryRun})
				if err != nil {
					t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
				}
			}
			for _, text := range heard.All() {
				t.Errorf("the API server warns: %s", text)
			}
		})
	}
}

// TestPoliciesTypeCheck checks the type errors that Kubernetes finds in the policies' expressions,
// for example unknown fields. Kubernetes only checks policies with explicit API versions, so the
// test creates such copies without bindings.
func TestPoliciesTypeCheck(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	for _, o := range append(harness.Manifests(t, "policy"), wrongPolicy()) {
		if o.GetKind() != "ValidatingAdmissionPolicy" {
			continue
		}
		named := o.DeepCopy()
		named.SetName("typed." + o.GetName())
		nameVersions(t, named)
		plane.InstallObjects(t, named)
		found := typeCheck(t, plane, named)
		plane.Delete(t, named)
		if o.GetName() == "wrong" {
			if len(found) == 0 {
				t.Error("an unknown field is admitted, so this test proves nothing")
			}
			continue
		}
		for _, warning := range found {
			t.Errorf("%s: %v", o.GetName(), warning)
		}
	}
}

func wrongPolicy() *unstructured.Unstructured {
	wrong := harness.Canary("wrong")[0]
	harness.Set("spec.validations", []any{map[string]any{"expression": "object.date == 'x'"}})(wrong)
	return wrong
}

func nameVersions(t *testing.T, policy *unstructured.Unstructured) {
	t.Helper()
	rules, _, err := unstructured.NestedSlice(policy.Object, "spec", "matchConstraints", "resourceRules")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rules {
		rule := r.(map[string]any)
		rule["apiVersions"] = []any{"v1"}
		// The expressions for a Binding read only its metadata, so the type of a Pod checks them too.
		rule["resources"] = slices.DeleteFunc(rule["resources"].([]any), func(r any) bool { return r == "bindings" })
		if rule["apiGroups"].([]any)[0] == "countersign.dev" {
			rule["apiVersions"] = []any{"v1alpha2"}
		}
	}
	harness.Set("spec.matchConstraints.resourceRules", rules)(policy)
}

// typeCheck waits for the result of the type check.
func typeCheck(t *testing.T, plane *harness.ControlPlane, o *unstructured.Unstructured) (found []any) {
	t.Helper()
	framework.Eventually(t, o.GetName()+" is checked", func() error {
		got, err := plane.Admin.Of(o).Get(framework.Context(), o.GetName(), metav1.GetOptions{})
		if err != nil {
			return err
		}
		if seen, _, _ := unstructured.NestedInt64(got.Object, "status", "observedGeneration"); seen != got.GetGeneration() {
			return errors.New("its status is for an earlier generation")
		}
		found, _, _ = unstructured.NestedSlice(got.Object, "status", "typeChecking", "expressionWarnings")
		return nil
	})
	return found
}
