// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// apiTemplate returns a CheckTemplate with the name of the namespace. It asks a Service that does not exist.
func apiTemplate(s *harness.Shop, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	api := harness.FieldsOf{"url": "http://tickets.nowhere.svc/changes", "query": harness.FieldsOf{"id": "${digest}"}, "passes": "answer.approved"}
	template := s.Object("countersign.dev/v1alpha2", "CheckTemplate", s.Namespace, harness.FieldsOf{}, harness.FieldsOf{"spec": harness.FieldsOf{"api": api}})
	template.SetNamespace("")
	for _, change := range changes {
		change(template)
	}
	return template
}

func TestBadInputForAnAPI(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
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
		_, err := s.Admin.Resource("checktemplates", "").Create(framework.Context(), apiTemplate(s, harness.Set(tc.field, tc.value)),
			metav1.CreateOptions{})
		framework.ExpectDenied(t, fmt.Sprint(tc.field, ": ", tc.value), err, tc.says)
	}

	check := harness.FieldsOf{"name": "own", "templateRef": harness.FieldsOf{"name": "any"}, "api": harness.FieldsOf{"url": "https://example.com", "passes": "true"}}
	withAPI := s.ManifestInGit(t, "v1", harness.Set("spec.checks.postPromotion", []any{check}))
	framework.ExpectDenied(t, "a Release with api", s.TryApply(t, "dev", withAPI), "only a CheckTemplate can have api")
}

func TestAPreconditionWithoutAnAnswerOnlyDelays(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	templates := s.Admin.Resource("checktemplates", "")
	if _, err := templates.Create(framework.Context(), apiTemplate(s), metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	require := func(names string) {
		patch := fmt.Appendf(nil, `{"spec":{"requirements":{"preconditions":%s}}}`, names)
		if _, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	require(fmt.Sprintf("[%q]", s.Namespace))

	ref := harness.FieldsOf{"name": s.Namespace}
	twice := harness.Set("spec.checks.postPromotion", []any{harness.FieldsOf{"name": "one", "templateRef": ref}, harness.FieldsOf{"name": "two", "templateRef": ref}})
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", twice))
	s.Await(t, "the status names the repeated check", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "a second time")
	})

	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	s.Await(t, "the operator has asked", func(r *v1alpha2.Release) bool { return len(r.Status.Preconditions) > 0 })
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.Await(t, "the status says why the candidate waits", func(r *v1alpha2.Release) bool {
		return r.Status.Active == nil && strings.Contains(fmt.Sprint(r.Status.Conditions), "is inconclusive (Service nowhere/tickets does not exist")
	})

	annotate := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"%s/%s/1"}}}`, v1alpha2.TryAnnotation, s.Namespace, harness.ShopName)
	if _, err := templates.Patch(framework.Context(), s.Namespace, types.MergePatchType, annotate, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the trial shows its request", func() error {
		template, err := templates.Get(framework.Context(), s.Namespace, metav1.GetOptions{})
		if err != nil || !strings.Contains(fmt.Sprint(template.Object["status"]), "parameter id: "+digest) {
			return fmt.Errorf("got %v (error: %q)", template, harness.Text(err))
		}
		return nil
	})

	require("null")
	s.AwaitActive(t, digest)
}
