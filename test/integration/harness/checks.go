// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

const TemplateText = `
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: checked}
spec: {prometheus: {address: "http://prometheus.monitoring.svc:9090", query: up, min: "1"}}
`

// Tested adds a check with a Job. more has additional fields.
func Tested(more FieldsOf) func(*unstructured.Unstructured) {
	return Checks("prePromotion", Running(more))
}

func (s *Shop) Jobs(t testing.TB) []unstructured.Unstructured {
	t.Helper()
	list, err := s.Admin.Resource("jobs", s.Namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return list.Items
}

func CheckOf(rel *v1alpha2.Release) *v1alpha2.CheckStatus {
	for i := range rel.Status.Checks {
		if rel.Status.Checks[i].Name == "e2e" {
			return &rel.Status.Checks[i]
		}
	}
	return nil
}

func (s *Shop) Check(t testing.TB) v1alpha2.CheckStatus {
	t.Helper()
	rel := s.Release(t)
	c := CheckOf(rel)
	if c == nil {
		t.Fatalf("there is no check e2e: %s", framework.Describe(rel))
	}
	return *c
}

func EnvironmentOf(t testing.TB, job *unstructured.Unstructured) map[string]string {
	t.Helper()
	list, _, err := unstructured.NestedSlice(job.Object, "spec", "template", "spec", "containers")
	if err != nil {
		t.Fatal(err)
	}
	env := map[string]string{}
	for _, e := range list[0].(map[string]any)["env"].([]any) {
		value, _, _ := unstructured.NestedString(e.(map[string]any), "value")
		env[e.(map[string]any)["name"].(string)] = value
	}
	return env
}
