// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

const templateText = `
apiVersion: countersign.dev/v1alpha1
kind: CheckTemplate
metadata: {name: checked}
spec: {prometheus: {address: "http://prometheus.monitoring.svc:9090", query: up, min: "1"}}
`

func TestCheckTemplateSchema(t *testing.T) {
	w := policies.start(t)
	query := func(more fieldsOf) func(*unstructured.Unstructured) { return set("spec.prometheus", metric(more)) }
	refusals := tryCases(t, w, object(t, templateText), []schemaCase{
		{"no query", set("spec", fieldsOf{}), "spec.prometheus: Required value"},
		{"an address outside the cluster", query(fieldsOf{"address": "http://example.com"}), clusterOnly},
		{"TLS with http", query(fieldsOf{"tls": fieldsOf{"insecureSkipVerify": true}}), withHTTPS},
		{"no limit", drop("spec.prometheus.min"), "the check accepts any result: write min, max or both"},
		{"TLS without a way to verify", query(fieldsOf{"address": "https://prometheus.monitoring.svc", "tls": fieldsOf{}}), verified},
		{"a CA without a name", query(fieldsOf{"address": "https://prometheus.monitoring.svc", "tls": fieldsOf{"ca": authority(nil)}}), named},
	}, map[string]func(*unstructured.Unstructured){"as it is": func(*unstructured.Unstructured) {}})
	wantsEveryRuleTested(t, "checktemplates", refusals)
}

// TestCheckTemplate checks that people approve the query of a CheckTemplate, and that the active
// revision keeps it.
func TestCheckTemplate(t *testing.T) {
	together(t)
	s := openShop(t)
	template := object(t, templateText)
	template.SetName(s.namespace)
	s.mustApply(t, "dev", s.manifest(t, "v1", set("spec.checks", fieldsOf{
		"afterSwitch": []any{fieldsOf{"name": "errors", "templateRef": fieldsOf{"name": s.namespace}}},
	})))
	s.await(t, "the status says what is missing", func(r *v1alpha1.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "CheckTemplate "+s.namespace+" does not exist")
	})
	s.install(t, []*unstructured.Unstructured{template})
	first := s.awaitTested(t)
	s.mustVote(t, "alice", first)
	if _, err := s.admin.of(template).Patch(within(t), s.namespace, types.MergePatchType, []byte(`{"spec":{"prometheus":{"query":"vector(1)"}}}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	second := s.awaitNewDigest(t, first)
	refused(t, "a vote for the earlier query", s.vote(t, "bob", "bob", first), "which is not the current candidate")
	s.mustVote(t, "alice", second)
	s.mustVote(t, "bob", second)
	active := s.awaitActive(t, second).Status.Active
	if c := active.AfterSwitch; len(c) != 1 || c[0].Prometheus == nil || c[0].Prometheus.Query != "vector(1)" {
		t.Errorf("the active revision has the checks %+v", c)
	}
}
