// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// apiTemplate returns a CheckTemplate with the name of the namespace. It asks a Service that does not exist.
func (s *shop) apiTemplate(changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	api := fieldsOf{"url": "http://tickets.nowhere.svc/changes", "query": fieldsOf{"id": "${digest}"}, "passes": "answer.approved"}
	template := s.object("countersign.dev/v1alpha2", "CheckTemplate", s.Namespace, fieldsOf{}, fieldsOf{"spec": fieldsOf{"api": api}})
	template.SetNamespace("")
	for _, change := range changes {
		change(template)
	}
	return template
}

func TestBadInputForAnAPI(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	for _, tc := range []struct {
		field string
		value any
		says  string
	}{
		{"spec.api.passes", "answer.approved ==", "spec.api.passes is not valid CEL"},
		{"spec.api.shows", "anwser.id", "spec.api.shows is not valid CEL"},
		{"spec.api.body", "${tikket}", "unknown placeholder"},
		{"spec.api.url", "https://${namespace}.example.com/", "placeholders only in the path"},
		{"spec.api.url", "https://example.com${ticket}", "placeholders only in the path"},
		{"spec.api.url", "https://user:password@example.com/", "credentials into headersFrom"},
	} {
		_, err := s.admin.resource("checktemplates", "").Create(framework.Context(), s.apiTemplate(set(tc.field, tc.value)),
			metav1.CreateOptions{})
		framework.ExpectDenied(t, fmt.Sprint(tc.field, ": ", tc.value), err, tc.says)
	}

	check := fieldsOf{"name": "own", "templateRef": fieldsOf{"name": "any"}, "api": fieldsOf{"url": "https://example.com", "passes": "true"}}
	withAPI := s.manifest(t, "v1", set("spec.checks.postPromotion", []any{check}))
	framework.ExpectDenied(t, "a Release with api", s.TryApply(t, "dev", withAPI), "only a CheckTemplate can have api")
}

func TestAPreconditionWithoutAnAnswerOnlyDelays(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	templates := s.admin.resource("checktemplates", "")
	if _, err := templates.Create(framework.Context(), s.apiTemplate(), metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	require := func(names string) {
		patch := fmt.Appendf(nil, `{"spec":{"requirements":{"preconditions":%s}}}`, names)
		if _, err := s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	require(fmt.Sprintf("[%q]", s.Namespace))

	ref := fieldsOf{"name": s.Namespace}
	twice := set("spec.checks.postPromotion", []any{fieldsOf{"name": "one", "templateRef": ref}, fieldsOf{"name": "two", "templateRef": ref}})
	s.Apply(t, "dev", s.manifest(t, "v1", twice))
	s.Await(t, "the status names the repeated check", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "a second time")
	})

	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.Await(t, "the operator has asked", func(r *v1alpha2.Release) bool { return len(r.Status.Preconditions) > 0 })
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.Await(t, "the status says why the candidate waits", func(r *v1alpha2.Release) bool {
		return r.Status.Active == nil && strings.Contains(fmt.Sprint(r.Status.Conditions), "is inconclusive (Service nowhere/tickets does not exist")
	})

	annotate := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"%s/%s/1"}}}`, v1alpha2.TryAnnotation, s.Namespace, shopName)
	if _, err := templates.Patch(framework.Context(), s.Namespace, types.MergePatchType, annotate, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the trial shows its request", func() error {
		template, err := templates.Get(framework.Context(), s.Namespace, metav1.GetOptions{})
		if err != nil || !strings.Contains(fmt.Sprint(template.Object["status"]), "parameter id: "+digest) {
			return fmt.Errorf("got %v (error: %q)", template, text(err))
		}
		return nil
	})

	require("null")
	s.AwaitActive(t, digest)
}
