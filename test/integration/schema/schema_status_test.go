// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// fullStatus sets a field of the status that has a schema, and two whose inner fields have none.
var fullStatus = harness.Set("status", map[string]any{
	"phase": "Observing", "active": map[string]any{"color": "blue"}, "votes": []any{map[string]any{"key": "alice"}},
})

func statusCases() []schemaCase {
	return []schemaCase{
		{"an unknown phase", harness.Set("status.phase", "Promoted"), "status.phase: Unsupported value"},
		{"an unknown field", harness.Set("status.approved", true), `unknown field "status.approved"`},
		{"an incomplete condition", harness.Set("status.conditions", []any{map[string]any{"type": "Ready"}}), "status.conditions[0].status: Required value"},
	}
}

// tryStatus writes invalid statuses as the operator and returns the errors.
func tryStatus(t *testing.T, plane *harness.ControlPlane, o *unstructured.Unstructured) (refusals []string) {
	client := plane.AsAccount(t, framework.SystemNamespace, framework.OperatorName).Of(o)
	stored, err := plane.Admin.Of(o).Create(framework.Context(), o, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	write := func(change func(*unstructured.Unstructured)) error {
		wanted := stored.DeepCopy()
		change(wanted)
		patch, err := wanted.MarshalJSON()
		framework.Must(t, err)
		options := metav1.PatchOptions{DryRun: harness.DryRun, FieldValidation: metav1.FieldValidationStrict}
		_, err = client.Patch(framework.Context(), wanted.GetName(), types.MergePatchType, patch, options, "status")
		return err
	}
	if err := write(fullStatus); err != nil {
		t.Errorf("a full status: %v; want it admitted", err)
	}
	for _, c := range statusCases() {
		t.Run("refused: "+c.what, func(t *testing.T) {
			err := write(harness.All(fullStatus, c.change))
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v; want it refused, saying %q", c.what, err, c.says)
			}
			refusals = append(refusals, harness.Text(err))
		})
	}
	return refusals
}

// tryCases creates a changed object for each case and returns the errors.
func tryCases(t *testing.T, plane *harness.ControlPlane, o *unstructured.Unstructured, refused []schemaCase, admitted map[string]func(*unstructured.Unstructured)) (refusals []string) {
	create := func(change func(*unstructured.Unstructured)) error {
		wanted := o.DeepCopy()
		change(wanted)
		// kubectl uses strict validation too.
		_, err := plane.Admin.Of(wanted).Create(framework.Context(), wanted,
			metav1.CreateOptions{DryRun: harness.DryRun, FieldValidation: metav1.FieldValidationStrict})
		return err
	}
	for what, change := range admitted {
		t.Run("admitted: "+what, func(t *testing.T) {
			if err := create(change); err != nil {
				t.Errorf("%s: %v; want it admitted", what, err)
			}
		})
	}
	for _, c := range refused {
		t.Run("refused: "+c.what, func(t *testing.T) {
			err := create(c.change)
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v; want it refused, saying %q", c.what, err, c.says)
			}
			refusals = append(refusals, harness.Text(err))
		})
	}
	return refusals
}

// celRule is an entry of x-kubernetes-validations in a schema.
type celRule struct{ path, message string }

// wantsEveryRuleTested reports rules of a schema that refused nothing. The same rule in another part of
// the schema needs its own case.
func wantsEveryRuleTested(t *testing.T, plural string, refusals []string) {
	t.Helper()
	rules := celRules(t, plural)
	if len(rules) == 0 {
		t.Fatalf("no rules found in the schema of %s", plural)
	}
	for _, r := range rules {
		tested := false
		for _, refusal := range refusals {
			tested = tested || strings.Contains(refusal, r.message) && strings.Contains(refusal, r.path)
		}
		if !tested {
			t.Errorf("no test for the rule at %s: %s", r.path, r.message)
		}
	}
}

func celRules(t *testing.T, plural string) (rules []celRule) {
	for _, o := range harness.Manifests(t, "crd") {
		if !strings.HasPrefix(o.GetName(), plural+".") {
			continue
		}
		versions, _, err := unstructured.NestedSlice(o.Object, "spec", "versions")
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range versions {
			schema, _, err := unstructured.NestedMap(v.(map[string]any), "schema", "openAPIV3Schema")
			if err != nil {
				t.Fatal(err)
			}
			collectRules(schema, "", &rules)
		}
	}
	return rules
}

func collectRules(schema map[string]any, path string, rules *[]celRule) {
	validations, _ := schema["x-kubernetes-validations"].([]any)
	for _, v := range validations {
		*rules = append(*rules, celRule{path: path, message: v.(map[string]any)["message"].(string)})
	}
	properties, _ := schema["properties"].(map[string]any)
	for name, p := range properties {
		collectRules(p.(map[string]any), strings.TrimPrefix(path+"."+name, "."), rules)
	}
	if items, ok := schema["items"].(map[string]any); ok {
		collectRules(items, path+"[0]", rules)
	}
}
