// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"slices"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

// TestSamples checks that the samples for new users are valid, and that people can vote on their
// Release.
func TestSamples(t *testing.T) {
	plane := exclusivePool.join(t)
	for _, o := range manifests(t, "samples") {
		if o.GetKind() == "Deployment" {
			// The operator must not send checks to the address of a simulated Pod, so the Pods stay unready. They then
			// report no image digest.
			containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
			first("spec.template.spec.containers", "image", containers[0].(fieldsOf)["image"].(string)+someDigest)(o)
			set("spec.template.metadata.annotations", fieldsOf{"local.countersign.dev/unready": "true"})(o)
		}
		plane.cluster.Create(t, o)
	}
	s := plane.cluster.App(t, "shop", shopName)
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
	plane := policyPool.join(t)
	for _, part := range []string{"crd", "rbac", "policy", "webhook", "manager"} {
		t.Run(part, func(t *testing.T) {
			heard := &warnings{}
			admin := plane.as(t, framework.Admin)
			admin.hear(t, heard)
			for _, o := range manifests(t, part) {
				_, err := admin.of(o).Apply(framework.Context(), o.GetName(), o,
					metav1.ApplyOptions{FieldManager: "install", Force: true, DryRun: dryRun})
				if err != nil {
					t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
				}
			}
			for _, text := range heard.all() {
				t.Errorf("the API server warns: %s", text)
			}
		})
	}
}

// warnings collects the API server's warnings.
type warnings struct {
	mu    sync.Mutex
	texts []string
}

var _ rest.WarningHandler = &warnings{}

func (w *warnings) HandleWarningHeader(_ int, _, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.texts = append(w.texts, text)
}

func (w *warnings) all() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}

// TestPoliciesTypeCheck checks the type errors that Kubernetes finds in the policies' expressions,
// for example unknown fields. Kubernetes only checks policies with explicit API versions, so the
// test creates such copies without bindings.
func TestPoliciesTypeCheck(t *testing.T) {
	plane := sharedPool.join(t)
	for _, o := range append(manifests(t, "policy"), wrongPolicy()) {
		if o.GetKind() != "ValidatingAdmissionPolicy" {
			continue
		}
		named := o.DeepCopy()
		named.SetName("typed." + o.GetName())
		nameVersions(t, named)
		plane.install(t, named)
		found := plane.typeCheck(t, named)
		plane.delete(t, named)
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
	wrong := canary("wrong")[0]
	set("spec.validations", []any{map[string]any{"expression": "object.date == 'x'"}})(wrong)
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
	set("spec.matchConstraints.resourceRules", rules)(policy)
}

// typeCheck waits for the result of the type check.
func (plane *controlPlane) typeCheck(t *testing.T, o *unstructured.Unstructured) (found []any) {
	t.Helper()
	framework.Eventually(t, o.GetName()+" is checked", func() error {
		got, err := plane.admin.of(o).Get(framework.Context(), o.GetName(), metav1.GetOptions{})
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
